import { existsSync, readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { FILES, ROOT } from './project.js'

// Relative links need an origin to be resolved against. It is never contacted.
const SITE = 'https://site.invalid'

/** A Markdown plugin that points relative links to the repository unless they lead to a page of the site. */
export function linkToRepository(markdown) {
  markdown.core.ruler.push('link-to-repository', ({ tokens, env }) => {
    for (const link of tokens.flatMap((block) => block.children ?? []).filter(({ type }) => type === 'link_open')) {
      const [, file, anchor] = link.attrGet('href').match(/^([^#]*)(.*)/)
      if (file === '' || file.includes(':')) {
        continue
      }
      const path = posix.join('docs', posix.dirname(env.relativePath), file)
      if (!/^docs\/.*\.md$/.test(path)) {
        link.attrSet('href', FILES + path + anchor)
      }
    }
  })
}

/**
 * Returns a message for each dead link in the built site. VitePress itself checks neither anchors nor the navigation,
 * the landing page's buttons or links to the repository. Links to other sites are not checked.
 */
export function checkLinks({ pages, outDir, site }) {
  function exists(url) {
    if (url.href.startsWith(FILES)) {
      return existsSync(join(ROOT, decodeURI(url.origin + url.pathname).slice(FILES.length)))
    }
    if (url.origin !== SITE) {
      return true
    }
    const file = join(outDir, decodeURI(url.pathname).slice(site.base.length), url.pathname.endsWith('/') ? 'index.html' : '')
    return existsSync(file) && (url.hash === '' || readFileSync(file, 'utf8').includes(` id="${decodeURI(url.hash.slice(1))}"`))
  }

  return pages.flatMap((page) => {
    const path = page.replace(/\.md$/, '.html')
    return [...readFileSync(join(outDir, path), 'utf8').matchAll(/<a [^>]*?href="([^"]*)"/g)]
      .filter(([, href]) => !exists(new URL(href, SITE + site.base + path)))
      .map(([, href]) => `docs/${page} has a dead link to ${href}`)
  })
}
