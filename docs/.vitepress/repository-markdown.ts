// The pages are written to be read in the repository. This plugin of markdown-it makes the same
// text work on the site: its links to source files, its anchors, and its diagrams.

import { existsSync, statSync } from 'node:fs'
import { dirname, relative, resolve, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { MarkdownEnv, MarkdownRenderer } from 'vitepress'

export const REPOSITORY = 'https://github.com/quorumlite/quorumlite'
const ROOT = fileURLToPath(new URL('../..', import.meta.url))

/** Returns the anchor that GitHub gives to a heading. VitePress has other rules for punctuation. */
export function slugify(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-')
}

export function repositoryMarkdown(md: MarkdownRenderer): void {
  md.core.ruler.push('repository-links', ({ tokens, env }) => {
    const { path } = env as MarkdownEnv
    for (const token of tokens.flatMap(({ children }) => children ?? [])) {
      if (token.type === 'link_open') token.attrSet('href', siteLink(token.attrGet('href')!, path))
      // Vue would evaluate the {{ }} of a Helm template.
      if (token.type === 'code_inline') token.attrSet('v-pre', '')
    }
  })

  const renderFence = md.renderer.rules.fence!
  md.renderer.rules.fence = (tokens, index, ...rest) => {
    const token = tokens[index]!
    if (token.info.trim() === 'mermaid')
      return `<MermaidDiagram source="${encodeURIComponent(token.content)}" />`
    // The tests do not run blocks of `mjs` on their own, but the highlighter knows only `js`.
    token.info = token.info.replace(/^mjs\b/, 'js')
    return renderFence(tokens, index, ...rest)
  }
}

/** Leaves a link to a page as it is, and points a link to any other file at the repository. */
function siteLink(href: string, page: string): string {
  if (/^([a-z]+:|[#/])/.test(href)) return href
  const [file = '', anchor] = href.split('#')
  const target = resolve(dirname(page), decodeURI(file))
  const path = relative(ROOT, target).replaceAll(sep, '/')
  // VitePress itself fails the build if a page is missing.
  if (path.startsWith('docs/') && path.endsWith('.md')) return href
  if (!existsSync(target)) throw new Error(`${page} links to ${href}, which does not exist.`)
  const view = statSync(target).isDirectory() ? 'tree' : 'blob'
  return `${REPOSITORY}/${view}/main/${path}${anchor ? `#${anchor}` : ''}`
}
