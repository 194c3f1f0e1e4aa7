// The examples of the package's README print what their comments say.
import { readFileSync } from 'node:fs'
import { inspect } from 'node:util'
import * as sqlite from '@quorumlite/sqlite'
import { expect, test } from 'vitest'
import * as waSqlite from 'wa-sqlite'

type AsyncBody = (modules: unknown, console: unknown) => Promise<void>
const AsyncFunction = (async () => {}).constructor as new (...source: string[]) => AsyncBody

const MODULES = { '@quorumlite/sqlite': sqlite, 'wa-sqlite': waSqlite }
const path = new URL('../../../packages/core/sqlite/README.md', import.meta.url)
const examples = [...readFileSync(path, 'utf8').matchAll(/```js\n(.*?)```/gs)].map(
  ([, code]) => code!,
)

test('the README has examples', () => expect(examples).toHaveLength(2))

test.each(examples)('example %# of the README', async (source) => {
  const body = source.replaceAll(/^import (?:\* as )?(.*) from ('.*')$/gm, 'const $1 = modules[$2]')
  const logged: string[] = []
  const log = (...values: unknown[]): void => {
    logged.push(values.map((value) => inspect(value)).join(' '))
  }
  await new AsyncFunction('modules', 'console', body)(MODULES, { log })
  const promised = [...source.matchAll(/^ *console\.log\(.*\) \/\/ (.*)$/gm)].map(
    (match) => match[1],
  )
  expect(promised.length).toBeGreaterThan(0)
  expect(logged).toEqual(promised)
})
