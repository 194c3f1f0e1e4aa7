import type { Engine, EngineSharing, PageStore } from '@quorumlite/sqlite'
import type { Port } from '@quorumlite/runtime'
import type { Failure, Statement } from '@quorumlite/wire'
import { failure } from '../execution/errors.ts'
import { transferable } from '../execution/result-encoding.ts'
import type { SqlLimits } from '../execution/sql-limits.ts'
import type { SqlCommand } from '../protocol/messages.ts'
import type {
  ReaderCommand,
  ReaderReport,
  SendReaderReport,
} from '../protocol/reader-thread-messages.ts'
import type { ReadServices } from './snapshot-registry.ts'

/** The data that a reader thread is started with. */
export interface ReaderSetup {
  readonly sharing: EngineSharing
  /** The number that `attachReader` returned. */
  readonly reader: number
  readonly limits: SqlLimits
  /** Shared memory with the ids of requests whose statements have to be interrupted: see `isCancelled`. */
  readonly cancelled: Int32Array
}

/** Requests are also cancelled while they wait behind a long one, so each needs its own slot. A power of two. */
const CANCELLED_SLOTS = 16_384

export function isCancelled(cancelled: Int32Array, requestId: number): boolean {
  return Atomics.load(cancelled, requestId & (CANCELLED_SLOTS - 1)) === (requestId | 0)
}

export interface StartedReader {
  readonly port: Port<ReaderCommand, ReaderReport>
  /** Resolves with the cause when the thread has ended. */
  readonly ended: Promise<Error>
  terminate(): void
}

export interface ReaderThreadsOptions {
  readonly threadsMax: number
  readonly start: (setup: ReaderSetup) => StartedReader
}

/**
 * Runs long reads in threads, which are started when they are needed. A read goes to the thread with
 * the fewest reads. If a thread exits, its reads fail with a retryable error, and a new thread is
 * started for the next ones.
 */
export class ReaderThreads {
  readonly #engine: Engine
  readonly #services: ReadServices
  readonly #options: ReaderThreadsOptions
  readonly #threads = new Set<ReaderThread>()
  readonly #longQueries = new LongQueries()

  /** `engine`: with shared memory. */
  constructor(engine: Engine, services: ReadServices, options: ReaderThreadsOptions) {
    this.#engine = engine
    this.#services = services
    this.#options = options
  }

  /** False for queries that took long when they ran last. */
  mayBeShort(sql: string): boolean {
    return !this.#longQueries.has(sql)
  }

  query(requestId: number, store: PageStore, statement: Statement, credit: number): void {
    const { sql } = statement
    const startedMs = this.#services.scheduler.clock.nowMs()
    this.#longQueries.add(sql)
    const thread = this.#leastBusy()
    const onEnd = (): void => {
      const tookMs = this.#services.scheduler.clock.nowMs() - startedMs
      if (tookMs < this.#services.limits.shortReadMs) this.#longQueries.delete(sql)
    }
    thread.run(requestId, { store, onEnd })
    thread.post({ kind: 'query', requestId, store: store.address, statement, credit })
  }

  begin(requestId: number, transaction: number, store: PageStore): void {
    const thread = this.#leastBusy()
    thread.run(requestId, { store, begins: transaction })
    thread.hold(transaction, store)
    thread.post({ kind: 'begin', requestId, transaction, store: store.address })
  }

  /** Checks the content of a store. The outcome goes to `onChecked`, and is not reported. */
  check(requestId: number, store: PageStore, onChecked: (failure?: Failure) => void): void {
    const thread = this.#leastBusy()
    thread.run(requestId, { store, onChecked })
    thread.post({ kind: 'check', requestId, store: store.address })
  }

  /** Passes a command on to the thread whose read it concerns. Returns false if there is none. */
  forward(command: Extract<SqlCommand, { kind: ForwardedKind }>): boolean {
    for (const thread of this.#threads) if (thread.forward(command)) return true
    return false
  }

  /** A thread runs a query or a transaction on this store. */
  isReading(store: PageStore): boolean {
    for (const thread of this.#threads) if (thread.isReading(store)) return true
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

  #leastBusy(): ReaderThread {
    let best: ReaderThread | undefined
    for (const thread of this.#threads) if (!best || thread.load < best.load) best = thread
    if (best && (best.load === 0 || this.#threads.size >= this.#options.threadsMax)) return best
    return this.#start()
  }

  #start(): ReaderThread {
    const engine = this.#engine
    const { sharing } = engine
    if (!sharing) throw new Error('reader threads need shared memory')
    const reader = engine.attachReader()
    const cancelled = new Int32Array(new SharedArrayBuffer(4 * CANCELLED_SLOTS))
    const started = this.#options.start({
      sharing,
      reader,
      limits: this.#services.limits,
      cancelled,
    })
    const thread = new ReaderThread(this.#services.report, started, cancelled)
    this.#threads.add(thread)
    void started.ended.then((cause) => {
      if (!engine.closed) engine.detachReader(reader)
      if (this.#threads.delete(thread)) thread.fail(cause)
    })
    return thread
  }
}

export type ForwardedKind = 'grantCredit' | 'cancel' | 'step' | 'commit' | 'rollback'

class ReaderThread {
  readonly #report: SendReaderReport
  readonly #started: StartedReader
  readonly #cancelled: Int32Array
  readonly #reads = new Map<number, Read>()
  readonly #transactions = new Map<number, PageStore>()

  constructor(report: SendReaderReport, started: StartedReader, cancelled: Int32Array) {
    this.#report = report
    this.#started = started
    this.#cancelled = cancelled
    started.port.onBatch((batch) => {
      for (const report of batch) this.#onReport(report)
    })
  }

  get load(): number {
    return this.#reads.size + this.#transactions.size
  }

  isReading(store: PageStore): boolean {
    for (const read of this.#reads.values()) if (read.store === store) return true
    for (const held of this.#transactions.values()) if (held === store) return true
    return false
  }

  run(requestId: number, read: Read): void {
    this.#reads.set(requestId, read)
  }

  hold(transaction: number, store: PageStore): void {
    this.#transactions.set(transaction, store)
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
        const store = this.#transactions.get(command.transaction)
        if (!store) return false
        this.run(command.requestId, { store })
        if (command.kind !== 'step') this.#transactions.delete(command.transaction)
      }
    }
    this.post(command)
    return true
  }

  closeStore(store: PageStore, why: Failure): void {
    for (const [requestId, read] of this.#reads)
      if (read.store === store) this.#refuse(requestId, why)
    for (const [transaction, held] of this.#transactions) {
      if (held === store) this.#endTransaction(transaction, why)
    }
    this.post({ kind: 'closeStore', storeId: store.address.id })
  }

  fail(cause: Error): void {
    const lost = failure('UNAVAILABLE', `the thread of this read ended: ${cause.message}`)
    const gone = failure('TRANSACTION_LOST', lost.message)
    for (const requestId of this.#reads.keys()) this.#refuse(requestId, lost)
    for (const transaction of this.#transactions.keys()) this.#endTransaction(transaction, gone)
  }

  terminate(): void {
    this.#started.terminate()
  }

  #cancel(requestId: number): boolean {
    const read = this.#reads.get(requestId)
    if (!read) return false
    this.post({ kind: 'cancel', requestId })
    if (read.begins !== undefined) {
      this.#transactions.delete(read.begins)
      this.post({ kind: 'rollback', requestId, transaction: read.begins })
    }
    this.#refuse(requestId, failure('ABORTED', 'the request was cancelled'))
    return true
  }

  #refuse(requestId: number, why: Failure): void {
    // A running statement is interrupted by shared memory: the thread reads messages only between statements.
    Atomics.store(this.#cancelled, requestId & (CANCELLED_SLOTS - 1), requestId | 0)
    const onChecked = this.#reads.get(requestId)?.onChecked
    this.#reads.delete(requestId)
    if (onChecked) return onChecked(why)
    this.#report({ kind: 'refused', requestId, failure: why })
  }

  #endTransaction(transaction: number, why: Failure): void {
    this.#transactions.delete(transaction)
    this.#report({ kind: 'transactionEnded', transaction, failure: why })
  }

  #onReport(report: ReaderReport): void {
    if (report.kind === 'slowStatement') return this.#report(report)
    if (report.kind === 'transactionEnded') {
      if (this.#transactions.delete(report.transaction)) this.#report(report)
      return
    }
    const read = this.#reads.get(report.requestId)
    // The request was cancelled, or its store closed, which has been reported.
    if (!read) return
    if (report.kind === 'refused' && read.begins !== undefined) {
      this.#transactions.delete(read.begins)
    }
    if (report.kind !== 'rows' || report.last) {
      this.#reads.delete(report.requestId)
      read.onEnd?.()
    }
    if (read.onChecked)
      return read.onChecked(report.kind === 'refused' ? report.failure : undefined)
    this.#report(report, transferOf(report))
  }
}

interface Read {
  readonly store: PageStore
  /** The transaction that the request begins. */
  readonly begins?: number
  readonly onEnd?: () => void
  readonly onChecked?: (failure?: Failure) => void
}

function transferOf(report: ReaderReport): ArrayBuffer[] {
  if (report.kind === 'rows') return transferable(report.cells)
  return report.kind === 'stepped' ? transferable(report.result) : []
}

/** The texts of queries that took long when they ran last. */
class LongQueries {
  readonly #texts = new Set<string>()

  has(sql: string): boolean {
    return this.#texts.has(sql)
  }

  add(sql: string): void {
    if (sql.length > TEXT_UNITS_MAX) return
    this.#texts.delete(sql)
    this.#texts.add(sql)
    const [oldest] = this.#texts
    if (this.#texts.size > TEXTS_MAX && oldest !== undefined) this.#texts.delete(oldest)
  }

  delete(sql: string): void {
    this.#texts.delete(sql)
  }
}

const TEXTS_MAX = 512
const TEXT_UNITS_MAX = 8 * 1024
