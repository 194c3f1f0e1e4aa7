// Scripts with temporary objects leave the same database as in the sqlite3 shell, however they are run.
import { execFileSync, spawnSync } from 'node:child_process'
import { dryRunMigrations } from 'quorumlite/admin'
import { describe, expect, test } from 'vitest'
import { splitStatements } from '@quorumlite/wire'
import { scriptToFile } from '../../../packages/cli/src/load/script-to-file.ts'
import { EXPECTED, IN_BLOCKS, SCRIPT, STATE } from '../../support/temporary-script.ts'
import { useCluster } from './support.ts'

const on = useCluster({ seed: 36, nodes: 3 })
const hasStockShell = spawnSync('sqlite3', ['--version']).status === 0

const textsOf = (script: string): string[] => splitStatements(script).map(({ text }) => text)

test.skipIf(!hasStockShell)('the expected state is that of the sqlite3 shell', () => {
  const input = `${SCRIPT}\n${STATE}`
  expect(execFileSync('sqlite3', ['-bail'], { input, encoding: 'utf8' }).trim()).toBe(EXPECTED)
})

test.each<[string, (script: string) => Promise<unknown>]>([
  ['execute', (script) => on.execute(script)],
  ['execute, with BEGIN and COMMIT', () => on.execute(IN_BLOCKS)],
  ['batch', (script) => on.run(on.db.batch(textsOf(script)))],
  [
    'a transaction',
    (script) =>
      on.run(on.db.transaction((tx) => Promise.all(textsOf(script).map((it) => tx.execute(it))))),
  ],
  ['the shell', (script) => on.shell(script)],
  ['the shell, with BEGIN and COMMIT', () => on.shell(IN_BLOCKS)],
  ['the shell, up to .quit', (script) => on.shell(`${script}\n.quit\n`)],
  [
    'load',
    async (script) =>
      on.run(on.client.importDatabase(on.db.name, await scriptToFile(script), { replace: true })),
  ],
])('%s leaves that state on every node', async (_, run) => {
  await run(SCRIPT)
  for (const readFrom of on.nodeIds)
    expect(await on.rows(STATE, { readFrom })).toEqual([[EXPECTED]])
  await expect(on.execute('delete from kept')).rejects.toThrow('no such table')
})

test('a dry run counts no temporary table', async () => {
  const options = { database: on.db.name }
  const { tables } = await on.run(
    dryRunMigrations(on.client, [{ name: '1', sql: SCRIPT }], options),
  )
  expect(tables.map(({ name }) => name)).toEqual(['bee', 'seen'])
})

describe('a script of the shell', () => {
  const START = 'create table t (v); create temp table x (v); insert into t values (1);'

  test.each([
    ['while it has a temporary table', '', []],
    ['within its own transaction', 'begin; drop table x;', []],
    ['after it has dropped the table', 'drop table x;', [[1]]],
    ['after VACUUM', 'vacuum;', [[1]]],
  ])('that fails %s', async (_, more, rows) => {
    await expect(on.shell(`${START} ${more} wrong;`)).rejects.toThrow('syntax error')
    expect(await on.rows('select v from t')).toEqual(rows)
  })

  test('does not commit a transaction that it has left open', async () => {
    await expect(on.shell(`${START} begin;`)).rejects.toThrow('rolled back')
    expect(await on.rows('select v from t')).toEqual([])
  })

  test('keeps a setting beyond its last temporary table', async () => {
    const script = `${START} pragma foreign_keys = off; drop table x; pragma foreign_keys;`
    expect(JSON.parse(await on.shell(script))).toEqual([{ foreign_keys: 0 }])
  })
})
