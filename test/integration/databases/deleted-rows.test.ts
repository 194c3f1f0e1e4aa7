// Exports and restored files contain nothing of the rows that were deleted before.

import { execFileSync, spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { backup, openArchive } from '@quorumlite/archive'
import type { Database, SqlStatement } from '@quorumlite/client'
import { PAGE_BYTES, scrubPages } from '@quorumlite/wire'
import { enableChanges } from 'quorumlite/changes'
import { createTestDatabase } from 'quorumlite/testing'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { SeededRandom } from '../../sim/random.ts'
import { directoryForTest } from '../../support/directories.ts'
import { scrubbed } from '../../support/scrubbed-file.ts'
import { SEED } from '../../support/seed.ts'

const hasShell = spawnSync('sqlite3', ['--version']).status === 0
let node: Awaited<ReturnType<typeof createTestDatabase>>

beforeAll(async () => void (node = await createTestDatabase()))
afterAll(() => node.close())

function inShell(file: Uint8Array, sql: string): { output: string; file: Buffer } {
  const path = join(directoryForTest('deleted-rows'), 'file.db')
  writeFileSync(path, file)
  const output = execFileSync('sqlite3', [path, sql], { encoding: 'utf8', maxBuffer: 2 ** 28 })
  return { output, file: readFileSync(path) }
}

async function create(name: string): Promise<Database> {
  await node.client.createDatabase(name)
  return node.client.database(name)
}

/** Random writes, after which no value with the letter `secret` is left. Only that letter varies. */
function randomWrites(secret: string): SqlStatement[][] {
  const random = new SeededRandom(SEED)
  const below = (count: number) => Math.floor(random.next() * count)
  const schema = `create table a (k integer primary key, v); create index a_v on a (k % 7, k, v);
    create table b (k primary key, v) without rowid; create table c (k unique, v);
    create table "${'long'.repeat(1500)}" as select 1 as v; create view w as select 1;
    create table "${secret.repeat(5000)}" (v)`
  const write = (): SqlStatement => {
    const [table, k] = ['abc'[below(3)], below(400)]
    if (below(5) === 0) return { sql: `delete from ${table} where k = ?`, params: [k] }
    const length = 1 + below([4, 40, 40, 1200, 14_000][below(5)]!)
    const v = (below(2) === 0 ? secret : 'k').repeat(length)
    return { sql: `replace into ${table} values (?, ?)`, params: [k, v] }
  }
  const cleanUp = ['a', 'b', 'c'].map((table) => `delete from ${table} where v not like 'k%'`)
  return [
    [{ sql: schema }],
    ...Array.from({ length: 20 }, () => Array.from({ length: 100 }, write)),
    [...cleanUp, `drop table "${secret.repeat(5000)}"`].map((sql) => ({ sql })),
  ]
}

test.runIf(hasShell).each(['none', 'full', 'incremental'])(
  'with auto_vacuum = %s, no byte of an export depends on deleted values',
  async (mode) => {
    const empty = inShell(new Uint8Array(), `pragma auto_vacuum = ${mode}; vacuum`).file
    const files: Buffer[] = []
    for (const secret of ['x', 'y']) {
      const db = node.client.database(`${mode}-${secret}`)
      await node.client.importDatabase(db.name, empty)
      for (const batch of randomWrites(secret)) await db.batch(batch)
      files.push(await buffer(db.export()))
      const all =
        "select k || ':' || v from (select * from a union all select * from b union all select * from c)"
      const rows = await db.query(all, [], { values: true })
      const { output } = inShell(files.at(-1)!, `pragma integrity_check; ${all}`)
      expect(output.trimEnd().split('\n').toSorted()).toEqual(
        ['ok', ...rows.flat().map(String)].toSorted(),
      )
    }
    expect(files[0]!.findIndex((byte, i) => byte !== files[1]![i])).toBe(-1)
  },
)

test.runIf(hasShell).each(['none', 'full'])(
  'with auto_vacuum = %s, the change feed and the samples of ANALYZE are left out',
  async (mode) => {
    const db = node.client.database(`feed-${mode}`)
    const start = inShell(
      new Uint8Array(),
      `pragma auto_vacuum = ${mode}; create table t (v unique)`,
    )
    await node.client.importDatabase(db.name, start.file)
    await enableChanges(db)
    // The feed takes more pages than one freelist trunk can list.
    const rows = Array.from({ length: 400 }, (_, i) => [`${i}${'secret'.repeat(1200)}`])
    await db.executeMany('insert into t values (?)', rows)
    await db.execute("analyze; delete from t; insert into t values ('kept')")
    const file = await buffer(db.export())
    expect(file.includes('secret')).toBe(false)
    expect(inShell(file, 'pragma integrity_check; select v from t').output).toBe('ok\nkept\n')
    await node.client.importDatabase(db.name, file, { replace: true })
    expect(await db.query('select v from t')).toEqual([{ v: 'kept' }])
  },
)

test('a file that is restored from an archive has no deleted rows', async () => {
  await using own = await createTestDatabase()
  await own.execute(`create table t as select 'secret' as v union all select 'kept';
    create table u as select replace(hex(zeroblob(9000)), '00', 'secret')`)
  await own.execute("delete from t where v = 'secret'; drop table u")
  const directory = directoryForTest('deleted-rows')
  await backup(own.client, join(directory, 'archive'))
  const archive = await openArchive(join(directory, 'archive'))
  await archive.restoreFile('main', join(directory, 'main.db'))
  const file = readFileSync(join(directory, 'main.db'))
  expect([file.includes('secret'), file.includes('kept')]).toEqual([false, true])
})

test('an export continues after it has read far ahead for the owner of an overflow page', async () => {
  const db = await create('far')
  await db.execute(`create table early as select zeroblob(9000); create table t (v);
    with recursive n(i) as (select 1 union all select i + 1 from n where i < 5000)
    insert into t select zeroblob(4000) from n`)
  await db.execute('drop table early; update t set v = zeroblob(8092) where rowid = 5000')
  const chunks: Uint8Array[] = []
  for await (const chunk of db.export()) chunks.push(chunk)
  expect(chunks.filter(({ length }) => length === 0)).toEqual([])
  await node.client.importDatabase('far-copy', Buffer.concat(chunks))
  expect(await node.client.database('far-copy').query('select sum(length(v)) as n from t')).toEqual(
    [{ n: 4999 * 4000 + 8092 }],
  )
})

test('the first page needs few reads, and damage ends neither in an error nor in a loop', async () => {
  const db = await create('damaged')
  for (const batch of randomWrites('x')) await db.batch(batch)
  const file = await buffer(db.export())
  let reads = 0
  const pages = scrubPages(file.length / PAGE_BYTES, (pgno) => {
    reads++
    return file.subarray((pgno - 1) * PAGE_BYTES, pgno * PAGE_BYTES)
  })
  while (!pages.next().value);
  expect(reads).toBeLessThan(file.length / PAGE_BYTES / 10)

  const random = new SeededRandom(SEED)
  const below = (count: number) => Math.floor(random.next() * count)
  for (let round = 0; round < 100; round++) {
    const damaged = Buffer.from(file)
    for (let i = 0; i < 5; i++)
      damaged[
        below(round % 2 ? 12 : file.length / PAGE_BYTES) * PAGE_BYTES +
          below(i % 2 ? 120 : PAGE_BYTES)
      ] = below(256)
    expect(scrubbed(damaged).length).toBe(file.length)
  }
})
