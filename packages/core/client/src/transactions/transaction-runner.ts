import type { Clock } from '@quorumlite/runtime'
import { QuorumliteError, writeWithAttachments } from '@quorumlite/wire'
import { callError } from '../api/call-error.ts'
import type { BeginOptions, TransactionOptions } from '../api/options.ts'
import type { OpenTransaction, Transaction } from '../api/transaction.ts'
import { rolledBack } from '../api/write-error.ts'
import type { CallAdmission, TransactionAdmission } from '../connections/call-admission.ts'
import { toAttachments } from '../reads/attachments.ts'
import type { ReadRequests } from '../reads/read-requests.ts'
import { settingsIn } from '../sql-text/handle-settings.ts'
import type { Deadline } from '../timing/deadline.ts'
import { traced } from '../tracing/open-telemetry-tracer.ts'
import type { ClusterAccess } from './begin-requests.ts'
import { isDeadlock } from './deadlocks.ts'
import { ExplicitTransaction } from './explicit-transaction.ts'
import { InteractiveTransaction, type TransactionContext } from './interactive-transaction.ts'
import { TransactionBegins } from './transaction-begins.ts'
import { toReason } from './transaction-errors.ts'
import { TransactionGuard } from './transaction-guard.ts'
import {
  DEFERRED,
  type InternalBeginOptions,
  type Plan,
  planOf,
  toCommitPlan,
  toSnapshotPlan,
  type TransactionDefaults,
} from './transaction-plan.ts'
import type { Beginning } from './transaction-state.ts'
import { WriteLockQueues } from './write-lock-queue.ts'
import type { TicketKind } from './write-lock-ticket.ts'

/**
 * After this many conflicts, the function of a concurrent transaction runs as an ordinary
 * transaction that holds the write lock, so that it cannot starve.
 */
const CONFLICTS_MAX = 2

export interface TransactionRunnerOptions extends ClusterAccess {
  readonly admission: CallAdmission
  readonly clock: Clock
}

/** Implements `Database.begin` and `Database.transaction`, including the retries of the latter. */
export class TransactionRunner {
  readonly queues: WriteLockQueues
  readonly #options: TransactionRunnerOptions
  readonly #begins: TransactionBegins

  constructor(options: TransactionRunnerOptions) {
    this.#options = options
    this.queues = new WriteLockQueues(options.clock)
    this.#begins = new TransactionBegins(options.clock, options.reads, this.queues)
  }

  get cluster(): ClusterAccess {
    return this.#options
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
    const { retries = 0, readOnly = false } = options
    const mode = { database, readOnly, concurrent: defaults.concurrent }
    const refusal = this.#options.admission.refuseEarly(mode, defaults.timeoutMs)
    if (refusal) throw await refusal
    /** Set for the attempt after a conflict. */
    let admitted: TransactionAdmission | undefined
    for (let losses = 0, conflicts = 0; ;) {
      const attempt = conflicts < CONFLICTS_MAX ? defaults : { ...defaults, concurrent: false }
      const context = this.#contextOf(database, 'function', options, attempt, scope, admitted)
      const tx = new InteractiveTransaction(context)
      admitted = undefined
      let loss: unknown
      try {
        return await runOnce(tx, work, context)
      } catch (error) {
        if (scope.reason) throw error
        // A deadlock while asking for the lock has rolled back the transaction around this one, which
        // has to run again.
        const hasDeadlock = !tx.start || (attempt.concurrent && isDeadlock(tx.ended))
        const hasConflict = isConflict(error) && !hasDeadlock
        if (hasConflict && attempt.concurrent) {
          conflicts++
          admitted = context.admission
        } else if (losses >= retries || !(hasConflict || canRetry(error))) throw error
        else loss = error
      } finally {
        if (!admitted) context.admission.end(tx.ended)
      }
      if (loss) await this.#options.router.pause(++losses, scope, loss)
    }
  }

  /** Opens a transaction for `Database.begin`. The transaction disposes `scope` when it ends. */
  async begin(
    database: string,
    options: InternalBeginOptions,
    defaults: TransactionDefaults,
    scope: Deadline,
  ): Promise<OpenTransaction> {
    let tx: ExplicitTransaction | undefined
    try {
      const kind = options[DEFERRED] ? 'deferred' : 'explicit'
      const context = this.#contextOf(database, kind, options, defaults, scope)
      // Adapters and sessions bring settings of their own.
      tx = new ExplicitTransaction(context, settingsIn(options) === undefined)
      await beginNow(tx, context)
      if (options[DEFERRED]) tx.yieldWhileReading(options[DEFERRED].clock ?? context.clock)
      if (context.pragmas) await tx.execute(context.pragmas)
      return tx
    } catch (error) {
      tx?.abandon(toReason(error))
      scope[Symbol.dispose]()
      throw error
    }
  }

  /** @throws QuorumliteError INVALID_ARGUMENT if the caller is a transaction in `database` */
  checkOutsideTransaction(database: string): void {
    TransactionGuard.checkWrite(this.queues, database)
  }

  /** Applies `WriteLockQueue.beforeRead` to all databases of a read. */
  beforeRead(database: string, options: BeginOptions, sql?: string): Promise<unknown> | undefined {
    if (options.consistency === 'stale') return undefined
    if (!options.attach) return this.queues.find(database)?.beforeRead(sql)
    const names = [database, ...Object.values(options.attach)]
    return Promise.all(names.flatMap((name) => this.queues.find(name)?.beforeRead() ?? []))
  }

  #begin(plan: Plan, deadline: Deadline): Promise<Beginning> {
    if (plan.mode.concurrent) return this.#begins.concurrent(plan, deadline)
    if (plan.mode.readOnly) return this.#beginReadOnly(plan, deadline)
    return this.#begins.withWriteLock(plan, deadline)
  }

  #contextOf(
    database: string,
    kind: TicketKind,
    options: InternalBeginOptions,
    defaults: TransactionDefaults,
    scope: Deadline,
    admitted?: TransactionAdmission,
  ): TransactionContext {
    const { reads, clock } = this.#options
    const { readOnly = false, long = false } = options
    const attach = toAttachments(options)
    if (attach && !readOnly) throw writeWithAttachments()
    if (!readOnly) this.checkOutsideTransaction(database)
    // The defaults are named one by one, because V8 is very slow to extend a copy made with `...`.
    const { timeoutMs, format, rowsBytesMax, paramsInErrors, tracer, pragmas, concurrent } =
      defaults
    const plan = planOf(database, kind, options, defaults)
    const { mode } = plan
    const begins = this.#begins
    const admission = admitted ?? this.#options.admission.transaction(mode)
    return {
      timeoutMs,
      format,
      rowsBytesMax,
      checkBytes: defaults.checkBytes,
      paramsInErrors,
      tracer,
      pragmas,
      concurrent,
      database,
      admission,
      begin: (deadline) =>
        traced(
          tracer.startStatement('BEGIN'),
          admission.begin(deadline, () => this.#begin(plan, deadline)),
        ),
      beginAgain: (deadline, leftMs, isConcurrent) => {
        const again = { ...mode, durationMs: leftMs, concurrent: isConcurrent }
        return begins.onNode(plan, { mode: again, deadline, isMove: true, isReplay: !isConcurrent })
      },
      beginLocked: (deadline, yielded) =>
        begins.withWriteLock(yielded ? plan : toCommitPlan(plan), deadline, yielded),
      beginSnapshot: (deadline) => begins.readOnly(toSnapshotPlan(plan), deadline),
      position: reads.observe(undefined),
      readOnly,
      options,
      // A plain BEGIN needs its log to write after it has given up the write lock.
      keepsLog: !readOnly && (!long || DEFERRED in options),
      attach,
      durationMs: mode.durationMs!,
      clock,
      scope,
      countPath: (path) =>
        defaults.pageCache && !readOnly
          ? defaults.pageCache.countTransaction(path)
          : defaults.embedded?.countPath('transaction', path),
      queues: this.queues,
    }
  }

  async #beginReadOnly(plan: Plan, deadline: Deadline): Promise<Beginning> {
    const wait = this.beforeRead(plan.mode.database, plan.options)
    if (wait) await deadline.race(wait)
    return this.#begins.readOnly(plan, deadline)
  }
}

async function runOnce<T>(
  tx: InteractiveTransaction,
  work: (tx: Transaction) => Promise<T>,
  context: TransactionContext,
): Promise<T> {
  const { scope, pragmas, readOnly } = context
  try {
    // A concurrent transaction takes its snapshot with its first statement.
    if (!context.concurrent) await tx.begin()
    scope.throwIfEnded()
    if (pragmas) await tx.execute(pragmas)
    const result = await (readOnly ? scope.race(callWork(work, tx)) : callGuarded(work, tx, scope))
    await tx.commit()
    return result
  } catch (error) {
    if (scope.reason === undefined) throw await tx.fail(error)
    tx.abandon(toReason(error))
    throw error === scope.reason || !tx.start ? rolledBack(scope.reason) : error
  }
}

async function callGuarded<T>(
  work: (tx: Transaction) => Promise<T>,
  tx: Transaction,
  scope: Deadline,
): Promise<T> {
  const guard = new TransactionGuard('refuse')
  guard.watch(tx)
  try {
    return await scope.race(guard.call(() => callWork(work, tx)))
  } finally {
    guard.release()
  }
}

/** A concurrent transaction takes its snapshot with its first statement. */
async function beginNow(tx: InteractiveTransaction, context: TransactionContext): Promise<void> {
  try {
    if (!context.concurrent) await tx.begin()
  } catch (error) {
    throw callError(error, context, 'BEGIN')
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
