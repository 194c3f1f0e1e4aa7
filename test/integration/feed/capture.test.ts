// Capture from the driver down. test/unit/sql/capture has its cases.

import { execFileSync, spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import type { Client, Database } from '@quorumlite/client'
import { changeSettings, disableChanges, enableChanges } from '@quorumlite/feed'
import { SqlClient } from '@quorumlite/sql'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { loadImage, readImage } from '../../../packages/cli/src/load/database-image.ts'
import { decodeChanges } from '../../../packages/extensions/feed/src/capture/decode-changes.ts'
import {
  readStoredCursors,
  storeCursor,
} from '../../../packages/extensions/feed/src/capture/stored-cursors.ts'
import { directoryForTest } from '../../support/directories.ts'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { SEED } from '../../support/seed.ts'

const HAS_SHELL = spawnSync('sqlite3', ['-version']).status === 0
/** Larger commits become drafts. */
const LIMITS = { transactionPagesMax: 8 }

let cluster: InlineCluster
let client: Client

beforeEach(async () => {
  cluster = await InlineCluster.start({ seed: SEED, nodes: 3, node: { limits: LIMITS } })
  client = await cluster.connect({ timeoutMs: 30_000 })
  await cluster.run(client.execute('create table t (id integer primary key, v)'))
})

afterEach(async () => {
  await cluster.run(client.close())
  await cluster.close()
  expect(cluster.failures).toEqual([])
})

async function feedOf(db: Database): Promise<string[]> {
  const rows = await cluster.run(
    db.query<{ rows: Uint8Array }>('select rows from sqlite_quorumlite_changes'),
  )
  return rows.flatMap((it) => decodeChanges(it.rows, { integers: 'mixed' })).map(({ op }) => op)
}

test('settings have defaults, and wrong ones change nothing', async () => {
  expect(await cluster.run(changeSettings(client))).toBeUndefined()
  await cluster.run(enableChanges(client, { keepMs: 5_400_000 }))
  for (const wrong of [{ keepMs: 0 }, { tables: [] }, { tables: ['u'] }, { bytesMax: 2 ** 30 }]) {
    await expect(cluster.run(enableChanges(client, wrong))).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
    })
  }
  const expected = { tables: undefined, keepMs: 5_400_000, keepBytes: 2 ** 29, bytesMax: 2 ** 26 }
  expect(await cluster.run(changeSettings(client))).toEqual(expected)
  await cluster.run(disableChanges(client))
  await cluster.run(disableChanges(client))
  expect(await cluster.run(changeSettings(client))).toBeUndefined()
})

test('a new leader and a copy of the database go on capturing', async () => {
  await cluster.run(enableChanges(client))
  await cluster.run(client.execute('insert into t values (1, 1)'))
  cluster.crash(cluster.leader()!)
  await cluster.run(client.execute('update t set v = 2'))
  await cluster.run(client.copyDatabase('main', 'tenant'))
  await cluster.run(client.database('tenant').execute('delete from t'))
  expect(await feedOf(client)).toEqual(['insert', 'update'])
  expect(await feedOf(client.database('tenant'))).toEqual(['delete'])
})

test("the next leader empties a copy's feed if the leader fails before it has", async () => {
  await cluster.run(enableChanges(client))
  await cluster.run(client.execute('insert into t values (1, 1)'))
  // oxlint-disable-next-line typescript/unbound-method
  const { execute } = SqlClient.prototype
  let isDropped = false
  using _spy = vi.spyOn(SqlClient.prototype, 'execute').mockImplementation(function (
    this: SqlClient,
    ...call
  ) {
    if (isDropped || !('capture' in call[0] && call[0].capture)) return execute.apply(this, call)
    isDropped = true
    return 0
  })
  const copying = client.copyDatabase('main', 'tenant')
  await cluster.until(() => isDropped, 'the request to empty the feed')
  cluster.crash(cluster.leader()!)
  await cluster.run(copying)
  expect([await feedOf(client), await feedOf(client.database('tenant'))]).toEqual([['insert'], []])
})

test('a commit that becomes a draft has its changes, and a load that does begins a history', async () => {
  await cluster.run(enableChanges(client))
  await cluster.run(client.execute('insert into t values (1, randomblob(2000000)), (2, 2)'))
  await cluster.run(client.execute('delete from t where id = 2'))
  expect(await feedOf(client)).toEqual(['insert', 'insert', 'delete'])
  await cluster.run(
    client.importDatabase('main', await cluster.run(buffer(client.export())), { replace: true }),
  )
  await cluster.run(client.execute('update t set v = 1'))
  expect(await feedOf(client)).toEqual(['update'])
})

test('a cursor is stored exactly once while the leader fails', async () => {
  await cluster.run(enableChanges(client))
  const advance = async (): Promise<void> => {
    for (let i = 0; i < 20; i++) {
      const expected = i === 0 ? undefined : String(i - 1)
      const stored = storeCursor(client, 'c', { expected, value: String(i) })
      if (i === 10) cluster.clock.setTimer(1 + (SEED % 4), () => cluster.crash(cluster.leader()!))
      expect(await stored).toBe(true)
    }
  }
  await cluster.run(advance())
  expect(await cluster.run(readStoredCursors(client))).toEqual(new Map([['c', '19']]))
})

test.runIf(HAS_SHELL).each([
  ['edited', 'update t set v = 2'],
  ['converted', 'update t set v = 2; pragma page_size = 1024; vacuum'],
  ['dumped', 'update t set v = 2'],
])('an export that the sqlite3 shell has %s can be loaded', async (how, sql) => {
  await cluster.run(enableChanges(client))
  await cluster.run(client.execute('insert into t values (1, 1)'))
  const directory = directoryForTest('capture')
  const file = join(directory, 'export')
  writeFileSync(file, await cluster.run(buffer(client.export())))
  execFileSync('sqlite3', [file, sql])
  if (how === 'dumped') writeFileSync(file, execFileSync('sqlite3', [file, '.dump']))
  // The tables of the feed do not count as content.
  await cluster.run(client.execute('drop table t'))
  await cluster.run(loadImage(client, 'main', await readImage(file), false))
  expect(await cluster.run(client.query('select v from t'))).toEqual([{ v: 2 }])
  await cluster.run(client.execute('delete from t'))
  expect(await feedOf(client)).toEqual(['delete'])
})
