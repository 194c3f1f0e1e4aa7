import { lacksDescriptors } from '@quorumlite/runtime'
import type { OverlayChanges, PageStore, PinnedVersion } from '@quorumlite/sqlite'
import { describeLimit, errorToFailure, type Failure, type Statement } from '@quorumlite/wire'
import { failure, outOfDescriptors } from '../../execution/errors.ts'
import type { SendReport } from '../../protocol/messages.ts'
import type {
  EncodeDraftPartCommand,
  EndDraftCommand,
} from '../../protocol/replication-messages.ts'
import { failedOutcome, isVacuum, type WriteOutcome } from '../batch-execution.ts'
import type { StepOutcome } from '../step-outcome.ts'
import type { TransactionExecutor, WriteTransaction } from '../transactions/write-transaction.ts'
import type { Concluded, LongWriteSetup, TableLocks } from '../write-thread-messages.ts'
import type { ThreadUser, WriteThread } from '../write-threads.ts'
import type { ExecuteTask, WriterTask, WriteTask } from '../writer-queue.ts'
import { ConcurrentWrites } from './concurrent-writes.ts'
import { DraftSender } from './draft-sender.ts'
import { type LongWriteHost, NO_SETBACKS } from './long-write-host.ts'
import { LongWriteLock } from './long-write-lock.ts'
import { setupOf } from './long-write-setup.ts'
import type { RowJournal } from './row-journal.ts'
import { stagePages } from './stage-pages.ts'

/** After this many gaps, a write locks all tables that it uses. After another, it is exclusive. */
const REPLAYING_ATTEMPTS = 2
/** The cost for each node of removing a page, as a fraction of the cost of writing one. */
const REMOVAL_COST = 1 / 16
const ENDED = failure('TRANSACTION_LOST', 'the transaction is no longer open')
const OVERTAKEN = failure('TRANSACTION_LOST', 'a transaction has changed a table that it uses')

/**
 * Handles a command for a draft. `long` is the current long write of the database, which may be a
 * later one than the command refers to.
 */
export function handleDraftCommand(
  command: EncodeDraftPartCommand | EndDraftCommand,
  long: LongWrite | undefined,
  findStore: (id: number) => PageStore | undefined,
  report: SendReport,
): void {
  const draft = long?.draft?.number === command.number ? long.draft : undefined
  if (command.kind === 'endDraft') return draft && long!.abandon(command.failure)
  const store = draft && findStore(command.draft)
  if (store) return draft.onRequest(command, store)
  report({ kind: 'refused', requestId: command.requestId, failure: ENDED })
  if (draft) long!.abandon(failure('UNAVAILABLE', 'the draft of a large commit was dropped'))
}

/**
 * A write or a transaction that runs in a write thread, as the SQL worker sees it. Nothing that the
 * thread does has an effect until its pages are taken here, so the write can be ended at any time
 * without waiting. See docs/internals/long-writes.md.
 */
export class LongWrite implements ThreadUser, TransactionExecutor {
  /** Whether the write has a base version, which ends with the epoch. */
  isStarted = false
  /** Whether transactions wait, although writes to other tables continue. */
  holdsTransactions = false
  transaction: WriteTransaction | undefined
  draft: DraftSender | undefined
  readonly principal: number
  readonly task: WriteTask
  readonly lock: LongWriteLock
  readonly #host: LongWriteHost
  readonly #mayRunOnline: boolean
  /** The requests that have no answer yet. */
  readonly #pending = new Set<number>()
  #thread: WriteThread | undefined
  #threadSinceMs = 0
  #beside: ConcurrentWrites | undefined
  /** The requests of the transaction that have no answer yet. The first one is running. */
  readonly #queued: (() => void)[] = []
  #commitId: number | undefined
  #base: PinnedVersion | undefined
  #isStaging = false
  #isConcluded = false
  #isEnded = false

  constructor(host: LongWriteHost, task: WriteTask) {
    const { scheduler, leadership } = host.services
    this.principal = task.principal ?? 0
    this.task = task
    this.lock = new LongWriteLock(scheduler, () => host.onLongWriteChange())
    this.#host = host
    this.#pending.add(task.requestId)
    this.#mayRunOnline =
      leadership.allowsOnlineWrites &&
      host.setbacks.gaps <= REPLAYING_ATTEMPTS &&
      (task.kind === 'execute' ? !task.writes[0]!.capture : task.kind === 'begin')
  }

  /** A thread starts, and plans a batch, before the write lock is taken. */
  start(): void {
    const { report, threads } = this.#host.services
    report({ kind: 'writeMoved', request: this.task.requestId })
    if (this.#mayRunOnline) threads.acquire(this)
    else this.#start(() => threads.acquire(this))
  }

  /** Set while other writes may commit. */
  get journal(): RowJournal | undefined {
    return this.#beside?.journal
  }

  /** Stops the write if its task `matches` and has no answer yet. Returns whether it did. */
  withdraw(matches: (task: WriterTask) => boolean, why: Failure): boolean {
    const isWithdrawn = this.#pending.has(this.task.requestId) && matches(this.task)
    if (isWithdrawn) this.stop(why)
    return isWithdrawn
  }

  /** As `withdraw`, for the COMMIT of a transaction, which may have to replicate and catch up. */
  withdrawCommit(requestId: number, why: Failure): boolean {
    const isWithdrawn = requestId === this.#commitId && this.draft && this.#pending.has(requestId)
    if (isWithdrawn) this.abandon(why)
    return isWithdrawn === true
  }

  /** Whether the request is this write and has started, or is the COMMIT of this transaction. */
  isRunning(requestId: number): boolean {
    return (
      requestId === this.#commitId ||
      (this.isStarted && this.#thread !== undefined && requestId === this.task.requestId)
    )
  }

  /**
   * Called when the caller of a request has stopped waiting. Refuses the request if it is this
   * write, or waits for it.
   */
  withdrawBlocked(requestId: number): void {
    const why =
      requestId !== this.task.requestId && requestId !== this.#commitId
        ? 'the request was blocked by a long write to the database; run `quorumlite activity` to see it'
        : this.#thread
          ? 'the write was still running and has been rolled back'
          : `the request was waiting for a write thread (${describeLimit('writeThreads')}); run \`quorumlite activity\` to see the running writes`
    this.#host.cancel(requestId, failure('NOT_EXECUTED', why))
  }

  onThread(thread: WriteThread): void {
    this.#thread = thread
    this.#threadSinceMs = this.#host.services.scheduler.clock.nowMs()
    const { task } = this
    const { requestId } = task
    const setup = this.#setup()
    const { gaps } = this.#host.setbacks
    const online = this.#mayRunOnline
      ? { mayReplay: gaps < REPLAYING_ATTEMPTS, isRetry: gaps > 0 }
      : undefined
    if (task.kind === 'import')
      return thread.ask({ kind: 'import', requestId, setup, file: task.file }, this.#onExecuted)
    if (task.kind === 'execute') {
      if (!online) return this.#execute(task)
      const command = { kind: 'plan', requestId, setup, batch: task.writes[0]!, online } as const
      return thread.ask(command, ({ locks }) =>
        this.#start(() => (locks ? this.#executeOnline(locks) : this.#execute(task))),
      )
    }
    const begin = (): void =>
      thread.ask({ kind: 'begin', requestId, setup: this.#setup(), online }, (answer) => {
        if (answer.failure) return this.stop(answer.failure)
        this.#pending.delete(requestId)
        this.#host.onBegun(task, this)
      })
    // The answer tells that the thread has started.
    if (online) thread.ask({ kind: 'note', keys: new Map() }, () => this.#start(begin))
    else begin()
  }

  onThreadEnded(cause: Error): void {
    const message = `the write thread exited: ${cause.message}`
    this.abandon(
      lacksDescriptors(cause)
        ? errorToFailure(outOfDescriptors(message, cause))
        : failure('ENGINE_FAILED', message),
    )
  }

  /** Called before another write's commit is reported. */
  onOtherCommit(speculation: number): void {
    const beside = this.#beside
    if (!beside || this.lock.isHeld) return
    if (beside.journal.hasMetLock) return this.#onGap(OVERTAKEN)
    const { task } = this
    this.#beginDraft(task.kind === 'execute' && isVacuum(task.writes[0]!))
    beside.onCommit(speculation)
  }

  step(requestId: number, statement: Statement, done: (outcome: StepOutcome) => void): void {
    const onOutcome = (outcome: StepOutcome): void => {
      this.#pending.delete(requestId)
      done(outcome)
      this.#queued.shift()
      if (!this.#isEnded) this.#queued[0]?.()
    }
    this.#inOrder(requestId, () =>
      this.#thread!.ask(
        { kind: 'step', requestId, statement, refusal: this.#refusal() },
        (answer) => {
          if (!('locks' in answer)) return onOutcome(answer)
          this.#changeLocks(requestId, answer.locks, () =>
            this.#thread!.ask({ kind: 'resume', requestId, refusal: this.#refusal() }, onOutcome),
          )
        },
      ),
    )
  }

  commit(requestId: number, done: (outcome: WriteOutcome) => void): void {
    this.#commitId = requestId
    this.#inOrder(requestId, () =>
      this.#thread!.ask({ kind: 'commit', requestId }, (it) => this.#take(requestId, it, done)),
    )
  }

  rollback(): void {
    this.stop(ENDED)
  }

  /**
   * Ends the write and its transaction, unless its outcome is reported. The replica may then be adopting
   * its draft, so the write lock stays held.
   */
  abandon(why: Failure): void {
    if (this.#isConcluded) return
    const { transaction } = this
    this.stop(why)
    if (transaction) this.#host.services.transactions.end(transaction, why)
  }

  /** Ends the write, frees the write lock, and refuses the requests that have no answer. */
  stop(why: Failure, again?: WriteTask): void {
    if (this.#isEnded) return
    this.#isEnded = true
    const { running, scheduler, report, threads } = this.#host.services
    for (const requestId of again ? [] : this.#pending) {
      running.signals.cancel(requestId)
      // The refusal is reported after the end of the transaction, so that the node already knows
      // why it ended.
      scheduler.atSliceEnd(() => report({ kind: 'refused', requestId, failure: why }))
    }
    this.#pending.clear()
    // The time of earlier attempts counts only for the same batch.
    if (!again) this.#host.setbacks = { ...this.#host.setbacks, usedMs: 0 }
    if (this.#isStaging) this.#host.store.dropStaged()
    this.draft?.end(why)
    this.#beside?.[Symbol.dispose]()
    this.#base?.release()
    threads.release(this)
    this.#host.onLongWriteEnd(again)
  }

  #setup(): LongWriteSetup {
    return setupOf(this.#host, this.task, this.#host.setbacks.usedMs)
  }

  /** Takes the committed version as the base. */
  #start(onStarted: () => void): void {
    this.lock.acquire(() => {
      this.isStarted = true
      onStarted()
    })
  }

  /** A statement may need several commands, and a client may send the next one before it is answered. */
  #inOrder(requestId: number, run: () => void): void {
    this.#pending.add(requestId)
    if (this.#queued.push(run) === 1) run()
  }

  #execute({ requestId, writes }: ExecuteTask): void {
    const work = { setup: this.#setup(), batch: writes[0]!, refusal: this.#refusal() }
    this.#thread!.ask({ kind: 'execute', requestId, ...work }, this.#onExecuted)
  }

  #executeOnline(locks: TableLocks): void {
    const { requestId } = this.task
    this.#thread!.ask({ kind: 'open', requestId, setup: this.#setup() }, ({ gap }) => {
      if (gap) return this.#onGap(gap)
      this.#changeLocks(requestId, locks, () =>
        this.#thread!.ask({ kind: 'build', requestId, refusal: this.#refusal() }, this.#onExecuted),
      )
    })
  }

  readonly #onExecuted = (answer: Concluded): void =>
    this.#take(this.task.requestId, answer, (outcome) => this.#host.conclude(this.task, outcome))

  /** Calls `done` when the locks are in force, and the thread has all changes of the locked tables. */
  #changeLocks(requestId: number, locks: TableLocks | undefined, done: () => void): void {
    const host = this.#host
    const apply = (): void => {
      const beside = (this.#beside ??= this.#follow(locks!))
      if (locks) beside.journal.lock(locks.roots)
      else beside.stopWrites()
      // Only a batch can start again if a transaction changes a locked table.
      this.holdsTransactions ||=
        host.setbacks.wasOvertaken ||
        host.transactionTables.hasAny(locks?.names ?? []) ||
        locks?.holdsTransactions === true
      beside.release()
      if (locks && !beside.journal.hasChangedLockedTable) done()
      else beside.catchUpInTransaction(requestId, done)
    }
    if (locks) this.lock.acquire(apply)
    else this.#beside!.catchUpInTransaction(requestId, () => this.lock.acquire(apply))
  }

  #follow(locks: TableLocks): ConcurrentWrites {
    const onGap = (why: Failure): void => this.#onGap(why)
    const { lock } = this
    return new ConcurrentWrites({ host: this.#host, lock, thread: this.#thread!, onGap }, locks)
  }

  #onGap(why: Failure): void {
    const host = this.#host
    const { task } = this
    if (why.code === 'CANCELLED') return this.abandon(why)
    const { gaps, wasOvertaken, usedMs } = host.setbacks
    const isOvertaken = why === OVERTAKEN
    const ownMs = host.services.scheduler.clock.nowMs() - this.#threadSinceMs
    host.setbacks = {
      gaps: gaps + Number(!isOvertaken),
      wasOvertaken: wasOvertaken || isOvertaken,
      usedMs: usedMs + ownMs,
    }
    if (task.kind === 'execute') return this.stop(why, task)
    const message = `the migration was rolled back because of a concurrent write: ${why.message}`
    this.abandon({ ...failure('TRANSACTION_LOST', message), hint: 'Run the migration again.' })
  }

  #beginDraft(isBlank: boolean): DraftSender {
    const host = this.#host
    return (this.draft ??= new DraftSender(
      host.database,
      host.beginDraft(isBlank),
      isBlank,
      host.services.report,
    ))
  }

  #refusal(): Failure | undefined {
    const refusal = this.#host.services.unsentResults.refusalFor(this.task)
    return refusal && errorToFailure(refusal)
  }

  /** Commits the pages of an outcome, in memory or through a draft. */
  #take(requestId: number, answer: Concluded, done: (outcome: WriteOutcome) => void): void {
    const { outcome, changes } = answer
    const beside = this.#beside
    const finish = (last: WriteOutcome): void => {
      this.#pending.delete(requestId)
      this.#isConcluded = true
      this.#host.setbacks = NO_SETBACKS
      done(last)
      if (last.draft) this.#host.services.threads.release(this)
      else this.stop(ENDED)
    }
    if (beside && outcome.lostSnapshot) return this.#onGap(outcome.lostSnapshot)
    // A write that has changed nothing takes its place in the order at the version that it has read.
    if (!changes) return this.lock.acquire(() => finish(outcome))
    if (!beside) return this.#commitAlone(requestId, outcome, changes, finish)
    const catchUp = (): void => {
      const draft = this.#beginDraft(changes.replaces)
      const { base } = beside
      draft.send({ thread: this.#thread!, requestId, changes, base }, (why) => {
        if (why) return this.#onGap(why)
        beside.catchUp(requestId, draft, (last) =>
          finish({ ...last.outcome, draft: draft.complete() }),
        )
      })
    }
    if (this.draft || !this.#fitsInMemory(changes)) return catchUp()
    this.lock.acquire(() => {
      if (this.draft) return (beside.release(), catchUp())
      this.#thread!.ask({ kind: 'finish', requestId }, (last) => {
        if (last.changes) this.#commitAlone(requestId, last.outcome, last.changes, finish)
        else finish(last.outcome)
      })
    })
  }

  /** Commits pages that are based on the committed version, with the write lock held. */
  #commitAlone(
    requestId: number,
    outcome: WriteOutcome,
    changes: OverlayChanges,
    finish: (outcome: WriteOutcome) => void,
  ): void {
    const { store, services } = this.#host
    const thread = this.#thread!
    if (this.#fitsInMemory(changes)) {
      this.#isStaging = true
      return stagePages(thread, requestId, { store, memory: services.memory }, (why) =>
        finish(why ? failedOutcome(why) : outcome),
      )
    }
    const draft = this.#beginDraft(changes.replaces)
    const base = (this.#base = store.pin())
    draft.send({ thread, requestId, changes, base }, (why) =>
      why ? this.abandon(why) : finish({ ...outcome, draft: draft.complete() }),
    )
  }

  #fitsInMemory(changes: OverlayChanges): boolean {
    const { growth, store, services } = this.#host
    const removed = store.pageCount - changes.pageCount
    return (
      growth.fitsInMemory(changes) && removed * REMOVAL_COST <= services.limits.transactionPagesMax
    )
  }
}
