// Other SQLite libraries and versions read the file, which the replica's own process writes here.

// @module-tag posix
import { execFileSync, spawnSync } from 'node:child_process'
import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { enableChanges } from 'quorumlite/changes'
import { createTestDatabase } from 'quorumlite/testing'
import { expect, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'
import { contentsOf, openFile, queryFile, replicate } from './support.ts'

const hasShell = spawnSync('sqlite3', ['--version']).status === 0
const inShell = (path: string, sql: string) =>
  execFileSync('sqlite3', ['-cmd', '.timeout 30000', path, sql], { encoding: 'utf8' }).trim()

async function start(schema: string) {
  const stack = new AsyncDisposableStack()
  const db = stack.use(await createTestDatabase())
  await db.execute(schema)
  await enableChanges(db)
  const path = join(directoryForTest('file-replica'), 'replica.db')
  const follow = async (inProcess: boolean) => stack.use(await replicate(db, path, { inProcess }))
  return { db, path, follow, [Symbol.asyncDispose]: () => stack.disposeAsync() }
}

test.skipIf(!hasShell)('readers see every commit after this process drops its locks', async () => {
  await using context = await start('create table event (id integer primary key, body)')
  const { db, path, follow } = context
  const replica = await follow(false)
  for (let count = 1; count <= 4; count++) {
    // A second SQLite library does the same when it closes its last connection.
    for (const suffix of ['', '-shm']) readFileSync(path + suffix)
    inShell(path, 'select count(*) from event')
    await db.execute("insert into event (body) values (cast(x'ff00c3' as text))")
    await replica.catchUp()
    expect(inShell(path, 'select count(*) from event')).toBe(String(count))
  }
  expect(await contentsOf(path)).toEqual(await contentsOf(db))
  expect([...replica.warned('reload'), ...replica.warned('failed')]).toEqual([])
  await expect(follow(false)).rejects.toMatchObject({ code: 'STORAGE_LOCKED' })
})

test.each(['', '-wal', '-shm'])(
  'deleting replica.db%s under a reader stops the replica, and one restart repairs it',
  async (suffix) => {
    await using context = await start('create table event (id); insert into event values (1)')
    const { db, path, follow } = context
    const first = await follow(false)
    using reader = openFile(path)
    await db.execute('insert into event values (2)')
    await first.catchUp()
    reader.all('select * from event')
    rmSync(path + suffix)
    await expect(first.catchUp()).rejects.toMatchObject({ code: 'REPLICA_FAILED' })
    await db.execute('insert into event values (3)')
    await follow(false)
    if (hasShell) expect(inShell(path, 'select sum(id) from event')).toBe('6')
  },
)

test.skipIf(!hasShell)(
  'the installed sqlite3 reads a schema that uses newer features',
  async () => {
    await using context = await start(`create table item (id integer primary key, a, b default 1_0,
      joined as (concat(a, '-', b)), kept as (concat_ws('+', a, b)) stored, sum as (a + 1_000) virtual,
      moment as (unixepoch('2027-01-01 00:00:00.5', 'subsec')) not null, short as (iif(a, b)),
      check (a < 1_000_000), check (iif(a, 1)), check (json_valid(a, 2)), check (octet_length(a) > 0));
    create index small on item (a) where a < 0x1_0; create index odd on item (iif(a, b));
    create index sized on item (octet_length(a)); insert into item (a) values (1)`)
    const { db, path, follow } = context
    const replica = await follow(true)
    const select = 'select joined || kept || sum || moment as row from item order by id'
    for (const change of [
      'alter table item add column c check (c <> 1_0.0_1); create index big on item (a) where a > 1_0',
      "alter table item add column later as (concat(a, 'x')); insert into item (a, b) values (2, null)",
      'create table other (a check (iif(a, 1)), b as (unhex(a))); update item set b = 3',
    ]) {
      await db.execute(change)
      await replica.catchUp()
      const rows = await db.query<{ row: string }>(select)
      expect(inShell(path, select)).toBe(rows.map(({ row }) => row).join('\n'))
      expect(inShell(path, 'pragma integrity_check')).toBe('ok')
    }
    expect(inShell(path, 'select group_concat(later) from item; select * from other')).toBe('1x,2x')
    expect(
      queryFile(path, "select name from _quorumlite_omitted where type <> 'constraint'"),
    ).toEqual([{ name: 'item.short' }, { name: 'odd' }, { name: 'sized' }])
  },
)

test('a file that an earlier release wrote is reloaded', async () => {
  await using context = await start('create table event (id); insert into event values (1)')
  const { path, follow } = context
  await (await follow(true)).close()
  queryFile(path, 'pragma user_version = 0')
  for (const rows of [1, 0]) {
    const replica = await follow(true)
    expect(replica.status.rows).toBe(rows)
    await replica.close()
  }
})
