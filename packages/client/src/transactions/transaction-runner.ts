import type { Clock } from '@quorumlite/runtime'
import {
  type Begun,
  type ClientRequestBody,
  LONGEST_TRANSACTION,
  QuorumliteError,
  TRANSACTION_DEFAULT_MS,
} from '@quorumlite/wire'
import { callError } from '../api/call-error.ts'
import type { BeginOptions, TransactionOptions } from '../api/options.ts'
import type { OpenTransaction, Transaction } from '../api/transaction.ts'
import { rolledBack } from '../api/write-error.ts'
import type { MajorityWatch } from '../connections/majority-watch.ts'
import type { NodeConnection } from '../connections/node-connection.ts'
import type { Router } from '../connections/router.ts'
import type { RowFormat } from '../encoding/decode-result.ts'
import { OPERATION_TIMEOUT_MS, WAITING_BEGINS_MAX } from '../limits.ts'
import type { ReadRequests } from '../reads/read-requests.ts'
import { Deadline } from '../timing/deadline.ts'
import { Semaphore } from '../timing/semaphore.ts'
import { type CallTracer, traced } from '../tracing/call-tracer.ts'
import type { ExactlyOnceRequests } from '../writes/exactly-once-requests.ts'
import type { WriteSessions } from '../writes/write-sessions.ts'
import { InteractiveTransaction, type TransactionContext } from './interactive-transaction.ts'
import { RunningFunction } from './running-function.ts'
import { TransactionGuard, writeWithinTransaction } from './transaction-guard.ts'

/** No node grants more. */
const DAY_MS = 24 * 3_600_000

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
  readonly paramsInErrors: boolean
  readonly tracer: CallTracer
  /** The script that applies the settings of the handle; empty if it has changed none. */
  readonly pragmas: string
}

/** Opens interactive transactions, and runs those that are functions. */
export class TransactionRunner {
  readonly #options: TransactionRunnerOptions
  /** By database, while BEGINs wait for its writer. */
  readonly #begins = new Map<string, Semaphore>()
  /** By database, while it has guarded transactions. */
  readonly #guards = new Map<string, Set<TransactionGuard>>()

  constructor(options: TransactionRunnerOptions) {
    this.#options = options
  }

  async run<T>(
    database: string,
    work: (tx: Transaction) => Promise<T>,
    options: TransactionOptions,
    defaults: TransactionDefaults,
    scope: Deadline,
  ): Promise<T> {
    const { retries = 0 } = options
    for (let attempt = 0; ; attempt++) {
      try {
        return await this.#runOnce(database, work, options, defaults, scope)
      } catch (error) {
        if (attempt >= retries || scope.reason || !canRetry(error)) throw error
        await this.#options.router.pause(attempt + 1, scope, error)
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
      tx = new ExplicitTransaction(await this.#begin(database, options, defaults, scope))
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
    return guards && Promise.all([...guards].map((guard) => guard.admit(deadline)))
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
    const tx = new InteractiveTransaction(await this.#begin(database, options, defaults, scope))
    try {
      if (defaults.pragmas) await tx.execute(defaults.pragmas)
      const result = await (options.readOnly
        ? scope.race(callWork(work, tx))
        : this.#callAsWriter(database, work, tx, scope))
      await tx.commit()
      return result
    } catch (error) {
      tx.abandon(toReason(error))
      if (scope.reason !== undefined && error === scope.reason) throw rolledBack(scope.reason)
      throw error
    }
  }

  async #begin(
    database: string,
    options: BeginOptions,
    defaults: TransactionDefaults,
    scope: Deadline,
  ): Promise<TransactionContext> {
    const { reads, commitSessions, commits, majority, clock } = this.#options
    const { readOnly = false } = options
    if (!readOnly) this.checkOutsideTransaction(database)
    using deadline = new Deadline({ clock, timeoutMs: defaults.timeoutMs, parent: scope })
    if (!readOnly || options.consistency !== 'stale') deadline.endWith(majority.calls)
    const admitted = !readOnly && this.admit(database, deadline)
    if (admitted) await admitted
    // Opened before BEGIN, so that COMMIT need not wait for a session while the transaction blocks
    // other writers.
    if (!readOnly) await commitSessions.prepare(deadline)
    const duration = durationOf(options, defaults)
    const { long, timeoutMs = 0 } = options
    const hasRaisedTimeout = long === undefined && timeoutMs > OPERATION_TIMEOUT_MS
    const thread = { long: long ?? false, hasRaisedTimeout }
    const value = { database, readOnly, ...duration, ...thread, ...reads.requirement(options) }
    const span = defaults.tracer.startStatement('BEGIN')
    const beginning = traced(span, this.#sendBegin(value, options, deadline))
    const { connection, begun } = await beginning.catch((error: unknown) => {
      throw callError(error, defaults, 'BEGIN')
    })
    const position = reads.observe(begun.position)
    const addGuard = (guard: TransactionGuard): (() => void) => this.#addGuard(database, guard)
    return {
      ...defaults,
      connection,
      begun,
      position,
      readOnly,
      durationMs: duration.durationMs,
      clock,
      scope,
      commits,
      majority,
      addGuard,
    }
  }

  /** BEGIN changes nothing, so it can be sent again. If its answer arrives after the deadline, the transaction is rolled back. */
  async #sendBegin(
    value: Extract<ClientRequestBody, { kind: 'begin' }>['value'],
    { readFrom }: BeginOptions,
    deadline: Deadline,
  ): Promise<{ connection: NodeConnection; begun: Begun }> {
    const { router, reads } = this.#options
    const send = async (
      connection: NodeConnection,
    ): Promise<{ connection: NodeConnection; begun: Begun }> => {
      reads.throwIfLost()
      const begun = await connection.request({ kind: 'begin', value }, 'begun', deadline, {
        onLate: (late) => {
          if (late.kind !== 'begun') return
          const { transaction } = late.value
          connection.send({ kind: 'rollback', value: { transaction } })
        },
      })
      return { connection, begun }
    }
    if (value.readOnly) return reads.tryNodes(readFrom, deadline, send)
    const begins = this.#begins.get(value.database) ?? new Semaphore(WAITING_BEGINS_MAX)
    this.#begins.set(value.database, begins)
    try {
      return await begins.run(() => router.withLeader(deadline, send), deadline)
    } finally {
      if (begins.isIdle) this.#begins.delete(value.database)
    }
  }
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

function toReason(error: unknown): QuorumliteError {
  if (error instanceof QuorumliteError) return error
  return new QuorumliteError('CLOSED', 'the transaction has ended: its function failed', {
    cause: error,
  })
}

/** A transaction that the caller commits or rolls back. It disposes its scope at the end. */
class ExplicitTransaction extends InteractiveTransaction implements OpenTransaction {
  readonly #scope: Deadline
  readonly #guard: TransactionGuard | undefined
  #isCommitted = false
  #committing: Promise<void> | undefined

  constructor(context: TransactionContext) {
    super(context)
    const { scope } = context
    this.#scope = scope
    this.#guard = context.readOnly ? undefined : this.#createGuard(context)
    const abandon = (): void => {
      this.#guard?.expire()
      this.abandon(rolledBack(scope.reason as QuorumliteError))
    }
    scope.onEnd(abandon)
    // The scope may have ended while BEGIN was being answered.
    if (scope.reason) abandon()
  }

  /** Repeated calls share one COMMIT, and its error: the outcome may be unknown, although the transaction has ended here. */
  override async commit(): Promise<void> {
    this.#guard?.release()
    if (!this.#committing || this.#isCommitted) {
      if (this.ended) throw this.ended
      this.#committing = this.#commit()
    }
    await this.#committing
  }

  override async rollback(): Promise<void> {
    if (this.#isCommitted) throw this.ended
    // Any other end was a rollback.
    if (this.ended) return
    this.#guard?.release()
    try {
      await super.rollback()
    } finally {
      this.#scope[Symbol.dispose]()
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.ended) await this.rollback()
    this.#scope[Symbol.dispose]()
  }

  /** The caller may be waiting for another write of the client, which must not be committed without this transaction. */
  #createGuard({ clock, durationMs }: TransactionContext): TransactionGuard {
    const guard = new TransactionGuard()
    guard.watch(this)
    const expire = (): void => {
      for (const each of this.guards) each.expire()
      guard.release()
    }
    const timer = durationMs > DAY_MS ? undefined : clock.setTimer(durationMs, expire)
    this.queue.onEnd(() => {
      timer?.cancel()
      guard.onEnded()
    })
    return guard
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
