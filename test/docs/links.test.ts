import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { read, ROOT } from '../architecture/sources.ts'
import { anchorsOf, fencesOf, linksOf, pages } from './markdown.ts'

const exists = (path: string): boolean => existsSync(join(ROOT, path))

test.each(pages())('the links of %s lead somewhere', (page) => {
  const broken = linksOf(page).filter(({ path, anchor }) => {
    if (!exists(path)) return true
    return anchor !== undefined && path.endsWith('.md') && !anchorsOf(path).has(anchor)
  })
  expect(broken.map(({ path, anchor }) => (anchor ? `${path}#${anchor}` : path))).toEqual([])
})

test.each(pages())('the files that %s names are there', (page) => {
  const named = [
    ...read(page).matchAll(/`((?:packages|test|wasm|docs|examples|bench)\/[\w./-]+)`/g),
  ]
  const made = /\/(dist|build|generated|\.cache)(\/|$)/
  const missing = named
    .map(([, path = '']) => path)
    .filter((path) => !made.test(path) && !exists(path))
  expect(missing).toEqual([])
})

test.each(pages().filter((page) => /^(docs|[A-Z]+\.md)/.test(page)))(
  'the commands that %s names are there',
  (page) => {
    const { scripts } = JSON.parse(read('package.json')) as { scripts: Record<string, string> }
    const named = [...read(page).matchAll(/npm run (?:--silent )?([a-z:-]+)/g)].map(
      ([, name = '']) => name,
    )
    expect(named.filter((name) => !(name in scripts))).toEqual([])
  },
)

// The sidebar of the site is made from this list. docs/index.md is the home page of the site.
test('docs/README.md lists every page of its directory', () => {
  const listed = new Set(linksOf('docs/README.md').map(({ path }) => path))
  const unlisted = pages().filter((page) => page.startsWith('docs/') && !listed.has(page))
  expect(unlisted).toEqual(['docs/README.md', 'docs/index.md'])
})

// test/consumers runs the commands of the README.
test('docs/guides/install.md has the same commands as the README', () => {
  const blocks = (page: string): string[] => fencesOf(page).map(({ code }) => code)
  const packing = blocks('docs/guides/install.md').find((code) => code.includes('npm run pack'))
  expect(blocks('README.md')).toContain(packing)
})
