import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { FILES, GROUP_ID, ROOT } from './project.js'

const SECTIONS = {
  Learn: ['getting-started', 'concepts', 'guarantees', 'comparison'],
  Use: ['jobs', 'recipes', 'locks', 'transactions', 'semaphores', 'listeners', 'leader-election', 'reactive', 'events', 'testing'],
  Operate: [
    'operations/checklist',
    'operations/redis',
    'operations/sentinel',
    'operations/database',
    'operations/failovers',
    'operations/environments',
    'operations/kubernetes',
    'operations/monitoring',
    'operations/troubleshooting',
    'operations/native-images'
  ],
  Reference: ['reference/properties', 'reference/meters', 'reference/endpoint', 'limitations', 'reference/compatibility'],
  Migrate: ['migrate/from-shedlock', 'migrate/from-redisson', 'migrate/from-spring-integration', 'migrate/away-from-dlock'],
  Internals: ['internals/design', 'internals/dependencies', 'internals/performance', 'internals/releasing']
}

export const sidebar = Object.entries(SECTIONS).map(([text, pages]) => ({
  text,
  collapsed: text === 'Internals',
  items: pages.map((page) => ({ text: titleOf(page), link: `/${page}` }))
}))

export const nav = [
  { text: 'Tutorial', link: '/getting-started' },
  {
    text: 'Javadoc',
    items: [
      javadoc('Locks, annotations and events', 'dlock-core'),
      javadoc('Reactive locks', 'dlock-aop'),
      javadoc('Test support', 'dlock-spring-boot-test'),
      javadoc('Auto-configuration', 'dlock-spring-boot-autoconfigure')
    ]
  },
  {
    text: 'Project',
    items: [
      { text: 'Sample application', link: `${FILES}sample-app/README.md` },
      { text: 'Changelog', link: `${FILES}CHANGELOG.md` },
      { text: 'Security', link: `${FILES}SECURITY.md` },
      { text: 'Verification', link: `${FILES}verification/README.md` },
      { text: 'Contributing', link: `${FILES}CONTRIBUTING.md` }
    ]
  }
]

/** Returns a message for each page that the sidebar omits. */
export function checkSidebar({ pages }) {
  const listed = ['index', ...Object.values(SECTIONS).flat()].map((page) => `${page}.md`)
  return pages
    .filter((page) => !listed.includes(page))
    .map((page) => `docs/${page} is missing from the sidebar. Add it to docs/.vitepress/navigation.js`)
}

function titleOf(page) {
  return readFileSync(join(ROOT, 'docs', `${page}.md`), 'utf8').match(/^# (.+)/m)[1].replaceAll('`', '')
}

function javadoc(text, artifactId) {
  return { text, link: `https://javadoc.io/doc/${GROUP_ID}/${artifactId}` }
}
