import { type Clock, RunningFunction } from '@quorumlite/runtime'
import {
  type ClientRequestBody,
  type LogPosition,
  LONGEST_TRANSACTION,
  type PinnedSnapshot,
  QuorumliteError,
  TRANSACTION_DEFAULT_MS,
  writeWithAttachments,
} from '@quorumlite/wire'
import { callError } from '../api/call-error.ts'
import type { BeginOptions, TransactionOptions } from '../api/options.ts'
import type { OpenTransaction, Transaction } from '../api/transaction.ts'
import { rolledBack } from '../api/write-error.ts'
import type { MajorityWatch } from '../connections/majority-watch.ts'
import type { NodeConnection } from '../connections/node-connection.ts'
import type { Router } from '../connections/request-router.ts'
import type { RowFormat } from '../encoding/decode-result.ts'
import { CONCURRENT_BEGINS_MAX, OPERATION_TIMEOUT_MS, WAITING_BEGINS_MAX } from '../limits.ts'
import { toAttachments } from '../reads/attachments.ts'
import type { EmbeddedReads } from '../reads/embedded-reads.ts'
import type { ReadRequests, ReadRequirement } from '../reads/read-requests.ts'
import type { Deadline } from '../timing/deadline.ts'
import { Semaphore } from '../timing/semaphore.ts'
import { type CallTracer, traced } from '../tracing/open-telemetry-tracer.ts'
import type { ExactlyOnceRequests } from '../writes/exactly-once-requests.ts'
import type { WriteSessions } from '../writes/write-sessions.ts'
import { InteractiveTransaction, type TransactionContext } from './interactive-transaction.ts'
import { FailedLoans, LoanQueue } from './loan-queue.ts'
import { SnapshotTransaction } from './snapshot-transaction.ts'
import { toReason } from './transaction-errors.ts'
import { TransactionGuard, writeWithinTransaction } from './transaction-guard.ts'
import { type LocalTransaction, type NodeTransaction, rollBack } from './transaction-sites.ts'
import { WriterHolders } from './writer-holders.ts'

/** No node lets a transaction stay open for longer than a day. */
const DAY_MS = 24 * 3_600_000
/**
 * After this many conflicts, the function of a concurrent transaction runs as an ordinary
 * transaction that holds the writer, so that it cannot starve.
 */
const CONFLICTS_MAX = 2

/**
 * The key of an internal option of `begin()`. The read-only transaction of a plain BEGIN keeps a log,
 * because it may write later.
 */
export const KEEPS_LOG: unique symbol = Symbol('keeps log')

type BeginRequest = Extract<ClientRequestBody, { kind: 'begin' }>['value']
type BeginMode = Omit<BeginRequest, keyof ReadRequirement>

/** How one BEGIN is sent. */
interface BeginAttempt {
  readonly mode: BeginMode
  readonly deadline: Deadline
  /** Returns the encoded statement that may follow BEGIN at once. */
  readonly first?: (() => Uint8Array | undefined) | undefined
  /** The transactions that have to run again first. Absent if this is one of them. */
  readonly holders?: WriterHolders
}

export interface TransactionRunnerOptions {
  readonly router: Router
  readonly reads: ReadRequests
  /**
   * The sessions for COMMITs. They are separate from those of other writes, which may be waiting
   * for this transaction and would then delay its COMMIT.
   */
  readonly commitSessions: WriteSessions
  readonly commits: ExactlyOnceRequests
  readonly majority: MajorityWatch
  readonly clock: Clock
}

/** What applies to each statement unless its options say otherwise. */
export interface TransactionDefaults {
  readonly timeoutMs: number
  readonly format: RowFormat
  readonly rowsBytesMax: number
  readonly concurrent: boolean
  readonly pipelined: boolean
  /** The node in this process, if it is known to belong to the cluster of the database. */
  readonly embedded: EmbeddedReads | undefined
  readonly paramsInErrors: boolean
  readonly tracer: CallTracer
  /**
   * The script that applies the PRAGMA settings of the handle; empty if the handle has changed
   * none.
   */
  readonly pragmas: string
  /** Calls `begin` with the runner of the cluster that has the database, and the options for it. */
  readonly route: (
    options: BeginOptions,
    deadline: Deadline,
    begin: (
      cluster: { transactions: TransactionRunner },
      options: BeginOptions,
    ) => Promise<NodeTransaction>,
  ) => Promise<NodeTransaction>
}

/** Implements `Database.begin` and `Database.transaction`, including the retries of the latter. */
export class TransactionRunner {
  readonly holders: WriterHolders = new WriterHolders()
  readonly #options: TransactionRunnerOptions
  /**
   * The semaphores that limit unanswered BEGINs, keyed by mode (concurrent or not) and database.
   * Idle ones are removed.
   */
  readonly #begins = new Map<string, Semaphore>()
  /** The transactions that wait to run in the calling thread, by database. Idle queues are removed. */
  readonly #loans = new Map<string, LoanQueue>()
  readonly #failedLoans: FailedLoans
  /** The guards of open transactions, by database name. */
  readonly #guards = new Map<string, Set<TransactionGuard>>()

  constructor(options: TransactionRunnerOptions) {
    this.#options = options
    this.#failedLoans = new FailedLoans(options.clock)
  }

  /** Returns a runner whose read-only transactions use the given `reads`. */
  withReads(reads: ReadRequests): TransactionRunner {
    return new TransactionRunner({ ...this.#options, reads })
  }

  async run<T>(
    database: string,
    work: (tx: Transaction) => Promise<T>,
    options: TransactionOptions,
    defaults: TransactionDefaults,
    scope: Deadline,
  ): Promise<T> {
    const { retries = 0 } = options
    for (let losses = 0, conflicts = 0; ;) {
      const attempt = conflicts < CONFLICTS_MAX ? defaults : { ...defaults, concurrent: false }
      try {
        return await this.#runOnce(database, work, options, attempt, scope)
      } catch (error) {
        if (scope.reason) throw error
        if (attempt.concurrent && isConflict(error)) conflicts++
        else if (losses >= retries || !canRetry(error)) throw error
        else await this.#options.router.pause(++losses, scope, error)
      }
    }
  }

  /** Opens a transaction for `Database.begin`. The transaction disposes `scope` when it ends. */
  async begin(
    database: string,
    options: BeginOptions,
    defaults: TransactionDefaults,
    scope: Deadline,
  ): Promise<OpenTransaction> {
    let tx: ExplicitTransaction | undefined
    try {
      tx = new ExplicitTransaction(this.#contextOf(database, options, defaults, scope))
      // BEGIN is sent now and not with the first statement, because the caller of `begin()` relies
      // on holding the writer.
      if (!defaults.concurrent) await beginNow(tx, defaults)
      if (defaults.pragmas) await tx.execute(defaults.pragmas)
      return tx
    } catch (error) {
      tx?.abandon(toReason(error))
      scope[Symbol.dispose]()
      throw error
    }
  }

  /**
   * @throws QuorumliteError INVALID_ARGUMENT if the caller is the function of a transaction that
   * holds the writer of `database`
   */
  checkOutsideTransaction(database: string): void {
    const guards = this.#guards.get(database)
    if (guards) for (const guard of guards) guard.checkOutside(database)
    if (RunningFunction.holds(this, database)) throw writeWithinTransaction(database)
  }

  /**
   * Returns a promise that resolves when the guarded transactions of the database let a write pass,
   * or undefined if none of them delays writes.
   */
  admit(database: string, deadline: Deadline): Promise<unknown> | undefined {
    const guards = this.#guards.get(database)
    const delaying = guards && [...guards].filter((guard) => guard.delaysWrites)
    return delaying?.length
      ? Promise.all(delaying.map((guard) => guard.admit(deadline)))
      : undefined
  }

  /** Like `admit`, but without a deadline, and it never rejects. */
  whenAdmitted(database: string): Promise<unknown> | undefined {
    const delaying = [...(this.#guards.get(database) ?? [])].filter((guard) => guard.delaysWrites)
    return delaying.length > 0 ? Promise.all(delaying.map(({ ended }) => ended)) : undefined
  }

  /**
   * Returns a promise if a read has to wait for the transactions of this client. See
   * `WriterHolder.beforeRead`.
   */
  beforeRead(database: string, options: BeginOptions, sql?: string): Promise<unknown> | undefined {
    if (options.consistency === 'stale') return undefined
    if (!options.attach) return this.holders.beforeRead(database, sql)
    const names = [database, ...Object.values(options.attach)]
    return Promise.all(names.flatMap((name) => this.holders.beforeRead(name) ?? []))
  }

  #addGuard(database: string, guard: TransactionGuard): () => void {
    const guards = this.#guards.get(database) ?? new Set()
    this.#guards.set(database, guards.add(guard))
    return () => {
      guards.delete(guard)
      if (guards.size === 0) this.#guards.delete(database)
    }
  }

  async #callAsWriter<T>(
    database: string,
    work: (tx: Transaction) => Promise<T>,
    tx: InteractiveTransaction,
    scope: Deadline,
  ): Promise<T> {
    using running = new RunningFunction(this, database, () => tx.ended !== undefined)
    return await scope.race(running.call(() => callWork(work, tx)))
  }

  async #runOnce<T>(
    database: string,
    work: (tx: Transaction) => Promise<T>,
    options: TransactionOptions,
    defaults: TransactionDefaults,
    scope: Deadline,
  ): Promise<T> {
    const tx = new InteractiveTransaction(this.#contextOf(database, options, defaults, scope))
    // A read-only transaction takes its snapshot now. The others send BEGIN with their first
    // statement.
    if (options.readOnly) await beginNow(tx, defaults)
    try {
      if (defaults.pragmas) await tx.execute(defaults.pragmas)
      const result = await (options.readOnly
        ? scope.race(callWork(work, tx))
        : this.#callAsWriter(database, work, tx, scope))
      await tx.commit()
      return result
    } catch (error) {
      if (scope.reason === undefined) throw await tx.fail(error)
      tx.abandon(toReason(error))
      throw error === scope.reason ? rolledBack(scope.reason) : error
    }
  }

  #contextOf(
    database: string,
    options: BeginOptions,
    defaults: TransactionDefaults,
    scope: Deadline,
  ): TransactionContext {
    const { reads, clock } = this.#options
    const { readOnly = false, long } = options
    const { concurrent } = defaults
    const attach = toAttachments(options)
    if (attach && !readOnly) throw writeWithAttachments()
    if (!readOnly) this.checkOutsideTransaction(database)
    const { durationMs, isDefaultDuration } = durationOf(options, defaults)
    const hasRaisedTimeout = !concurrent && asksForThread(options)
    const keepsLog = readOnly ? KEEPS_LOG in options : !long
    const mode = {
      database,
      readOnly,
      durationMs,
      isDefaultDuration,
      long: long ?? false,
      hasRaisedTimeout,
      concurrent,
      keepsLog: keepsLog && !readOnly,
    }
    const onNode = (attempt: BeginAttempt, given = options): Promise<NodeTransaction> =>
      defaults.route(given, attempt.deadline, ({ transactions }, routed) =>
        transactions.#begin(attempt, routed),
      )
    const { holders } = this
    const { embedded, pipelined } = defaults
    const begin: TransactionContext['begin'] = async (deadline, first) => {
      if (readOnly) {
        const wait = this.beforeRead(database, options)
        if (wait) await deadline.race(wait)
        const onWorker = (snapshot: PinnedSnapshot, until: Deadline): Promise<NodeTransaction> =>
          onNode(
            { mode: { ...mode, snapshot }, deadline: until },
            { consistency: 'stale', readFrom: embedded!.nodeId },
          )
        const local = embedded && (await this.#beginSnapshot(database, options, embedded, onWorker))
        if (local) return local
        // On the node of this process, the transaction does not depend on the leader once it has begun.
        const given = embedded?.transactions ? { readFrom: 'any' as const, ...options } : options
        return await onNode({ mode, deadline, first, holders }, given)
      }
      const admitted = this.admit(database, deadline)
      if (admitted) await admitted
      if (long || hasRaisedTimeout || concurrent || !embedded?.transactions)
        return await onNode({ mode, deadline, first, holders })
      const borrow = (): Promise<NodeTransaction> => onNode({ mode, deadline, holders })
      return await this.#loansOf(database).begin(
        { durationMs, isDefaultDuration, pipelined },
        embedded,
        deadline,
        borrow,
      )
    }
    // The defaults are named one by one, because V8 is very slow to extend a copy made with `...`.
    const { timeoutMs, format, rowsBytesMax, paramsInErrors, tracer, pragmas } = defaults
    return {
      timeoutMs,
      format,
      rowsBytesMax,
      paramsInErrors,
      tracer,
      pragmas,
      concurrent,
      database,
      begin: (deadline, first) => traced(tracer.startStatement('BEGIN'), begin(deadline, first)),
      beginAgain: (deadline, leftMs) => onNode({ mode: { ...mode, durationMs: leftMs }, deadline }),
      position: reads.observe(undefined),
      readOnly,
      keepsLog,
      attach,
      durationMs,
      clock,
      scope,
      holders,
      addGuard: (guard) => this.#addGuard(database, guard),
    }
  }

  #loansOf(database: string): LoanQueue {
    let queue = this.#loans.get(database)
    if (queue) return queue
    queue = new LoanQueue(database, this.#options.clock, this.#failedLoans, () => {
      if (this.#loans.get(database) === queue) this.#loans.delete(database)
    })
    this.#loans.set(database, queue)
    return queue
  }

  /** Returns undefined unless the node in this process is known to be recent enough. */
  async #beginSnapshot(
    database: string,
    options: BeginOptions,
    embedded: EmbeddedReads,
    onWorker: (snapshot: PinnedSnapshot, deadline: Deadline) => Promise<NodeTransaction>,
  ): Promise<LocalTransaction | undefined> {
    this.#options.reads.throwIfTimelineChanged()
    const thread = embedded.transactions
    const snapshot = thread && (await embedded.beginReading(database, options))
    const position = snapshot && embedded.observe(snapshot)
    if (position)
      return new SnapshotTransaction(thread, snapshot, position, embedded.nodeId, onWorker)
    snapshot?.release()
    return undefined
  }

  async #begin(attempt: BeginAttempt, options: BeginOptions): Promise<NodeTransaction> {
    const { router, reads, commitSessions, majority } = this.#options
    const { mode, deadline, holders } = attempt
    const { database, readOnly, concurrent } = mode
    const attach = toAttachments(options)
    const request = Object.assign({}, mode, reads.requirement(options), attach && { attach })
    if (!readOnly || options.consistency !== 'stale') deadline.endWith(majority.calls)
    const send = (to: NodeConnection): Promise<NodeTransaction> =>
      this.#sendBegin(to, request, attempt)
    if (readOnly) return reads.tryNodes(options.readFrom, deadline, send)
    const sendInOrder = async (to: NodeConnection): Promise<NodeTransaction> => {
      for (let earlier = holders?.beforeWrite(database, to); ;) {
        if (earlier) await deadline.race(earlier)
        const node = await send(to)
        // Transactions may have lost the writer while this one was waiting for it.
        earlier = holders?.beforeWrite(database)
        if (!earlier) return node
        rollBack(node)
      }
    }
    // The session for COMMIT is opened before BEGIN, so that COMMIT need not wait for one while the
    // transaction blocks other writers.
    await commitSessions.prepare(deadline)
    // A transaction that runs again passes the others, which are waiting for it.
    if (!holders) return router.withLeader(deadline, send)
    // BEGINs of concurrent transactions are answered at once, so they have their own semaphore and
    // do not queue behind BEGINs that wait for the writer.
    const key = `${concurrent} ${database}`
    const begins =
      this.#begins.get(key) ??
      new Semaphore(concurrent ? CONCURRENT_BEGINS_MAX : WAITING_BEGINS_MAX)
    this.#begins.set(key, begins)
    try {
      return await begins.run(() => router.withLeader(deadline, sendInOrder), deadline)
    } finally {
      if (begins.isIdle) this.#begins.delete(key)
    }
  }

  /**
   * Sends BEGIN, and if possible the first statement right behind it. Neither commits anything, so
   * both can be sent again. If the answer arrives after the deadline, the transaction is rolled
   * back.
   */
  async #sendBegin(
    connection: NodeConnection,
    value: BeginRequest,
    { deadline, first: encodeFirst, holders }: BeginAttempt,
  ): Promise<NodeTransaction> {
    const { reads, commits, majority } = this.#options
    // No caller may be waiting for a transaction that runs again, so the error is left to the next call.
    if (holders) reads.throwIfTimelineChanged()
    const statement = value.long || value.hasRaisedTimeout ? undefined : encodeFirst?.()
    let first: Promise<Uint8Array> | undefined
    const begun = await connection.request({ kind: 'begin', value }, 'begun', deadline, {
      onSent: (beginRequest) => {
        if (!statement) return
        const step = { transaction: 0, beginRequest, statement }
        first = connection.request({ kind: 'step', value: step }, 'stepResult', deadline)
        // The statement fails whenever BEGIN does, and nobody awaits it then.
        first.catch(() => undefined)
      },
      onLate: (late) => {
        if (late.kind !== 'begun') return
        const { transaction } = late.value
        connection.send({ kind: 'rollback', value: { transaction } })
      },
    })
    const observe = (position: LogPosition | undefined): void => void reads.observe(position)
    const { nodeId, grant } = begun
    const position = reads.observe(begun.position)
    const ownSequence = { value: grant?.sequence ?? 0 }
    return { connection, begun, position, nodeId, first, ownSequence, commits, majority, observe }
  }
}

async function beginNow(tx: InteractiveTransaction, defaults: TransactionDefaults): Promise<void> {
  try {
    await tx.begin()
  } catch (error) {
    throw callError(error, defaults, 'BEGIN')
  }
}

/**
 * Whether a transaction runs as a concurrent one. The client's default does not apply to a call
 * whose raised `timeoutMs` asks for a write thread.
 */
export function isConcurrent(options: BeginOptions, byDefault: boolean): boolean {
  if (options.readOnly || options.long) return false
  return options.concurrent ?? (byDefault && !asksForThread(options))
}

function asksForThread({ long, timeoutMs = 0 }: BeginOptions): boolean {
  return long === undefined && timeoutMs > OPERATION_TIMEOUT_MS
}

function durationOf(
  { timeoutMs, durationMs = timeoutMs, readOnly }: BeginOptions,
  defaults: TransactionDefaults,
): { durationMs: number; isDefaultDuration: boolean } {
  const defaultMs = readOnly ? 1 : Math.max(TRANSACTION_DEFAULT_MS, defaults.timeoutMs)
  return {
    durationMs: Math.min(Math.max(1, Math.ceil(durationMs ?? defaultMs)), LONGEST_TRANSACTION),
    isDefaultDuration: durationMs === undefined,
  }
}

/** Calls `work`, and turns a synchronous exception into a rejection. */
async function callWork<T>(work: (tx: Transaction) => Promise<T>, tx: Transaction): Promise<T> {
  return work(tx)
}

/** Whether the transaction was lost for reasons of the cluster, and certainly not committed. */
function canRetry(error: unknown): boolean {
  return (
    error instanceof QuorumliteError &&
    error.retryable &&
    (error.code === 'TRANSACTION_LOST' || error.code === 'TRANSACTION_TIMEOUT')
  )
}

function isConflict(error: unknown): boolean {
  return error instanceof QuorumliteError && error.code === 'TRANSACTION_CONFLICT'
}

/** A transaction that the caller commits or rolls back. It disposes its scope at the end. */
class ExplicitTransaction extends InteractiveTransaction implements OpenTransaction {
  readonly #context: TransactionContext
  readonly #scope: Deadline
  readonly #guard: TransactionGuard | undefined
  #isCommitted = false
  #committing: Promise<void> | undefined

  constructor(context: TransactionContext) {
    super(context)
    const { scope } = context
    this.#scope = scope
    this.#context = context
    this.#guard = context.readOnly || context.concurrent ? undefined : new TransactionGuard()
    const abandon = (): void => {
      this.#guard?.expire()
      this.abandon(rolledBack(scope.reason as QuorumliteError))
    }
    scope.onEnd(abandon)
  }

  /**
   * Commits the transaction. Repeated calls share one COMMIT and its error, because the outcome may
   * be unknown even though the transaction has ended in the driver.
   */
  override async commit(): Promise<void> {
    this.#guard?.release()
    if (!this.#committing || this.#isCommitted) {
      if (this.ended) throw await this.fail(this.ended)
      this.#committing = this.#commit()
    }
    await this.#committing
  }

  override async rollback(): Promise<void> {
    if (this.#isCommitted) throw this.ended
    this.#guard?.release()
    try {
      if (!this.ended) await super.rollback()
      else if (this.#mayActOnReads(this.ended)) await this.confirm()
    } finally {
      this.#scope[Symbol.dispose]()
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // A lost transaction is not rolled back again: its error is already leaving the `using` block,
    // and a second error would hide it.
    if (!this.ended || this.ended.code === 'TRANSACTION_ROLLED_BACK') await this.rollback()
    this.#scope[Symbol.dispose]()
  }

  /**
   * Sends BEGIN and starts the guard. The caller may be waiting for another write of this client,
   * which must not be committed without this transaction.
   */
  override async begin(): Promise<void> {
    if (this.start || !this.#guard) return super.begin()
    await super.begin()
    const guard = this.#guard
    const expire = (): void => {
      for (const each of this.guards) each.expire()
      guard.release()
    }
    const { clock, durationMs } = this.#context
    guard.watch(this)
    const timer = durationMs > DAY_MS ? undefined : clock.setTimer(durationMs, expire)
    this.queue.onEnd(() => {
      timer?.cancel()
      guard.onEnded()
    })
  }

  /**
   * Whether the caller may still rely on what the ended transaction has read, so that `rollback`
   * has to confirm it. In the other cases the caller knows of the failure, and a second error would
   * hide it.
   */
  #mayActOnReads({ code }: QuorumliteError): boolean {
    if (code === 'TRANSACTION_ROLLED_BACK') return true
    return this.#context.concurrent && code !== 'INVALID_ARGUMENT'
  }

  async #commit(): Promise<void> {
    try {
      await super.commit()
      this.#isCommitted = true
    } finally {
      this.#scope[Symbol.dispose]()
    }
  }
}
