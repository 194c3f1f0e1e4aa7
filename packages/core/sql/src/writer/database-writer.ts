import assert from 'node:assert'
import type { Connection, PageStore } from '@quorumlite/sqlite'
import {
  decodeWrites,
  errorToFailure,
  KEPT_RESULT_BYTES_MAX,
  type Failure,
  type KeyRequest,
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
import { SpareKeys } from '../execution/spare-keys.ts'
import type { Contention } from '../execution/transaction-deadline.ts'
import type { SeenTables } from '../execution/table-guard/rebuild-guard.ts'
import type { EncodeFragmentCommand } from '../protocol/replication-messages.ts'
import type { BeginCommand, ExecuteCommand, ExecutedAnswer } from '../protocol/request-messages.ts'
import { executeBatch, failedOutcome, type WriteOutcome } from './batch-execution.ts'
import { CacheUpdates, REPLICATED } from './cache-updates.ts'
import { GrowthLimits } from './growth-limits.ts'
import { putCommit } from './put-commit.ts'
import { SharedWrites } from './shared-writes.ts'
import { SpeculativeCommits } from './speculative-commits.ts'
import { ImportChecks } from './long-writes/import-checks.ts'
import { escapesJournal, startsInThread } from './long-writes/long-write-setup.ts'
import { type LongWriteHost, NO_SETBACKS, type Setbacks } from './long-writes/long-write-host.ts'
import { LongWrite } from './long-writes/long-write.ts'
import { TransactionTables } from './long-writes/transaction-tables.ts'
import type { ReadBefore } from './migration-foreign-keys.ts'
import { KeyOrder } from './transactions/key-order.ts'
import { ShortExecutor } from './transactions/short-executor.ts'
import { UnlockedExecutor, type UnlockedExecutorHost } from './transactions/unlocked-executor.ts'
import {
  WriteTransaction,
  type TransactionExecutor,
  type TransactionOwner,
} from './transactions/write-transaction.ts'
import { WriterConnection } from './writer-connection.ts'
import { WriterQueue, type BeginTask, type WriterTask, type WriteTask } from './writer-queue.ts'
import type { WriterServices } from './writer-services.ts'

/** Changes one database: runs queued writes, and applies the commits of other nodes. */
export class DatabaseWriter implements LongWriteHost, UnlockedExecutorHost {
  readonly services: WriterServices
  readonly database: number
  readonly name: string
  readonly store: PageStore
  readonly growth: GrowthLimits
  readonly cacheUpdates: CacheUpdates
  readonly keyOrder: KeyOrder
  readonly spareKeys: SpareKeys
  readonly transactionTables: TransactionTables = new TransactionTables()
  readonly importChecks: ImportChecks = new ImportChecks(this, (task) => this.enqueue(task))
  readonly #queue: WriterQueue
  readonly #writer: WriterConnection
  readonly #shared: SharedWrites
  readonly #speculation: SpeculativeCommits
  #epoch = 0
  #drafts = 0
  /** Is forgotten whenever the database changes in another way than by this writer's SQL. */
  seenTables: SeenTables | undefined
  /** The transaction that holds the write lock, unless it is the long write. */
  holder: WriteTransaction | undefined
  readonly #concurrent = new Set<WriteTransaction>()
  /** The current long write, if any. It lasts until its pages are in the store, or its draft has ended. */
  long: LongWrite | undefined
  setbacks: Setbacks = NO_SETBACKS
  /**
   * True while the queue is paused, because the writer is being reset or waits for the next time
   * slice.
   */
  #held = false
  #closed = false
  /** True while a queued task is running. */
  #isRunning = false
  /** True while a fragmented commit of another node is incomplete. */
  #isStaging = false
  /**
   * True if the queue is scheduled to run at the end of the time slice. Waiting until then lets
   * writes that arrive together share a transaction.
   */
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
    this.spareKeys = new SpareKeys(services.scheduler.clock)
    this.keyOrder = new KeyOrder(services)
    this.#writer = new WriterConnection(store, this.keyOrder.reserved)
    const { scheduler, deficits } = services
    const run = (): void => this.run()
    this.#queue = new WriterQueue(scheduler, deficits, database.id, run, this.#waitsForLongWrite)
    this.#shared = new SharedWrites(this, this.#queue, this.#writer)
    this.#speculation = new SpeculativeCommits(store)
    this.cacheUpdates = new CacheUpdates(services, database.id, store)
    this.growth = new GrowthLimits(services, store, database.id, database.name)
  }

  /** True if there are commits that are not published yet. */
  get isSpeculative(): boolean {
    return !this.#speculation.isEmpty
  }

  /** True if any request runs or waits. */
  get isBusy(): boolean {
    return this.#isRunning || Boolean(this.holder ?? this.long) || !this.#queue.isEmpty
  }

  get concurrent(): ReadonlySet<WriteTransaction> {
    return this.#concurrent
  }

  contentionFor(transaction: WriteTransaction): Contention | undefined {
    const { long } = this
    if (transaction === this.holder)
      return this.#queue.contention(long?.lock.isWanted ? long.task : undefined)
    if (transaction !== long?.transaction) return undefined
    return this.#queue.contentionFor(long.task, long.lock.isHeld)
  }

  /** True if no request runs or waits, and no commit is unpublished or partly staged. */
  get isIdle(): boolean {
    return !this.isBusy && !this.isSpeculative && !this.#isStaging
  }

  enqueue(task: WriterTask): void {
    this.#queue.push(task)
    if (task.kind === 'execute') this.#runAtSliceEnd()
    else this.run()
  }

  execute(command: ExecuteCommand): void {
    const { requestId, stream, principal, isAdmin, timeoutMs, capture } = command
    let writes: StatementBatch[]
    try {
      writes = capture
        ? [{ statements: [], foreignKeysOff: false, capture }]
        : decodeWrites(command)
    } catch (error) {
      return this.services.report({
        kind: 'refused',
        requestId,
        failure: toStatementFailure(error, {}),
      })
    }
    const { clock } = this.services.scheduler
    const expiresAtMs = timeoutMs && this.isBusy ? clock.nowMs() + timeoutMs : undefined
    this.enqueue({
      kind: 'execute',
      requestId,
      writes,
      stream,
      principal,
      isAdmin,
      timeoutMs,
      expiresAtMs,
    })
  }

  begin(command: BeginCommand): void {
    if (command.reserve) return this.#reserve(command, command.reserve)
    if (!command.concurrent) return this.enqueue(command)
    this.#concurrent.add(new UnlockedExecutor(this, command).transaction)
    const { requestId, transaction } = command
    this.services.report({ kind: 'begun', requestId, transaction })
  }

  resumeStream(stream: number): void {
    this.#queue.resume(stream)
    this.#runAtSliceEnd()
  }

  /** Closes the connection if the database is idle. Returns whether it did. */
  disconnect(): boolean {
    if (!this.isIdle || this.#concurrent.size > 0) return false
    this.services.privateConnections.closeAll(this)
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
    this.#shared.split(this.#queue.find(requestId))
    if (this.long?.withdrawCommit(requestId, why)) return true
    return this.withdraw((task) => task.requestId === requestId, why)
  }

  /**
   * Called when the caller of a request has stopped waiting. Refuses the request if it is a queued
   * write, or is held up by a long write, the check of a file or a deficit.
   */
  withdrawBlocked(requestId: number): void {
    this.importChecks.withdrawBlocked(requestId)
    this.long?.withdrawBlocked(requestId)
    const task = this.#queue.find(requestId)
    if (task && this.#queue.hasDeficit(task)) this.cancel(requestId, HELD_BACK)
    else if (task?.kind === 'execute' && task.expiresAtMs) this.cancel(requestId, ABANDONED)
  }

  /** Runs queued tasks until the time slice is over, or until a task has to wait. */
  run(): void {
    while (!this.#held && !this.#closed) {
      const isFull = this.#speculation.bytes >= this.services.limits.speculativeBytesMax
      if (this.long?.lock.isWanted && !this.isSpeculative && !this.holder) {
        this.keyOrder.begin()
        this.transactionTables.isRecording = false
        this.long.lock.grant()
      }
      if (isFull || this.holder || this.long?.lock.stopsWriter) return this.#queue.endQuantum()
      this.#queue.startQuantum()
      const task = this.#queue.first
      if (!task || !this.#mayRun(task)) return
      if (this.services.scheduler.isSliceOver) return this.#runNextSlice()
      if (this.#dropIfExpired(task)) continue
      // The write has to wait for a checkpoint. The queue runs again after that.
      if (!this.growth.apply(task.kind === 'execute')) return
      this.keyOrder.begin()
      // A transaction cannot wait once it has the lock, so the long write gives way to it instead.
      this.long?.journal?.begin(task.kind === 'execute')
      this.transactionTables.isRecording = task.kind !== 'execute'
      this.#writer.changeListener = this.long?.journal?.listener
      const { traps } = this.services.engine
      this.#isRunning = true
      if (task.kind === 'putCommit') this.#runFirst()
      else if (!this.#connectFor(task)) this.#queue.shift()
      else if (!this.#shared.run()) this.#runFirst()
      this.#isRunning = false
      // After a trap, the pages are verified before the next request runs.
      if (this.services.engine.traps > traps && !this.#held) return this.#runNextSlice()
    }
  }

  publish(speculation: number): void {
    this.cacheUpdates.beforePublish(speculation)
    this.#speculation.publish(speculation)
    this.long?.journal?.onPublished(speculation)
    this.#runAtSliceEnd()
  }

  /** Applies the commit of another node. */
  apply(pages: Uint8Array): void {
    assert(!this.isSpeculative && !this.holder, 'speculative commits must be aborted first')
    this.cacheUpdates.beforeApply(pages)
    this.services.memory.retryCommitted(() => this.store.apply(pages))
    this.#speculation.reset()
    this.seenTables = undefined
  }

  /** Prepares a fragment of a commit of another node. Readers do not see it. */
  stageFragment(pages: Uint8Array, first: boolean): void {
    if (first) this.discardStaged()
    this.cacheUpdates.onFragment(REPLICATED, pages)
    this.#isStaging = true
    this.services.memory.retryCommitted(() => this.store.stageFragment(pages))
  }

  discardStaged(): void {
    this.store.dropStaged()
    this.cacheUpdates.onStagingDiscarded()
    this.#isStaging = false
  }

  /** Publishes the staged fragments as one commit. */
  applyStaged(header: Uint8Array): void {
    assert(!this.isSpeculative && !this.holder, 'speculative commits must be aborted first')
    this.cacheUpdates.beforeApply(header)
    this.services.memory.retryCommitted(() => this.store.applyStaged(header))
    this.#isStaging = false
    this.#speculation.reset()
    this.seenTables = undefined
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
    if (fragment) this.cacheUpdates.onFragment(speculation, fragment)
    if (header) this.cacheUpdates.onEncoded(speculation, header)
    const transfer = fragment && transferable(fragment)
    report({ kind: 'encodedFragment', requestId, fragment, header }, transfer)
  }

  /** Aborts the speculative commits and the open transaction. Queued tasks run in the new epoch. */
  abort(epoch: number): void {
    this.#held = true
    this.#epoch = epoch
    this.#queue.resumeAll()
    const why = failure('TRANSACTION_LOST', 'an earlier commit was aborted')
    // A concurrent transaction has seen only committed data, so it goes on while the node leads.
    if (this.services.leadership.term === 0) this.#endConcurrent(why)
    if (this.holder) this.services.transactions.end(this.holder, why)
    // A long write that has not started is kept: it has no base version yet, and runs in the new
    // epoch.
    if (this.long?.isStarted) this.long.withdraw(() => true, failure('UNAVAILABLE', why.message))
    if (this.long?.isStarted) this.#endLongWrite(why)
    this.store.abort()
    this.cacheUpdates.onSpeculationAborted()
    this.#speculation.reset()
    this.seenTables = undefined
    this.#held = false
    this.#runAtSliceEnd()
  }

  /**
   * Refuses all tasks that match, whether they are queued or run in a write thread. By default all
   * match.
   */
  failQueue(why: Failure, matches: (task: WriterTask) => boolean = () => true): void {
    this.long?.withdraw(matches, why)
    this.importChecks.withdraw(matches, why)
    for (const task of this.#queue.drain()) {
      if (matches(task)) this.#refuse(task, why)
      else this.#queue.push(task)
    }
  }

  /** Refuses all requests, and closes the connection. The store stays open. */
  close(why: Failure): void {
    this.#closed = true
    this.services.recentCommits.forget(this.database)
    if (this.holder) this.services.transactions.end(this.holder, why)
    this.#endLongWrite(why)
    this.failQueue(why)
    this.#endConcurrent(why)
    this.services.privateConnections.closeAll(this)
    this.#writer.close()
  }

  onBegun(task: BeginTask, executor: TransactionExecutor): void {
    const { requestId, transaction } = task
    const opened = new WriteTransaction(this, task, executor)
    if (executor === this.long) this.long.transaction = opened
    else this.holder = opened
    const cached = task.cache?.checksum
    const begun = {
      kind: 'begun',
      requestId,
      transaction,
      freeKeys: this.keyOrder.reserved.free,
    } as const
    if (cached === undefined) return this.services.report(begun)
    const cacheUpdate = this.cacheUpdates.since(cached)
    this.services.report({ ...begun, cacheUpdate }, transferable(cacheUpdate.commits))
  }

  beginDraft(isBlank: boolean): number {
    const { leadership, report } = this.services
    const number = ++this.#drafts
    const { database } = this
    report({
      kind: 'draftWanted',
      database,
      term: leadership.term,
      epoch: this.#epoch,
      number,
      isBlank,
    })
    return number
  }

  onLongWriteChange(): void {
    this.#queue.regroup()
    this.#runAtSliceEnd()
  }

  onLongWriteEnd(again?: WriteTask): void {
    this.long = undefined
    if (again) this.#move(again)
    this.onLongWriteChange()
  }

  onLocked(transaction: WriteTransaction): void {
    this.holder = transaction
  }

  onTransactionEnd(transaction: WriteTransaction): void {
    this.#concurrent.delete(transaction)
    if (transaction === this.long?.transaction) this.long.transaction = undefined
    if (transaction !== this.holder) return
    this.holder = undefined
    this.#writer.endRequest()
    this.#runAtSliceEnd()
  }

  beginAgain(owner: TransactionOwner): TransactionExecutor | Failure {
    this.#writer.endRequest()
    try {
      return new ShortExecutor(this, owner, this.#connect())
    } catch (error) {
      return toStatementFailure(error, {})
    }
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
    if (!outcome.failed) this.keyOrder.onCommitted(outcome.written)
    this.seenTables = outcome.seenTables ?? this.seenTables
    const { draft } = outcome
    const result = ((written ?? draft) && outcome.resultIfChanged) ?? outcome.result
    const pages = written?.commit.bytes ?? NO_PAGES
    const speculation = written?.speculation ?? 0
    const tables = this.#writer.takeTables(outcome)
    this.transactionTables.onCommit(tables)
    if (written) this.long?.onOtherCommit(speculation)
    if (pages.length > 0) this.cacheUpdates.onEncoded(speculation, pages)
    report(
      {
        kind: 'executed',
        requestId,
        database,
        epoch: this.#epoch,
        term: leadership.term,
        speculation,
        pages,
        tables,
        isFragmented: written?.commit.fragments !== undefined,
        result,
        others,
        draft,
      },
      transferable(pages, result),
    )
  }

  readonly #readBefore: ReadBefore = (read) => {
    using reader = connectOrRefuse(() =>
      this.store.connect({ view: 'speculative', profile: 'reader' }),
    )
    return read(reader)
  }

  readonly #waitsForLongWrite = (task: WriterTask): boolean => {
    const { long } = this
    if (!long) return false
    const isTransaction = task.kind === 'begin' || (task.kind === 'turn' && !task.isPatient)
    return task.waitsFor === long || (isTransaction && long.holdsTransactions)
  }

  #waitForLongWrite(task: WriterTask): void {
    this.#queue.push(Object.assign(task, { waitsFor: this.long! }))
  }

  #endLongWrite(why: Failure): void {
    const { long } = this
    if (long?.transaction) this.services.transactions.end(long.transaction, why)
    long?.stop(why)
  }

  #dropIfExpired(first: WriterTask): boolean {
    if (first.kind !== 'execute' || first.expiresAtMs === undefined) return false
    if (this.services.scheduler.clock.nowMs() < first.expiresAtMs) return false
    this.#queue.shift()
    this.#refuse(first, EXPIRED)
    return true
  }

  #mayRun(task: WriterTask): boolean {
    if (this.services.leadership.term === 0) return false
    // Only work whose results wait for its commit may run on top of speculative commits. A
    // transaction would show its client rows that can still be aborted.
    const speculates = task.kind === 'execute' || (task.kind === 'turn' && task.speculates)
    return (speculates && this.services.pipeline) || this.#speculation.isEmpty
  }

  /** Reserves keys for a concurrent transaction that runs in the thread of an application. */
  #reserve(command: BeginCommand, wanted: readonly KeyRequest[]): void {
    const { requestId, transaction, stream, principal, time } = command
    const { report, scheduler, limits } = this.services
    const refuse = (why: Failure): void => this.#refuse({ requestId }, why)
    const run = (writer: Connection): void => {
      const endsAtMs = scheduler.clock.nowMs() + (time?.durationMs ?? limits.transactionTotalMs)
      try {
        const reservation = this.keyOrder.reserve(writer, wanted, endsAtMs)
        report({ kind: 'begun', requestId, transaction, reservation })
      } catch (error) {
        refuse(toStatementFailure(error, {}))
      }
    }
    this.enqueue({ kind: 'turn', requestId, stream, principal, speculates: false, run, refuse })
  }

  #endConcurrent(why: Failure): void {
    for (const transaction of this.#concurrent) this.services.transactions.end(transaction, why)
  }

  #connect(): Connection {
    return connectOrRefuse(() => this.services.memory.retry(() => this.#writer.connection))
  }

  /** Refuses the task and returns false if there is no memory for a connection. */
  #connectFor(task: WriterTask): boolean {
    try {
      this.#connect()
      return true
    } catch (error) {
      this.#refuse(task, toStatementFailure(error, {}))
      return false
    }
  }

  #runFirst(): void {
    this.#shared.split(this.#queue.first)
    const task = this.#queue.first
    assert(task, 'the queue must not be empty')
    this.#queue.shift()
    const { scheduler, running } = this.services
    // Cancellation is checked in shared memory, because the `cancel` command may still be on its
    // way.
    if (running.signals.isCancelled(task.requestId))
      return this.#refuse(task, errorToFailure(cancelled()))
    if (task.kind === 'turn') return task.run(this.#writer.connection)
    if (this.long && escapesJournal(task)) return this.#waitForLongWrite(task)
    if (task.kind === 'putCommit' || task.kind === 'import') this.seenTables = undefined
    if (task.kind === 'putCommit') {
      this.keyOrder.reserved.clear()
      return this.reportExecuted(task.requestId, putCommit(this.store, this.services.memory, task))
    }
    if (startsInThread(this, task)) return this.#move(task)
    const startedMs = scheduler.clock.nowMs()
    running.begin(task.requestId, this.database, task)
    if (task.kind !== 'execute') running.protect()
    this.#runTask(task, startedMs)
    running.end()
    this.services.deficits.chargeWrite(task, startedMs)
  }

  #runTask(task: WriteTask, startedMs: number): void {
    switch (task.kind) {
      case 'execute': {
        const { connection } = this.#writer
        const { limits, scheduler, running, unsentResults, shortWrites } = this.services
        const batch = task.writes[0]!
        running.statements.beginAttempt()
        const run = (ms: number): WriteOutcome =>
          executeBatch(connection, batch, {
            budget: unsentResults.budgetFor(task, batch.statements[0]),
            temporaryBytesMax: limits.temporaryBytesMax,
            timer: new RequestTimer(shortWrites, running, { ms }),
            readBefore: this.#readBefore,
            running,
            capacity: this.growth,
            seenTables: this.seenTables,
          })
        const outcome = this.keyOrder.record(() => shortWrites.limit(startedMs, !!this.long, run))
        running.protect()
        const isBlocked = outcome.failed && this.long?.journal?.hasMetLock === true
        const isFinal = !outcome.needsThread && !isBlocked
        running.statements.endAttempt(isFinal, scheduler.clock.nowMs() - startedMs)
        if (isFinal) this.conclude(task, outcome)
        else if (!outcome.needsThread) this.#waitForLongWrite(task)
        else if (task.runsAgain || !shortWrites.wasStarved) this.#move(task)
        else this.#queue.putBack(Object.assign(task, { runsAgain: true }))
        return this.#writer.endRequest()
      }
      case 'import':
        return this.reportExecuted(task.requestId, failedOutcome(task.failure!))
      case 'begin':
        return this.onBegun(task, new ShortExecutor(this, task, this.#writer.connection))
    }
  }

  #move(task: WriteTask): void {
    if (task.kind === 'execute') task.needsThread = true
    if (this.long) return this.#waitForLongWrite(task)
    this.long = new LongWrite(this, task)
    this.long.start()
  }

  conclude(task: WriterTask, outcome: WriteOutcome): void {
    if (outcome.lackedMemory && !task.runsAgain && this.services.memory.reclaim()) {
      // Closing the connection frees its cache.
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
    this.#queue.endQuantum()
    this.#held = true
    this.services.scheduler.defer(() => {
      this.#held = false
      this.run()
    })
  }

  #refuse(task: WriterTask | { kind?: undefined; requestId: number }, why: Failure): void {
    if (task.kind === 'turn') return task.refuse(why)
    this.services.report({ kind: 'refused', requestId: task.requestId, failure: why })
  }
}

const HELD_BACK = failure(
  'NOT_EXECUTED',
  'the request was throttled in favor of other clients because earlier writes were slow or large, or crashed SQLite; increase `timeoutMs`',
)
const ABANDONED = failure('NOT_EXECUTED', 'the write was still waiting for earlier writes')
const EXPIRED = failure('TOO_MANY_REQUESTS', 'the write timed out while waiting for earlier writes')
const NO_PAGES = new Uint8Array(0)
const ALONE: readonly ExecutedAnswer[] = []
