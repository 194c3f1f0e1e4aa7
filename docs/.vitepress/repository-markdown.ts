// The pages are written to be read in the repository. This plugin of markdown-it makes the same
// text work on the site: its links to source files, its anchors, tables and diagrams.

import { existsSync, readFileSync, statSync } from 'node:fs'
import { dirname, relative, resolve, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { MarkdownEnv, MarkdownRenderer } from 'vitepress'

export const REPOSITORY = 'https://github.com/quorumlite/quorumlite'
const ROOT = fileURLToPath(new URL('../..', import.meta.url))
/** So many characters fit into a line on a phone, and into a narrow column of a table. */
const SHORT_CODE = 28
const SHORT_CELL = 50

/** Returns the anchor that GitHub gives to a heading. VitePress has other rules for punctuation. */
export function slugify(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-')
}

export function repositoryMarkdown(md: MarkdownRenderer): void {
  // A docstring names a page by its path in the repository. Outside of code, that becomes a link.
  md.core.ruler.before('block', 'docstring-links', (state) => {
    const { path, relativePath } = state.env as Partial<MarkdownEnv>
    if (!path || !relativePath?.startsWith('reference/api/')) return
    const toDocs = relative(dirname(path), resolve(ROOT, 'docs')).replaceAll(sep, '/')
    state.src = state.src.replaceAll(/```[^]*?```|(?<=\s)docs\/[\w/-]+\.md/g, (text) =>
      text.startsWith('docs/') ? `[${text}](${text.replace('docs', toDocs)})` : text,
    )
  })

  md.core.ruler.push('repository-links', ({ tokens, env }) => {
    const { path } = env as MarkdownEnv
    const inline = tokens.flatMap(({ children }) => children ?? [])
    for (const [i, token] of inline.entries()) {
      if (token.type === 'link_open') {
        const href = siteLink(token.attrGet('href')!, path)
        token.attrSet('href', href)
        // The name of a file means nothing on the site, so such a link shows the title of its page.
        const label = inline[i + 1]!
        if (label.content.endsWith('.md') && !href.includes(':'))
          label.content = titleOf(resolve(dirname(path), href.split('#')[0]!))
      }
      if (token.type === 'code_inline') {
        // Vue would evaluate the {{ }} of a Helm template.
        token.attrSet('v-pre', '')
        // A browser would break the line within `--keys`.
        if (token.content.length <= SHORT_CODE) token.attrSet('class', 'short')
      }
    }
  })

  // A phone shows each row of a table with long texts as a paragraph, whose parts need labels.
  md.core.ruler.push('table-labels', ({ tokens }) => {
    let table = tokens[0]
    let headings: string[] = []
    let column = 0
    for (const [i, token] of tokens.entries()) {
      const cell = tokens[i + 1]?.children?.map(({ content }) => content).join('') ?? ''
      if (token.type === 'table_open') [table, headings] = [token, []]
      if (token.type === 'tr_open') column = 0
      if (token.type === 'th_open') headings.push(cell)
      if (token.type !== 'td_open') continue
      token.attrSet('data-label', headings[column++]!)
      if (cell.length > SHORT_CELL) table!.attrSet('class', 'wordy')
    }
  })
  // The rule of VitePress drops the class. A table that scrolls must be reachable by the keyboard.
  md.renderer.rules['table_open'] = (tokens, index, _options, _env, self) =>
    `<table tabindex="0"${self.renderAttrs(tokens[index]!)}>\n`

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

function titleOf(page: string): string {
  return /^# (.+)/m.exec(readFileSync(page, 'utf8'))![1]!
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
