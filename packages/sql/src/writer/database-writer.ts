import assert from 'node:assert'
import type { Connection, PageStore } from '@quorumlite/sqlite'
import {
  decodeWrites,
  errorToFailure,
  KEPT_RESULT_BYTES_MAX,
  type Failure,
  type StatementBatch,
} from '@quorumlite/wire'
import {
  cancelled,
  connectOrRefuse,
  failure,
  isTrap,
  toStatementFailure,
} from '../execution/errors.ts'
import { RequestTimer } from '../execution/request-timer.ts'
import { transferable } from '../execution/result-encoding.ts'
import type { EncodeFragmentCommand } from '../protocol/replication-messages.ts'
import type { ExecuteCommand, ExecutedAnswer } from '../protocol/request-messages.ts'
import { executeBatch, failedOutcome, type WriteOutcome } from './batch-execution.ts'
import { GrowthLimits } from './growth-limits.ts'
import {
  answersOf,
  beginInTurn,
  executeShared,
  SHARED_REQUESTS_MAX,
  soleStatement,
} from './shared-transaction.ts'
import { SpeculativeCommits } from './speculative-commits.ts'
import { ImportChecks } from './import-checks.ts'
import { LongWrite, startsInThread, type LongWriteHost } from './long-write.ts'
import {
  beginShortSession,
  WriteTransaction,
  type TransactionSession,
} from './write-transaction.ts'
import { WriterConnection } from './writer-connection.ts'
import { WriterQueue, type BeginTask, type WriterTask } from './writer-queue.ts'
import type { WriterServices } from './writer-services.ts'

/** Changes one database: runs queued writes, and applies the commits of other nodes. */
export class DatabaseWriter implements LongWriteHost {
  readonly services: WriterServices
  readonly database: number
  readonly name: string
  readonly store: PageStore
  readonly growth: GrowthLimits
  readonly importChecks: ImportChecks = new ImportChecks(this, (task) => this.enqueue(task))
  readonly #queue: WriterQueue
  readonly #writer: WriterConnection
  readonly #speculation: SpeculativeCommits
  #epoch = 0
  #transaction: WriteTransaction | undefined
  /** Holds the writer from its start until its pages are in the store, or its draft has ended. */
  long: LongWrite | undefined
  /** The queue pauses: the writer is being reset, or the next time slice is scheduled. */
  #held = false
  #closed = false
  /** A queued task is running. */
  #isRunning = false
  /** A fragmented commit of another node is incomplete. */
  #isStaging = false
  /** The queue runs at the end of the time slice: writes that arrive together are shared. */
  #isDue = false

  constructor(
    services: WriterServices,
    database: { readonly id: number; readonly name: string },
    store: PageStore,
  ) {
    this.services = services
    this.database = database.id
    this.name = database.name
    this.store = store
    this.#writer = new WriterConnection(store)
    this.#queue = new WriterQueue(services.scheduler, services.deficits, database.id, () =>
      this.run(),
    )
    this.#speculation = new SpeculativeCommits(store)
    this.growth = new GrowthLimits(services, store, database.id, database.name)
  }

  /** There are commits that are not published. */
  get isSpeculative(): boolean {
    return !this.#speculation.isEmpty
  }

  get speculation(): number {
    return this.#speculation.lastNumber
  }

  /** Requests run or wait. */
  get isBusy(): boolean {
    return this.#isRunning || Boolean(this.#transaction ?? this.long) || !this.#queue.isEmpty
  }

  get contention(): LongWriteHost['contention'] {
    return this.#queue.contention
  }

  /** No request and no commit is incomplete. */
  get isIdle(): boolean {
    return !this.isBusy && !this.isSpeculative && !this.#isStaging
  }

  enqueue(task: WriterTask): void {
    this.#queue.push(task)
    if (task.kind === 'execute') this.#runAtSliceEnd()
    else this.run()
  }

  execute(command: ExecuteCommand): void {
    const { requestId, stream, principal, timeoutMs } = command
    let writes: StatementBatch[]
    try {
      writes = decodeWrites(command)
    } catch (error) {
      return this.services.report({
        kind: 'refused',
        requestId,
        failure: toStatementFailure(error, {}),
      })
    }
    this.enqueue({ kind: 'execute', requestId, writes, stream, principal, timeoutMs })
  }

  resumeStream(stream: number): void {
    this.#queue.resume(stream)
    this.#runAtSliceEnd()
  }

  /** Closes the connection if the database is idle. Returns whether it did. */
  disconnect(): boolean {
    if (!this.isIdle) return false
    this.#writer.close()
    return true
  }

  /** Refuses a task that is queued, or runs in a write thread. Returns false if there is none. */
  withdraw(matches: (task: WriterTask) => boolean, why: Failure): boolean {
    if (this.long?.withdraw(matches, why) || this.importChecks.withdraw(matches, why)) return true
    const task = this.#queue.remove(matches)
    if (task) this.#refuse(task, why)
    return task !== undefined
  }

  /** As `withdraw`, for one request, which may be one of coalesced writes. */
  cancel(requestId: number, why: Failure): boolean {
    this.#splitCoalesced(this.#queue.find(requestId))
    return this.withdraw((task) => task.requestId === requestId, why)
  }

  /** The caller of a request has stopped waiting. */
  withdrawBlocked(requestId: number): void {
    this.importChecks.withdrawBlocked(requestId)
    this.long?.withdrawBlocked(requestId)
    const task = this.#queue.find(requestId)
    if (task && this.#queue.hasDeficit(task)) this.cancel(requestId, HELD_BACK)
  }

  /** Runs queued tasks until the time slice is over, or until a task has to wait. */
  run(): void {
    while (!this.#held && !this.#closed) {
      const isFull = this.#speculation.bytes >= this.services.limits.speculativeBytesMax
      if (!this.isSpeculative) this.long?.start()
      if (isFull || this.#transaction || this.long) return this.#queue.endTurn()
      this.#queue.startTurn()
      const task = this.#queue.first
      if (!task || !this.#mayRun(task)) return
      if (this.services.scheduler.isSliceOver) return this.#runNextSlice()
      // After the awaited checkpoint the queue runs again.
      if (!this.growth.apply(task.kind === 'execute')) return
      this.#isRunning = true
      if (!this.#connectFor(task)) this.#queue.shift()
      else if (!this.#runTogether()) this.#runFirst()
      this.#isRunning = false
    }
  }

  publish(speculation: number): void {
    this.#speculation.publish(speculation)
    this.#runAtSliceEnd()
  }

  /** Applies the commit of another node. */
  apply(pages: Uint8Array): void {
    assert(!this.isSpeculative && !this.#transaction, 'speculative commits are aborted before')
    this.services.memory.retry(() => this.store.apply(pages))
    this.#speculation.reset()
  }

  /** Prepares a fragment of a commit of another node. Readers do not see it. */
  stageFragment(pages: Uint8Array, first: boolean): void {
    if (first) this.store.dropStaged()
    this.#isStaging = true
    this.services.memory.retry(() => this.store.stageFragment(pages))
  }

  discardStaged(): void {
    this.store.dropStaged()
    this.#isStaging = false
  }

  /** Publishes the staged fragments as one commit. */
  applyStaged(header: Uint8Array): void {
    assert(!this.isSpeculative && !this.#transaction, 'speculative commits are aborted before')
    this.services.memory.retry(() => this.store.applyStaged(header))
    this.#isStaging = false
    this.#speculation.reset()
  }

  encodeFragment({ requestId, speculation }: EncodeFragmentCommand): void {
    const { report, memory } = this.services
    const fragments = this.#speculation.fragmentsOf(speculation)
    if (!fragments) {
      const why = failure('TRANSACTION_LOST', `commit ${speculation} was aborted`)
      return report({ kind: 'refused', requestId, failure: why })
    }
    const fragment = memory.retry(() => fragments.next())
    const header = fragment ? undefined : fragments.header
    const transfer = fragment && transferable(fragment)
    report({ kind: 'encodedFragment', requestId, fragment, header }, transfer)
  }

  /** Aborts the speculative commits and the open transaction. Queued tasks run in the new epoch. */
  abort(epoch: number): void {
    this.#held = true
    this.#epoch = epoch
    this.#queue.resumeAll()
    const why = failure('TRANSACTION_LOST', 'an earlier commit was aborted')
    if (this.long?.isStarted) this.long.withdraw(() => true, failure('UNAVAILABLE', why.message))
    // One that has no base yet runs in the new epoch.
    if (this.long?.isStarted !== false) this.interrupt(why)
    this.store.abort()
    this.#speculation.reset()
    this.#held = false
    this.#runAtSliceEnd()
  }

  /** As `withdraw`, for all tasks that `matches`, by default all. */
  failQueue(why: Failure, matches: (task: WriterTask) => boolean = () => true): void {
    this.long?.withdraw(matches, why)
    this.importChecks.withdraw(matches, why)
    for (const task of this.#queue.drain()) {
      if (matches(task)) this.#refuse(task, why)
      else this.#queue.push(task)
    }
  }

  /** Does not close the store. */
  close(why: Failure): void {
    this.#closed = true
    this.interrupt(why)
    this.failQueue(why)
    this.#writer.close()
  }

  interrupt(why: Failure): void {
    if (this.#transaction) this.services.transactions.end(this.#transaction, why)
    this.long?.stop(why)
  }

  onBegun(task: BeginTask, session: TransactionSession): void {
    const { requestId, transaction } = task
    this.#transaction = new WriteTransaction(this, task, session)
    this.services.report({ kind: 'begun', requestId, transaction })
  }

  onLongWriteEnd(): void {
    this.long = undefined
    this.#runAtSliceEnd()
  }

  onTransactionEnd(): void {
    this.#transaction = undefined
    this.#writer.endRequest()
    this.#runAtSliceEnd()
  }

  reportExecuted(
    requestId: number,
    outcome: WriteOutcome,
    others: readonly ExecutedAnswer[] = ALONE,
  ): void {
    const { database } = this
    const { leadership, memory, limits, report } = this.services
    let written: ReturnType<SpeculativeCommits['take']>
    try {
      written = memory.retry(() => this.#speculation.take(limits.fragmentBytesMax))
    } catch (error) {
      if (!isTrap(error)) throw error
      // The engine has ended, so this node cannot record the failure. The driver has the next
      // leader do so.
      for (const task of [{ requestId }, ...others])
        this.#refuse(task, toStatementFailure(error, {}))
      return
    }
    assert(!(written && outcome.failed), 'a failed request leaves nothing behind')
    if (outcome.refusal) return this.#refuse({ requestId }, outcome.refusal)
    const { result, draft } = outcome
    const pages = written?.commit.bytes ?? NO_PAGES
    const speculation = draft ? this.#speculation.reserve() : (written?.speculation ?? 0)
    report(
      {
        kind: 'executed',
        requestId,
        database,
        epoch: this.#epoch,
        term: leadership.term,
        speculation,
        pages,
        isFragmented: written?.commit.fragments !== undefined,
        result,
        others,
        draft,
      },
      transferable(pages, result),
    )
  }

  readonly #connectReader = (): Connection =>
    connectOrRefuse(() => this.store.connect({ view: 'speculative', profile: 'reader' }))

  #mayRun(task: WriterTask): boolean {
    if (this.services.leadership.term === 0) return false
    // A transaction must not show rows that can still be aborted.
    return (task.kind === 'execute' && this.services.pipeline) || this.#speculation.isEmpty
  }

  /** Refuses the task and returns false if there is no memory for a connection. */
  #connectFor(task: WriterTask): boolean {
    try {
      connectOrRefuse(() => this.services.memory.retry(() => this.#writer.connection))
      return true
    } catch (error) {
      this.#refuse(task, toStatementFailure(error, {}))
      return false
    }
  }

  /** Runs queued writes in one transaction. Returns false if the first one has to run alone. */
  #runTogether(): boolean {
    if (!this.services.pipeline) return false
    const queue = this.#queue
    const { scheduler, running, shortWrites } = this.services
    const tasks = queue.shareable(SHARED_REQUESTS_MAX)
    const requests = tasks.flatMap(({ writes }) => writes.map(soleStatement))
    if (requests.length < 2) return false
    const startedMs = scheduler.clock.nowMs()
    const { results, failedAt, isLong, stopped } = shortWrites.limit(startedMs, () =>
      executeShared(this.#writer.connection, requests, {
        isOver: () => scheduler.isSliceOver,
        beginNext: beginInTurn(tasks, this.database, running),
        protect: () => running.protect(),
      }),
    )
    running.end()
    // A slow write ends the time slice, so it is the last one that ran.
    const last = queue.taskOf(failedAt ?? results.length - 1)
    if (last) this.services.deficits.chargeWrite(last.task, startedMs)
    if (stopped) {
      for (let left = stopped.count; left > 0; left--) this.#failWrite(failedAt!, stopped.failure)
      this.#writer.endRequest()
      return true
    }
    const next = queue.taskOf(failedAt ?? results.length)
    if (next && (next.position > 0 || failedAt !== undefined)) this.#splitCoalesced(next.task)
    const [first, ...others] = answersOf(queue.shareable(SHARED_REQUESTS_MAX), results)
    // Otherwise a write that fails would undo the writes before it in each time slice.
    const failed = failedAt === undefined ? undefined : queue.taskOf(failedAt)!.task
    if (failed?.kind === 'execute') Object.assign(failed, { runsAlone: true, needsThread: isLong })
    if (first) {
      queue.shift(1 + others.length)
      this.reportExecuted(first.requestId, { result: first.result, failed: false }, others)
    }
    this.#writer.endRequest()
    return first !== undefined || failed !== undefined
  }

  /** `write` is counted from the head of the queue. */
  #failWrite(write: number, why: Failure): void {
    this.#splitCoalesced(this.#queue.taskOf(write)!.task)
    const { task } = this.#queue.taskOf(write)!
    this.#queue.remove((queued) => queued === task)
    this.conclude(task, failedOutcome(why))
  }

  #runFirst(): void {
    this.#splitCoalesced(this.#queue.first)
    const task = this.#queue.first
    assert(task, 'a task waits')
    this.#queue.shift()
    const { scheduler, running } = this.services
    // The command that cancels it may still be on its way.
    if (running.signals.isCancelled(task.requestId))
      return this.#refuse(task, errorToFailure(cancelled()))
    if (startsInThread(this, task)) return this.#move(task)
    const startedMs = scheduler.clock.nowMs()
    running.begin(task.requestId, this.database, task.principal)
    if (task.kind !== 'execute') running.protect()
    this.#runTask(task, startedMs)
    running.end()
    this.services.deficits.chargeWrite(task, startedMs)
  }

  /** The writes of this task cannot share one transaction. */
  #splitCoalesced(task: WriterTask | undefined): void {
    if (task?.kind !== 'execute' || task.writes.length === 1) return
    this.#queue.split(task)
    this.services.report({ kind: 'writesSplit', requestId: task.requestId })
  }

  #runTask(task: WriterTask, startedMs: number): void {
    switch (task.kind) {
      case 'execute': {
        const { connection } = this.#writer
        const { limits, scheduler, running, unsentResults, shortWrites } = this.services
        const batch = task.writes[0]!
        const outcome = shortWrites.limit(startedMs, (ms) =>
          executeBatch(connection, batch, {
            budget: unsentResults.budgetFor(task, batch.statements[0]),
            temporaryBytesMax: limits.temporaryBytesMax,
            timer: new RequestTimer(scheduler.clock, running, { ms }),
            connectReader: this.#connectReader,
            running,
            capacity: this.growth,
          }),
        )
        running.protect()
        if (outcome.needsThread) this.#move(task)
        else this.conclude(task, outcome)
        return this.#writer.endRequest()
      }
      case 'import':
        return this.reportExecuted(task.requestId, failedOutcome(task.failure!))
      case 'begin':
        return this.onBegun(task, beginShortSession(this, task, this.#writer.connection))
    }
  }

  #move(task: WriterTask): void {
    this.long = new LongWrite(this, task)
  }

  conclude(task: WriterTask, outcome: WriteOutcome): void {
    if (outcome.lackedMemory && !task.runsAgain && this.services.memory.reclaim()) {
      // Frees its cache.
      this.#writer.close()
      task.runsAgain = true
      this.#queue.putBack(task)
    } else {
      if (outcome.result.length > KEPT_RESULT_BYTES_MAX) this.#queue.suspend(task.stream)
      this.services.unsentResults.add(task.requestId, task, outcome.result)
      this.reportExecuted(task.requestId, outcome)
    }
    if (!outcome.hasCrashed) return
    this.services.deficits.chargeWrite(task, this.services.scheduler.clock.nowMs(), true)
    // After a trap, the pages are verified before the next request runs.
    this.#runNextSlice()
  }

  #runAtSliceEnd(): void {
    if (this.#isDue) return
    this.#isDue = true
    this.services.scheduler.atSliceEnd(() => {
      this.#isDue = false
      this.run()
    })
  }

  #runNextSlice(): void {
    this.#queue.endTurn()
    this.#held = true
    this.services.scheduler.defer(() => {
      this.#held = false
      this.run()
    })
  }

  #refuse(task: Pick<WriterTask, 'requestId'>, why: Failure): void {
    this.services.report({ kind: 'refused', requestId: task.requestId, failure: why })
  }
}

const HELD_BACK = failure(
  'NOT_EXECUTED',
  'other clients went first, after writes that were slow, large or crashed SQLite; give it a longer `timeoutMs`',
)
const NO_PAGES = new Uint8Array(0)
const ALONE: readonly ExecutedAnswer[] = []
