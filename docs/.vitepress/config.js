// Builds the site from the Markdown files in docs. See "Documentation" in CONTRIBUTING.md.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { slug } from 'github-slugger'
import { defineConfig } from 'vitepress'
import { checkLinks, linkToRepository } from './links.js'
import { checkSidebar, nav, sidebar } from './navigation.js'
import { REPOSITORY, ROOT } from './project.js'
import { search } from './search.js'

const icon = readFileSync(join(ROOT, 'modules/actuator/src/main/resources/io/dlock/internal/actuate/dashboard.svg'), 'base64')

export default defineConfig({
  title: 'dlock',
  description: 'Distributed locks, semaphores, leader election and run-once scheduled jobs for Spring Boot',
  head: [['link', { rel: 'icon', href: `data:image/svg+xml;base64,${icon}` }]],
  outDir: 'target/site',
  cacheDir: 'target/cache',
  markdown: {
    // A link to a heading must work on GitHub and on the site.
    anchor: { slugify: (heading) => slug(heading) },
    // This extension, which GitHub does not have, would remove text in braces.
    attrs: { disable: true },
    languageAlias: { conf: 'ini' },
    config: (markdown) => markdown.use(linkToRepository)
  },
  themeConfig: {
    nav,
    sidebar,
    search,
    outline: [2, 3],
    socialLinks: [{ icon: 'github', link: REPOSITORY }],
    editLink: { pattern: `${REPOSITORY}/edit/main/docs/:path` },
    footer: { message: 'Licensed under the Apache License 2.0' }
  },
  buildEnd(config) {
    const problems = [...checkSidebar(config), ...checkLinks(config)]
    if (problems.length > 0) {
      throw new Error(problems.join('\n'))
    }
  }
})
