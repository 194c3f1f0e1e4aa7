import { lacksDescriptors } from '@quorumlite/runtime'
import { JoinedCommits, type OverlayChanges } from '@quorumlite/sqlite'
import {
  COMMIT_HEADER,
  describeLimit,
  errorToFailure,
  type Failure,
  memoryLow,
  pageNumbersOf,
  type Statement,
} from '@quorumlite/wire'
import { diverged, failure, isOutOfMemory, outOfDescriptors } from '../../execution/errors.ts'
import type { TimeLimit } from '../../execution/request-timer.ts'
import { transferable } from '../../execution/result-encoding.ts'
import type { SendReport } from '../../protocol/messages.ts'
import type {
  EncodeDraftPartCommand,
  EndDraftCommand,
} from '../../protocol/replication-messages.ts'
import { failedOutcome, isMaintenance, type WriteOutcome } from '../batch-execution.ts'
import type { StepOutcome } from '../step-outcome.ts'
import type { TransactionHost, TransactionExecutor } from '../transactions/write-transaction.ts'
import type { BeginTask, WriterTask, WriteTask } from '../writer-queue.ts'
import type { Concluded, LongWriteSetup } from '../write-thread-messages.ts'
import type { ThreadUser, WriteThread } from '../write-threads.ts'

/** The database writer that a long write holds. */
export interface LongWriteHost extends TransactionHost {
  readonly name: string
  /** The number of the database's last speculative commit or draft. */
  readonly speculation: number
  /** Called when an interactive transaction has begun in its write thread. */
  onBegun(task: BeginTask, executor: TransactionExecutor): void
  /**
   * Reports the outcome of a write. Its pages, if any, are by now a speculative commit of the
   * store, or a draft.
   */
  conclude(task: WriterTask, outcome: WriteOutcome): void
  /** Ends the open transaction and the long write. */
  interrupt(why: Failure): void
  onLongWriteEnd(): void
}

/**
 * A client ends its write when its timeout expires. The node ends the write this much later, in
 * case the client is gone.
 */
const CALLER_GRACE_MS = 1_000
/** The time limit of a write that has none. Timers cannot be set for much longer. */
const WEEK_MS = 7 * 24 * 3_600_000
/** The cost for each node of removing a page, as a fraction of the cost of writing one. */
const REMOVAL_COST = 1 / 16
const ENDED = failure('TRANSACTION_LOST', 'the transaction is no longer open')

/**
 * Maintenance (see `isMaintenance`) of a database with more pages starts in a write thread at once,
 * without a try in the SQL worker.
 */
const SMALL_DATABASE_PAGES = 2048

export function startsInThread(host: LongWriteHost, task: WriteTask): boolean {
  if (task.kind === 'import') return !task.failure
  if (task.kind === 'begin') return task.long === true
  if (task.needsThread) return true
  return isMaintenance(task.writes[0]!) && host.store.pageCount > SMALL_DATABASE_PAGES
}

/** What a write thread needs to run a task on the database of `host`. */
export function setupOf(host: LongWriteHost, task: WriteTask): LongWriteSetup {
  const { services, database, name, store } = host
  const { sizeLimits, limits } = services
  return {
    store: store.address,
    name,
    owner: { database, principal: task.principal ?? 0, isAdmin: task.isAdmin },
    pagesMax: sizeLimits.of(database),
    pageCount: store.pageCount,
    freeKeys: host.keyOrder.reserved.free,
    seenTables: host.seenTables,
    timeLimit: timeLimitOf(task, limits.longWriteTimeLimitMs),
  }
}

/**
 * Returns the time limit of a long write: its client's timeout, capped by `tokenMs` for clients
 * with a token. An import has no such timeout, because the replica ends one that makes no progress.
 */
function timeLimitOf(task: WriterTask, tokenMs: number): TimeLimit {
  const askedMs =
    task.kind === 'begin' ? task.time?.durationMs : task.kind === 'execute' && task.timeoutMs
  const ms = Math.min(askedMs ? askedMs + CALLER_GRACE_MS : Infinity, WEEK_MS)
  return task.principal && tokenMs < ms ? { ms: tokenMs, name: 'longWriteTimeLimitMs' } : { ms }
}

/**
 * Handles a command for a draft. `long` is the current long write of the database, which may be a
 * later one than the command refers to.
 */
export function handleDraftCommand(
  command: EncodeDraftPartCommand | EndDraftCommand,
  long: LongWrite | undefined,
  report: SendReport,
): void {
  const own = long?.hasDraft(command.speculation) ? long : undefined
  if (command.kind === 'endDraft') own?.stop(ENDED)
  else if (own) own.encodeDraftPart(command.requestId)
  else report({ kind: 'refused', requestId: command.requestId, failure: ENDED })
}

/**
 * A write or a transaction that runs in a write thread, as the SQL worker sees it. It holds the
 * write lock of its database, so the committed version stays its base. Nothing that the thread does has
 * an effect until its pages are taken here, so the write can be ended at any time without waiting.
 */
export class LongWrite implements ThreadUser, TransactionExecutor {
  isStarted = false
  readonly principal: number
  readonly task: WriteTask
  readonly #host: LongWriteHost
  /** The requests that have no answer yet. */
  readonly #pending = new Set<number>()
  #thread: WriteThread | undefined
  #isStaging = false
  #isEnded = false
  #draft: OverlayChanges | undefined
  #draftFailure: Failure | undefined
  /**
   * The pages from this number on, which the draft removes, were already compared with their
   * hashes.
   */
  #verifiedFrom = Infinity

  constructor(host: LongWriteHost, task: WriteTask) {
    this.principal = task.principal ?? 0
    this.task = task
    this.#host = host
    this.#pending.add(task.requestId)
    host.services.report({ kind: 'writeMoved', request: task.requestId })
  }

  /** Stops the write if its task `matches` and has no answer yet. Returns whether it did. */
  withdraw(matches: (task: WriterTask) => boolean, why: Failure): boolean {
    const isWithdrawn = this.#pending.has(this.task.requestId) && matches(this.task)
    if (isWithdrawn) this.stop(why)
    return isWithdrawn
  }

  /**
   * Called when the caller of a request has stopped waiting. Refuses the request if it is this
   * write, or waits for it.
   */
  withdrawBlocked(requestId: number): void {
    const why =
      requestId !== this.task.requestId
        ? 'the request was blocked by a long write to the database; run `quorumlite activity` to see it'
        : this.#thread
          ? 'the write was still running and has been rolled back'
          : `the request was waiting for a write thread (${describeLimit('writeThreads')}); run \`quorumlite activity\` to see the running writes`
    this.#host.cancel(requestId, failure('NOT_EXECUTED', why))
  }

  /** Asks for a write thread. Called when all earlier commits of the database are published. */
  start(): void {
    if (this.isStarted) return
    this.isStarted = true
    this.#host.services.threads.acquire(this)
  }

  onThread(thread: WriteThread): void {
    this.#thread = thread
    const task = this.task
    const { requestId } = task
    const setup = setupOf(this.#host, task)
    if (task.kind === 'begin') {
      return thread.ask({ kind: 'begin', requestId, setup }, (answer) => {
        if (answer.failure) return this.stop(answer.failure)
        this.#pending.delete(requestId)
        this.#host.onBegun(task, this)
      })
    }
    const work =
      task.kind === 'import'
        ? ({ kind: 'import', file: task.file } as const)
        : ({ kind: 'execute', batch: task.writes[0]!, refusal: this.#refusal() } as const)
    thread.ask({ requestId, setup, ...work }, (answer) =>
      this.#take(requestId, answer, (outcome) => this.#host.conclude(task, outcome)),
    )
  }

  onThreadEnded(cause: Error): void {
    const message = `the write thread exited: ${cause.message}`
    const why = lacksDescriptors(cause)
      ? errorToFailure(outOfDescriptors(message, cause))
      : failure('ENGINE_FAILED', message)
    if (this.#draft) this.#failDraft(why)
    else this.#host.interrupt(why)
  }

  step(requestId: number, statement: Statement, done: (outcome: StepOutcome) => void): void {
    this.#pending.add(requestId)
    this.#thread!.ask(
      { kind: 'step', requestId, statement, refusal: this.#refusal() },
      (answer) => {
        this.#pending.delete(requestId)
        done(answer)
      },
    )
  }

  commit(requestId: number, done: (outcome: WriteOutcome) => void): void {
    this.#pending.add(requestId)
    this.#thread!.ask({ kind: 'commit', requestId }, (it) => this.#take(requestId, it, done))
  }

  rollback(): void {
    this.stop(ENDED)
  }

  /** Whether the outcome of this write was reported as a draft with this number. */
  hasDraft(speculation: number): boolean {
    return this.#draft !== undefined && this.#host.speculation === speculation
  }

  /** Reports the next part of this write's draft. */
  encodeDraftPart(requestId: number): void {
    const { report } = this.#host.services
    const { replaces, pageCount } = this.#draft!
    this.#pending.add(requestId)
    if (this.#draftFailure) return this.#refusePending(this.#draftFailure)
    this.#thread!.ask({ kind: 'encode', requestId, onBlank: replaces }, ({ pages, failure }) => {
      if (failure) return this.#failDraft(failure)
      if (pages) this.#verifyBase(pages, replaces ? Infinity : pageCount + 1)
      this.#pending.delete(requestId)
      report({ kind: 'draftPart', requestId, pages }, pages && transferable(pages))
    })
  }

  /** Ends the write, frees the write lock, and refuses the requests that have no answer. */
  stop(why: Failure): void {
    if (this.#isEnded) return
    this.#isEnded = true
    this.#refusePending(why)
    if (this.#isStaging) this.#host.store.dropStaged()
    this.#host.services.threads.release(this)
    this.#host.onLongWriteEnd()
  }

  /**
   * Refuses all further parts of the draft, and releases the thread. The write lock stays held, because
   * the replica may already have all parts, and a later write must not be based on the same version
   * as the draft.
   */
  #failDraft(why: Failure): void {
    this.#draftFailure = why
    this.#refusePending(why)
    this.#host.services.threads.release(this)
  }

  #refusePending(why: Failure): void {
    const { running, scheduler, report } = this.#host.services
    for (const requestId of this.#pending) {
      running.signals.cancel(requestId)
      // The refusal is reported after the end of the transaction, so that the node already knows
      // why it ended.
      scheduler.atSliceEnd(() => report({ kind: 'refused', requestId, failure: why }))
    }
    this.#pending.clear()
  }

  #refusal(): Failure | undefined {
    const refusal = this.#host.services.unsentResults.refusalFor(this.task)
    return refusal && errorToFailure(refusal)
  }

  /** Brings the pages of an outcome into the store, unless they become a draft. */
  #take(requestId: number, answer: Concluded, done: (outcome: WriteOutcome) => void): void {
    const { growth, store, services } = this.#host
    const { changes } = answer
    const finish = (outcome: WriteOutcome): void => {
      this.#pending.delete(requestId)
      done(outcome)
      if (!outcome.draft) this.stop(ENDED)
    }
    if (!changes) return finish(answer.outcome)
    const removed = store.pageCount - changes.pageCount
    if (
      !growth.fitsInMemory(changes) ||
      removed * REMOVAL_COST > services.limits.transactionPagesMax
    ) {
      this.#draft = changes
      finish({ ...answer.outcome, draft: changes })
    } else this.#stage(requestId, (why) => finish(why ? failedOutcome(why) : answer.outcome))
  }

  /**
   * Fetches the written pages from the thread, and makes them a speculative commit. They come one
   * part at a time, so that other databases are served in between.
   */
  #stage(requestId: number, done: (failure?: Failure) => void): void {
    const { store, services } = this.#host
    const joined = new JoinedCommits()
    const askNext = (): void =>
      this.#thread!.ask({ kind: 'encode', requestId, onBlank: false }, ({ pages, failure }) => {
        if (failure) return done(failure)
        const fragment = pages && joined.add(pages)
        try {
          services.memory.retry(() => {
            if (fragment) store.stageFragment(fragment)
            else store.applyStaged(joined.header, { speculative: true })
          })
        } catch (error) {
          if (!isOutOfMemory(error)) throw error
          return done(
            errorToFailure(memoryLow('not enough memory for the pages changed by the write', 0)),
          )
        }
        if (fragment) askNext()
        else done()
      })
    this.#isStaging = true
    askNext()
  }

  /**
   * Verifies the pages of the store that a part of the draft changes or removes. The thread
   * computes deltas and checksums from the pages that it has read. If one of them were corrupt,
   * every node would find that the committed part does not apply.
   */
  #verifyBase(part: Uint8Array, removedFrom: number): void {
    const { store, database } = this.#host
    using pin = store.pin()
    const verify = (pgno: number, count: number): void => {
      const [corrupt] = pgno > pin.pageCount ? [] : pin.verify(pgno, count).corrupt
      if (corrupt) throw diverged(database, `page ${corrupt} does not match its hash`)
    }
    if (removedFrom < this.#verifiedFrom) verify(removedFrom, pin.pageCount)
    this.#verifiedFrom = removedFrom
    for (const pgno of pageNumbersOf(part, COMMIT_HEADER.bytes)) verify(pgno, 1)
  }
}
