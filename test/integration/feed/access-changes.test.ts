// What a consumer receives while its principal's permissions change, compared with a model.

import { clusterOf } from '@quorumlite/cluster'
import { createSeededRandom, randomInteger } from '@quorumlite/runtime'
import type { Database } from 'quorumlite'
import {
  applyChangeset,
  changes,
  enableChanges,
  toChangeset,
  trimChanges,
} from 'quorumlite/changes'
import { expect, test } from 'vitest'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { type ClusterContext, useSharedCluster } from '../../support/shared-cluster.ts'
import { StockSqlite } from '../../support/stock-sqlite.ts'

const run = useSharedCluster(SEED)
const INVALID = { code: 'CURSOR_INVALID' }

/** Reads with a new token of the principal that is named like the database. */
async function readAs({ cluster, client, db }: ClusterContext, after: string) {
  const { token } = await clusterOf(client).access.createToken(db.name)
  await using own = await cluster.connecting({ secret: undefined, token, database: db.name })
  return await read(own, after)
}

async function read(db: Database, after: string) {
  const batches = await Array.fromAsync(changes(db, { after, follow: false, lossless: true }))
  const all = batches.flatMap((batch) => batch.changes)
  const deleted = all.flatMap((it) => (it.op === 'delete' ? Number(it.before['v']) : []))
  return { batches, deleted, cursor: batches.at(-1)?.cursor ?? after }
}

test('a cursor is valid for as long as its principal has had access without a break', () =>
  run(async (context) => {
    const { client, db } = context
    const { access } = clusterOf(client)
    const random = createSeededRandom(SEED)
    const pick = <T>(items: readonly T[]) => items[randomInteger(random, 0, items.length - 1)]!
    await db.execute('create table t (v)')
    await enableChanges(db)
    await client.createDatabase(`${db.name}-other`)
    const roles = new Set<string>()
    /** The cursors of the present access, each with the last value that was deleted before it. */
    const current = new Map<string, number>()
    const ended: string[] = []
    for (let count = 1; count <= scaled(60, { nightly: 1000 }); count++) {
      const scope = pick([db.name, db.name, '*', `${db.name}-other`])
      const isRevocable = roles.has(scope) && (scope === '*' || !roles.has('*'))
      if (isRevocable && random.next() < 0.6) {
        await access.revokeGrant(db.name, scope)
        roles.delete(scope)
      } else {
        await access.grant(db.name, pick(['read', 'write-data', 'write'] as const), scope)
        roles.add(scope)
      }
      await db.execute(`insert into t values (${count}); delete from t`)
      if (!roles.has(db.name) && !roles.has('*')) {
        ended.push(...current.keys(), (await read(db, 'now')).cursor)
        current.clear()
        continue
      }
      if (current.size > 0) {
        const [cursor, seen] = pick([...current])
        const result = await readAs(context, cursor)
        expect(result.deleted).toEqual(Array.from({ length: count - seen }, (_, i) => seen + i + 1))
        current.set(result.cursor, count)
      }
      current.set((await readAs(context, 'now')).cursor, count)
      if (ended.length > 0)
        await expect(readAs(context, pick(ended))).rejects.toMatchObject(INVALID)
    }
  }))

test("an administrator can continue from a consumer's cursor, and so can a consumer that becomes one", () =>
  run(async (context) => {
    const { client, db } = context
    await db.execute('create table t (v); insert into t values (1), (2)')
    await enableChanges(db)
    await clusterOf(client).access.grant(db.name, 'read', db.name)
    const first = (await readAs(context, 'now')).cursor
    await db.execute('delete from t where v = 1')
    const second = (await readAs(context, first)).cursor
    expect((await read(db, first)).deleted).toEqual([1])
    await clusterOf(client).access.grant(db.name, 'admin', db.name)
    const [behind, atHead] = [await readAs(context, first), await readAs(context, second)]
    expect([behind.deleted, atHead.deleted, atHead.cursor]).toEqual([[1], [], behind.cursor])
    await db.execute('delete from t')
    expect((await read(db, behind.cursor)).deleted).toEqual([2])
  }))

test("an administrator can trim the feed through a consumer's cursor", () =>
  run(async (context) => {
    const { client, db } = context
    await db.execute('create table t (v); insert into t values (1), (2)')
    await enableChanges(db)
    await clusterOf(client).access.grant(db.name, 'read', db.name)
    const first = (await readAs(context, 'now')).cursor
    await db.execute('delete from t where v = 1')
    const through = (await readAs(context, first)).cursor
    await db.execute('delete from t')
    await trimChanges(db, { through })
    await expect(readAs(context, first)).rejects.toMatchObject(INVALID)
    expect((await readAs(context, through)).deleted).toEqual([2])
  }))

test('a role with a revocation keeps its cursor when a table is created, and loses it with a revocation', () =>
  run(async (context) => {
    const { client, db } = context
    const { access } = clusterOf(client)
    await db.execute('create table t (v, hidden); insert into t values (1, 1)')
    await enableChanges(db)
    await access.grant(db.name, 'read', db.name)
    const whole = (await readAs(context, 'now')).cursor
    const revoke = () => access.revokeGrant(db.name, db.name, { table: 't', columns: ['hidden'] })
    await revoke()
    const { cursor } = await readAs(context, 'now')
    await revoke()
    await db.execute('create table u (v); insert into u values (7); delete from t')
    const { batches, deleted } = await readAs(context, cursor)
    expect(deleted).toEqual([1])
    expect(batches.flatMap((it) => it.changes).at(-1)).toMatchObject({ op: 'insert', table: 'u' })
    await access.grant(db.name, 'read', db.name, { table: 't', columns: ['hidden'] })
    for (const old of [whole, cursor])
      await expect(readAs(context, old)).rejects.toMatchObject(INVALID)
  }))

test('a consumer with table grants keeps its cursor when tables are added, and gets their present rows', () =>
  run(async (context) => {
    const { client, db } = context
    const grant = (table: string, role: 'read' | 'write' = 'read') =>
      clusterOf(client).access.grant(db.name, role, db.name, { table })
    const tables = ['a', 'b', 'c', 'd']
    for (const table of tables)
      await db.execute(
        `create table ${table} (v integer primary key); create index ${table}_v on ${table} (-v)`,
      )
    await enableChanges(db)
    await grant('a')
    using copy = new StockSqlite()
    let cursor = 'snapshot'
    const follow = async (granted: string[]) => {
      const result = await readAs(context, cursor)
      applyChangeset(copy, toChangeset(result.batches))
      cursor = result.cursor
      for (const table of granted)
        expect(copy.prepare(`select v from ${table}`).all()).toEqual([
          ...(await db.query(`select v from ${table}`)),
        ])
      return result.deleted
    }
    const churn = (v: number) =>
      db.execute(
        tables
          .map(
            (it, i) =>
              `insert into ${it} values (${v + i}), (${-v}); delete from ${it} where v > 0;`,
          )
          .join(''),
      )
    await follow(['a'])
    await churn(10)
    await grant('b')
    await grant('a', 'write')
    await grant('c')
    expect(await follow(['a', 'b', 'c'])).toEqual([10])
    await churn(20)
    expect(await follow(['a', 'b', 'c'])).toEqual([20, 21, 22])
    // No commit follows this grant.
    await grant('d')
    expect(await follow(tables)).toEqual([])
    await clusterOf(client).access.revokeGrant(db.name, db.name, { table: 'd' })
    await churn(30)
    await grant('d')
    await expect(readAs(context, cursor)).rejects.toMatchObject(INVALID)
  }))
