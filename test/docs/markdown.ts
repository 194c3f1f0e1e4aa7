import { dirname, join, normalize } from 'node:path/posix'
import { filesBelow, read } from '../architecture/sources.ts'

/** All pages for readers: in the root, in docs, and in the packages. */
export function pages(): string[] {
  const beside = ['docs', 'examples', 'packages', 'wasm', 'bench', 'test']
  const inRoot = ['README.md', 'CHANGELOG.md', 'CONTRIBUTING.md', 'SECURITY.md']
  const all = [...inRoot, ...beside.flatMap((directory) => filesBelow(directory, '.md'))]
  // `npm run docs:api` generates these pages from the docstrings, which have tests of their own.
  return all.filter((page) => !page.startsWith('docs/reference/api/'))
}

export interface Fence {
  readonly page: string
  /** Line number of the opening fence, from 1. */
  readonly line: number
  readonly language: string
  /** The text after the language: `check` for an example that is not run. */
  readonly info: string
  readonly code: string
}

export function fencesOf(page: string): Fence[] {
  const fences: Fence[] = []
  const lines = read(page).split('\n')
  for (let i = 0; i < lines.length; i++) {
    const opening = /^```(\S+) ?(.*)$/.exec(lines[i]!)
    if (!opening) continue
    const end = lines.indexOf('```', i + 1)
    if (end < 0) throw new Error(`${page}:${i + 1} opens a block that is never closed`)
    const [, language = '', info = ''] = opening
    fences.push({ page, line: i + 1, language, info, code: lines.slice(i + 1, end).join('\n') })
    i = end
  }
  return fences
}

/** The page without code. */
function proseOf(page: string): string {
  return read(page)
    .replaceAll(/^```.*?^```$/gms, '')
    .replaceAll(/`[^`\n]*`/g, (code) => code.replaceAll(/[[\]()]/g, ' '))
}

export interface Link {
  readonly text: string
  /** Path from the root of the repository; the page itself for `#anchor`. */
  readonly path: string
  readonly anchor: string | undefined
  /** The text in quotes after the target. */
  readonly title: string | undefined
  /** Position in the prose after the link. */
  readonly end: number
}

/** Returns the links to files of the repository, in a page or in a part of its prose. */
export function linksOf(page: string, prose: string = proseOf(page)): Link[] {
  return [...prose.matchAll(/\[([^\]]*)\]\(([^)\s]+)(?: "([^"]*)")?\)/g)].flatMap((match) => {
    const [whole, text = '', target = '', title] = match
    if (/^[a-z]+:/.test(target)) return []
    const [file = '', anchor] = target.split('#')
    const path = file === '' ? page : normalize(join(dirname(page), file)).replace(/\/$/, '')
    return [{ text, path, anchor, title, end: match.index + whole.length }]
  })
}

/** Returns the anchors that GitHub creates for the headings of a page. */
export function anchorsOf(page: string): Set<string> {
  const anchors = new Set<string>()
  const source = read(page).replaceAll(/^```.*?^```$/gms, '')
  for (const [, heading = ''] of source.matchAll(/^#{1,6} (.+)$/gm)) {
    const slug = heading
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-')
    let anchor = slug
    for (let n = 1; anchors.has(anchor); n++) anchor = `${slug}-${n}`
    anchors.add(anchor)
  }
  return anchors
}
