import type { Clock } from '@quorumlite/runtime'
import {
  type ClientRequestBody,
  CONCURRENT_TRANSACTIONS_PROTOCOL,
  LONGEST_TRANSACTION,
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
import type { Router } from '../connections/router.ts'
import type { RowFormat } from '../encoding/decode-result.ts'
import { CONCURRENT_BEGINS_MAX, OPERATION_TIMEOUT_MS, WAITING_BEGINS_MAX } from '../limits.ts'
import { toAttachments } from '../reads/attachments.ts'
import type { ReadRequests } from '../reads/read-requests.ts'
import type { Deadline } from '../timing/deadline.ts'
import { Semaphore } from '../timing/semaphore.ts'
import { type CallTracer, traced } from '../tracing/call-tracer.ts'
import type { ExactlyOnceRequests } from '../writes/exactly-once-requests.ts'
import type { WriteSessions } from '../writes/write-sessions.ts'
import {
  type BeginOutcome,
  InteractiveTransaction,
  toReason,
  type TransactionContext,
} from './interactive-transaction.ts'
import { RunningFunction } from './running-function.ts'
import type { Beginning } from './transaction-level.ts'
import { TransactionGuard, writeWithinTransaction } from './transaction-guard.ts'

/** No node grants more. */
const DAY_MS = 24 * 3_600_000
/** After so many conflicts a function runs with the writer held, so that it cannot starve. */
const CONFLICTS_MAX = 2

type BeginRequest = Extract<ClientRequestBody, { kind: 'begin' }>['value']

export interface TransactionRunnerOptions {
  readonly router: Router
  readonly reads: ReadRequests
  /** Not the sessions of other writes: those may wait for this transaction, and would then delay its COMMIT. */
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
  readonly paramsInErrors: boolean
  readonly tracer: CallTracer
  /** The script that applies the settings of the handle; empty if it has changed none. */
  readonly pragmas: string
}

/** Opens interactive transactions, and runs those that are functions. */
export class TransactionRunner {
  readonly #options: TransactionRunnerOptions
  /** By mode and database, while BEGINs are not answered. */
  readonly #begins = new Map<string, Semaphore>()
  /** By database, while it has guarded transactions. */
  readonly #guards = new Map<string, Set<TransactionGuard>>()

  constructor(options: TransactionRunnerOptions) {
    this.#options = options
  }

  /** For read-only transactions that use other `reads`. */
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

  /** The transaction disposes `scope` when it ends. */
  async begin(
    database: string,
    options: BeginOptions,
    defaults: TransactionDefaults,
    scope: Deadline,
  ): Promise<OpenTransaction> {
    let tx: ExplicitTransaction | undefined
    try {
      tx = new ExplicitTransaction(this.#contextOf(database, options, defaults, scope))
      // Its caller relies on holding the writer.
      if (!defaults.concurrent) await beginNow(tx, defaults)
      if (defaults.pragmas) await tx.execute(defaults.pragmas)
      return tx
    } catch (error) {
      tx?.abandon(toReason(error))
      scope[Symbol.dispose]()
      throw error
    }
  }

  /** @throws QuorumliteError INVALID_ARGUMENT if the caller is the function of a transaction that holds the writer of `database` */
  checkOutsideTransaction(database: string): void {
    const guards = this.#guards.get(database)
    if (guards) for (const guard of guards) guard.checkOutside(database)
    if (RunningFunction.holds(this, database)) throw writeWithinTransaction(database)
  }

  /** Resolves when the guarded transactions let a write pass. Undefined if there are none. */
  admit(database: string, deadline: Deadline): Promise<unknown> | undefined {
    const guards = this.#guards.get(database)
    const delaying = guards && [...guards].filter((guard) => guard.delaysWrites)
    return delaying?.length
      ? Promise.all(delaying.map((guard) => guard.admit(deadline)))
      : undefined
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
    // Other transactions begin with their first statement.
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
    const { reads, commits, majority, clock } = this.#options
    const { readOnly = false, long } = options
    const { concurrent } = defaults
    const attach = toAttachments(options)
    if (attach && !readOnly) throw writeWithAttachments()
    if (!readOnly) this.checkOutsideTransaction(database)
    const duration = durationOf(options, defaults)
    const hasRaisedTimeout = !concurrent && asksForThread(options)
    const mode = { long: long ?? false, hasRaisedTimeout, concurrent, ...(attach && { attach }) }
    const request = { database, readOnly, ...duration, ...mode, ...reads.requirement(options) }
    return {
      ...defaults,
      begin: (deadline, first) =>
        traced(
          defaults.tracer.startStatement('BEGIN'),
          this.#begin(request, options, deadline, first),
        ),
      observe: (position) => void reads.observe(position),
      position: reads.observe(undefined),
      readOnly,
      attach,
      needsMajority: !readOnly || options.consistency !== 'stale',
      durationMs: duration.durationMs,
      clock,
      scope,
      commits,
      majority,
      addGuard: (guard) => this.#addGuard(database, guard),
    }
  }

  async #begin(
    request: BeginRequest,
    { readFrom }: BeginOptions,
    deadline: Deadline,
    first: Uint8Array | undefined,
  ): Promise<BeginOutcome> {
    const { router, reads, commitSessions } = this.#options
    const { database, readOnly, concurrent } = request
    const send = (to: NodeConnection): Promise<BeginOutcome> =>
      this.#sendBegin(to, request, deadline, first)
    if (readOnly) return reads.tryNodes(readFrom, deadline, send)
    const admitted = this.admit(database, deadline)
    if (admitted) await admitted
    // Opened before BEGIN, so that COMMIT need not wait for a session while the transaction blocks
    // other writers.
    await commitSessions.prepare(deadline)
    // Concurrent ones are answered at once, so they do not queue behind those that wait for the writer.
    const key = `${concurrent} ${database}`
    const begins =
      this.#begins.get(key) ??
      new Semaphore(concurrent ? CONCURRENT_BEGINS_MAX : WAITING_BEGINS_MAX)
    this.#begins.set(key, begins)
    try {
      return await begins.run(() => router.withLeader(deadline, send), deadline)
    } finally {
      if (begins.isIdle) this.#begins.delete(key)
    }
  }

  /**
   * BEGIN and a statement behind it commit nothing, so both can be sent again. If the answer arrives
   * after the deadline, the transaction is rolled back.
   */
  async #sendBegin(
    connection: NodeConnection,
    value: BeginRequest,
    deadline: Deadline,
    statement: Uint8Array | undefined,
  ): Promise<BeginOutcome> {
    const { reads } = this.#options
    reads.throwIfLost()
    const isInThread = value.long || value.hasRaisedTimeout
    let first: Promise<Uint8Array> | undefined
    const begun = await connection.request({ kind: 'begin', value }, 'begun', deadline, {
      onSent: (beginRequest) => {
        if (!statement || isInThread || connection.protocol < CONCURRENT_TRANSACTIONS_PROTOCOL)
          return
        const step = { transaction: 0, beginRequest, statement }
        first = connection.request({ kind: 'step', value: step }, 'stepResult', deadline)
        // It fails whenever BEGIN does.
        first.catch(() => undefined)
      },
      onLate: (late) => {
        if (late.kind !== 'begun') return
        const { transaction } = late.value
        connection.send({ kind: 'rollback', value: { transaction } })
      },
    })
    return { connection, begun, position: reads.observe(begun.position), first }
  }
}

async function beginNow(tx: InteractiveTransaction, defaults: TransactionDefaults): Promise<void> {
  try {
    await tx.begin()
  } catch (error) {
    throw callError(error, defaults, 'BEGIN')
  }
}

/** The default of a client gives way to a call that asks for a write thread. */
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

/** An async function, because `work` may throw before it returns a promise. */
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

  /** Repeated calls share one COMMIT, and its error: the outcome may be unknown, although the transaction has ended here. */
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
    // A loss is the error that leaves the block already.
    if (!this.ended || this.ended.code === 'TRANSACTION_ROLLED_BACK') await this.rollback()
    this.#scope[Symbol.dispose]()
  }

  /** The caller may be waiting for another write of the client, which must not be committed without this transaction. */
  override async begin(): Promise<Beginning> {
    if (this.beginning || !this.#guard) return super.begin()
    const beginning = await super.begin()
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
    return beginning
  }

  /** Whether the caller may take what it has read for true, although the transaction has ended. Otherwise it knows of the failure, which a second error would hide. */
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
