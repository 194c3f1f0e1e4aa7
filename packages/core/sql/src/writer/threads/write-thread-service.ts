import type { Clock, Port } from '@quorumlite/runtime'
import {
  ClosedError,
  PageStoreError,
  ScratchError,
  type Overlay,
  type OverlayFile,
  type OverlayOptions,
  type ReaderEngine,
  type ReaderStore,
  type RunObserver,
} from '@quorumlite/sqlite'
import {
  databaseFull,
  errorToFailure,
  failureToError,
  PAGE_BYTES,
  QuorumliteError,
  type Failure,
  type NodeLimits,
  type Statement,
  type StatementBatch,
} from '@quorumlite/wire'
import { adoptCaptureState, readCaptureState } from '../../capture/capture-state.ts'
import { failure, toStatementFailure, type CapacityErrors } from '../../execution/errors.ts'
import { carryCatalog } from '../../execution/carry-catalog.ts'
import { skippingTo } from '../../execution/key-ranges.ts'
import { TransactionFootprint } from '../../execution/transaction-footprint.ts'
import { RequestTimer } from '../../execution/request-timer.ts'
import { encodeDone, ResultBudget, transferable } from '../../execution/result-encoding.ts'
import { RunningRequest } from '../../execution/running-request.ts'
import { threadOfReader, ThreadSignals } from '../../execution/thread-signals.ts'
import { repairComputedIndexes } from '../../import/computed-indexes.ts'
import { checkContent, requireEmpty } from '../../import/content-check.ts'
import { adoptLeases, readLeases } from '../carried-leases.ts'
import { requoteStrings } from '../../import/double-quoted-strings.ts'
import { convertLibsqlIndexes } from '../../import/libsql-vector-indexes.ts'
import { checkSize, countPages } from '../../import/sqlite-file.ts'
import type { UploadedFile } from '../../protocol/request-messages.ts'
import {
  executeBatch,
  failedOutcome,
  isVacuum,
  needsJournal,
  type WriteOutcome,
} from '../batch-execution.ts'
import type { ReadBefore } from '../migration-foreign-keys.ts'
import { OnlineTransaction } from '../online/online-transaction.ts'
import { OnlineWrite } from '../online/online-write.ts'
import type { WriteOptions } from '../online/plan/rehearsal.ts'
import type { StepOutcome } from '../step-outcome.ts'
import { TransactionStatements } from '../transactions/transaction-statements.ts'
import { openChangedFile } from './changed-file.ts'
import { scratchError } from './scratch-disk-types.ts'
import type { ScratchSpace } from './scratch-space.ts'
import type {
  Concluded,
  DraftRound,
  LongWriteSetup,
  WriteThreadAnswer,
  WriteThreadAnswers,
  WriteThreadCommand,
  WriteThreadReport,
} from '../write-thread-messages.ts'

export interface WriteThreadServiceOptions {
  readonly port: Port<WriteThreadReport, WriteThreadCommand>
  /** The engine of this thread, which must create its scratch files through `scratch`. */
  readonly engine: ReaderEngine
  readonly scratch: ScratchSpace
  readonly clock: Clock
  readonly limits: NodeLimits
  /** The number that `attachReader` returned. */
  readonly reader: number
  /** The buffer of the `ThreadSignals` of the node. */
  readonly signals: SharedArrayBuffer
}

/**
 * In effect no limit: temporary tables are in scratch files here, so `ScratchSpace` limits them.
 */
const TEMPORARY_BYTES_MAX = 2 ** 31 * PAGE_BYTES
/**
 * This much memory is enough for the caches and sorts of any maintenance. A thread that has grown
 * beyond it is not used again, because its memory never shrinks.
 */
const WORKING_MEMORY_BYTES = 128 * 1024 * 1024
/**
 * SQLite's page cache gets this share of the thread's memory, and so does each sort. An index that
 * does not fit costs a read and a write of the scratch file for most rows that change.
 */
const CACHE_RATIO = 1 / 16
const DEFAULT_CACHE_BYTES = 16 * 1024 * 1024
const UNOBSERVED: RunObserver = { begin: () => undefined, end() {} }

type Command<Kind> = Extract<WriteThreadCommand, { kind: Kind }>

/**
 * Runs one write at a time in a write thread, with the code of the SQL worker, on an overlay of its
 * database.
 */
export class WriteThreadService implements CapacityErrors {
  readonly #options: WriteThreadServiceOptions
  readonly #running: RunningRequest
  readonly #cacheBytes: number | undefined
  #setup: LongWriteSetup | undefined
  #store: ReaderStore | undefined
  #overlay: Overlay | undefined
  /**
   * The open interactive transaction. It is unset when a statement has ended it, so that commands
   * that were sent meanwhile do not run.
   */
  #transaction: TransactionStatements | undefined
  /** What the write has read and written, if keys are reserved. */
  #footprint: TransactionFootprint | undefined
  /** Set once the write is planned, so that other writes can continue beside it. */
  #online: OnlineWrite | undefined
  #onlineTransaction: OnlineTransaction | undefined
  /** The batch or the statement that is planned, and waits for its locks. */
  #batch: StatementBatch | undefined
  #statement: Statement | undefined
  #draft: ReaderStore | undefined
  /** The outcome of an online write before it has caught up. */
  #built: WriteOutcome | undefined

  constructor(options: WriteThreadServiceOptions) {
    const { port, engine, clock, limits, reader, signals } = options
    const report = (message: WriteThreadReport): void => port.post(message)
    const thread = threadOfReader(reader)
    const running = new RunningRequest({
      signals: new ThreadSignals(signals),
      thread,
      clock,
      limits,
      report,
    })
    this.#options = options
    this.#running = running
    const showWork = (scanPercent: number = 0): void =>
      running.signals.setWorkDone(thread, options.scratch.bytesWritten, scanPercent)
    engine.setOnPoll(() => {
      showWork(this.#overlay?.scanPercent)
      return running.isCancelled
    })
    engine.setMayReadDeleted(() => running.mayReadDeleted)
    const workingBytes = Math.min(WORKING_MEMORY_BYTES, limits.memoryBytesMax / 2)
    const memoryBytes = Math.max(limits.readerMemoryBytesMax, Math.floor(workingBytes))
    engine.setMemoryLimit(memoryBytes)
    const cacheBytes = memoryBytes * CACHE_RATIO
    this.#cacheBytes = cacheBytes > DEFAULT_CACHE_BYTES ? cacheBytes : undefined
    running.statements.observe(engine)
    port.onBatch((batch) => {
      for (const command of batch) {
        const answer = this.#handle(command)
        showWork()
        running.end()
        running.reportTimes()
        port.post({ kind: 'answer', answer }, transferOf(answer))
      }
    })
  }

  fullError(): QuorumliteError {
    const { name, pagesMax } = this.#setup!
    const overlay = this.#overlay
    if (overlay?.scratchFailure !== undefined) return scratchError(overlay.scratchFailure)
    return databaseFull(name, overlay?.changes.pageCount ?? pagesMax, pagesMax)
  }

  noMemoryError(): undefined {
    return undefined
  }

  #handle(command: WriteThreadCommand): WriteThreadAnswer {
    if (command.kind === 'end') return this.#end()
    if (command.kind === 'note') {
      this.#online?.note(command.keys)
      return {}
    }
    const { limits, scratch } = this.#options
    if ('setup' in command) {
      this.#setup = command.setup
      this.#footprint = command.setup.freeKeys.length > 0 ? new TransactionFootprint() : undefined
      scratch.begin(command.setup)
    }
    const { owner } = this.#setup!
    this.#running.begin(command.requestId, owner.database, owner)
    const executes = 'setup' in command && command.kind !== 'plan'
    if (executes || command.kind === 'step' || command.kind === 'commit') {
      const count = ('batch' in command ? command.batch : this.#batch)?.statements.length ?? 0
      const thread = threadOfReader(this.#options.reader)
      this.#running.signals.beginProgress(thread, command.requestId, count)
    }
    switch (command.kind) {
      case 'execute': {
        this.#endOnline()
        const failure = this.#attempt(() => this.#openFor(command.batch))
        return failure ? { outcome: failedOutcome(failure) } : this.#execute(command, command.batch)
      }
      case 'plan': {
        const batch = (this.#batch = command.batch)
        let locks: WriteThreadAnswers['plan']['locks']
        this.#rehearse(() => {
          const online = this.#beginOnline(batch)
          online.planBatch(batch, command.online)
          locks = online.locks
        })
        return { locks }
      }
      case 'open': {
        const online = this.#online!
        const gap = this.#attempt(() => {
          online.rebase()
          online.postponeFeed(this.#openFor(this.#batch!).connection)
        })
        return { gap }
      }
      case 'build':
        return this.#execute(command, this.#batch!)
      case 'catchUp':
        return this.#catchUp(command)
      case 'finish': {
        const failure = this.#attempt(() => this.#online!.writeFeed(this.#overlay!.connection))
        if (failure) return { outcome: failedOutcome(failure) }
        const { outcome, changes } = this.#conclude(this.#built!)
        return { outcome: outcome.failed ? outcome : this.#built!, changes }
      }
      case 'check': {
        const failure = this.#attempt(() => this.#check(command.setup, command.file))
        return failure ? { failure } : {}
      }
      case 'import': {
        const failure = this.#attempt(() => this.#import(command.setup, command.file))
        const done = { result: encodeDone(), failed: false }
        return this.#conclude(failure ? failedOutcome(failure) : done, true)
      }
      case 'begin': {
        const failure = this.#attempt(() => {
          const { connection } = this.#open(command.setup, {
            hasJournal: true,
            cacheBytes: this.#cacheBytes,
          })
          const { seenTables } = command.setup
          const rules = { temporaryBytesMax: TEMPORARY_BYTES_MAX, capacity: this, seenTables }
          this.#transaction = new TransactionStatements(connection, this.#running, rules)
        })
        const { online } = command
        const begin = (): OnlineWrite | undefined =>
          this.#attempt(() => this.#beginOnline({})) ? undefined : this.#online
        this.#onlineTransaction = online && new OnlineTransaction(begin, online.mayReplay)
        return failure ? { failure } : {}
      }
      case 'step': {
        const statement = (this.#statement = command.statement)
        let needed: ReturnType<OnlineTransaction['plan']>
        const failure =
          this.#transaction &&
          this.#rehearse(() => (needed = this.#onlineTransaction?.plan(statement)))
        if (failure) {
          this.#transaction = undefined
          return { failure, endsTransaction: true }
        }
        if (needed) this.#online!.postponeFeed(this.#overlay!.connection)
        return needed ?? this.#step(command)
      }
      case 'resume':
        return this.#step(command)
      case 'commit':
        return this.#conclude(this.#transaction?.commit() ?? failedOutcome(ENDED))
      case 'encode': {
        let pages: Uint8Array | undefined
        const failure = this.#attempt(() => {
          pages = this.#overlay!.encodeNext(limits.fragmentBytesMax, command.onBlank)
        })
        return failure ? { failure } : { pages }
      }
    }
  }

  #execute(command: Command<'execute' | 'build'>, batch: StatementBatch): Concluded {
    const { signals } = this.#running
    const thread = threadOfReader(this.#options.reader)
    const rules = {
      budget: this.#budgetFor(command, batch.statements[0]),
      temporaryBytesMax: TEMPORARY_BYTES_MAX,
      timer: this.#startTimer(),
      readBefore: this.#readBefore,
      running: this.#running,
      capacity: this,
      seenTables: this.#setup!.seenTables,
      isInThread: true,
      onStatement: (index: number) => signals.setStatementIndex(thread, index),
      onCheck: () => signals.setPhase(command.requestId, 'checking'),
    }
    const { connection } = this.#overlay!
    return this.#conclude(this.#run(() => executeBatch(connection, batch, rules)))
  }

  #step(command: Command<'step' | 'resume'>): StepOutcome {
    const statement = this.#statement!
    const budget = this.#budgetFor(command, statement)
    const outcome = this.#run(() => this.#transaction?.step(statement, budget, this.#startTimer()))
    if (!outcome || ('failure' in outcome && outcome.endsTransaction)) this.#transaction = undefined
    else this.#onlineTransaction?.settle(statement, 'failure' in outcome)
    return outcome ?? { failure: ENDED, endsTransaction: true }
  }

  #catchUp({ version, draft }: Command<'catchUp'>): WriteThreadAnswers['catchUp'] {
    const online = this.#online!
    const gap = this.#rehearse(() => {
      online.useVersion(version)
      if (draft) this.#openDraft(draft)
      const { connection } = this.#overlay!
      online.catchUp(connection, draft !== undefined)
      if (draft?.isLast) online.writeFeed(connection)
      if (this.#isOverlayBroken) throw this.fullError()
    })
    if (gap) return { gap }
    const { changes } = this.#overlay!
    const built = this.#built
    const outcome =
      built && draft?.isLast
        ? { ...built, result: online.correct(built.result), written: { tables: undefined } }
        : { result: encodeDone(), failed: false }
    return { outcome, changes: changes.pages > 0 ? changes : undefined }
  }

  #openDraft({ store }: DraftRound): void {
    this.#overlay?.[Symbol.dispose]()
    this.#overlay = undefined
    this.#draft ??= this.#options.engine.open(store)
    const { pagesMax } = this.#setup!
    const options = { pagesMax, hasJournal: true, cacheBytes: this.#cacheBytes }
    this.#overlay = this.#draft.beginOverlay(options)
  }

  #beginOnline(options: WriteOptions): OnlineWrite {
    const { engine } = this.#options
    const { store, timeLimit } = this.#setup!
    engine.setTimeLimit(timeLimit.ms, timeLimit.name)
    this.#store ??= engine.open(store)
    return (this.#online = new OnlineWrite(engine, this.#store, options))
  }

  #endOnline(): void {
    this.#online?.[Symbol.dispose]()
    this.#online = this.#onlineTransaction = this.#batch = this.#statement = this.#built = undefined
  }

  readonly #readBefore: ReadBefore = (read) => {
    if (this.#online) return read(this.#online.base)
    using reader = this.#store!.connect({ profile: 'reader' })
    return read(reader)
  }

  #startTimer(): RequestTimer {
    return new RequestTimer(this.#options.clock, this.#running, this.#setup!.timeLimit)
  }

  #budgetFor(
    { refusal }: { refusal?: Failure | undefined },
    first: Statement | undefined,
  ): ResultBudget {
    const { resultBytesMax } = this.#options.limits
    return new ResultBudget(resultBytesMax, first?.rowsBytesMax, refusal && failureToError(refusal))
  }

  /** Runs statements of the client. */
  #run<T>(run: () => T): T {
    const { engine, clock } = this.#options
    const recorded = (): T => (this.#footprint ? this.#footprint.record(engine, run) : run())
    return this.#online && !engine.closed
      ? this.#online.run(() => clock.wallMs(), recorded)
      : recorded()
  }

  /** As `#attempt`, for work that repeats the client's statements. They count only once in the statistics. */
  #rehearse(work: () => unknown): Failure | undefined {
    const { engine } = this.#options
    engine.observeRuns(UNOBSERVED)
    const failure = this.#attempt(work)
    this.#running.statements.observe(engine)
    return failure
  }

  #openFor(batch: StatementBatch): Overlay {
    // VACUUM reads and writes each page once, and so gains nothing from a larger cache.
    const cacheBytes = isVacuum(batch) ? undefined : this.#cacheBytes
    return this.#open(this.#setup!, { hasJournal: needsJournal(batch), cacheBytes })
  }

  #open(setup: LongWriteSetup, options: Omit<OverlayOptions, 'pagesMax'>): Overlay {
    const { store, pagesMax, timeLimit } = setup
    const { engine } = this.#options
    engine.setTimeLimit(timeLimit.ms, timeLimit.name)
    this.#store ??= engine.open(store)
    const profile = options.file?.use === 'query' ? 'reader' : 'writer'
    this.#overlay = this.#store.beginOverlay({ ...options, pagesMax, profile })
    this.#overlay.connection.keySource = skippingTo(setup.freeKeys)
    return this.#overlay
  }

  #openFile(setup: LongWriteSetup, file: UploadedFile, use: OverlayFile['use']): Overlay {
    const { scratch } = this.#options
    const read = (into: Uint8Array, offset: number): void => {
      scratch.disk.readUpload(file.id, into, offset)
      Atomics.add(file.pagesRead, 0, 1)
    }
    const first = new Uint8Array(Math.min(file.bytes, PAGE_BYTES))
    try {
      read(first, 0)
    } catch (cause) {
      throw scratchError(cause)
    }
    const pageCount = countPages(first, file.bytes)
    checkSize(pageCount, setup.pagesMax)
    const content = openChangedFile(read, () => scratch.create())
    return this.#open(setup, { hasJournal: true, file: { content, pageCount, use } })
  }

  #import(setup: LongWriteSetup, file: UploadedFile): void {
    const { engine } = this.#options
    engine.setTimeLimit(setup.timeLimit.ms, setup.timeLimit.name)
    this.#store = engine.open(setup.store)
    using replaced = this.#store.connect({ profile: 'reader' })
    if (file.ifEmpty) requireEmpty(replaced)
    const state = readCaptureState(replaced)
    const leases = readLeases(replaced)
    const adoptCatalog = carryCatalog(replaced)
    const { connection } = this.#openFile(setup, file, 'encode')
    convertLibsqlIndexes(connection)
    requoteStrings(connection)
    repairComputedIndexes(connection)
    adoptLeases(connection, leases)
    adoptCatalog(connection, () => adoptCaptureState(connection, state))
  }

  #check(setup: LongWriteSetup, file: UploadedFile): void {
    const { engine, clock, limits } = this.#options
    const overlay = this.#openFile(setup, file, 'query')
    try {
      checkContent(engine, overlay.connection, clock, {
        total: setup.timeLimit,
        importCompileMs: limits.importCompileMs,
      })
    } catch (error) {
      // If the disk has failed, that is reported, instead of blaming the uploaded file.
      throw overlay.scratchFailure === undefined ? error : scratchError(overlay.scratchFailure)
    }
  }

  /**
   * Runs work that is not a statement of the client, and returns its failure, if any. One possible
   * cause is that the database was dropped meanwhile.
   */
  #attempt(work: () => unknown): Failure | undefined {
    try {
      work()
      return undefined
    } catch (cause) {
      if (cause instanceof ScratchError) return errorToFailure(scratchError(cause.cause))
      const isGone = cause instanceof ClosedError && cause.reason === 'disposed'
      if (isGone || cause instanceof PageStoreError) return failure('UNAVAILABLE', cause.message)
      return toStatementFailure(cause, { capacity: this })
    }
  }

  #conclude(outcome: WriteOutcome, isLoad: boolean = false): Concluded {
    if (outcome.failed) return { outcome }
    const { changes } = this.#overlay!
    if (this.#isOverlayBroken) return { outcome: failedOutcome(errorToFailure(this.fullError())) }
    const written = isLoad
      ? { tables: undefined }
      : {
          tables: this.#overlay!.connection.takeWrittenTables(),
          footprint: this.#footprint?.join(),
        }
    // The result's buffer is transferred.
    if (this.#online) this.#built ??= { ...outcome, written, result: outcome.result.slice() }
    return { outcome: { ...outcome, written }, changes: changes.pages > 0 ? changes : undefined }
  }

  /** The overlay is checked even after a success, because SQLite ignores some file errors. */
  get #isOverlayBroken(): boolean {
    const { scratchFailure, exceeded } = this.#overlay!
    return scratchFailure !== undefined || exceeded !== undefined
  }

  #end(): WriteThreadAnswer {
    const { engine } = this.#options
    this.#overlay?.[Symbol.dispose]()
    this.#endOnline()
    this.#store?.[Symbol.dispose]()
    this.#draft?.[Symbol.dispose]()
    this.#overlay = this.#store = this.#draft = this.#transaction = this.#footprint = undefined
    const isSound = !engine.closed && engine.traps === 0
    return { isReusable: isSound && engine.memoryUsage().memoryBytes <= WORKING_MEMORY_BYTES }
  }
}

const ENDED = failure('TRANSACTION_LOST', 'the transaction is no longer open')

function transferOf(answer: WriteThreadAnswer): ArrayBuffer[] {
  if ('outcome' in answer) return transferable(answer.outcome.result)
  if ('result' in answer) return transferable(answer.result)
  return 'pages' in answer && answer.pages ? transferable(answer.pages) : []
}
