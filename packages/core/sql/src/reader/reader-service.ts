import {
  ClosedError,
  PageStoreError,
  type ReaderEngine,
  type ReaderStore,
  type StoreAddress,
} from '@quorumlite/sqlite'
import type { Clock, Port } from '@quorumlite/runtime'
import { QuorumliteError, errorToFailure, type NodeLimits } from '@quorumlite/wire'
import { ConnectionBudget } from '../execution/connection-budget.ts'
import { OpenTransactions } from '../execution/open-transactions.ts'
import type { TimeLimit } from '../execution/request-timer.ts'
import { RunningRequest } from '../execution/running-request.ts'
import { Scheduler } from '../execution/scheduler.ts'
import { threadOfReader, ThreadSignals } from '../execution/thread-signals.ts'
import { VersionHistory } from '../execution/version-history.ts'
import type { ReaderBegin, ReaderCommand, ReaderReport } from '../protocol/messages.ts'
import { AttachingPool } from './attaching-pool.ts'
import { ConnectionPool, type ConnectionSource } from './connection-pool.ts'
import { guaranteedBytes } from './reader-memory.ts'
import { QueryRunner } from './query-runner.ts'
import { readerTimeLimit } from './read-time.ts'
import { beginReadTransaction } from './read-transaction.ts'
import { SnapshotRegistry, type ReadableStore, type ReadServices } from './snapshot-registry.ts'

export interface ReaderServiceOptions {
  readonly port: Port<ReaderReport, ReaderCommand>
  readonly engine: ReaderEngine
  readonly clock: Clock
  readonly limits: NodeLimits
  /** The number that `attachReader` returned. */
  readonly reader: number
  /** The buffer of the `ThreadSignals` of the node. */
  readonly signals: SharedArrayBuffer
  /** The memory of the `VersionHistory` of the SQL worker. */
  readonly versions: SharedArrayBuffer
}

/** Runs queries and read-only transactions in a reader thread, on the pages of the SQL worker. */
export class ReaderService {
  readonly #engine: ReaderEngine
  readonly #services: ReadServices
  readonly #queries: QueryRunner
  readonly #connections: ConnectionBudget
  readonly #stores = new Map<number, { store: ReaderStore; pool: ConnectionPool }>()

  constructor({ port, engine, clock, limits, reader, signals, versions }: ReaderServiceOptions) {
    const report: ReadServices['report'] = (message, transfer) => port.post(message, transfer)
    const running = new RunningRequest({
      signals: new ThreadSignals(signals),
      thread: threadOfReader(reader),
      clock,
      limits,
      report,
    })
    const scheduler: Scheduler = new Scheduler(clock, limits.sliceMs, rethrow, () => {
      running.end()
      running.reportTimes()
      // Otherwise each result would wait for all queries that have arrived together with its own.
      if (scheduler.isSliceOver) port.flush?.()
      // If the engine has failed, the thread ends, but only after its reports were sent: the read
      // that caused the trap must get its final error.
      if (!engine.closed) return
      scheduler.stop()
      clock.setImmediate(() => rethrow(new Error('the SQLite engine crashed')))
    })
    const snapshots = new SnapshotRegistry(scheduler, limits)
    const transactions = new OpenTransactions(report)
    this.#engine = engine
    const setTimeLimit = ({ ms, name }: TimeLimit): void => engine.setTimeLimit(ms, name)
    this.#services = {
      scheduler,
      running,
      limits,
      snapshots,
      transactions,
      versions: new VersionHistory(versions),
      report,
      setTimeLimit,
    }
    this.#queries = new QueryRunner(this.#services)
    // The connections have to fit into the memory that this thread gets whatever the others take.
    const bytesMax = Math.min(
      limits.connectionMemoryBytes,
      guaranteedBytes(limits.readerMemoryBytesMax),
    )
    this.#connections = new ConnectionBudget(engine, bytesMax)
    engine.setOnPoll(() => running.isCancelled)
    engine.setMayReadDeleted(() => running.mayReadDeleted)
    setTimeLimit(readerTimeLimit(limits))
    engine.setMemoryLimit(limits.readerMemoryBytesMax)
    running.statements.observe(engine)
    port.onBatch((batch) => scheduler.runAll(batch, (command) => this.#handle(command)))
  }

  #handle(command: ReaderCommand): void {
    const { transactions } = this.#services
    switch (command.kind) {
      case 'query': {
        const { requestId, owner, statement, credit, time } = command
        return this.#withPool(command, (pool) =>
          this.#queries.start(requestId, owner, pool, statement, credit, time),
        )
      }
      case 'grantCredit':
        return this.#queries.grantCredit(command.requestId, command.count)
      case 'cancel':
        return this.#queries.cancel(command.requestId)
      case 'begin': {
        const { requestId, owner, store, shared } = command
        this.#withPool(command, (pool) => {
          this.#services.running.begin(requestId, owner.database, owner)
          beginReadTransaction(this.#services, command, owner, pool, shared)
        })
        return shared && this.#engine.releaseVersion(store, shared.version)
      }
      case 'step':
        return transactions.step(command)
      case 'commit':
        return transactions.commit(command.requestId, command.transaction)
      case 'rollback':
        return transactions.rollback(command.requestId, command.transaction)
      case 'closeStore':
        return this.#closeStore(command.storeId)
    }
  }

  #withPool(
    { requestId, store, attached }: Pick<ReaderBegin, 'requestId' | 'store' | 'attached'>,
    work: (pool: ConnectionSource) => void,
  ): void {
    let pool: ConnectionSource
    try {
      const main = this.#poolOf(store)
      this.#connections.touch(main)
      pool = main
      const others = attached.map((each) => ({ ...each, store: this.#poolOf(each.store).store }))
      if (others.length > 0) pool = new AttachingPool(pool, others)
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
    // This thread reports no held pages. Only the SQL worker can measure the pages that snapshots
    // keep, and it evicts those snapshots through their pins.
    const readable: ReadableStore = {
      handle: store.handle,
      address,
      get committedVersion() {
        return store.committedVersion
      },
      connect: (options) => store.connect(options),
      info: () => ({ heldPages: 0 }),
    }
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
    this.#connections.forget(known.pool)
    known.pool.close()
    known.store[Symbol.dispose]()
  }
}

function rethrow(error: unknown): never {
  throw error
}
