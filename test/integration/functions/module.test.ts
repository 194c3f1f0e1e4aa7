import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { open } from '../../../packages/quorumlite/src/index.ts'
import { createTestDatabase } from '../../../packages/quorumlite/src/testing/index.ts'
import { directoryForSuite } from '../../support/directories.ts'

const directory = directoryForSuite('functions')
let files = 0

function moduleOf(source: string | undefined, extension = 'mjs'): string {
  const file = join(directory, `${++files}.${extension}`)
  if (source !== undefined) writeFileSync(file, source)
  return file
}

test.each([
  [undefined, 'functions refers to a file that cannot be read'],
  [
    'throw new Error("broken")',
    'functions refers to a module that cannot be imported: Error: broken',
  ],
  ['export {}', 'functions refers to a module that exports no functions'],
  ['export default () => 1', 'functions refers to a module whose default export is not an object'],
  ['export const f = 1', 'functions.f must be a synchronous function, not 1'],
  ['export const f = async () => 1', 'functions.f must be a synchronous function'],
  ['export const f = { async step() {} }', 'functions.f.step must be a synchronous function'],
  ['export const f = { call() {}, vararg: true }', 'closest match is functions.f.varargs'],
  ['export const f = { call() {}, directOnly: false }', 'functions.f.directOnly must be true'],
  ['export const f = () => 1, F = f', 'SQL function names are case-insensitive'],
  [
    'export const Lower = (text) => text',
    'functions.Lower must be renamed: it would override a built-in SQLite function',
  ],
])('open() refuses the module %s before it creates anything', async (source, problem) => {
  const dataDir = join(directory, 'data')
  const opening = open({ dataDir, bootstrap: true, functions: moduleOf(source) })
  await expect(opening).rejects.toMatchObject({
    name: 'OptionError',
    code: 'INVALID_ARGUMENT',
    message: expect.stringContaining(problem),
  })
  expect(existsSync(dataDir)).toBe(false)
})

test.each([
  ['mjs', 'export default { rank: (v) => v + 1 }'],
  ['cjs', 'module.exports = { rank: (v) => v + 1 }'],
])('a default export of %s holds functions, which may overload a name', async (type, source) => {
  await using db = await createTestDatabase({ functions: moduleOf(source, type) })
  expect(await db.query('select rank(1) as a, rank() over () as b')).toEqual([{ a: 2, b: 1 }])
})
