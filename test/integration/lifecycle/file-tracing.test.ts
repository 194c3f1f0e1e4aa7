import { readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { globSync } from 'tinyglobby'
import { expect, test } from 'vitest'

const CORE = join(import.meta.dirname, '../../../packages/core')

test.each(['node', 'sql'])('Next.js and Nuxt can find every worker of %s', (name) => {
  const find = (pattern: string): string[] =>
    globSync(pattern, { cwd: join(CORE, name), absolute: true })
  const code = find('lib/*.js')
    .map((file) => readFileSync(file, 'utf8'))
    .join('\n')
  const workers = find('bundle/*/*.{js,cjs}').map((file) => basename(file))
  expect(workers.length).toBeGreaterThan(0)
  expect(workers.filter((file) => !code.includes(`/${file}`))).toEqual([])
})
