// What a token may do with pages and statement logs.

import type { Transaction } from '@quorumlite/client'
import {
  type ClientRequestBody,
  encodeStatement,
  encodeTransactionLogs,
  type LoggedStatement,
  type QuorumliteError,
  type Statement,
  StatementLog,
  type TransactionLog,
} from '@quorumlite/wire'
import assert from 'node:assert'
import { expect, test, vi } from 'vitest'
import { SeededRandom } from '../../sim/random.ts'
import { ObservedPageCache } from '../../support/observed-page-cache.ts'
import { type RawClient, statement } from '../../support/raw-client.ts'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { startTenants } from '../access/tenants.ts'

const fetchPages = (database: string, prefetched = [2], checksum = ''): ClientRequestBody => ({
  kind: 'fetchPages',
  value: { database, checksum, missed: 1, prefetched },
})

async function beginWithCache(raw: RawClient, database = 'shop', checksum = '') {
  const cache = { checksum, hits: 0, misses: 0, paths: [] }
  const mode = { readOnly: false, consistency: 'linearizable', stalenessMaxMs: 0 } as const
  const answer = await raw.ask({ kind: 'begin', value: { database, cache, ...mode } })
  assert(answer.kind === 'begun')
  return answer.value
}

function commitLogs(
  raw: RawClient,
  transaction: number,
  logs: TransactionLog[],
  terms = { predecessors: 0, keepsWriteLock: false },
): ClientRequestBody {
  const encoded = encodeTransactionLogs(logs)
  const grant = { logs: encoded, count: logs.length, ...terms }
  return { kind: 'commit', value: { transaction, request: raw.key(), grant } }
}

/** Learns the outcomes of any statements from the leader, so that their log passes its comparison. */
async function forgeLog(
  raw: RawClient,
  statements: Statement[],
): Promise<readonly LoggedStatement[]> {
  const { transaction } = await beginWithCache(raw)
  const log = new StatementLog()
  for (const each of statements) {
    const outcome = await raw
      .ask({ kind: 'step', value: { transaction, statement: encodeStatement(each) } })
      .then(
        ({ value }) => value as Uint8Array,
        (error: QuorumliteError) => error,
      )
    log.add(each, outcome)
  }
  await raw.ask({ kind: 'rollback', value: { transaction } })
  return log.statements!
}

test('the cache works with an admin token, and any other token gets a clear error', async () => {
  const { cluster, run, tokenFor } = await startTenants()
  const cache = new ObservedPageCache(64)
  const connectAs = async (role: 'admin' | 'write') => {
    const { token } = await tokenFor(role, role, 'shop')
    return cluster.connect({ ...cache.options, secret: undefined, token, database: 'shop' })
  }
  const insert = (tx: Transaction) =>
    tx.query("insert into t values (random() || unixepoch('subsec')) returning v")
  await expect(run((await connectAs('write')).transaction(insert))).rejects.toMatchObject({
    code: 'PERMISSION_DENIED',
    message: expect.stringContaining("'admin' for database 'shop', which the page cache requires"),
    hint: expect.stringContaining('pageCacheBytes'),
  })
  const admin = await connectAs('admin')
  const seen = [
    ...(await run(admin.transaction(insert))),
    ...(await run(admin.transaction(insert))),
  ]
  expect(cache.paths.at(-1)).toBe('local')
  // The leader keeps the random values when the transaction moves to it, even after a failover.
  for (const interrupt of [
    (tx: Transaction) => tx.execute('create table u (v)'),
    () => cluster.crash(0),
  ]) {
    const work = async (tx: Transaction): Promise<void> => {
      seen.push(...(await insert(tx)))
      await interrupt(tx)
    }
    await run(admin.transaction(work))
  }
  expect(await run(admin.query('select v from t'))).toEqual(seen)
})

test('pages and statement logs need the role admin for their own database, until it is revoked', async () => {
  const { run, access, root, tokenFor, openRaw } = await startTenants({ nodes: 1 })
  const token = await tokenFor('tenant', 'admin', 'shop')
  await run(access.grant('tenant', 'write', 'bank'))
  const raw = await openRaw(token)
  await raw.openSession()
  expect(await raw.codeOf(fetchPages('shop'))).toBe('fetchedPages')
  for (const database of ['bank', 'main', 'missing', '', '*']) {
    expect(await raw.codeOf(fetchPages(database))).toBe('PERMISSION_DENIED')
    await expect(beginWithCache(raw, database)).rejects.toMatchObject({ code: 'PERMISSION_DENIED' })
  }
  const statements = await forgeLog(raw, [statement('insert into t values (1)')])
  const commit = commitLogs(raw, await raw.begin('bank'), [{ statements, rollsBack: false }])
  expect(await raw.codeOf(commit)).toBe('PERMISSION_DENIED')
  await run(access.revokeToken(token.id))
  expect(await raw.codeOf(fetchPages('shop')).catch(String)).not.toBe('fetchedPages')
  expect(await run(root.database('bank').query('select * from t'))).toEqual([])
})

test('a token cannot reserve keys without inserting', async () => {
  const { run, root, tokenFor, openRaw } = await startTenants({ nodes: 1 })
  const shop = root.database('shop')
  await run(shop.execute('create table item (id integer primary key)'))
  const raw = await openRaw(await tokenFor('tenant', 'write', 'shop'))
  const mode = { readOnly: false, consistency: 'linearizable', stalenessMaxMs: 0 } as const
  const reserve = [{ table: 'item', count: 1_000 }]
  await raw.ask({ kind: 'begin', value: { database: 'shop', concurrent: true, reserve, ...mode } })
  expect((await run(shop.execute('insert into item default values'))).lastInsertRowid).toBe(1)
})

test("a version that two databases share does not reveal the other one's commits", async () => {
  const { cluster, run, tokenFor, openRaw } = await startTenants({ nodes: 1 })
  const raw = await openRaw(await tokenFor('tenant', 'admin', 'shop'))
  const first = await raw.ask(fetchPages('shop'))
  assert(first.kind === 'fetchedPages')
  const cache = new ObservedPageCache(64)
  const bank = await cluster.connect({ ...cache.options, database: 'bank' })
  for (const sql of ['select 1', "insert into t values ('secret')"])
    await run(bank.transaction((tx) => tx.execute(sql)))
  expect(cache.updates[0]!.baseChecksum).toBe(first.value.checksum)
  const { grant } = await beginWithCache(raw, 'shop', first.value.checksum)
  expect(grant!.cacheUpdate).toMatchObject({ dropped: [], commits: { length: 0 } })
})

test('a flood of fetches is limited by a quota, and does not delay the fetches of others', async () => {
  const { cluster, run, tokenFor, openRaw } = await startTenants({ nodes: 1 })
  const hostile = await openRaw(await tokenFor('hostile', 'admin', 'shop'))
  const victim = await openRaw(await tokenFor('victim', 'admin', 'bank'))
  const flood = Array.from({ length: 400 }, () =>
    hostile.send(fetchPages('shop', [0, 2, 2, 2 ** 32 - 1])).answer.then(
      ({ kind }) => kind,
      ({ code }: QuorumliteError) => code,
    ),
  )
  expect(await victim.codeOf(fetchPages('bank'))).toBe('fetchedPages')
  expect(new Set(await run(Promise.all(flood)))).toEqual(
    new Set(['fetchedPages', 'TOO_MANY_REQUESTS']),
  )
  expect(cluster.node(0).server.listener.quotas.openReads.total).toBe(0)
  await expect(hostile.ask(fetchPages('shop', Array<number>(65).fill(1)))).rejects.toThrow(/./)
})

const HOSTILE_SQL = [
  'insert into t values (uuid7())',
  "insert into t values (random() || datetime('now'))",
  'insert or rollback into t (rowid) values (1), (1)',
  'insert into t values (1); commit; insert into t values (2)',
  'commit',
  'rollback',
  'begin',
  'savepoint quorumlite_transaction',
  'release quorumlite_transaction',
  'rollback to quorumlite_transaction',
  "attach 'bank' as bank",
  'insert into t select * from bank.t',
  'create temp table if not exists scratch (v)',
  'create table if not exists child (v references parent deferrable initially deferred)',
  'create table if not exists parent (id integer primary key)',
  'insert into child values (7)',
  'drop table if exists child',
  'pragma writable_schema = on',
  'pragma defer_foreign_keys = on',
  'analyze',
  'vacuum',
]
const HOSTILE_INPUTS: Statement['inputs'][] = [
  undefined,
  { nowMs: 2 ** 47, seed: new Uint8Array(1), firstTick: '9'.repeat(17) },
  { nowMs: 2 ** 53 - 1, seed: new Uint8Array(5_000), firstTick: undefined },
  { nowMs: NaN, seed: undefined, firstTick: undefined },
  { nowMs: 0, seed: new Uint8Array(0), firstTick: '-1' },
]

test('forged statement logs affect no other database', async () => {
  const { cluster, run, root, tokenFor, openRaw } = await startTenants({ nodes: 1 })
  const random = new SeededRandom(SEED)
  const bank = root.database('bank')
  await run(bank.execute("insert into t values ('secret')"))
  const token = await tokenFor('tenant', 'admin', 'shop')
  const raw = await openRaw(token)
  await raw.openSession()
  const codes = new Set<string>()
  for (let round = 0; round < scaled(200, { nightly: 900 }); round++) {
    const logs: TransactionLog[] = []
    for (let i = random.below(2); i >= 0; i--) {
      const statements = Array.from({ length: 1 + random.below(3) }, () => {
        const inputs = random.pick(HOSTILE_INPUTS)
        return { ...statement(random.pick(HOSTILE_SQL)), ...(inputs && { inputs }) }
      })
      logs.push({ statements: await forgeLog(raw, statements), rollsBack: random.chance(0.2) })
    }
    codes.add(await raw.codeOf(commitLogs(raw, (await beginWithCache(raw)).transaction, logs)))
  }
  expect(codes).toContain('writeResult')
  expect(codes).not.toContain('INTERNAL')
  expect(await run(root.database('shop').query("select * from t where v = 'secret'"))).toEqual([])
  const { rows } = await run(
    bank.execute<{ v: string }>('insert into t values (uuid7()) returning v'),
  )
  const uuidMs = Number.parseInt(rows[0]!.v.replace('-', '').slice(0, 12), 16)
  expect(uuidMs).toBeLessThan(cluster.clock.wallMs() + 1_000)
})

test('a short seed reveals nothing about the random values of other databases', async () => {
  const { run, root, tokenFor, openRaw } = await startTenants({ nodes: 1 })
  const raw = await openRaw(await tokenFor('tenant', 'admin', 'shop'))
  const inputs = { nowMs: undefined, seed: new Uint8Array(1), firstTick: undefined }
  const probe = async (): Promise<unknown> => {
    await run(root.database('bank').execute('insert into t values (randomblob(16))'))
    return forgeLog(raw, [{ ...statement('select randomblob(16)'), inputs }])
  }
  expect(await probe()).toEqual(await probe())
})

test('the leader refuses oversized logs, and ends a grant whose logs take too long', async () => {
  const { cluster, tokenFor, openRaw } = await startTenants({ nodes: 1 })
  const raw = await openRaw(await tokenFor('tenant', 'admin', 'shop'))
  await raw.openSession()
  const log = { statements: await forgeLog(raw, [statement('select 1')]), rollsBack: false }
  const oversized = Array<TransactionLog>(40_000).fill(log)
  await expect(
    raw.ask(commitLogs(raw, (await beginWithCache(raw)).transaction, oversized)),
  ).rejects.toThrow('exceed')

  const { transaction } = await beginWithCache(raw)
  // Virtual time does not pass while a statement runs, so the node's clock is advanced by hand.
  const { clock, engine } = cluster.machines[0]!
  const nowMs = clock!.nowMs.bind(clock)
  const replayed = vi.spyOn(engine!, 'withInputs')
  vi.spyOn(clock!, 'nowMs').mockImplementation(() => nowMs() + 100 * replayed.mock.calls.length)
  const inputs = { nowMs: 1, seed: undefined, firstTick: undefined }
  const statements = log.statements.map((it) => ({ ...it, statement: { ...it.statement, inputs } }))
  const codes = []
  for (let predecessors = 0; predecessors < 4; predecessors++) {
    const terms = { predecessors, keepsWriteLock: true }
    codes.push(await raw.codeOf(commitLogs(raw, transaction, [{ ...log, statements }], terms)))
  }
  expect(codes).toEqual(['writeResult', 'writeResult', 'writeResult', 'TRANSACTION_LOST'])
})
