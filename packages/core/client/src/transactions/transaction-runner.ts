import type { Clock } from '@quorumlite/runtime'
import {
  isSlowPath,
  LONGEST_TRANSACTION,
  type PageCache,
  type PinnedSnapshot,
  QuorumliteError,
  type SlowPath,
  TRANSACTION_DEFAULT_MS,
  writeWithAttachments,
} from '@quorumlite/wire'
import { callError } from '../api/call-error.ts'
import type { BeginOptions, TransactionOptions } from '../api/options.ts'
import type { OpenTransaction, Transaction } from '../api/transaction.ts'
import { rolledBack } from '../api/write-error.ts'
import type { RowFormat } from '../encoding/decode-result.ts'
import type { CallAdmission } from '../connections/call-admission.ts'
import { toAttachments } from '../reads/attachments.ts'
import type { EmbeddedReads } from '../reads/embedded-reads.ts'
import type { ReadRequests } from '../reads/read-requests.ts'
import { settingsIn } from '../sql-text/handle-settings.ts'
import { type Deadline, withCause } from '../timing/deadline.ts'
import { type CallTracer, traced } from '../tracing/open-telemetry-tracer.ts'
import {
  type BeginAttempt,
  type BeginMode,
  beginOnNode,
  type ClusterAccess,
} from './begin-requests.ts'
import { ConcurrentBegins } from './concurrent-begins.ts'
import { isDeadlock } from './deadlocks.ts'
import { ExplicitTransaction } from './explicit-transaction.ts'
import { InteractiveTransaction, type TransactionContext } from './interactive-transaction.ts'
import { type BeginWriting, writingOnNodeMemory, writingOnPageCache } from './local-writers.ts'
import type { OptionalPageCache } from './optional-page-cache.ts'
import type { Beginning } from './moving-transaction.ts'
import { closed } from './statement-queue.ts'
import { SnapshotTransaction } from './snapshot-transaction.ts'
import { toReason } from './transaction-errors.ts'
import { TransactionGuard } from './transaction-guard.ts'
import type { LocalTransaction, NodeTransaction } from './transaction-sites.ts'
import { WriteLockQueues } from './write-lock-queue.ts'
import { type TicketKind, WriteLockTicket } from './write-lock-ticket.ts'

/**
 * After this many conflicts, the function of a concurrent transaction runs as an ordinary
 * transaction that holds the write lock, so that it cannot starve.
 */
const CONFLICTS_MAX = 2

/** Lets a token replay statements that ran on the page cache, with their timestamps. */
const NO_CACHE_UPDATE = { checksum: undefined, hits: 0, misses: 0, paths: [] }
const NO_OPTIONAL_UPDATE = { ...NO_CACHE_UPDATE, isOptional: true }

/** The key of an internal option of `begin()`, which `DeferredTransaction` sets. */
export const DEFERRED: unique symbol = Symbol('deferred')

export interface InternalBeginOptions extends BeginOptions {
  /**
   * `ticket` is set if the transaction continues an earlier one, on a snapshot or with the write lock.
   */
  readonly [DEFERRED]?: { readonly ticket?: WriteLockTicket }
}

export interface TransactionRunnerOptions extends ClusterAccess {
  readonly admission: CallAdmission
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
  /** Set if write transactions run on the page cache rather than on the memory of `embedded`. */
  readonly pageCache: PageCache | undefined
  readonly lacksPageCache: boolean
  /** Set if the client uses a page cache without having been asked to. */
  readonly optionalCache: OptionalPageCache | undefined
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

/** All that is known of a transaction before it begins. */
interface Plan {
  readonly kind: TicketKind
  readonly mode: BeginMode
  readonly options: InternalBeginOptions
  readonly defaults: TransactionDefaults
}

/** Implements `Database.begin` and `Database.transaction`, including the retries of the latter. */
export class TransactionRunner {
  readonly queues: WriteLockQueues
  readonly #options: TransactionRunnerOptions
  readonly #concurrent: ConcurrentBegins

  constructor(options: TransactionRunnerOptions) {
    this.#options = options
    this.queues = new WriteLockQueues(options.clock)
    this.#concurrent = new ConcurrentBegins(options.clock, this.queues)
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
      const context = this.#contextOf(database, 'function', options, attempt, scope)
      const tx = new InteractiveTransaction(context)
      try {
        return await runOnce(tx, work, context)
      } catch (error) {
        if (scope.reason) throw error
        // A deadlock while asking for the lock has rolled back the transaction around this one, which
        // has to run again.
        const hasDeadlock = !tx.start || (attempt.concurrent && isDeadlock(tx.ended))
        const hasConflict = isConflict(error) && !hasDeadlock
        if (hasConflict && attempt.concurrent) conflicts++
        else if (losses >= retries || !(hasConflict || canRetry(error))) throw error
        else await this.#options.router.pause(++losses, scope, error)
      }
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

  /** A transaction is admitted once, at its first BEGIN. */
  #admit(plan: Plan, deadline: Deadline): Promise<Beginning> {
    const begin = (): Promise<Beginning> => this.#begin(plan, deadline)
    const { database, readOnly, concurrent } = plan.mode
    if (concurrent || plan.options[DEFERRED]?.ticket) return begin()
    return this.#options.admission.run(readOnly ? 'query' : 'begin', database, deadline, begin)
  }

  #contextOf(
    database: string,
    kind: TicketKind,
    options: InternalBeginOptions,
    defaults: TransactionDefaults,
    scope: Deadline,
  ): TransactionContext {
    const { reads, clock } = this.#options
    const { readOnly = false, long = false } = options
    const attach = toAttachments(options)
    if (attach && !readOnly) throw writeWithAttachments()
    if (!readOnly) this.checkOutsideTransaction(database)
    // The defaults are named one by one, because V8 is very slow to extend a copy made with `...`.
    const { timeoutMs, format, rowsBytesMax, paramsInErrors, tracer, pragmas, concurrent } =
      defaults
    const { durationMs, isDefaultDuration } = durationOf(options, defaults)
    const isOrdinary = !readOnly && !long && !concurrent
    const noUpdate = defaults.optionalCache ? NO_OPTIONAL_UPDATE : NO_CACHE_UPDATE
    // With `keepsLog`, the leader reports a cancellation or a timeout at once, which also ends the
    // ticket.
    const mode = {
      database,
      readOnly,
      durationMs,
      isDefaultDuration,
      long,
      concurrent,
      keepsLog: !readOnly,
      cache: isOrdinary && defaults.pageCache ? noUpdate : undefined,
      lacksCache: isOrdinary && defaults.lacksPageCache && !defaults.pageCache,
    }
    const plan = { kind, mode, options, defaults }
    return {
      timeoutMs,
      format,
      rowsBytesMax,
      paramsInErrors,
      tracer,
      pragmas,
      concurrent,
      database,
      begin: (deadline) => traced(tracer.startStatement('BEGIN'), this.#admit(plan, deadline)),
      beginAgain: (deadline, leftMs, isConcurrent) => {
        const again = { ...mode, durationMs: leftMs, concurrent: isConcurrent }
        return this.#beginOnNode(plan, { mode: again, deadline, isMove: true })
      },
      beginCommit: (deadline) => this.#beginWithWriteLock(toCommitPlan(plan), deadline),
      position: reads.observe(undefined),
      readOnly,
      // A plain BEGIN needs its log to write after it has given up the write lock.
      keepsLog: !readOnly && (!long || DEFERRED in options),
      attach,
      durationMs,
      clock,
      scope,
      countPath: (path) =>
        defaults.pageCache && !readOnly
          ? defaults.pageCache.countTransaction(path)
          : defaults.embedded?.countPath('transaction', path),
      queues: this.queues,
      continuedTicket: options[DEFERRED]?.ticket,
    }
  }

  /** A transaction holds the write lock from here to its end, unless it is read-only or concurrent. */
  #begin(plan: Plan, deadline: Deadline): Promise<Beginning> {
    if (plan.mode.readOnly) return this.#beginReadOnly(plan, deadline)
    if (plan.mode.concurrent) return this.#beginConcurrent(plan, deadline)
    return this.#beginWithWriteLock(plan, deadline)
  }

  async #beginWithWriteLock(plan: Plan, deadline: Deadline): Promise<Beginning> {
    const { kind, mode, options, defaults } = plan
    const yielded = options[DEFERRED]?.ticket
    if (yielded?.state === 'ended') throw closed('it was rolled back')
    yielded?.become('waiting')
    const queue = this.queues.of(mode.database)
    const ticket = yielded ?? new WriteLockTicket(queue, kind)
    try {
      await queue.take(ticket, deadline)
      // Only a BEGIN of its own tells a deferred transaction whether others have committed meanwhile.
      const local = mode.long || yielded ? undefined : this.#localWriting(defaults)
      const cache = local && defaults.pageCache
      const onLeader = (): Promise<NodeTransaction> =>
        this.#beginOnNode(plan, {
          mode: cache ? withCacheState(mode, cache) : mode,
          deadline,
          queue,
        })
      const { durationMs, isDefaultDuration } = mode
      const terms = { durationMs, isDefaultDuration, pipelined: defaults.pipelined }
      const { site, slowPath } = await queue.grantHolder.begin(terms, local, deadline, onLeader)
      if ('begun' in site && site.begun.grant?.allowsCache) defaults.optionalCache?.onTransaction()
      return { site, slowPath: local ? slowPath : forcedByOption(defaults), ticket }
    } catch (error) {
      ticket.become('ended')
      if (error !== deadline.reason || deadline.reason?.code !== 'TIMEOUT') throw error
      const why = `the transaction did not begin because it was still waiting for the write lock on '${mode.database}'`
      throw withCause(deadline.reason, new QuorumliteError('TIMEOUT', why))
    }
  }

  #localWriting({ embedded, pageCache }: TransactionDefaults): BeginWriting | undefined {
    if (pageCache) return writingOnPageCache(pageCache, embedded, this.#options.clock)
    return embedded && writingOnNodeMemory(embedded)
  }

  async #beginConcurrent(plan: Plan, deadline: Deadline): Promise<Beginning> {
    const { mode, defaults } = plan
    const { embedded, pageCache } = defaults
    const send = (attempt: BeginAttempt): Promise<NodeTransaction> =>
      this.#beginOnNode(plan, attempt)
    this.#options.reads.throwIfTimelineChanged()
    const local =
      embedded && !pageCache
        ? await this.#concurrent.inCallingThread(embedded, mode, send)
        : forcedByOption(defaults)
    if (typeof local === 'object') return { site: local }
    return { site: await this.#concurrent.onLeader({ mode, deadline }, send), slowPath: local }
  }

  async #beginReadOnly(plan: Plan, deadline: Deadline): Promise<Beginning> {
    const { mode, options, defaults } = plan
    const { embedded } = defaults
    // A deferred transaction's snapshot does not count as an outside read, but must be equally up
    // to date.
    const own = options[DEFERRED]?.ticket
    const wait = own ? own.holder?.awaitEarlier(undefined) : this.beforeRead(mode.database, options)
    if (wait) await deadline.race(wait)
    const local = embedded && (await this.#beginSnapshot(plan, embedded, deadline))
    if (typeof local === 'object') return { site: local }
    // On the node of this machine, the transaction does not depend on the leader once it has begun.
    const given = embedded?.servesTransactions ? { readFrom: 'any' as const, ...options } : options
    return { site: await this.#beginOnNode(plan, { mode, deadline }, given), slowPath: local }
  }

  /** Returns the reason if the transaction cannot begin in the calling thread. */
  async #beginSnapshot(
    plan: Plan,
    embedded: EmbeddedReads,
    limit: Deadline,
  ): Promise<LocalTransaction | SlowPath> {
    const { mode, options } = plan
    this.#options.reads.throwIfTimelineChanged()
    const onWorker = (snapshot: PinnedSnapshot, deadline: Deadline): Promise<NodeTransaction> =>
      this.#beginOnNode(
        plan,
        { mode: { ...mode, snapshot }, deadline, isMove: true },
        { consistency: 'stale', readFrom: embedded.nodeId },
      )
    const thread = embedded.transactions
    const snapshot = await embedded.beginReading(mode.database, options, limit)
    if (isSlowPath(snapshot)) return snapshot
    const position = embedded.observe(snapshot.pinned.index)
    if (thread && position)
      return new SnapshotTransaction(thread, snapshot, position, embedded.nodeId, onWorker)
    snapshot.release()
    return 'node_unavailable'
  }

  /** Sends BEGIN to the cluster that has the database. */
  #beginOnNode(
    plan: Plan,
    attempt: BeginAttempt,
    options: BeginOptions = plan.options,
  ): Promise<NodeTransaction> {
    return plan.defaults.route(options, attempt.deadline, ({ transactions }, routed) =>
      beginOnNode(transactions.#options, attempt, routed),
    )
  }
}

function withCacheState(mode: BeginMode, cache: PageCache): BeginMode {
  const { hits, misses, paths } = cache.takeCounts()
  const checksum = cache.versionOf(mode.database)
  return { ...mode, cache: { checksum, hits, misses, paths, isOptional: mode.cache?.isOptional } }
}

/** The commit of a concurrent transaction shares a grant with any other transactions. */
function toCommitPlan({ mode, options, defaults }: Plan): Plan {
  return {
    kind: 'commit',
    mode: { ...mode, concurrent: false },
    options,
    defaults: defaults.pipelined ? defaults : { ...defaults, pipelined: true },
  }
}

/** A client that never runs transactions locally has no slow paths. */
function forcedByOption({ embedded, pageCache }: TransactionDefaults): SlowPath | undefined {
  return embedded || pageCache ? 'option' : undefined
}

async function runOnce<T>(
  tx: InteractiveTransaction,
  work: (tx: Transaction) => Promise<T>,
  context: TransactionContext,
): Promise<T> {
  const { scope, pragmas, readOnly } = context
  try {
    await beginNow(tx, context)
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

/** Whether a transaction runs as a concurrent one. `byDefault` is the option of its client. */
export function isConcurrent(options: BeginOptions, byDefault: boolean): boolean {
  return !options.readOnly && !options.long && (options.concurrent ?? byDefault)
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
