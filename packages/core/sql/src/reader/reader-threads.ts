import type { Engine, EngineSharing, PageStore } from '@quorumlite/sqlite'
import type { Clock, Port } from '@quorumlite/runtime'
import type { Failure, Statement, NodeLimits } from '@quorumlite/wire'
import { LRUCache } from 'lru-cache'
import { failure } from '../execution/errors.ts'
import type { FunctionModule } from '../execution/function-module.ts'
import { transferable } from '../execution/result-encoding.ts'
import type { RunningRequest } from '../execution/running-request.ts'
import { NO_REQUEST, threadOfReader } from '../execution/thread-signals.ts'
import type { BeginCommand, RequestOwner, TransactionTime } from '../protocol/request-messages.ts'
import type {
  Attached,
  ReaderBegin,
  SendReport,
  SqlCommand,
  ReaderCommand,
  ReaderReport,
  SendReaderReport,
} from '../protocol/messages.ts'
import { shareSnapshot } from './begin-snapshot.ts'
import { ReaderMemory } from './reader-memory.ts'
import type { ReadServices } from './snapshot-registry.ts'
import { chooseThread, type ThreadLoad } from './choose-thread.ts'

/** The data that a reader thread is started with. */
export interface ReaderSetup {
  readonly sharing: EngineSharing
  /** The number that `attachReader` returned. */
  readonly reader: number
  readonly limits: NodeLimits
  /** The buffer of the `ThreadSignals` of the node. */
  readonly signals: SharedArrayBuffer
  /** The memory of the `VersionHistory` of the SQL worker. */
  readonly versions: SharedArrayBuffer
  /** The buffer of the `ReaderMemory` of all threads. */
  readonly memory: SharedArrayBuffer
  readonly functions?: FunctionModule | undefined
  /** The directory of the blocks, from which the thread reads pages on disk. */
  readonly blocks?: string | undefined
}

/** Other reads avoid a thread whose statement has run for this time. */
const BLOCKED_MS = 500
/**
 * At most this many threads are being ended at a time to free memory. A thread keeps its reader
 * number until it has exited, and the page store has few numbers to spare.
 */
const ENDING_THREADS_MAX = 2
const LONG_QUERIES_MAX = 512
const LONG_QUERY_UNITS_MAX = 8 * 1024

type ThreadServices = ReadServices & { readonly report: SendReport }

export type StartedReader = StartedThread<ReaderCommand, ReaderReport>

export interface StartedThread<Command, Report> {
  readonly port: Port<Command, Report>
  /** Resolves with the cause when the thread has ended. */
  readonly ended: Promise<Error>
  terminate(): void
}

/** The stores that a read uses: that of its database, and those that it attaches. */
export interface ReadStores {
  readonly store: PageStore
  readonly attached: readonly Attached<PageStore>[]
}

export interface ReaderThreadsOptions {
  /** The number of threads that one client stream may use in one database. */
  readonly threadsMax: number
  /**
   * Each wider scope, such as a principal or the whole node, may use this many more threads: see
   * choose-thread.ts.
   */
  readonly reserve: number
  readonly start: (setup: ReaderSetup) => StartedReader
}

/**
 * Runs long reads in threads, which are started when they are needed. `chooseThread` chooses the
 * thread. If a thread exits, its reads fail with a retryable error, and a new thread is
 * started for the next ones.
 */
export class ReaderThreads {
  readonly #engine: Engine
  readonly #services: ThreadServices
  readonly #options: ReaderThreadsOptions
  readonly #threads = new Set<ReaderThread>()
  readonly #ending = new Set<ReaderThread>()
  readonly #memory: ReaderMemory
  /** The texts of queries that took long when they ran last. */
  readonly #longQueries = new LRUCache<string, true>({ max: LONG_QUERIES_MAX })

  /** `engine` must have shared memory. */
  constructor(engine: Engine, services: ThreadServices, options: ReaderThreadsOptions) {
    this.#engine = engine
    this.#services = services
    this.#options = options
    this.#memory = new ReaderMemory(services.limits.readerMemoryBytesMax)
  }

  /** False for queries that took long when they ran last. */
  mayBeShort(sql: string): boolean {
    return !this.#longQueries.has(sql)
  }

  query(
    requestId: number,
    owner: RequestOwner,
    stores: ReadStores,
    statement: Statement,
    credit: number,
    time: TransactionTime | undefined,
  ): void {
    const { sql } = statement
    const startedMs = this.#services.scheduler.clock.nowMs()
    if (sql.length <= LONG_QUERY_UNITS_MAX) this.#longQueries.set(sql, true)
    const thread = this.#place(owner)
    const onEnd = (): void => {
      const tookMs = this.#services.scheduler.clock.nowMs() - startedMs
      // A query near the limit stays here, because each failed attempt in the SQL worker is wasted.
      if (tookMs < this.#services.limits.shortReadMs / 2) this.#longQueries.delete(sql)
    }
    thread.run(requestId, { owner, stores, onEnd })
    thread.post({
      kind: 'query',
      requestId,
      owner: copyOf(owner),
      ...addressesOf(stores),
      statement,
      credit,
      time,
    })
  }

  begin(
    { requestId, transaction, time, snapshot }: BeginCommand,
    owner: RequestOwner,
    stores: ReadStores,
  ): void {
    const thread = this.#place(owner)
    const shared = snapshot && shareSnapshot(stores.store, snapshot, thread.reader)
    if (shared && 'code' in shared)
      return this.#services.report({ kind: 'refused', requestId, failure: shared })
    thread.run(requestId, { owner, stores, begins: transaction })
    thread.hold(transaction, { owner, stores })
    thread.post({
      kind: 'begin',
      requestId,
      owner: copyOf(owner),
      transaction,
      time,
      shared,
      ...addressesOf(stores),
    })
  }

  /** Passes a command on to the thread whose read it concerns. Returns false if there is none. */
  forward(command: Extract<SqlCommand, { kind: ForwardedKind }>): boolean {
    for (const thread of this.#threads) if (thread.forward(command)) return true
    return false
  }

  /** Fails all reads of a store. */
  closeStore(store: PageStore, why: Failure): void {
    for (const thread of this.#threads) thread.closeStore(store, why)
  }

  close(): void {
    for (const thread of this.#threads) thread.terminate()
    this.#threads.clear()
  }

  #place(owner: RequestOwner): ReaderThread {
    const { threadsMax, reserve } = this.#options
    const thread = chooseThread([...this.#threads], owner, threadsMax, reserve) ?? this.#start()
    if (thread.blockedBy) this.#services.report({ kind: 'readDelayed' })
    this.#freeMemoryFor(thread)
    return thread
  }

  /**
   * Ends idle threads that have more than their guaranteed memory. That is the only way to free it,
   * because WebAssembly memory never shrinks.
   */
  #freeMemoryFor(chosen: ReaderThread): void {
    for (const thread of this.#threads) {
      if (this.#ending.size >= ENDING_THREADS_MAX) return
      if (thread === chosen || thread.load > 0) continue
      if (!this.#memory.isAboveGuarantee(thread.reader)) continue
      this.#threads.delete(thread)
      this.#ending.add(thread)
      this.#memory.release(thread.reader)
      thread.terminate()
    }
  }

  #start(): ReaderThread {
    const engine = this.#engine
    const { sharing } = engine
    if (!sharing) throw new Error('reader threads require shared memory')
    const reader = engine.attachReader()
    const { signals } = this.#services.running
    const started = this.#options.start({
      sharing,
      reader,
      limits: this.#services.limits,
      signals: signals.buffer,
      versions: this.#services.versions.memory,
      memory: this.#memory.buffer,
    })
    const thread = new ReaderThread(this.#services, reader, started)
    this.#threads.add(thread)
    void started.ended.then((cause) => {
      this.#ending.delete(thread)
      this.#memory.release(reader)
      signals.setRunning(threadOfReader(reader), NO_REQUEST, 0)
      if (!engine.closed) engine.detachReader(reader)
      if (this.#threads.delete(thread)) thread.fail(cause)
    })
    return thread
  }
}

export type ForwardedKind = 'grantCredit' | 'cancel' | 'step' | 'commit' | 'rollback'

class ReaderThread implements ThreadLoad {
  readonly reader: number
  readonly #report: SendReaderReport
  readonly #started: StartedReader
  /** The `RunningRequest` of the SQL worker, not that of the reader thread. */
  readonly #running: RunningRequest
  readonly #clock: Clock
  readonly #reads = new Map<number, Read>()
  readonly #transactions = new Map<number, Read>()

  constructor(
    { report, scheduler, running }: ReadServices,
    reader: number,
    started: StartedReader,
  ) {
    this.reader = reader
    this.#report = report
    this.#started = started
    this.#running = running
    this.#clock = scheduler.clock
    started.port.onBatch((batch) => {
      for (const report of batch) this.#onReport(report)
    })
  }

  get load(): number {
    return this.#reads.size + this.#transactions.size
  }

  get blockedBy(): RequestOwner | undefined {
    const { signals } = this.#running
    const thread = threadOfReader(this.reader)
    const isLong = this.#clock.wallMs() - signals.runningSinceMs(thread) >= BLOCKED_MS
    return isLong ? this.#reads.get(signals.running(thread))?.owner : undefined
  }

  hasOwner(matches: (owner: RequestOwner) => boolean): boolean {
    return this.#hasRead(({ owner }) => matches(owner))
  }

  run(requestId: number, read: Read): void {
    this.#reads.set(requestId, read)
  }

  hold(transaction: number, read: Read): void {
    this.#transactions.set(transaction, read)
  }

  post(command: ReaderCommand): void {
    this.#started.port.post(command)
  }

  forward(command: Extract<SqlCommand, { kind: ForwardedKind }>): boolean {
    switch (command.kind) {
      case 'grantCredit':
        if (!this.#reads.has(command.requestId)) return false
        break
      case 'cancel':
        return this.#cancel(command.requestId)
      default: {
        const held = this.#transactions.get(command.transaction)
        if (!held) return false
        this.run(command.requestId, held)
        if (command.kind !== 'step') this.#transactions.delete(command.transaction)
      }
    }
    this.post(command)
    return true
  }

  closeStore(store: PageStore, why: Failure): void {
    for (const [requestId, read] of this.#reads)
      if (usesStore(read, store)) this.#interrupt(requestId, why)
    for (const [transaction, held] of this.#transactions) {
      if (usesStore(held, store)) this.#endTransaction(transaction, why)
    }
    this.post({ kind: 'closeStore', storeId: store.address.id })
  }

  fail(cause: Error): void {
    const lost = failure('UNAVAILABLE', `the reader thread exited: ${cause.message}`)
    const gone = failure('TRANSACTION_LOST', lost.message)
    for (const requestId of this.#reads.keys()) this.#refuse(requestId, lost)
    for (const transaction of this.#transactions.keys()) this.#endTransaction(transaction, gone)
  }

  terminate(): void {
    this.#started.terminate()
  }

  #hasRead(matches: (read: Read) => boolean): boolean {
    for (const read of this.#reads.values()) if (matches(read)) return true
    for (const held of this.#transactions.values()) if (matches(held)) return true
    return false
  }

  #cancel(requestId: number): boolean {
    const read = this.#reads.get(requestId)
    if (!read) return false
    this.post({ kind: 'cancel', requestId })
    if (read.begins !== undefined) {
      this.#transactions.delete(read.begins)
      this.post({ kind: 'rollback', requestId, transaction: read.begins })
    }
    this.#interrupt(requestId, failure('ABORTED', 'the request was canceled'))
    return true
  }

  #interrupt(requestId: number, why: Failure): void {
    this.#running.signals.cancel(requestId)
    this.#refuse(requestId, why)
  }

  #refuse(requestId: number, why: Failure): void {
    this.#reads.delete(requestId)
    this.#report({ kind: 'refused', requestId, failure: why })
  }

  #endTransaction(transaction: number, why: Failure): void {
    this.#transactions.delete(transaction)
    this.#report({ kind: 'transactionEnded', transaction, failure: why })
  }

  #onReport(report: ReaderReport): void {
    if (report.kind === 'statementCounts') return this.#running.statements.merge(report)
    if (report.kind === 'sqlTime') {
      for (const { database, principal, ms } of report.times)
        this.#running.addTime(database, principal, ms)
      return
    }
    if (report.kind === 'transactionEnded') {
      if (this.#transactions.delete(report.transaction)) this.#report(report)
      return
    }
    const read = this.#reads.get(report.requestId)
    // The request was cancelled or its store was closed, and it has already been refused.
    if (!read) return
    if (report.kind === 'refused' && read.begins !== undefined) {
      this.#transactions.delete(read.begins)
    }
    if (report.kind !== 'rows' || report.last) {
      this.#reads.delete(report.requestId)
      read.onEnd?.()
    }
    this.#report(report, transferOf(report))
  }
}

interface Read {
  readonly owner: RequestOwner
  readonly stores: ReadStores
  /** The transaction that the request begins. */
  readonly begins?: number
  readonly onEnd?: () => void
}

function usesStore({ stores }: Read, store: PageStore): boolean {
  return stores.store === store || stores.attached.some((each) => each.store === store)
}

function addressesOf({ store, attached }: ReadStores): Pick<ReaderBegin, 'store' | 'attached'> {
  const others = attached.map((each) => ({ alias: each.alias, store: each.store.address }))
  return { store: store.address, attached: others }
}

/**
 * Copies only the fields of an owner. The object is usually a whole command, whose statement must
 * not be cloned for the thread.
 */
function copyOf({ database, principal, isAdmin, stream }: RequestOwner): RequestOwner {
  return { database, principal, isAdmin, stream }
}

function transferOf(report: ReaderReport): ArrayBuffer[] {
  if (report.kind === 'rows') return transferable(report.cells, ...(report.moreCells ?? []))
  return report.kind === 'stepped' ? transferable(report.result) : []
}
