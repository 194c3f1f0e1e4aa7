// Bursts and overload of transactions, in virtual time. SQL in the calling thread takes time here, so
// that statements wait for time slices as they do in a real process.

import type { Client, Database, Transaction, TransactionOptions } from '@quorumlite/client'
import { sleep } from '@quorumlite/runtime'
import type { QuorumliteError } from '@quorumlite/wire'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { StatementRunner } from '../../../packages/core/sql/src/execution/statement-runner.ts'
import { ThreadBudget } from '../../../packages/core/sql/src/reader/thread-budget.ts'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { scaled } from '../../support/scale.mjs'
import { createStoppableClock } from '../../support/stoppable-clock.ts'
import { valuesOf } from './local-cluster.ts'

const CONCURRENT = { concurrent: true }
const APPLICATION = 1
const SCHEMA = `create table item (id integer primary key, sold);
  with recursive c(i) as (select 0 union all select i + 1 from c limit 5000) insert into item select i, 0 from c`

let cluster: InlineCluster
let clients: Record<'embedded' | 'guest' | 'remote', Client>
let databaseCount = 0
/** The statements that any thread has run, including replays. */
let runCount = 0
/** The time of each piece of work in the calling thread, and when that thread is free again. */
let workMs = 0
let busyUntilMs = 0

beforeAll(async () => {
  const attempt = Reflect.get(ThreadBudget.prototype, 'attempt')
  ThreadBudget.prototype.attempt = function <T>(work: () => T) {
    busyUntilMs = Math.max(busyUntilMs, cluster.clock.nowMs()) + workMs
    return attempt.call(this, work) as T
  }
  const step = Reflect.get(StatementRunner.prototype, 'step')
  StatementRunner.prototype.step = function (...given) {
    runCount++
    return step.apply(this, given)
  }
  cluster = await InlineCluster.start({
    seed: 1,
    engineNowMs: () => 0,
    machineClock: (clock, machine) => {
      if (machine !== APPLICATION) return createStoppableClock(clock)
      const aheadMs = (): number => Math.max(0, busyUntilMs - clock.nowMs())
      return createStoppableClock({
        nowMs: () => clock.nowMs() + aheadMs(),
        wallMs: () => clock.wallMs() + aheadMs(),
        setTimer: (delayMs, callback) => clock.setTimer(delayMs + aheadMs(), callback),
        setImmediate: (callback) =>
          clock.setImmediate(() =>
            aheadMs() > 0 ? clock.setTimer(aheadMs(), callback) : callback(),
          ),
      })
    },
  })
  clients = {
    embedded: await cluster.run(cluster.connectingEmbedded(APPLICATION)),
    guest: await cluster.run(cluster.connectingEmbedded(APPLICATION, {}, 'guest')),
    remote: await cluster.connect(),
  }
  return () => {
    ThreadBudget.prototype.attempt = attempt
    StatementRunner.prototype.step = step
  }
})

afterAll(async () => {
  await cluster.close()
  expect(cluster.failures).toEqual([])
})

const pause = (ms: number): Promise<void> => sleep(cluster.clock, ms)
const times = <T>(length: number, call: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => call(i))

/** Runs `body` on new databases. */
async function run(
  through: keyof typeof clients,
  body: (...databases: Database[]) => Promise<void>,
  { databases = 1, costMs = 0.25 } = {},
): Promise<void> {
  workMs = 0
  const handles = times(databases, () => clients[through].database(`test-${databaseCount++}`))
  for (const db of handles) {
    await cluster.run(clients.remote.createDatabase(db.name))
    await cluster.run(db.execute(SCHEMA))
    await cluster.run(db.query('select 1').then(() => pause(100)))
  }
  workMs = costMs
  await cluster.run(body(...handles))
}

async function sell(tx: Transaction, id: number, statements = 2, pauseMs = 0): Promise<void> {
  let sold = 0
  for (let i = 1; i < statements; i++) {
    sold = Number((await valuesOf(tx, `select sold from item where id = ${id}`))[0])
    if (pauseMs > 0) await pause(pauseMs)
  }
  await tx.execute('update item set sold = ? where id = ?', [sold + 1, id])
}

async function soldIn(db: Database): Promise<number> {
  return Number((await valuesOf(db, 'select sum(sold) from item'))[0])
}

describe('a burst of concurrent transactions', () => {
  const count = scaled(150, { nightly: 500 })

  test.each([
    { through: 'embedded', statements: 2, pauseMs: 0, databases: 1 },
    { through: 'embedded', statements: 12, pauseMs: 0, databases: 1 },
    { through: 'embedded', statements: 6, pauseMs: 2, databases: 1 },
    { through: 'embedded', statements: 6, pauseMs: 0, databases: 5 },
    { through: 'guest', statements: 3, pauseMs: 0, databases: 1 },
    { through: 'remote', statements: 6, pauseMs: 2, databases: 3 },
  ] as const)(
    'commits with at most twice the work: %o',
    ({ through, statements, pauseMs, databases }) =>
      run(
        through,
        async (...all) => {
          const call = (id: number): Promise<void> =>
            all[id % databases]!.transaction((tx) => sell(tx, id, statements, pauseMs), CONCURRENT)
          runCount = 0
          await Promise.all(times(10, call))
          const runsEach = runCount / 10
          runCount = 0
          await Promise.all(times(count, call))
          expect(runCount / count).toBeLessThanOrEqual(2 * runsEach)
          const sold = await Promise.all(all.map(soldIn))
          expect(sold.reduce((a, b) => a + b)).toBe(10 + count)
        },
        { databases },
      ),
  )

  test('commits although all of them wait for each other between their statements', () =>
    run('embedded', async (db) => {
      const barriers = times(3, () => ({ ...Promise.withResolvers<void>(), arrived: 0 }))
      const work = async (tx: Transaction, id: number): Promise<void> => {
        for (const barrier of barriers) {
          await sell(tx, id)
          if (++barrier.arrived === count) barrier.resolve()
          await barrier.promise
        }
      }
      await Promise.all(times(count, (id) => db.transaction((tx) => work(tx, id), CONCURRENT)))
      expect(await soldIn(db)).toBe(3 * count)
    }))

  test('commits although all of them poll until the last one has begun', () =>
    run(
      'embedded',
      async (db) => {
        let arrived = 0
        const isComplete = (): boolean => arrived === 70
        const work = async (tx: Transaction, id: number): Promise<void> => {
          await sell(tx, id)
          for (arrived++; !isComplete(); await pause(15)) await tx.query('select 1')
        }
        await Promise.all(times(70, (id) => db.transaction((tx) => work(tx, id), CONCURRENT)))
        expect(await soldIn(db)).toBe(70)
      },
      { costMs: 0.01 },
    ))

  test('commits although they are nested in both orders of two databases', () =>
    run(
      'embedded',
      async (...both) => {
        const call = (id: number): Promise<void> =>
          both[id % 2]!.transaction(async (tx) => {
            await sell(tx, id)
            await both[1 - (id % 2)]!.transaction((inner) => sell(inner, id), CONCURRENT)
            await sell(tx, id)
          }, CONCURRENT)
        await Promise.all(times(count, call))
        expect((await soldIn(both[0]!)) + (await soldIn(both[1]!))).toBe(3 * count)
      },
      { databases: 2 },
    ))

  test('runs all callbacks while another client holds the write lock and waits for them', () =>
    run('embedded', async (db) => {
      const holder = await clients.remote.database(db.name).begin()
      const callbacks = times(count, () => Promise.withResolvers<void>())
      const calls = callbacks.map(({ resolve }, id) =>
        db.transaction((tx) => sell(tx, id).then(resolve), CONCURRENT),
      )
      await Promise.all(callbacks.map(({ promise }) => promise))
      await holder.commit()
      await Promise.all(calls)
      expect(await soldIn(db)).toBe(count)
    }))

  test('that is too large for its timeout commits what fits, and the rest can be retried', () =>
    run('embedded', async (db) => {
      const options = { concurrent: true, timeoutMs: 500 }
      const outcomes = await Promise.allSettled(
        times(600, (id) => db.transaction((tx) => sell(tx, id), options)),
      )
      const errors = outcomes.flatMap((it) =>
        'reason' in it ? (it.reason as QuorumliteError) : [],
      )
      expect(new Set(errors.map(({ code, retryable }) => `${code} ${retryable}`))).toEqual(
        new Set(['TIMEOUT true']),
      )
      expect(await soldIn(db)).toBe(600 - errors.length)
      expect(600 - errors.length).toBeGreaterThan(200)
    }))
})

describe.each<[string, TransactionOptions, number]>([
  ['default', {}, 5000],
  ['concurrent', CONCURRENT, 5000],
  ['conflicting', CONCURRENT, 1],
  ['read-only', { readOnly: true }, 5000],
])('%s transactions in the calling thread', (_, kind, rows) => {
  const TIMEOUT_MS = 2000
  const LOAD_MS = 4000

  test.each(scaled(1, { nightly: 3 }) > 1 ? [2, 5, 10] : [10])(
    'keep their throughput at %i times the capacity, and the excess is refused',
    (factor) =>
      run(
        'embedded',
        async (db) => {
          let [started, served, longestMs] = [0, 0, 0]
          const call = async (): Promise<void> => {
            const id = started++ % rows
            const work = async (tx: Transaction): Promise<void> => {
              if (!kind.readOnly) return sell(tx, id, 3)
              for (let i = 0; i < 8; i++) await tx.query('select sold from item where id = 0')
            }
            await db.transaction(work, { ...kind, timeoutMs: TIMEOUT_MS })
            served++
          }
          const nowMs = (): number => cluster.clock.nowMs()
          let startMs = nowMs()
          await Promise.all(times(8, () => call().then(call).then(call).then(call)))
          const servedPerMs = served / (nowMs() - startMs)

          const codes = new Set<string>()
          const calls: Promise<unknown>[] = []
          for (startMs = nowMs(), served = 0; nowMs() < startMs + LOAD_MS;) {
            const calledMs = nowMs()
            calls.push(
              call()
                .catch(({ code }: QuorumliteError) => codes.add(code))
                .finally(() => (longestMs = Math.max(longestMs, nowMs() - calledMs))),
            )
            await pause(1 / (factor * servedPerMs))
          }
          const goodput = served / LOAD_MS / servedPerMs
          await Promise.all(calls)
          expect(goodput).toBeGreaterThan(0.7)
          expect([...codes]).toEqual(['TOO_MANY_REQUESTS'])
          expect(longestMs).toBeLessThan(TIMEOUT_MS)
        },
        { costMs: 1.5 },
      ),
  )
})

test.each([CONCURRENT, { readOnly: true }])(
  'long transactions do not keep a short one from beginning: %o',
  (kind) =>
    run('remote', async (db) => {
      let isDone = false
      const isRunning = (): boolean => !isDone
      const report = async (tx: Transaction): Promise<void> => {
        while (isRunning()) await tx.query('select 1')
      }
      const reports = times(9, () => db.transaction(report, kind))
      await db.transaction((tx) => tx.query('select 1'), kind).finally(() => (isDone = true))
      await expect(Promise.all(reports)).resolves.toHaveLength(9)
    }),
)

test.each<TransactionOptions>([{}, CONCURRENT, { readOnly: true }])(
  'a statement that waits for a time slice fails at its timeout: %o',
  (kind) =>
    run(
      'embedded',
      async (db) => {
        const tx = await db.begin({ ...kind, timeoutMs: 100, durationMs: 10_000 })
        await tx.query('select 1')
        let answered = 0
        const query = (): Promise<unknown> =>
          db.query('select 1', [], { consistency: 'stale' }).then(() => answered++)
        const queries = times(300, query)
        await expect(tx.query('select 1')).rejects.toMatchObject({ code: 'TIMEOUT' })
        expect(answered).toBeLessThan(300)
        await expect(tx.query('select 1')).rejects.toMatchObject({ code: 'TRANSACTION_LOST' })
        await Promise.all(queries)
      },
      { costMs: 1 },
    ),
)
