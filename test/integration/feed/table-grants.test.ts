// The change feed of a principal that has only table grants.

import { clusterOf } from '@quorumlite/cluster'
import { createSeededRandom, randomInteger, type SeededRandom } from '@quorumlite/runtime'
import { FEED_HEAD_SQL, FEED_PAGE_SQL, FEED_STATE_SQL } from '@quorumlite/wire'
import type { Database } from 'quorumlite'
import {
  applyChangeset,
  type ChangeBatch,
  changes,
  changeSettings,
  enableChanges,
  toChangeset,
} from 'quorumlite/changes'
import { expect, test } from 'vitest'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { type ClusterContext, useSharedCluster } from '../../support/shared-cluster.ts'
import { StockSqlite } from '../../support/stock-sqlite.ts'

const run = useSharedCluster(SEED)
const USERS = `create table users (id integer primary key, name text, password text);
  insert into users values (1, 'ada', 'SECRET'); create table audit (what)`
const INVALID = { code: 'CURSOR_INVALID' }

/** Connects as a new principal, which may read these columns of each table. */
async function restrictedTo(
  { cluster, client, db }: ClusterContext,
  granted: Record<string, string[]>,
) {
  const { access } = clusterOf(client)
  const grant = (table: string, columns: string[]) =>
    access.grant(db.name, 'read', db.name, { table, columns })
  for (const [table, columns] of Object.entries(granted)) await grant(table, columns)
  const { token } = await access.createToken(db.name)
  const connected = await cluster.connecting({ secret: undefined, token, database: db.name })
  return Object.assign(connected, { grant, revoke: () => access.revokeGrant(db.name, db.name) })
}

async function read(db: Database, after: string) {
  const batches: ChangeBatch[] = []
  for await (const batch of changes(db, { after, follow: false, lossless: true, snapshotRows: 5 }))
    batches.push(batch)
  const all = batches.flatMap((batch) => batch.changes)
  return { batches, all, cursor: batches.at(-1)?.cursor ?? after }
}

const SHAPES = {
  rowid: '(h1, k integer primary key, a, h2, b)',
  own: '(k text primary key not null, h1, a check (a is not h1), b, h2)',
  clustered: '(a, h1, b, k, h2, primary key (k desc)) without rowid',
  keyless: '(k, a, b, h1, h2, g as (length(h1)), s as (a || b) stored)',
}

/**
 * Returns the next statements. `shared` decides all that the principal may see, and `own` decides
 * the hidden values, and adds commits that change only those.
 */
function randomStep(shared: SeededRandom, own: SeededRandom, step: number): string[] {
  const pick = <T>(random: SeededRandom, items: T[]) =>
    items[randomInteger(random, 0, items.length - 1)]!
  const secret = () =>
    pick(own, [
      'null',
      `'SECRET${own.next()}'`,
      "cast('SECRET' as blob)",
      '-7.5',
      `${-(2n ** 60n)}`,
    ])
  const value = () => pick(shared, ['null', '1', '2.0', "'x'", "x'00'", '9007199254740993'])
  const key = () => randomInteger(shared, 1, 12)
  const table = pick(shared, Object.keys(SHAPES))
  const row = `(k, a, b, h1, h2) values (${key()}, ${step}, ${value()}, ${secret()}, ${secret()})`
  const visible = pick(shared, [
    `replace into ${table} ${row}`,
    `replace into ${table} ${row}`,
    `replace into ${table} ${row}; insert into vault values (${secret()})`,
    `update ${table} set b = ${value()}, h2 = ${secret()} where k = ${key()}`,
    `update or replace ${table} set k = ${key()}, h1 = ${secret()} where k = ${key()}`,
    `delete from ${table} where k = ${key()}`,
    `alter table ${table} add column later${step} default 'SECRET'`,
    `create index i${step} on ${table} (${pick(shared, ['a', 'h1', 'a, h2'])})`,
    `drop index if exists i${step - randomInteger(shared, 1, 8)}`,
  ])
  const hidden = () =>
    pick(own, [
      `update ${pick(own, Object.keys(SHAPES))} set h1 = ${secret()}`,
      `insert into vault values (${secret()})`,
      'delete from vault',
    ])
  return [visible, ...Array.from({ length: randomInteger(own, 0, 2) }, hidden)]
}

test('databases that differ only in hidden values have the same feed, which rebuilds the granted columns', () =>
  run(async (context) => {
    const twin = context.client.database(`${context.db.name}-twin`)
    await context.client.createDatabase(twin.name)
    const observe = async (db: Database, own: SeededRandom) => {
      const shared = createSeededRandom(SEED)
      const tables = Object.entries(SHAPES).map(([name, shape]) => `create table ${name} ${shape};`)
      await db.execute(`${tables.join('')} create table vault (v)`)
      await enableChanges(db)
      const columns = ['k', 'a', 'b']
      const granted = {
        rowid: columns,
        own: columns,
        clustered: columns,
        keyless: [...columns, 's'],
      }
      await using bi = await restrictedTo({ ...context, db }, granted)
      using copy = new StockSqlite()
      const seen: unknown[] = []
      let after = 'snapshot'
      for (let round = 0, step = 100; round < scaled(6, { nightly: 60 }); round++) {
        for (const end = step + 12; step < end; step++)
          for (const sql of randomStep(shared, own, step)) await db.execute(sql)
        if (after !== 'snapshot') {
          const [, number, tag] = after.split('-')
          const page = await bi.query(FEED_PAGE_SQL, [Number(number) + 1, Number(`0x${tag}`)])
          expect(
            page.filter(({ rows }) => Buffer.from(rows as Uint8Array).includes('SECRET')),
          ).toEqual([])
        }
        const { batches, cursor } = await read(bi, after)
        applyChangeset(copy, toChangeset(batches))
        for (const [table, names] of Object.entries(granted)) {
          const sql = `select quote(${names.join(") || ',' || quote(")}) as row from ${table} order by 1`
          expect(copy.prepare(sql).all()).toEqual([...(await db.query(sql))])
        }
        for (const { changes: delivered, last, consistent } of batches)
          if (delivered.length > 0) seen.push({ delivered, last, consistent })
        after = round % 4 === 3 ? 'snapshot' : cursor
      }
      return seen
    }
    const first = await observe(context.db, createSeededRandom(SEED).fork('first'))
    expect(await observe(twin, createSeededRandom(SEED).fork('second'))).toEqual(first)
    const text = JSON.stringify(first, (_, it: unknown) => (typeof it === 'bigint' ? `${it}` : it))
    expect(text).toContain('"op":"insert"')
    expect(text).not.toMatch(/SECRET|vault|\bh[12]\b|later/)
  }))

test('a commit of several parts ends, even if its last part is hidden', () =>
  run(async (context) => {
    const { db } = context
    await db.execute(USERS)
    await enableChanges(db)
    await using bi = await restrictedTo(context, { users: ['id', 'name'] })
    const { cursor } = await read(bi, 'now')
    await db.execute(
      `update users set name = 'bob'; ${'insert into audit values (zeroblob(700000));'.repeat(4)}`,
    )
    await db.execute("update users set name = 'cy'")
    const { batches } = await read(bi, cursor)
    const marks = batches.map((it) => `${it.changes.length}${it.last ? ' last' : ''}`)
    expect(marks.filter((it) => it !== '0')).toEqual(['1', '0 last', '1 last'])
  }))

test('no cursor reaches changes from before the current grants', () =>
  run(async (context) => {
    const { db } = context
    await db.execute(USERS)
    await enableChanges(db)
    const unrestricted = (await read(db, 'now')).cursor
    await db.execute('delete from users')
    await using bi = await restrictedTo(context, { users: ['id', 'name'] })
    const first = (await read(bi, 'now')).cursor
    const [history, number, tag] = first.split('-')
    for (const cursor of [unrestricted, `${first}-0`, `${history}-${Number(number) - 1}-${tag}`])
      await expect(read(bi, cursor)).rejects.toMatchObject(INVALID)
    await bi.grant('users', ['id', 'name'])
    expect((await read(bi, first)).all).toEqual([])
    await bi.revoke()
    await db.execute("insert into users values (2, 'gone', ''); delete from users")
    await bi.grant('users', ['id', 'name'])
    await expect(read(bi, first)).rejects.toMatchObject(INVALID)
    const second = (await read(bi, 'now')).cursor
    await bi.grant('users', ['password'])
    await expect(read(bi, second)).rejects.toMatchObject(INVALID)
  }))

test.each([
  [
    'table',
    `alter table users rename to saved; create table users (id integer primary key, name text);
     insert into users values (1, 'SECRET'); drop table users; alter table saved rename to users`,
  ],
  [
    'column',
    `alter table users rename name to saved; alter table users rename password to name;
     update users set name = 'SECRET 2'; alter table users rename name to password;
     alter table users rename saved to name`,
  ],
])('a hidden %s that had a granted name for a while is not delivered', (_, script) =>
  run(async (context) => {
    const { db } = context
    await db.execute(USERS)
    await enableChanges(db)
    await using bi = await restrictedTo(context, { users: ['id', 'name'] })
    const { cursor } = await read(bi, 'now')
    await db.execute("update users set name = 'bob'")
    for (const sql of script.split(';')) await db.execute(sql)
    const names: unknown[] = []
    const follow = async () => {
      for await (const batch of changes(bi, { after: cursor, follow: false }))
        names.push(...batch.changes.map((it) => (it.op === 'update' ? it.after.name : it)))
    }
    await expect(follow()).rejects.toMatchObject(INVALID)
    expect(names).toEqual(['bob'])
  }),
)

test("the feed's tables stay closed, also as an attached database", () =>
  run(async (context) => {
    const { client, db } = context
    await db.execute(USERS)
    await using bi = await restrictedTo(context, { users: ['id', 'name'] })
    await expect(read(bi, 'snapshot')).rejects.toMatchObject({ code: 'CHANGES_NOT_ENABLED' })
    await enableChanges(db)
    expect(await changeSettings(bi)).toEqual(await changeSettings(db))
    for (const [sql, ...params] of [
      ['select * from sqlite_quorumlite_changes'],
      [`${FEED_HEAD_SQL} `],
      [`/*quorumlite:grants;main,all*/${FEED_HEAD_SQL}`],
      [FEED_STATE_SQL, '*'],
    ])
      await expect(bi.query(sql!, params)).rejects.toMatchObject({ code: 'PERMISSION_DENIED' })
    await clusterOf(client).access.grant(db.name, 'read', 'main')
    const attached = bi.database('main').query(FEED_HEAD_SQL, [], { attach: { other: db.name } })
    await expect(attached).rejects.toThrow('no such table')
  }))
