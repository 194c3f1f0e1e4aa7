// Runs the programs of the guide, and searches the files that they leave.

import { join } from 'node:path'
import { expect, test } from 'vitest'
import { findInFiles } from '../support/find-markers.ts'
import { Scratch } from '../support/node-directory.ts'
import { run, toExample } from './examples.ts'
import { fencesOf } from './markdown.ts'

const [rows, duckdb] = fencesOf('docs/guides/erase-data.md').filter(
  ({ language }) => language === 'ts',
)

/** The files with one of these texts after the program has run without the lines that match `omitted`. */
async function search(fence: typeof rows, texts: string[], omitted = /^$/): Promise<string[]> {
  await using scratch = await Scratch.create('erase')
  const code = fence!.code
    .split('\n')
    .filter((line) => !omitted.test(line))
    .join('\n')
  // The page names the file of the program, and several run at once.
  const page = `erase-data-without-${omitted.source}`
  await run(toExample({ ...fence!, page, code }), scratch.path, '')
  expect(findInFiles(scratch.path, ['grace@'])).not.toEqual([])
  return findInFiles(scratch.path, texts)
}

test('the steps for rows leave no trace of them, which the purge alone would', async () => {
  const texts = ['ada@', 'ovelace']
  const withoutVacuum = search(rows, texts, /'vacuum'/)
  expect(await Promise.all([search(rows, texts), withoutVacuum])).toEqual([
    [],
    [expect.stringContaining(join('storage', 'blocks'))],
  ])
})

test('a deleted row stays in the file of DuckDB until that is rewritten', async () => {
  expect(await search(duckdb, ['ada@'], /^await rename/)).toContain('customers.duckdb')
  expect((await search(duckdb, ['ada@'])).filter((name) => name.includes('duckdb'))).toEqual([])
})
