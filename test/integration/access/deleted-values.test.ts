// A value that was deleted before a principal had access is searched for through every interface.

import { DatabaseSync } from 'node:sqlite'
import { buffer } from 'node:stream/consumers'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { backup, openArchive } from '@quorumlite/archive'
import { FEED_HEAD_SQL, FEED_PAGE_SQL, quoteName } from '@quorumlite/wire'
import { connect, type Database, open } from 'quorumlite'
import { changes, enableChanges } from 'quorumlite/changes'
import { afterAll, expect, test } from 'vitest'
import { directoryForSuite, directoryForTest } from '../../support/directories.ts'
import {
  DELETED,
  indexedQueries,
  indexedWrites,
  integrityCheck,
  KINDS,
} from '../../support/indexed-tables.ts'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'

const ql = await open({
  dataDir: directoryForSuite('deleted-values'),
  bootstrap: true,
  listen: ['127.0.0.1:0'],
  http: { listen: '127.0.0.1:0' },
})
afterAll(() => ql.close())

const { db } = ql
await db.execute('create table customer (id integer primary key, email text unique)')
await enableChanges(db)
const firstCursor = (await read(db, 'now')).at(-1)!.cursor
for (const name of Object.keys(KINDS))
  for (const script of indexedWrites(name, SEED, scaled(3, { nightly: 40 })))
    await db.execute(script)
await db.executeMany(
  'insert into customer values (?, ?)',
  Array.from({ length: 300 }, (_, i) => [i, `${i}${DELETED}@example.com`]),
)
await db.execute("analyze; update customer set email = id || '@example.com'")

function read(from: Database, after: string) {
  return Array.fromAsync(changes(from, { after, follow: false }))
}

/** Finds the marker in texts, in blobs, and in blobs that are written in hex. */
function hasMarker(found: unknown): boolean {
  const text = JSON.stringify(found, function (this: Record<string, unknown>, key, it: unknown) {
    const value = this[key]
    if (value instanceof Uint8Array) return Buffer.from(value).toString('latin1')
    return typeof it === 'bigint' ? `${it}` : it instanceof Error ? it.message : it
  })
  return text.includes(DELETED) || text.includes(Buffer.from(DELETED).toString('hex'))
}

async function loginAs(role: 'read' | 'write-data' | 'write' | 'admin', scope: string = 'main') {
  const name = `${role}-${scope === '*' ? 'all' : scope}`
  await ql.cluster.access.grant(name, role, scope)
  const { token } = await ql.cluster.access.createToken(name)
  const http = (path: string) =>
    fetch(new URL(path, ql.http!.url), { headers: { authorization: `Bearer ${token}` } })
  return Object.assign(await connect({ addresses: ql.node.addresses, token }), { http })
}

/** Returns the tables in which some way of reading finds the marker. */
async function search(from: Database): Promise<string[]> {
  const options = { values: true, integers: 'mixed' } as const
  const tables = await db.query<{ name: string }>(
    "select name from sqlite_schema where type = 'table' union select 'dbstat'",
  )
  const found: string[] = []
  const tried = new Set<string>()
  for (const { name } of tables) {
    const sql = `select * from ${quoteName(name)}`
    const results = [await from.query(sql, [], options).catch((error: unknown) => error)]
    // One table of each kind is tried in all ways.
    const kind = name.split('_').at(-1)!
    if (!tried.has(kind) && hasMarker(await db.query(sql, [], options).catch(() => []))) {
      tried.add(kind)
      const inTransaction = (mode: object, before = 'select 1', last = sql) =>
        from.transaction(async (tx) => {
          await tx.execute(before)
          const rows = await tx.query(last, [], options)
          throw Object.assign(new Error('rolled back'), { rows })
        }, mode)
      const ways = [
        // The text is now known to the threads that try short queries.
        () => from.query(sql, [], options),
        () => Array.fromAsync(from.stream(sql, [], options)),
        () =>
          from.query(`select * from o.${quoteName(name)}`, [], {
            ...options,
            attach: { o: 'main' },
          }),
        () =>
          from.batch([`create table taken as ${sql}`, 'select * from taken', 'drop table taken']),
        () => inTransaction({ readOnly: true }),
        () => inTransaction({ concurrent: true }),
        () => inTransaction({}, `create view own as ${sql}`, 'select * from own'),
        ...(name === 'sqlite_stat4' ? [() => inTransaction({ long: true })] : []),
      ]
      const outcomes = []
      for (const way of ways)
        outcomes.push(await way().catch((error: { rows?: unknown }) => error.rows ?? error))
      // An administrator finds it in every way, which shows that each of them works.
      if (hasMarker(results)) expect(outcomes.map(hasMarker), name).not.toContain(false)
      results.push(...outcomes)
    }
    if (hasMarker(results)) found.push(name)
  }
  return found
}

test('an administrator can still read the tables that keep deleted values', async () => {
  await using admin = await loginAs('admin')
  expect(await search(admin)).toEqual(
    expect.arrayContaining(['sqlite_quorumlite_changes', 'sqlite_stat4']),
  )
  expect(hasMarker(await read(admin, firstCursor))).toBe(true)
})

test.each([
  ['read', '*'],
  ['write-data', 'main'],
  ['write', 'main'],
] as const)('a later principal with %s on %s does not find it', async (role, scope) => {
  await using later = await loginAs(role, scope)
  expect(await search(later)).toEqual([])

  const vocabularies = Object.entries(KINDS).flatMap(([name, { using }]) => {
    if (/^fts5/i.test(using)) return `fts5vocab (main, ${name}, row)`
    return name === 'boxes' ? [] : `fts4aux (main, ${name})`
  })
  const terms = await later.transaction(
    async (tx) => {
      const lists = []
      for (const [i, module] of vocabularies.entries()) {
        await tx.execute(`create virtual table temp.v${i} using ${module}`)
        lists.push(await tx.query(`select term from temp.v${i}`))
      }
      return lists
    },
    { readOnly: true },
  )
  expect(terms.flat()).toContainEqual({ term: 'all' })
  expect(hasMarker(terms)).toBe(false)

  const { cursor } = (await read(later, 'now')).at(-1)!
  // The calling thread cannot check this cursor, and leaves the query to the node.
  expect((await read(db, cursor)).flatMap((it) => it.changes)).toEqual([])
  const [history, number, tag] = cursor.split('-') as [string, string, string]
  const [stored] = await db.query<{ tag: number; previous_tag: number }>(FEED_HEAD_SQL)
  const before = `${history}-${Number(number) - 1}`
  for (const after of [
    firstCursor,
    `${before}-${stored!.previous_tag.toString(16)}`,
    `${before}-${tag}`,
    `${cursor}-0`,
    `${cursor}-0-${tag}`,
  ])
    await expect(read(later, after), after).rejects.toMatchObject({ code: 'CURSOR_INVALID' })
  for (const made of [
    '',
    '/*quorumlite:grants;main,all;-admin-*/',
    '/*quorumlite:grants;main,all*/',
  ]) {
    const page = later.query(made + FEED_PAGE_SQL, [Number(number), stored!.previous_tag])
    await expect(page).rejects.toMatchObject({
      code: made ? 'PERMISSION_DENIED' : 'CURSOR_INVALID',
    })
  }
  const events = await later.http(`/api/databases/main/changes?after=${firstCursor}`)
  expect(await events.text()).toContain('CURSOR_INVALID')
})

test('a dump has no deleted words, and its indexes work in stock SQLite', async () => {
  await using reader = await loginAs('read')
  const response = await reader.http('/dump')
  const dump = await response.text()
  expect([response.status, hasMarker(dump)]).toEqual([200, false])
  const path = join(directoryForTest('deleted-values'), 'loaded.db')
  {
    using loading = new DatabaseSync(path, { defensive: false })
    loading.exec(dump)
  }
  await expectWorkingIndexes(path)
})

test('exports and restored files have no deleted words, and working indexes', async () => {
  await using admin = await loginAs('admin')
  const file = await buffer(db.export())
  expect(file.indexOf(DELETED)).toBe(-1)
  expect(file.equals(await buffer((await admin.http('/db/backup')).body!))).toBe(true)
  const folder = directoryForTest('deleted-values')
  await backup(ql.client, join(folder, 'archive'))
  await (await openArchive(join(folder, 'archive'))).restoreFile('main', join(folder, 'main.db'))
  expect(readFileSync(join(folder, 'main.db')).equals(file)).toBe(true)
  await expectWorkingIndexes(join(folder, 'main.db'))
  await ql.client.importDatabase('imported', file)
})

async function expectWorkingIndexes(path: string): Promise<void> {
  using copy = new DatabaseSync(path)
  expect(copy.prepare('pragma integrity_check').all().map(Object.values)).toEqual([['ok']])
  for (const name of Object.keys(KINDS)) {
    copy.exec(integrityCheck(name))
    for (const sql of indexedQueries(name)) {
      const rowids = copy
        .prepare(sql)
        .all()
        .map((row) => Object.values(row)[0])
      expect(rowids, sql).toEqual((await db.query(sql, [], { values: true })).map(([it]) => it))
    }
  }
}

test('a copy has the settings of the feed, but not its entries', async () => {
  await ql.client.copyDatabase('main', 'sample')
  const copy = ql.database('sample')
  const stored = 'select rows from sqlite_quorumlite_changes'
  expect([hasMarker(await db.query(stored)), hasMarker(await copy.query(stored))]).toEqual([
    true,
    false,
  ])
  await expect(read(copy, firstCursor)).rejects.toMatchObject({ code: 'CURSOR_INVALID' })
  const { cursor } = (await read(copy, 'now')).at(-1)!
  await copy.execute('delete from customer where id = 1')
  await ql.client.copyDatabase('main', 'sample', { ifNotExists: true })
  expect((await read(copy, cursor)).flatMap((it) => it.changes)).toMatchObject([{ op: 'delete' }])
})
