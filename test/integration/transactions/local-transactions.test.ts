// Transactions in the thread of the application, and transactions that run again after a failover.

import type { Database, Transaction } from '@quorumlite/client'
import { parseSql, SqlSession } from '@quorumlite/client/internal'
import { clusterOf } from '@quorumlite/cluster'
import { codeOf } from '@quorumlite/harness/errors'
import { decodeRows, decodeStatementResult, encodeStatement } from '@quorumlite/wire'
import { describe, expect, test, vi } from 'vitest'
import type { InlineCluster } from '../../support/inline-cluster.ts'
import { statement } from '../../support/raw-client.ts'
import { startTenants } from '../access/tenants.ts'
import { counted, type LocalCluster, valuesOf, withLocalCluster } from './local-cluster.ts'

const SCHEMA = `
  create table account (id integer primary key, balance integer not null);
  create table note (id integer primary key autoincrement, text);
  insert into account values (1, 100)`
const BALANCE = 'select balance from account'
const DEPOSIT = 'update account set balance = balance + 1'
const NOTE = "insert into note (text) values ('a') returning id"
/** No calling thread runs this query. */
const FOR_A_NODE = "select count(*) from pragma_table_info('note')"

const run = (body: (context: LocalCluster) => Promise<void>) => () => withLocalCluster(SCHEMA, body)
const addNote = async (tx: Transaction): Promise<unknown> => (await tx.execute(NOTE)).rows[0]!['id']
const times = <T>(count: number, call: () => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length: count }, call))

function sessionOf(db: Database): (sql: string) => Promise<unknown[]> {
  const session = new SqlSession({ database: () => db })
  return async (sql) => {
    const { rows } = await session.run({ parsed: parseSql(sql), params: [] })
    return rows.flatMap((row) => Object.values(row))
  }
}

/** Returns a function that counts the BEGINs and statements that the nodes have got since this call. */
function watchRequests(cluster: InlineCluster): () => number {
  const spies = cluster.running().map((i) => vi.spyOn(cluster.node(i).server.replica.sql, 'ask'))
  const kinds = ['begin', 'step', 'query']
  return () =>
    spies.flatMap(({ mock }) => mock.calls).filter(([{ kind }]) => kinds.includes(kind)).length
}

describe('a local transaction', () => {
  test(
    'runs its function once, gets final keys, and shares the grant and the commit with others',
    run(async (context) => {
      const { db, remote, cluster } = context
      const requests = watchRequests(cluster)
      const before = (await remote.query('select 1')).position.index
      const work = vi.fn(addNote)
      const ids = await times(20, () => db.transaction(work))
      expect(ids).toEqual(Array.from({ length: 20 }, (_, i) => i + 1))
      expect(work).toHaveBeenCalledTimes(20)
      expect(requests()).toBe(2)
      const notes = await remote.query('select id from note')
      expect(notes.map(({ id }) => id)).toEqual(ids)
      expect(notes.position.index - before).toBeLessThan(5)
      expect(await counted(context, 'local_transactions')).toBe(20)
    }),
  )

  test(
    'runs beside those of other databases',
    run(async ({ db, ranLocally, pause }) => {
      const tenants = ['a', 'b', 'c'].map((name) => db.database(name))
      for (const tenant of tenants) {
        await db.createDatabase(tenant.name)
        await tenant.execute(SCHEMA)
      }
      await db.query('select 1').then(() => pause(100))
      const open = await Promise.all(tenants.map((tenant) => tenant.begin()))
      for (const [i, tx] of open.entries()) await tx.execute(`${DEPOSIT} + ?`, [i])
      await Promise.all(open.map((tx) => tx.commit()))
      expect(ranLocally).toHaveLength(3)
      const balances = await Promise.all(tenants.map((tenant) => valuesOf(tenant, BALANCE)))
      expect(balances.flat()).toEqual([101, 102, 103])
    }),
  )

  test(
    'shows its changes to no other query of its process',
    run(async ({ db, ranLocally }) => {
      await db.transaction(async (tx) => {
        await tx.execute(DEPOSIT)
        expect(ranLocally).toEqual([DEPOSIT])
        expect(await valuesOf(db, BALANCE)).toEqual([100])
        const snapshot = await db.begin({ readOnly: true })
        expect(await valuesOf(snapshot, BALANCE)).toEqual([100])
        await snapshot.commit()
      })
    }),
  )

  test(
    'loses no update if it reads through its client',
    run(async ({ db, ranLocally }) => {
      await times(10, () =>
        db.transaction(async (tx) => {
          await addNote(tx)
          const [balance] = await valuesOf(db, BALANCE)
          await tx.execute('update account set balance = ? + 1', [balance!])
        }),
      )
      expect(ranLocally).toHaveLength(20)
      expect(await valuesOf(db, BALANCE)).toEqual([110])
    }),
  )

  test.each([
    ['at its commit', 'select 1'],
    ['when it continues there', FOR_A_NODE],
  ])('is not committed if the leader finds another outcome %s', (_, last) =>
    withLocalCluster(SCHEMA, async (context) => {
      const { db, forged, ranLocally } = context
      forged.set(BALANCE, 'select 7 as balance')
      const double = async (tx: Transaction): Promise<void> => {
        await tx.execute('update account set balance = 2 * ?', await valuesOf(tx, BALANCE))
        await tx.query(last)
      }
      expect(await codeOf(db.transaction(double))).toBe('TRANSACTION_LOST')
      expect(await valuesOf(db, BALANCE)).toEqual([100])
      forged.clear()
      // The text goes to the leader from now on.
      await db.transaction(double)
      expect(ranLocally.filter((sql) => sql === BALANCE)).toHaveLength(1)
      expect(await valuesOf(db, BALANCE)).toEqual([200])
      expect(await counted(context, 'local_transaction_mismatches')).toBe(1)
    }),
  )

  const ENDS: Record<string, (tx: Transaction) => Promise<unknown>> = {
    'a commit without writes': async () => undefined,
    'a rollback': (tx) => tx.rollback(),
    'an error of its function': () => Promise.reject(new Error('the note exists')),
  }
  test.each(Object.keys(ENDS))('is verified by the leader before it reports %s', (end) =>
    withLocalCluster(SCHEMA, async ({ db, forged }) => {
      forged.set(BALANCE, 'select 7 as balance')
      const peek = (tx: Transaction) => tx.query(BALANCE).then(() => ENDS[end]!(tx))
      expect(await codeOf(db.transaction(peek))).toBe('TRANSACTION_LOST')
    }),
  )

  test.each(Object.keys(ENDS))(
    'that follows a refused one sees nothing of it, and reports %s',
    (end) =>
      withLocalCluster(SCHEMA, async ({ db, remote, pause }) => {
        await remote.setSizeLimit(64 * 1024)
        await db.query('select 1').then(() => pause(100))
        const seen: unknown[] = []
        const large = (tx: Transaction) =>
          tx.execute('insert into note (text) values (zeroblob(1e5))')
        const dependent = async (tx: Transaction): Promise<void> => {
          seen.push(...(await valuesOf(tx, 'select count(*) from note')))
          await ENDS[end]!(tx)
        }
        const calls = [db.transaction(large), db.transaction(dependent)]
        calls.push(db.transaction((tx) => tx.execute(DEPOSIT)))
        const codes = await Promise.all(calls.map(codeOf))
        expect(codes).toEqual([
          'DATABASE_FULL',
          end.includes('error') ? 'the note exists' : 'ok',
          'ok',
        ])
        expect(seen).toEqual([0])
      }),
  )

  test(
    'gets the error of a full database, at the latest when it runs again',
    run(async ({ db, remote, pause }) => {
      await remote.setSizeLimit(64 * 1024)
      await db.query('select 1').then(() => pause(100))
      const large = (tx: Transaction) =>
        tx.execute('insert into note (text) values (zeroblob(1e5))')
      const errorsWith = (retries: number): Promise<Error[]> =>
        times(10, () =>
          db.transaction(large, { retries }).then(
            () => new Error('ok'),
            (it: Error) => it,
          ),
        )
      const [first, ...dependent] = await errorsWith(0)
      expect(first).toMatchObject({ code: 'DATABASE_FULL' })
      for (const { message } of dependent) expect(message).toContain(first!.message)
      await pause(2_000)
      for (const error of await errorsWith(1))
        expect(error).toMatchObject({ code: 'DATABASE_FULL' })
    }),
  )

  test(
    'shows its last statement in the activity when it pauses',
    run(async ({ db, remote, pause }) => {
      await using tx = await db.begin()
      await tx.execute(DEPOSIT).then(() => pause(300))
      const { activities } = await clusterOf(remote).activity()
      expect(activities.find(({ kind }) => kind === 'transaction')?.sql).toContain('update account')
    }),
  )

  test(
    'starts from committed data with `pipelined: false`',
    run(async ({ db, remote, ranLocally }) => {
      const compare = async (tx: Transaction): Promise<void> => {
        expect(await valuesOf(tx, BALANCE)).toEqual(await valuesOf(remote, BALANCE))
        await tx.execute(DEPOSIT)
      }
      await times(5, () => db.transaction(compare, { pipelined: false }))
      expect(ranLocally).toHaveLength(10)
    }),
  )

  test(
    'lets plain writes and remote transactions alternate with it',
    run(async ({ db, remote, cluster, pause }) => {
      let isBusy = true
      const keepBusy = async (): Promise<void> => {
        while (isBusy) await db.transaction((tx) => addNote(tx).then(() => pause(1)))
      }
      const load = times(20, keepBusy)
      const calls = [
        () => db.execute(DEPOSIT),
        () => remote.execute(DEPOSIT),
        () => remote.transaction((tx) => tx.execute(DEPOSIT)),
        () => db.transaction((tx) => tx.execute(DEPOSIT), { long: true }),
        () => clusterOf(remote).transferLeadership(),
      ]
      for (const call of calls) {
        await pause(30)
        const beganMs = cluster.clock.nowMs()
        await call()
        expect(cluster.clock.nowMs() - beganMs).toBeLessThan(200)
      }
      isBusy = false
      await load
      expect(await valuesOf(db, BALANCE)).toEqual([104])
    }),
  )

  test(
    'has its own time limit, and no function waits for a later one',
    run(async ({ db, pause }) => {
      const options = { durationMs: 1_000 }
      const first = db.transaction(addNote, options)
      const waiting = db.transaction((tx) => addNote(tx).then(() => first), options)
      const slow = db.transaction((tx) => addNote(tx).then(() => pause(900)), options)
      const late = db.transaction((tx) => addNote(tx).then(() => pause(1_100)), options)
      const codes = await Promise.all([first, waiting, slow, late].map(codeOf))
      expect(codes).toEqual(['ok', 'ok', 'ok', 'TRANSACTION_TIMEOUT'])
      expect(await valuesOf(db, 'select id from note')).toEqual([1, 2, 3])
    }),
  )
})

describe('a transaction that only reads', () => {
  test(
    'sends nothing, also after BEGIN READ ONLY',
    run(async ({ db, cluster }) => {
      const send = sessionOf(db)
      const read = async (): Promise<void> => {
        for (const sql of ['begin read only', BALANCE, 'pragma table_info(note)', 'commit'])
          await send(sql)
      }
      const requests = watchRequests(cluster)
      await read()
      await db.transaction((tx) => tx.query(BALANCE), { readOnly: true })
      await db.query('pragma table_info(note)')
      expect(requests()).toBe(0)
    }),
  )

  test(
    'outlasts the leader, also if its node had no lease',
    run(async ({ db, cluster, pause }) => {
      await pause(20_000)
      const tx = await db.begin({ readOnly: true })
      cluster.crash(cluster.leader()!)
      expect(await valuesOf(tx, BALANCE)).toEqual([100])
      await tx.commit()
    }),
  )

  test(
    'continues on a worker with the same version',
    run(async ({ db, remote, cluster }) => {
      const requests = watchRequests(cluster)
      await using tx = await db.begin({ readOnly: true })
      expect([await valuesOf(tx, BALANCE), requests()]).toEqual([[100], 0])
      await remote.execute(DEPOSIT)
      expect(await valuesOf(db, BALANCE)).toEqual([101])
      await tx.query(FOR_A_NODE)
      expect(await valuesOf(tx, BALANCE)).toEqual([100])
      await tx.commit()
      await remote.execute(DEPOSIT)
      // The write is acknowledged before this follower has applied it.
      expect(await valuesOf(db, BALANCE)).toEqual([102])
      expect(cluster.pins(1)).toBe(0)
    }),
  )
})

describe.each(['db', 'remote'] as const)('at a failover, a transaction of `%s`', (client) => {
  const failOver = ({ cluster }: LocalCluster): void => cluster.crash(cluster.leader()!)
  const other = client === 'db' ? 'remote' : 'db'

  test(
    'goes on with the same keys, and before the other writes of its client',
    run(async (context) => {
      const db = context[client]
      const tx = await db.begin()
      expect(await addNote(tx)).toBe(1)
      failOver(context)
      const later = db.transaction(addNote)
      await context.pause(3_000)
      expect(await addNote(tx)).toBe(2)
      await tx.commit()
      expect(await later).toBe(3)
    }),
  )

  test.each([
    ['nothing that it has read', (tx: Transaction) => tx.query(BALANCE), NOTE, 'ok'],
    ['what it has read', (tx: Transaction) => tx.query(BALANCE), DEPOSIT, 'TRANSACTION_LOST'],
    ['its key', addNote, NOTE, 'TRANSACTION_LOST'],
    [
      'what it has read beside it',
      (_: Transaction, db: Database) => db.query(BALANCE),
      DEPOSIT,
      'TRANSACTION_LOST',
    ],
  ])('when others have changed %s', (_, read, write, code) =>
    withLocalCluster(SCHEMA, async (context) => {
      const db = context[client]
      const call = db.transaction(async (tx) => {
        await tx.execute('insert into account values (2, 0)')
        await tx.execute('delete from account where id = 2')
        await read(tx, db)
        // The transaction then waits on the leader for its next statement.
        await context.pause(300)
        failOver(context)
        await context[other].execute(write)
        await tx.execute('update account set balance = -balance')
      })
      expect(await codeOf(call)).toBe(code)
      expect(await valuesOf(db, 'select balance < 0 from account')).toEqual([Number(code === 'ok')])
    }),
  )

  test.each([0, 0.5, 1, 1.5, 2, 3])(
    'commits once if the leader dies %d ms after COMMIT',
    (delayMs) =>
      withLocalCluster(SCHEMA, async (context) => {
        const db = context[client]
        let kill: Promise<void> | undefined
        await times(3, () =>
          db.transaction(async (tx) => {
            await tx.execute(DEPOSIT)
            kill ??= context.pause(delayMs).then(() => failOver(context))
          }),
        )
        await kill
        expect(await valuesOf(db, BALANCE)).toEqual([103])
      }),
  )

  test.each(['CANCELLED', 'TRANSACTION_TIMEOUT'])('does not run again after it got %s', (code) =>
    withLocalCluster(SCHEMA, async (context) => {
      const db = context[client]
      const operator = clusterOf(context[other])
      const tx = await db.begin({ durationMs: code === 'CANCELLED' ? 60_000 : 500 })
      await tx.execute(DEPOSIT)
      const { activities } = await operator.activity()
      const { id } = activities.find(({ kind }) => kind.includes('transaction'))!
      await (code === 'CANCELLED' ? operator.cancel(id) : context.pause(500))
      await context.pause(10)
      failOver(context)
      expect(await codeOf(tx.commit())).toBe(code)
      expect(await valuesOf(db, BALANCE)).toEqual([100])
    }),
  )
})

test('the holder of a token cannot choose the time of a statement, or send a log', async () => {
  const { tokenFor, openRaw } = await startTenants()
  const raw = await openRaw(await tokenFor('app', 'write', 'shop'))
  await raw.openSession()
  const transaction = await raw.begin('shop')
  const backdated = { ...statement('select unixepoch()'), inputs: { nowMs: 5_000 } }
  const step = { transaction, statement: encodeStatement(backdated) }
  const answer = await raw.ask({ kind: 'step', value: step })
  const { cells, columns } = decodeStatementResult(answer.value as Uint8Array)
  expect(decodeRows(cells, 1, columns)[0]![0]).toBeGreaterThan(5)
  const grant = { logs: new Uint8Array(), count: 0, predecessors: 0, keepsWriteLock: false }
  const commit = { transaction, request: raw.key(), grant }
  expect(await raw.codeOf({ kind: 'commit', value: commit })).toBe('PERMISSION_DENIED')
})
