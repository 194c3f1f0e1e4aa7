import assert from 'node:assert'
import type { Engine, PageStore } from '@quorumlite/sqlite'
import { freeBuffer, type Port } from '@quorumlite/runtime'
import { errorToFailure, failureToError, type Failure, type NodeLimits } from '@quorumlite/wire'
import { DatabaseFactory } from '../databases/database-factory.ts'
import type { Database } from '../databases/database.ts'
import { Databases } from '../databases/databases.ts'
import { PageAddresses } from '../databases/page-addresses.ts'
import { PageMemory } from '../databases/page-memory.ts'
import { PageScrubber, checkPages, findCorruptPages } from '../databases/memory-scrubber.ts'
import { ConnectionBudget } from '../execution/connection-budget.ts'
import { Deficits } from '../execution/deficit-round-robin.ts'
import {
  cancelled,
  failure,
  isCorruption,
  isTrap,
  isUnreadable,
  toCorruptionFailure,
  toNodeFailure,
} from '../execution/errors.ts'
import { heapCapacity, measureMemory } from '../execution/heap-usage.ts'
import { OpenTransactions } from '../execution/open-transactions.ts'
import { PrivateConnections } from '../execution/private-connections.ts'
import { RecentCommits } from '../execution/recent-commits.ts'
import { RunningRequest } from '../execution/running-request.ts'
import { Scheduler } from '../execution/scheduler.ts'
import { SizeLimits } from '../execution/size-limit-settings.ts'
import { SQL_WORKER_THREAD, ThreadSignals } from '../execution/thread-signals.ts'
import { VersionHistory } from '../execution/version-history.ts'
import type { SendReport, SqlCommand, SqlReport } from '../protocol/messages.ts'
import type { ReplicationCommand, SetLeadershipCommand } from '../protocol/replication-messages.ts'
import type { QueryCommand, RequestCommand } from '../protocol/request-messages.ts'
import { DatabaseExports } from '../reader/database-exports.ts'
import { QueryRunner } from '../reader/query-runner.ts'
import { ReaderThreads } from '../reader/reader-threads.ts'
import { SnapshotRegistry } from '../reader/snapshot-registry.ts'
import { ShortWriteTime } from '../writer/short-write-time.ts'
import { handleDraftCommand } from '../writer/long-writes/long-write.ts'
import { statisticsTask } from '../writer/statistics-task.ts'
import { WriteThreads } from '../writer/write-threads.ts'
import { UnsentResults } from '../writer/unsent-results.ts'
import { PageFetches } from './page-fetches.ts'
import { ReadRouter } from './read-router.ts'
import type { SqlServiceOptions } from './sql-options.ts'
import { TableMeasurements } from './table-measurements.ts'

/** The private connections for the concurrent transactions of all clients and databases. */
const LEADER_CONNECTIONS_MAX = 256

/**
 * Runs the commands of the replica in their order, and reports results. It works the same in a
 * worker thread and in the thread of its caller. It never waits: work that cannot be done yet is
 * kept until a command, a timer, or a later time slice continues it.
 */
export class SqlService {
  readonly #port: Port<SqlReport, SqlCommand>
  readonly #engine: Engine
  readonly #report: SendReport
  readonly #leadership = { term: 0, allowsOnlineWrites: false }
  readonly #sizeLimits = new SizeLimits()
  readonly #recentCommits = new RecentCommits()
  readonly #pageFetches: PageFetches
  readonly #measurements: TableMeasurements
  readonly #scheduler: Scheduler
  readonly #running: RunningRequest
  readonly #transactions: OpenTransactions
  readonly #addresses: PageAddresses
  readonly #databases: Databases
  readonly #factory: DatabaseFactory
  readonly #memory: PageMemory
  readonly #scrubber: PageScrubber
  readonly #snapshots: SnapshotRegistry
  readonly #queries: QueryRunner
  readonly #exports: DatabaseExports
  readonly #threads: ReaderThreads | undefined
  readonly #reads: ReadRouter
  readonly #shortWrites: ShortWriteTime
  readonly #deficits: Deficits
  readonly #writeThreads: WriteThreads
  readonly #unsentResults: UnsentResults
  readonly #onEngineFailed: SqlServiceOptions['onEngineFailed']
  /**
   * Set after corruption was found. All databases were discarded, and commands are refused until
   * `resetDatabases`.
   */
  #corruption: Failure | undefined
  #verifiedTraps = 0

  constructor(options: SqlServiceOptions) {
    const { port, engine, clock, limits, pipeline = true, readerThreads, storeListener } = options
    const { steps, versions = new VersionHistory() } = options
    const scheduler = new Scheduler(
      clock,
      limits.sliceMs,
      (error) => this.#onError(error),
      () => {
        if (steps) Atomics.add(steps, 0, 1)
        this.#verifyAfterTrap()
        if (!engine.closed) this.#memory.maintain()
      },
    )
    const report: SendReport = (message, transfer) => {
      if (!scheduler.isStopped) port.post(message, transfer)
    }
    const sizeLimits = this.#sizeLimits
    this.#corruption = options.corruption
    this.#onEngineFailed = options.onEngineFailed
    this.#port = port
    this.#engine = engine
    this.#report = report
    this.#scheduler = scheduler
    const signals = new ThreadSignals()
    const running = new RunningRequest({
      signals,
      thread: SQL_WORKER_THREAD,
      clock,
      limits,
      report,
    })
    this.#running = running
    engine.setOnPoll(() => running.isCancelled)
    engine.setMayReadDeleted(() => running.mayReadDeleted)

    this.#addresses = new PageAddresses(engine, versions, report, storeListener)
    const databases: Databases = new Databases({
      sizeLimits,
      versions,
      addresses: this.#addresses,
      // The caches of connections compete with transactions for memory.
      connections: new ConnectionBudget(
        engine,
        limits.connectionMemoryBytes,
        () => heapCapacity(engine).isLow,
      ),
      onUse: (store) => memory.onUse(store),
      onClosing: (store, why) => this.#endReads(store, why),
    })
    this.#databases = databases
    const remoteReaders = {
      stores: () => databases.stores(),
      collect: () => engine.collectReaders(),
    }
    const snapshots = new SnapshotRegistry(scheduler, limits, engine.sharing && remoteReaders)
    this.#snapshots = snapshots
    const transactions = new OpenTransactions(report)
    this.#transactions = transactions
    const readServices = { scheduler, running, limits, snapshots, transactions, versions, report }
    const threads =
      readerThreads && engine.sharing
        ? new ReaderThreads(engine, readServices, readerThreads)
        : undefined
    this.#threads = threads
    const memory = new PageMemory({
      engine,
      scheduler,
      limits,
      databases,
      snapshots,
      report,
      onRoom: () => scheduler.atSliceEnd(() => this.#resumeWrites()),
    })
    this.#memory = memory

    this.#shortWrites = new ShortWriteTime(engine, clock, limits)
    this.#deficits = new Deficits(clock)
    this.#unsentResults = new UnsentResults(limits)
    const start = options.startWriteThread
    this.#writeThreads = new WriteThreads({ engine, scheduler, running, limits, report, start })
    const writerServices = {
      engine,
      scheduler,
      running,
      memory,
      transactions,
      privateConnections: new PrivateConnections(
        engine,
        LEADER_CONNECTIONS_MAX,
        limits.connectionMemoryBytes / 2,
      ),
      snapshots,
      limits,
      sizeLimits,
      leadership: this.#leadership,
      pipeline,
      deficits: this.#deficits,
      unsentResults: this.#unsentResults,
      shortWrites: this.#shortWrites,
      threads: this.#writeThreads,
      recentCommits: this.#recentCommits,
      overriddenFunctions: options.overriddenFunctions ?? [],
      report,
    }
    this.#factory = new DatabaseFactory(databases, writerServices)
    this.#pageFetches = new PageFetches(writerServices, databases)
    this.#measurements = new TableMeasurements(writerServices, databases)
    this.#scrubber = new PageScrubber(() => databases.entries())

    this.#queries = new QueryRunner(readServices)
    this.#exports = new DatabaseExports(readServices, memory, report)
    this.#reads = new ReadRouter(engine, readServices, databases, this.#queries, threads)

    running.statements.observe(engine)
    port.onBatch((batch) => scheduler.runAll(batch, (command) => this.#receive(command)))
    port.onClosed(() => this.close())
    scheduler.run(() => this.#start(limits, steps))
  }

  /** Notes that another thread uses the database, so that its pages are loaded if they fit. */
  loadDatabase(database: number): void {
    this.#scheduler.run(() => this.#handle({ kind: 'loadDatabase', database }))
  }

  /** Stops at once. Requests that run or wait get no answer. */
  close(): void {
    if (!this.#engine.closed) {
      this.#scheduler.run(() => {
        this.#stopTimers()
        this.#threads?.close()
        this.#reset()
        this.#engine[Symbol.dispose]()
      })
    }
    this.#scheduler.stop()
    this.#port.close()
  }

  #start({ statementTimeLimitMs }: NodeLimits, steps: Int32Array | undefined): void {
    this.#engine.setTimeLimit(statementTimeLimitMs, 'statementTimeLimitMs')
    const { sqliteVersion } = this.#engine
    const signals = this.#running.signals.buffer
    const blank = this.#factory.describeBlank()
    this.#report({ kind: 'started', signals, sqliteVersion, ...blank, ...(steps && { steps }) })
  }

  #stopTimers(): void {
    this.#snapshots.close()
    this.#writeThreads.close()
  }

  /**
   * Handles an error that no request has caught. Corruption discards the databases, and a trap
   * replaces the engine. Any other error fails the node, because its consequences are unknown.
   */
  #onError(error: unknown): void {
    this.#running.end()
    try {
      if (isCorruption(error)) return this.#onCorruption(error)
    } catch (cause) {
      error = cause
    }
    if (isTrap(error) && this.#onEngineFailed) {
      const why = failure('DIVERGED', `the SQLite engine crashed (${String(error.cause)})`)
      this.#threads?.close()
      this.#report({ kind: 'dirtyPages', level: 'low' })
      this.#report({ kind: 'corruption', failure: why, pages: [] })
      this.#addresses.onEngineFailed()
      this.#onEngineFailed(why)
    } else {
      this.#report({ kind: 'sqlFailed', failure: toNodeFailure(error) })
    }
    this.#stopTimers()
    this.#scheduler.stop()
  }

  #onCorruption(error: Error): void {
    const isOnDisk = isUnreadable(error)
    // `maintain` reports the damaged page, which is only possible while its store still exists.
    if (isOnDisk) this.#memory.maintain()
    const pages = findCorruptPages(this.#databases.entries())
    const why = toCorruptionFailure(error)
    this.#discardDatabases(why)
    this.#report({
      kind: 'corruption',
      failure: why,
      pages,
      ...(isOnDisk && { isUnreadable: true }),
    })
  }

  /** Drops all databases, so that no request reads pages that are corrupt, or may be. */
  #discardDatabases(why: Failure): void {
    this.#corruption = why
    this.#unsentResults.releaseAll()
    this.#leadership.term = 0
    this.#reset(why)
    this.#memory.maintain()
  }

  #receive(command: SqlCommand): void {
    this.#snapshots.onCommand()
    if (command.kind === 'execute' || command.kind === 'query' || command.kind === 'begin') {
      this.#deficits.onRequest(command)
      this.#shortWrites.onRequest(command.database)
    }
    if (this.#corruption && command.kind !== 'ping') this.#refuse(command, this.#corruption)
    else this.#handle(command)
  }

  /** Handles a command after corruption: runs `resetDatabases`, and refuses all requests. */
  #refuse(command: SqlCommand, why: Failure): void {
    if (command.kind === 'resetDatabases') {
      this.#corruption = undefined
      this.#reset()
    } else if (
      'requestId' in command &&
      command.kind !== 'grantCredit' &&
      command.kind !== 'cancel'
    ) {
      this.#report({ kind: 'refused', requestId: command.requestId, failure: why })
    }
  }

  #handle(command: SqlCommand): void {
    const databases = this.#databases
    switch (command.kind) {
      case 'execute':
        return this.#withDatabase(command, ({ writer }) => writer.execute(command))
      case 'import':
        return this.#withDatabase(command, ({ writer }) => writer.importChecks.start(command))
      case 'putCommit':
        return this.#withDatabase(command, ({ writer }) => writer.enqueue(command))
      case 'measureTables':
        return this.#measurements.start(command)
      case 'storeStatistics':
        return this.#withDatabase({ ...command, isMaintenance: true }, ({ writer }) =>
          writer.enqueue(statisticsTask(writer, command)),
        )
      case 'begin':
        return this.#withDatabase(command, (database) => {
          if (command.readOnly) return this.#reads.begin(command, database)
          database.writer.begin(command)
        })
      case 'step':
        if (this.#threads?.forward(command)) return
        return this.#transactions.step(command)
      case 'commit':
        if (this.#threads?.forward(command)) return
        return this.#transactions.commit(command.requestId, command.transaction, command.grant)
      case 'rollback':
        if (this.#threads?.forward(command)) return
        return this.#rollback(command.requestId, command.transaction)
      case 'query':
        return this.#withDatabase(command, (database) => this.#reads.query(command, database))
      case 'export':
        return this.#withDatabase(command, ({ store }) =>
          this.#exports.start(command.requestId, store, command.credit),
        )
      case 'fetchPages':
        return this.#pageFetches.add(command)
      case 'purgeRecentCommits':
        return this.#recentCommits.dropEncodings()
      case 'grantCredit':
        if (this.#threads?.forward(command)) return
        this.#queries.grantCredit(command.requestId, command.count)
        return this.#exports.grantCredit(command.requestId, command.count)
      case 'cancel':
        if (this.#threads?.forward(command)) return
        return this.#cancel(command.requestId)
      case 'resumeStream':
        return databases.find(command.database)?.writer.resumeStream(command.stream)
      case 'releaseResult':
        return this.#unsentResults.release(command.request)
      case 'withdrawStream':
        return this.#withdrawStream(command.stream)
      case 'withdrawBlocked':
        // A long write may be waiting for a transaction now, but that is not why it has taken long.
        if (![...databases.all()].some(({ writer }) => writer.long?.isRunning(command.blocked)))
          this.#transactions.withdrawBlocked(command.blocked)
        for (const { writer } of databases.all()) writer.withdrawBlocked(command.blocked)
        return
      case 'replayAhead':
        return this.#transactions.replayAhead(command)
      case 'touchTransaction':
        return this.#transactions.touch(command.transaction, command.isKeepAlive)
      case 'releaseKeys':
        return databases.find(command.database)?.writer.keyOrder.release(command.reservation)
      case 'publishCommit':
        return databases.beginChange(command.database).writer.publish(command.speculation)
      case 'applyCommit':
        databases.beginChange(command.database).writer.apply(command.pages)
        return freeBuffer(command.pages)
      case 'stageFragment':
        databases.get(command.database).writer.stageFragment(command.pages, command.first)
        return freeBuffer(command.pages)
      case 'applyStagedCommit':
        return databases.beginChange(command.database).writer.applyStaged(command.header)
      case 'discardStagedCommit':
        return databases.get(command.database).writer.discardStaged()
      case 'encodeFragment':
        return this.#withDatabase(command, ({ writer }) => writer.encodeFragment(command))
      case 'encodeDraftPart':
      case 'endDraft':
        return handleDraftCommand(
          command,
          databases.find(command.database)?.writer.long,
          (id) => databases.find(id)?.store,
          this.#report,
        )
      case 'beginEntry':
        return databases.beginEntry(command.index)
      case 'markApplied':
        databases.markApplied(command.index)
        this.#addresses.onPublished(command.index)
        return this.#report({ kind: 'applied', index: command.index })
      case 'ping':
        return this.#report({ kind: 'pong' })
      case 'abortSpeculation':
        return databases.find(command.database)?.writer.abort(command.epoch)
      case 'allowOnlineWrites':
        return void (this.#leadership.allowsOnlineWrites = true)
      case 'setLeadership':
        return this.#setLeadership(command)
      default:
        return this.#handleDatabaseCommand(command)
    }
  }

  #handleDatabaseCommand(command: Exclude<SqlCommand, RequestCommand | ReplicationCommand>): void {
    const databases = this.#databases
    switch (command.kind) {
      case 'createDatabase':
        return this.#factory.create(command)
      case 'copyDatabase':
        return this.#factory.copy(command)
      case 'openDatabase':
        return this.#factory.open(command)
      case 'adoptDraft':
        this.#factory.adopt(command)
        return this.#memory.load(databases.get(command.database).store)
      case 'dropDatabase':
        return databases.drop(command.database, command.failure)
      case 'resetDatabases':
        return this.#reset()
      case 'discardDatabases':
        return this.#discardDatabases(command.failure)
      case 'loadDatabase':
        return void databases.use(command.database)
      case 'setSizeLimit':
        return this.#sizeLimits.set(command.database, command.pagesMax)
      case 'setHidden': {
        const { database, isHidden } = command
        return this.#addresses.setHidden(database, isHidden, databases.find(database))
      }
      case 'measureMemory': {
        const { requestId } = command
        databases.trimConnections()
        const stores = command.skipsDatabases ? [] : databases.stores()
        const figures = measureMemory(this.#engine, stores, this.#memory.bytes)
        this.#running.reportTimes()
        return this.#report({ kind: 'memory', requestId, ...figures })
      }
      case 'pinDatabases': {
        const { requestId, pin } = command
        const pinned = this.#memory.retry(() => databases.pins.pin(pin, databases.entries()))
        return this.#report({ kind: 'pinned', requestId, pin, databases: pinned })
      }
      case 'readPinnedPages':
        return databases.pins.read(command, this.#report)
      case 'unpinDatabases':
        for (const { database, root } of command.roots) {
          this.#memory.retry(() => databases.pins.addRoot(command.pin, database, root))
        }
        databases.pins.unpin(command.pin)
        for (const { database } of command.roots) {
          const found = databases.find(database)
          if (found?.name === '') this.#memory.unload(found.store)
        }
        return this.#memory.onCheckpoint()
      case 'listRoots': {
        this.#engine.collectReaders()
        const roots = this.#engine.rootsInUse()
        return this.#report({ kind: 'roots', requestId: command.requestId, roots })
      }
      case 'scrubMemory': {
        const pages = this.#scrubber.next(command.pagesMax)
        return this.#report({ kind: 'scrubbed', requestId: command.requestId, pages })
      }
      case 'checkPages':
        return this.#report(checkPages(this.#engine, command))
      case 'attachReader':
        return this.#addresses.attachReplica(command.requestId, databases.entries())
      case 'detachReader':
        return this.#engine.detachReader(command.reader)
    }
  }

  #resumeWrites(): void {
    for (const { writer } of this.#databases.all()) writer.run()
  }

  #withDatabase(
    command: Pick<QueryCommand, 'requestId' | 'database' | 'isMaintenance'>,
    work: (database: Database) => void,
  ): void {
    const { requestId, database, isMaintenance } = command
    const found = this.#databases.use(database, isMaintenance)
    if (found) return work(found)
    const why = failure('DATABASE_NOT_FOUND', `database ${database} does not exist on this node`)
    this.#report({ kind: 'refused', requestId, failure: why })
  }

  #setLeadership({ term, epochs }: SetLeadershipCommand): void {
    const leadership = this.#leadership
    assert(term === 0 || leadership.term === 0, 'a term ends before the next one begins')
    leadership.term = 0
    if (term === 0) {
      const why = failure('NOT_LEADER', 'this node lost leadership before the request was executed')
      for (const { writer } of this.#databases.all()) writer.failQueue(why)
    }
    for (const { database, epoch } of epochs) this.#databases.find(database)?.writer.abort(epoch)
    for (const { writer } of this.#databases.all()) {
      assert(!writer.isSpeculative, 'every speculative database gets a new epoch')
    }
    leadership.term = term
    for (const { writer } of this.#databases.all()) writer.run()
  }

  /**
   * Rolls a transaction back. If it still waits in the queue of a writer, it is removed from there.
   */
  #rollback(requestId: number, transaction: number): void {
    const why = failure('ABORTED', 'the transaction was rolled back before it began')
    for (const { writer } of this.#databases.all()) {
      if (writer.withdraw((it) => it.kind === 'begin' && it.transaction === transaction, why)) break
    }
    this.#transactions.rollback(requestId, transaction)
  }

  #cancel(requestId: number): void {
    this.#queries.cancel(requestId)
    this.#exports.cancel(requestId)
    const why = this.#running.signals.isCancelled(requestId)
      ? errorToFailure(cancelled())
      : failure('ABORTED', 'the request was canceled')
    for (const { writer } of this.#databases.all()) if (writer.cancel(requestId, why)) return
  }

  #withdrawStream(stream: number): void {
    const why = failure('UNAVAILABLE', 'the client stream that sent the request was closed')
    for (const { writer } of this.#databases.all())
      writer.failQueue(why, (task) => task.stream === stream)
  }

  #reset(
    why = failure('UNAVAILABLE', "this node's databases are being replaced by a snapshot"),
  ): void {
    this.#databases.reset(why)
    this.#recentCommits.dropEncodings()
    this.#memory.onCheckpoint()
  }

  #endReads(store: PageStore, why: Failure): void {
    this.#threads?.closeStore(store, why)
    this.#snapshots.evictAllOf(store, failureToError(why))
  }

  /**
   * Runs after each task. SQLite shares its memory with the pages, and the bug behind a trap may
   * have changed them. Throws if a page does not match its hash, or the trap has closed the engine.
   */
  #verifyAfterTrap(): void {
    if (this.#engine.traps === this.#verifiedTraps) return
    this.#verifiedTraps = this.#engine.traps
    this.#databases.verify()
  }
}
