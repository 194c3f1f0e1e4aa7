import {
  ClosedError,
  PageStoreError,
  type ReaderEngine,
  type ReaderStore,
  type StoreAddress,
} from '@quorumlite/sqlite'
import type { Clock, Port } from '@quorumlite/runtime'
import { QuorumliteError, errorToFailure, type NodeLimits } from '@quorumlite/wire'
import { toStatementFailure } from '../execution/errors.ts'
import { OpenTransactions } from '../execution/open-transactions.ts'
import { Scheduler } from '../execution/scheduler.ts'
import { reportSlowStatements } from '../execution/slow-statements.ts'
import { checkContent } from '../import/content-check.ts'
import type { ReaderCommand, ReaderReport } from '../protocol/messages.ts'
import { ConnectionPool } from './connection-pool.ts'
import { QueryRunner } from './query-runner.ts'
import { beginReadTransaction } from './read-transaction.ts'
import { SnapshotRegistry, type ReadServices } from './snapshot-registry.ts'
import { NO_REQUEST } from './thread-signals.ts'

export interface ReaderServiceOptions {
  readonly port: Port<ReaderReport, ReaderCommand>
  readonly engine: ReaderEngine
  readonly clock: Clock
  readonly limits: NodeLimits
  /** Receives the request whose statement runs next, so that it can be interrupted, and `NO_REQUEST` afterwards. */
  readonly onRun: (requestId: number) => void
}

/** Runs queries and read-only transactions in a reader thread, on the pages of the SQL worker. */
export class ReaderService {
  readonly #engine: ReaderEngine
  readonly #services: ReadServices
  readonly #onRun: (requestId: number) => void
  readonly #queries: QueryRunner
  readonly #stores = new Map<number, { store: ReaderStore; pool: ConnectionPool }>()

  constructor({ port, engine, clock, limits, onRun }: ReaderServiceOptions) {
    const scheduler = new Scheduler(clock, limits.sliceMs, rethrow, () => {
      onRun(NO_REQUEST)
      // Ends the thread after its reports were sent: the read that caused the trap must get its
      // final error.
      if (!engine.closed) return
      scheduler.stop()
      clock.setImmediate(() => rethrow(new Error('its engine has failed')))
    })
    const report: ReadServices['report'] = (message, transfer) => port.post(message, transfer)
    const snapshots = new SnapshotRegistry(scheduler, limits)
    const transactions = new OpenTransactions(report)
    this.#engine = engine
    this.#services = { scheduler, limits, snapshots, transactions, report }
    this.#onRun = onRun
    this.#queries = new QueryRunner(this.#services, onRun)
    engine.setTimeLimit(limits.readerTimeLimitMs, 'readerTimeLimitMs')
    engine.setMemoryLimit(limits.readerMemoryBytesMax)
    reportSlowStatements(engine, limits.slowStatementMs, report)
    port.onBatch((batch) => scheduler.runAll(batch, (command) => this.#handle(command)))
  }

  #handle(command: ReaderCommand): void {
    const { transactions } = this.#services
    switch (command.kind) {
      case 'query': {
        const { requestId, statement, credit } = command
        return this.#withPool(command, (pool) =>
          this.#queries.start(requestId, pool, statement, credit),
        )
      }
      case 'grantCredit':
        return this.#queries.grantCredit(command.requestId, command.count)
      case 'cancel':
        return this.#queries.cancel(command.requestId)
      case 'begin':
        return this.#withPool(command, (pool) => {
          this.#onRun(command.requestId)
          beginReadTransaction(this.#services, command.requestId, command.transaction, pool)
        })
      case 'check':
        return this.#withPool(command, (pool) => this.#check(command.requestId, pool))
      case 'step':
        this.#onRun(command.requestId)
        return transactions.step(command)
      case 'commit':
        return transactions.commit(command.requestId, command.transaction)
      case 'rollback':
        return transactions.rollback(command.requestId, command.transaction)
      case 'closeStore':
        return this.#closeStore(command.storeId)
    }
  }

  #check(requestId: number, pool: ConnectionPool): void {
    const { scheduler, limits, report } = this.#services
    this.#onRun(requestId)
    try {
      // The pool is closed with its store after the check.
      checkContent(this.#engine, pool.acquire(), scheduler.clock, limits)
      report({ kind: 'rolledBack', requestId })
    } catch (error) {
      report({ kind: 'refused', requestId, failure: toStatementFailure(error, {}) })
    }
    if (!this.#engine.closed)
      this.#engine.setTimeLimit(limits.readerTimeLimitMs, 'readerTimeLimitMs')
  }

  #withPool(
    { requestId, store }: { readonly requestId: number; readonly store: StoreAddress },
    work: (pool: ConnectionPool) => void,
  ): void {
    let pool: ConnectionPool
    try {
      pool = this.#poolOf(store)
    } catch (cause) {
      if (!(cause instanceof ClosedError) && !(cause instanceof PageStoreError)) throw cause
      const error = new QuorumliteError('UNAVAILABLE', cause.message, { cause })
      return this.#services.report({ kind: 'refused', requestId, failure: errorToFailure(error) })
    }
    work(pool)
  }

  #poolOf(address: StoreAddress): ConnectionPool {
    const known = this.#stores.get(address.id)
    if (known) return known.pool
    const store = this.#engine.open(address)
    // Only the SQL worker can measure the pages that snapshots keep. It evicts them by their pins.
    const readable = { connect: store.connect.bind(store), info: () => ({ heldPages: 0 }) }
    const pool = new ConnectionPool(readable, this.#services.limits)
    this.#stores.set(address.id, { store, pool })
    return pool
  }

  #closeStore(id: number): void {
    const known = this.#stores.get(id)
    if (!known) return
    this.#stores.delete(id)
    const why = new QuorumliteError('SNAPSHOT_TOO_OLD', 'the database was dropped or replaced')
    this.#services.snapshots.evictAllOf(known.pool.store, why)
    known.pool.close()
    known.store[Symbol.dispose]()
  }
}

function rethrow(error: unknown): never {
  throw error
}
