// The reader of the calling thread, on a real SQL worker and a real port. The test takes the part of
// the replica: it sets the lease and its required indexes, and publishes commits.

import { MessageChannel } from 'node:worker_threads'
import { type Clock, nextTurn, systemClock } from '@quorumlite/runtime'
import { type AddressCommand, type HostThreadReport, Publications } from '@quorumlite/sql'
import { createEngine, createMemory } from '@quorumlite/sqlite'
import { createVirtualClock } from '@quorumlite/testing'
import { decodeRows, type EntryPayload, type SqlValue } from '@quorumlite/wire'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { LocalAnswer, LocalAttempt } from '../../../../packages/core/node/src/api/node.ts'
import { CallingThreadReader } from '../../../../packages/core/node/src/host/calling-thread-reader.ts'
import { openSharedMemoryDatabases } from '../../../../packages/core/node/src/host/local-databases.ts'
import { ReadConfirmations } from '../../../../packages/core/node/src/host/read-confirmations.ts'
import { SharedTimeline } from '../../../../packages/core/node/src/host/shared-timeline.ts'
import { SharedLease } from '../../../../packages/core/node/src/replica/leases/shared-lease.ts'
import {
  connectHostThread,
  type StoreListener,
} from '../../../../packages/core/sql/src/databases/page-addresses.ts'
import { VersionHistory } from '../../../../packages/core/sql/src/execution/version-history.ts'
import { MAIN, sql, PATIENT_LIMITS, TestWorker } from '../../sql/support/sql-worker.ts'

let worker: TestWorker
let storeListener: StoreListener
let lease: SharedLease
let reader: CallingThreadReader
let databases: Awaited<ReturnType<typeof openSharedMemoryDatabases>>
let channel: MessageChannel
/** The time of the reader. It stands still, so that the load of the machine does not matter. */
let nowMs: number
let onWallClock: () => void
/** While this is set, the reports of the SQL worker are collected in it instead of being sent. */
let heldReports: HostThreadReport[] | undefined
let index: number
/** The answer to each confirmation. */
let confirmedIndex: number

beforeEach(async () => {
  const engine = await createEngine({ memory: createMemory({ shared: true }) })
  const publications = new Publications()
  const versions = new VersionHistory()
  channel = new MessageChannel()
  heldReports = undefined
  const port = {
    post: (report: HostThreadReport) => {
      if (heldReports?.push(report) === undefined) channel.port1.postMessage([report])
    },
    onBatch: (listener: (batch: AddressCommand[]) => void) =>
      void channel.port1.on('message', listener),
    onClosed: () => undefined,
    close: () => undefined,
  }
  storeListener = connectHostThread(port, engine, versions, publications, () => undefined)
  worker = new TestWorker(engine, {
    clock: createVirtualClock(),
    storeListener,
    versions,
    limits: PATIENT_LIMITS,
  })
  worker.createDatabase()
  worker.lead()
  index = 0
  await commit('CREATE TABLE a (v); CREATE TABLE b (v); CREATE VIEW w AS SELECT v FROM a')
  await commit("INSERT INTO a VALUES ('a'); INSERT INTO b VALUES ('b')")
  databases = await openSharedMemoryDatabases(channel.port2, {}, publications)
  const timeline = new SharedTimeline()
  timeline.update(new Uint8Array(16))
  lease = new SharedLease()
  lease.required.setAll(index)
  lease.setEnd({ ms: 250, wallMs: 250 })
  nowMs = 1
  onWallClock = () => undefined
  const clock: Clock = { ...systemClock, nowMs: () => nowMs, wallMs: () => (onWallClock(), 1) }
  const request = (round: number): void => confirmations.onAnswer(round, confirmedIndex, 0)
  const confirmations = new ReadConfirmations({ request }, clock, true)
  confirmedIndex = 0
  reader = new CallingThreadReader(databases, timeline, lease, confirmations, clock)
})

afterEach(() => {
  databases.close()
  channel.port1.close()
  worker[Symbol.dispose]()
})

/** Runs a write, and publishes it as the next entry. */
async function commit(text: string): Promise<void> {
  await worker.run([sql(text)])
  await publish()
}

async function publish(): Promise<void> {
  worker.post({ kind: 'markApplied', index: ++index })
  await worker.runPending()
}

/** Notes the next entry, as a follower does before it acknowledges it. */
function acknowledge(tables: string | undefined): void {
  const body = { kind: 'commit', value: { database: MAIN, tables, pages: new Uint8Array(1) } }
  lease.required.raiseFor(index + 1, { body } as EntryPayload)
}

function query(text: string, minimum: number | 'linearizable' = 'linearizable'): LocalAttempt {
  return reader.query('name 1', sql(text), minimum)
}

function valuesOf({ rows }: LocalAnswer): SqlValue[] | string {
  return typeof rows === 'string'
    ? rows
    : decodeRows(rows.cells, rows.rowCount, rows.columns).flat()
}

/** Says whether a query is answered at once, waits, or is left to the leader. */
function outcomeOf(text: string, minimum?: number): 'at once' | 'waits' | 'left' {
  const attempt = query(text, minimum)
  if (!(attempt instanceof Promise)) return typeof attempt === 'object' ? 'at once' : 'left'
  onTestFinished(async () => {
    nowMs += 100
    await attempt
  })
  return 'waits'
}

describe('a linearizable query', () => {
  test('needs a confirmation unless both clocks are before the end of the lease', async () => {
    expect(outcomeOf('SELECT v FROM a')).toBe('at once')
    for (const end of [{ ms: 1, wallMs: 250 }, { ms: 250, wallMs: 1 }, undefined]) {
      lease.setEnd(end)
      expect(await query('SELECT v FROM a')).toBe('no_lease')
    }
  })

  test('waits for no entry after the index that was confirmed for it', async () => {
    lease.setEnd(undefined)
    acknowledge('a\0')
    confirmedIndex = index
    expect(valuesOf((await query('SELECT v FROM a')) as LocalAnswer)).toEqual(['a'])
  })

  test('waits for a commit of its own tables, and not for others', async () => {
    acknowledge('a\0')
    expect(outcomeOf('SELECT v FROM b')).toBe('at once')
    const waiting = query('SELECT v FROM w')
    await commit("UPDATE a SET v = 'new'")
    const answer = (await waiting) as LocalAnswer
    expect([valuesOf(answer), answer.index]).toEqual([['new'], index])
  })

  test('is left to the leader if the commit does not come', async () => {
    acknowledge('a\0')
    const waiting = query('SELECT v FROM a')
    nowMs += 10
    expect(await waiting).toBe('node_behind')
  })

  test.each(['SELECT 1', 'SELECT * FROM (SELECT 1)'])(
    'waits for all entries if it reads no table: %s',
    (text) => {
      acknowledge('a\0')
      expect(outcomeOf(text)).toBe('waits')
    },
  )

  test('waits for its database if its tables are unknown', () => {
    acknowledge('a\0')
    expect(outcomeOf('SELECT name FROM sqlite_schema')).toBe('waits')
  })

  test('finds its tables in a large schema, whose list takes several calls to read', async () => {
    acknowledge(undefined)
    await commit(Array.from({ length: 2_000 }, (_, i) => `CREATE TABLE t${i} (v)`).join(';'))
    let budgetMs = 0
    using _ticking = vi.spyOn(systemClock, 'nowMs').mockImplementation(() => (budgetMs += 0.5))
    const found = Array.from({ length: 50 }, () => reader.tablesOf('name 1', 'SELECT * FROM t1999'))
    expect([found[5], found.at(-1)]).toEqual([undefined, ['t1999']])
    expect(reader.tablesOf('name 1', 'SELECT * FROM w')).toEqual(['a'])
  })

  test('does not search for its tables when SQL has had its time in this turn', async () => {
    const tablesOf = (table: string): unknown => reader.tablesOf('name 1', `SELECT * FROM ${table}`)
    expect(tablesOf('a')).toEqual(['a'])
    nowMs += 1
    expect([tablesOf('a'), tablesOf('b')]).toEqual([['a'], undefined])
    await nextTurn(systemClock)
    expect(tablesOf('b')).toEqual(['b'])
  })

  test('finds its tables again after a change of the schema', async () => {
    acknowledge('b\0')
    expect(outcomeOf('SELECT v FROM w')).toBe('at once')
    await publish()
    acknowledge(undefined)
    await commit('DROP VIEW w; CREATE VIEW w AS SELECT v FROM b')
    acknowledge('b\0')
    expect(outcomeOf('SELECT v FROM w')).toBe('waits')
  })

  test('loads the required indexes after it has checked the lease', () => {
    lease.setEnd(undefined)
    // The replica worker begins a lease just while the host thread looks at the clock.
    onWallClock = () => {
      lease.required.setAll(index + 1)
      lease.setEnd({ ms: 250, wallMs: 250 })
    }
    expect(outcomeOf('SELECT v FROM a')).toBe('waits')
  })

  test('never sees a lower index on the way when all are raised', () => {
    const { store } = Atomics
    let lowest = Infinity
    Atomics.store = ((array: BigInt64Array, slot: number, value: bigint) => {
      lowest = Math.min(lowest, Number(value))
      return store(array, slot, value)
    }) as typeof store
    try {
      lease.required.raiseAll(index + 1)
    } finally {
      Atomics.store = store
    }
    expect(lowest).toBe(index + 1)
  })

  test('that exceeds its budget gets the position at which the workers can run it', async () => {
    expect(await query('SELECT zeroblob(1e6) FROM a')).toMatchObject({
      index,
      rows: 'large_result',
    })
  })
})

describe('a query', () => {
  /** Drops the database as the SQL worker does, but as if a checkpoint still used its store. */
  const withdrawAddress = (): void => {
    heldReports = []
    storeListener.onStore(MAIN, 'name 1', undefined)
  }

  test('is not answered from a dropped database that is still readable', () => {
    expect(outcomeOf('SELECT v FROM a', 0)).toBe('at once')
    withdrawAddress()
    expect(outcomeOf('SELECT v FROM a', 0)).toBe('left')
  })

  test('gets no rows of a database that is dropped while it runs', () => {
    const budgeted = databases.reader!
    const run = budgeted.query.bind(budgeted)
    budgeted.query = (...given) => (withdrawAddress(), run(...given))
    expect(outcomeOf('SELECT v FROM a', 0)).toBe('left')
  })

  test('waits for its position only under a lease, which brings commits without delay', () => {
    expect(outcomeOf('SELECT v FROM a', index + 1)).toBe('waits')
    lease.setEnd(undefined)
    expect(outcomeOf('SELECT v FROM a', index + 1)).toBe('left')
    expect(outcomeOf('SELECT v FROM a', index)).toBe('at once')
  })

  test('waits for the next turn of the event loop after a millisecond of queries', async () => {
    await nextTurn(systemClock)
    expect(outcomeOf('SELECT 1')).toBe('at once')
    nowMs += 1
    const order: number[] = []
    const waiting = [0, 1, 2].map((i) =>
      (query('SELECT 1') as Promise<unknown>).then(() => order.push(i)),
    )
    await Promise.resolve()
    expect(order).toEqual([])
    await Promise.all(waiting)
    expect(order).toEqual([0, 1, 2])
  })
})
