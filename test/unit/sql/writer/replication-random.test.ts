import { createVirtualClock, type VirtualClock } from '@quorumlite/testing'
import { createSeededRandom, type Random } from '@quorumlite/runtime'
import { expect, test } from 'vitest'
import type { Executed } from '../../../../packages/core/sql/src/protocol/request-messages.ts'
import { checksumAfter, MAIN, openWorker, sql, type TestWorker } from '../support/sql-worker.ts'
import { seeds } from '../../../support/seed.ts'

/** Executed again after each loss of commits, which may have included it. */
const SCHEMA = `
  CREATE TABLE IF NOT EXISTS account (id INTEGER PRIMARY KEY AUTOINCREMENT, balance INTEGER, note);
  CREATE INDEX IF NOT EXISTS by_balance ON account (balance);
  CREATE VIRTUAL TABLE IF NOT EXISTS word USING fts5(text);`

/**
 * Two SQL workers and a log instead of Raft. Commits of the leader are proposed in order. They are committed after some
 * time, or lost when the leader changes. The leader publishes them, the other worker applies them.
 */
class Pair {
  readonly random: Random
  readonly clock: VirtualClock
  readonly workers: [TestWorker, TestWorker]
  /** Checksums of the committed states, in order: the log. */
  readonly log: { readonly pages: Uint8Array; readonly checksum: string }[] = []
  leader = 0
  term = 0
  readonly #epochs = [0, 0]
  readonly #reportsSeen = [0, 0]
  #inFlight: Executed[] = []
  #nextTransaction = 1
  readonly #openTransactions: number[] = []

  constructor(random: Random, clock: VirtualClock, workers: [TestWorker, TestWorker]) {
    this.random = random
    this.clock = clock
    this.workers = workers
  }

  below(limit: number): number {
    return Math.floor(this.random.next() * limit)
  }

  get #leading(): TestWorker {
    return this.workers[this.leader] as TestWorker
  }

  elect(leader: number): void {
    this.leader = leader
    this.#leading.lead(++this.term, [{ database: MAIN, epoch: this.#epochs[leader] as number }])
    this.#leading.execute(SCHEMA)
  }

  /** Loses some of the proposed commits and elects a leader at random. */
  depose(): void {
    this.collect()
    this.commit(this.below(this.#inFlight.length + 1))
    this.#inFlight = []
    this.#openTransactions.length = 0
    const epoch = ++(this.#epochs[this.leader] as number)
    this.#epochs[this.leader] = epoch
    this.#leading.post({ kind: 'setLeadership', term: 0, epochs: [{ database: MAIN, epoch }] })
    this.elect(this.below(2))
  }

  /** Drops all proposed commits. The leader stays the same and aborts its speculative commits. */
  drop(): void {
    this.collect()
    this.#inFlight = []
    this.#openTransactions.length = 0
    const epoch = ++(this.#epochs[this.leader] as number)
    this.#leading.post({ kind: 'abortSpeculation', database: MAIN, epoch })
    this.#leading.execute(SCHEMA)
  }

  /** Proposes the commits that the leader has reported in this term and epoch. */
  collect(): void {
    for (const [index, worker] of this.workers.entries()) {
      const reports = worker.reports.slice(this.#reportsSeen[index])
      this.#reportsSeen[index] = worker.reports.length
      for (const report of reports) {
        if (report.kind !== 'executed' || report.speculation === 0) continue
        const isCurrent = report.term === this.term && report.epoch === this.#epochs[index]
        if (isCurrent && index === this.leader) this.#inFlight.push(report)
      }
    }
  }

  commitSome(): void {
    this.collect()
    this.commit(this.below(4))
  }

  commit(count: number): void {
    for (const executed of this.#inFlight.splice(0, count)) {
      const { pages } = executed
      this.log.push({ pages, checksum: checksumAfter(executed) })
      for (const [index, worker] of this.workers.entries()) {
        if (index === this.leader) worker.publish(executed)
        else worker.post({ kind: 'applyCommit', database: MAIN, pages })
      }
    }
  }

  work(): void {
    const worker = this.#leading
    const { random } = this
    const id = this.below(200)
    switch (this.below(14)) {
      case 0:
        worker.execute([
          sql('INSERT INTO account (balance, note) VALUES (?, ?)', [
            id,
            'x'.repeat(this.below(3_000)),
          ]),
          sql('UPDATE account SET balance = balance + 1 WHERE id % 7 = ?', [id % 7]),
        ])
        return
      case 1:
        worker.execute([
          sql('DELETE FROM account WHERE id = ?', [id]),
          sql('INSERT OR ROLLBACK INTO account VALUES (1, 1, 1), (1, 1, 1)'),
        ])
        return
      case 2:
        worker.execute('DELETE FROM account WHERE id % 11 = ?', [id % 11])
        return
      case 3:
        worker.execute(
          id < 20 ? 'VACUUM' : 'INSERT INTO word VALUES (?)',
          id < 20 ? [] : [`w${id} common`],
        )
        return
      case 4:
        worker.execute(
          `CREATE TABLE IF NOT EXISTS t${id % 5} (a, b DEFAULT (random()), c DEFAULT CURRENT_TIMESTAMP)`,
        )
        return
      case 5:
        worker.execute(`DROP TABLE IF EXISTS t${id % 5}`)
        return
      case 6:
        worker.execute(`INSERT INTO t${id % 5} (a) VALUES (?)`, [id])
        return
      case 7:
        this.#transaction(worker)
        return
      case 8:
        for (const reader of this.workers)
          reader.query('SELECT id, note FROM account ORDER BY balance')
        return
      default: {
        const blob = random.bytes(this.below(600))
        worker.execute('INSERT INTO account (balance, note) VALUES (?, ?)', [id, blob])
      }
    }
  }

  #transaction(worker: TestWorker): void {
    const open = this.#openTransactions[0]
    if (open === undefined) {
      const transaction = this.#nextTransaction++
      this.#openTransactions.push(transaction)
      worker.request({ kind: 'begin', transaction, database: MAIN, readOnly: false })
      return
    }
    const statement = sql('UPDATE account SET note = NULL WHERE id % 5 = ?', [open % 5])
    worker.request({ kind: 'step', transaction: open, statement })
    if (this.below(2) === 0) return
    this.#openTransactions.shift()
    worker.request({ kind: this.below(3) === 0 ? 'rollback' : 'commit', transaction: open })
  }
}

const COMMITS_MIN = 50
const STEPS_MIN = 800
const STEPS_MAX = 50_000

async function runPair(seed: number, pipeline: boolean): Promise<Pair> {
  const random = createSeededRandom(seed)
  const clock = createVirtualClock()
  const delayMs = (): number => Math.floor(random.next() * 4)
  const limits = { sliceRowsMax: 20, transactionTotalMs: 20 }
  const open = (): Promise<TestWorker> => openWorker({ clock, delayMs, limits, pipeline })
  const pair = new Pair(random, clock, [await open(), await open()])
  for (const worker of pair.workers) worker.createDatabase()
  pair.elect(0)
  for (let step = 0; step < STEPS_MIN || pair.log.length <= COMMITS_MIN; step++) {
    if (step === STEPS_MAX) throw new Error(`only ${pair.log.length} commits in ${step} steps`)
    const dice = pair.below(100)
    if (dice < 60) pair.work()
    else if (dice < 75) await clock.advance(pair.below(6))
    else if (dice < 96) pair.commitSome()
    else if (dice < 98) pair.drop()
    else pair.depose()
    for (const worker of pair.workers) worker.expectHealthy()
  }
  return pair
}

async function expectEqual(pair: Pair): Promise<void> {
  for (let rest = 0; rest < 50; rest++) {
    await pair.clock.advance(20)
    pair.collect()
    pair.commit(Infinity)
  }
  const checksum = pair.log.at(-1)?.checksum ?? ''
  for (const worker of pair.workers) {
    expect(await worker.verifiedChecksum(20)).toBe(checksum)
    const check = worker.query('PRAGMA integrity_check')
    await pair.clock.advance(20)
    worker.expectHealthy()
    expect(worker.rowsOf(check)).toEqual([['ok']])
    // A worker that replays the log has the same rows.
    using replica = await openWorker()
    replica.createDatabase()
    for (const { pages } of pair.log) {
      replica.post({ kind: 'applyCommit', database: MAIN, pages })
    }
    const dump = 'SELECT * FROM account ORDER BY id'
    const here = worker.query(dump)
    await pair.clock.advance(50)
    expect(worker.rowsOf(here)).toEqual(await replica.rows(dump))
    worker[Symbol.dispose]()
  }
}

test.each(seeds(3))(
  'two workers have the same content after random requests, seed %i',
  async (seed) => {
    const pair = await runPair(seed, seed % 3 !== 0)
    await expectEqual(pair)
  },
)
