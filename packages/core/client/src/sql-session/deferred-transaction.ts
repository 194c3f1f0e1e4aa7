// A plain BEGIN does not say whether its transaction will write. If it began on a snapshot, all but
// one of several transactions that read and then change a row would fail. If it kept the writer, a
// reader that pauses would block all writes. So it takes the writer, and exchanges that for a
// snapshot of the same state if it has only read for a while. In a process that embeds a node, it
// begins on a snapshot if its first statement is that of a known reader
// (docs/reference/pragmas.md#a-plain-begin).

import { type Clock, settlesWithin, type Timer } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import type { Database } from '../api/database.ts'
import type { OpenTransaction } from '../api/transaction.ts'
import { RemoteDatabase } from '../remote-database.ts'
import { InteractiveTransaction } from '../transactions/interactive-transaction.ts'
import { SnapshotTransaction } from '../transactions/snapshot-transaction.ts'
import { PlainBeginHistory } from './plain-begin-history.ts'
import { UndecidedBegin } from './undecided-begin.ts'
import { takeTurn, TURN_WAIT_MS_MAX, type WriterTurn } from './writer-turns.ts'

/** A transaction that has only read gives up the writer this long after it has got it. */
export const READING_HOLD_MS = 500
/** It checks at this interval whether a write of its client waits, and then gives it up earlier. */
export const WRITE_CHECK_MS = 50
/** A BEGIN that may be that of a reader waits at most this long for the writers of its client. */
const READER_WAIT_MS = 100
/** A transaction with more savepoints and settings keeps the writer, since a snapshot needs them all. */
const CONTROLS_MAX = 256

/** A statement that changes no data. */
export interface ReadingStatement<R> {
  readonly sql: string
  /** True for a savepoint or a setting, which a snapshot needs too. */
  readonly isControl: boolean
  readonly run: (tx: OpenTransaction) => Promise<R>
}

export interface DeferredOptions {
  readonly database: Database
  /** Opens a transaction that sees all earlier commits. A read-only one has to keep a log. */
  readonly begin: (readOnly: boolean) => Promise<OpenTransaction>
  readonly clock: Clock
  /** Aborts when the transaction is cancelled. */
  readonly signal: AbortSignal
}

/**
 * The transaction of a plain BEGIN. If it writes after it has read from a snapshot, its reads run
 * again under the writer and must have the same results, so it stays serializable.
 */
export class DeferredTransaction {
  /** The transaction of the driver in which statements run at present. Undefined while it is new. */
  tx: OpenTransaction | undefined
  #state: 'new' | 'reading' | 'snapshot' | 'writing' | 'ended' = 'new'
  #failure: QuorumliteError | undefined
  readonly #options: DeferredOptions
  readonly #turn: WriterTurn
  readonly #history: PlainBeginHistory | undefined
  #undecided: UndecidedBegin | undefined
  /** The text of the first statement that has only read. */
  #firstSql: string | undefined
  #hasWritten = false
  /** If it has begun on a snapshot, how many reads its client had made by then. */
  #readsAtSnapshot: number | undefined
  #timer: Timer | undefined
  readonly #controls: ReadingStatement<unknown>['run'][] = []
  /** Keeps the change to a snapshot from overlapping with a statement. */
  #queue: Promise<unknown> = Promise.resolve()

  /** @throws the errors of BEGIN */
  static async begin(options: DeferredOptions): Promise<DeferredTransaction> {
    const deferred = new DeferredTransaction(options)
    try {
      if (!deferred.#history?.mayDefer() || !(await deferred.#defer())) await deferred.#takeTurn()
      return deferred
    } catch (error) {
      deferred.end()
      throw error
    }
  }

  private constructor(options: DeferredOptions) {
    this.#options = options
    this.#turn = takeTurn(options.database)
    this.#history = PlainBeginHistory.of(options.database)
  }

  get holdsWriter(): boolean {
    return this.#state === 'reading' || this.#state === 'writing'
  }

  /** Why the transaction has ended early, if it has. */
  get ended(): QuorumliteError | undefined {
    return this.#failure ?? this.tx?.ended
  }

  /** Runs a statement that changes no data. */
  read<R>({ sql, isControl, run }: ReadingStatement<R>): Promise<R> {
    return this.inspect(sql, async (tx) => {
      const result = await run(tx)
      if (isControl && this.#state === 'reading' && this.#controls.push(run) > CONTROLS_MAX)
        this.#state = 'writing'
      return result
    })
  }

  /** Runs `work`, which writes nothing, for the statement with this text. */
  inspect<R>(sql: string, work: (tx: OpenTransaction) => Promise<R>): Promise<R> {
    this.#firstSql ??= sql
    return this.#enqueue(async () => {
      if (this.#state === 'new') await this.#decide(this.#history!.isReader(sql))
      return work(this.tx!)
    })
  }

  /**
   * Makes the transaction hold the writer until its end.
   *
   * @throws QuorumliteError TRANSACTION_CONFLICT, which ends it; the errors of BEGIN
   */
  takeWriter(): Promise<void> {
    if (this.#state === 'writing' && this.#hasWritten) return Promise.resolve()
    this.#hasWritten = true
    this.#timer?.cancel()
    if (this.#firstSql) this.#history?.onWrite(this.#firstSql)
    return this.#enqueue(async () => {
      if (this.#state === 'new') await this.#decide(false)
      this.#timer?.cancel()
      if (this.#undecided?.isExposed)
        throw (this.#failure = conflict('its client has read them outside of the transaction'))
      if (this.#state === 'snapshot') await this.#leaveSnapshot()
      if (this.#state !== 'ended') this.#state = 'writing'
    }).finally(this.#turn.end)
  }

  /** Resolves when `tx` no longer changes, so that the caller can commit it. */
  settle(): Promise<void> {
    if (this.#firstSql && !this.#hasWritten) this.#history?.onCommit(this.#firstSql)
    this.#timer?.cancel()
    this.#undecided?.end()
    this.#turn.end()
    return this.#enqueue(() => Promise.resolve(this.#timer?.cancel()))
  }

  /** Stops all changes of `tx`. The caller rolls it back. */
  end(): void {
    this.#undecided?.end()
    this.#timer?.cancel()
    this.#turn.end()
    this.#state = 'ended'
  }

  /** Leaves the choice of the writer or a snapshot to the first statement. False if that is unwise. */
  async #defer(): Promise<boolean> {
    const { database, clock, signal } = this.#options
    const { transactions } = RemoteDatabase.contextOf(database)!
    const admitted = (): Promise<unknown> | undefined => transactions.whenAdmitted(database.name)
    const earlier = this.#turn.reached?.then(admitted) ?? admitted()
    const hasTurn = !earlier || (await settlesWithin(clock, READER_WAIT_MS, earlier, signal))
    if (this.#history!.hasPaused || signal.aborted) return false
    this.#undecided = new UndecidedBegin(
      transactions.holders,
      database.name,
      clock,
      hasTurn,
      () => {
        this.#history!.onPause()
        // The error is left to the first statement.
        this.#enqueue(() => this.#decide(false)).catch(() => undefined)
      },
    )
    return true
  }

  async #decide(isReader: boolean): Promise<void> {
    if (this.#state !== 'new') return
    const undecided = this.#undecided!
    if (!undecided.hasPaused) undecided.end()
    try {
      if (!isReader) return await this.#takeTurn()
      this.#turn.end()
      this.#use(await this.#options.begin(true), 'snapshot')
      this.#readsAtSnapshot = this.#readCount
    } catch (error) {
      throw (this.#failure = error as QuorumliteError)
    } finally {
      undecided.end()
    }
  }

  async #takeTurn(): Promise<void> {
    const { clock, signal, begin } = this.#options
    const { reached } = this.#turn
    if (reached) await settlesWithin(clock, TURN_WAIT_MS_MAX, reached, signal)
    this.#use(await begin(false), 'reading')
    if (this.#state === 'reading') this.#checkLater(WRITE_CHECK_MS)
  }

  #use(tx: OpenTransaction, state: 'reading' | 'snapshot'): void {
    if (this.#state === 'ended') return void tx.rollback().catch(() => undefined)
    this.tx = tx
    this.#state = state
  }

  /**
   * The turn lasts for all of READING_HOLD_MS even if the writer is given up earlier. So the next
   * plain BEGIN cannot change a row that this one has read, and is about to write.
   */
  #checkLater(heldMs: number): void {
    this.#timer = this.#options.clock.setTimer(WRITE_CHECK_MS, () => {
      const isOver = heldMs >= READING_HOLD_MS
      // If no snapshot can be opened, the transaction keeps the writer.
      if (isOver || this.#turn.isWriteWaiting())
        this.#enqueue(() => this.#giveUpWriter()).catch(() => undefined)
      if (isOver) this.#turn.end()
      else this.#checkLater(heldMs + WRITE_CHECK_MS)
    })
  }

  async #giveUpWriter(): Promise<void> {
    const writer = this.tx!
    if (this.#state !== 'reading' || writer.ended) return
    await this.#replace(await this.#options.begin(true), async (snapshot) => {
      for (const run of this.#controls) await run(snapshot)
      if (writer.ended) throw writer.ended
      // The leader confirms this rollback only if the transaction still held the writer. Nothing was
      // committed since its BEGIN then, so the snapshot has the state that it has read so far.
      await writer.rollback().catch((error: QuorumliteError) => {
        throw (this.#failure = error)
      })
      asOwn(snapshot).log = asOwn(writer).log
    })
    if (this.#state === 'reading') this.#state = 'snapshot'
  }

  async #leaveSnapshot(): Promise<void> {
    const { statements } = asOwn(this.tx!).log
    if (!statements) throw (this.#failure = conflict('it has read too much to check that'))
    await this.#replace(await this.#options.begin(false), async (writer) => {
      const isSame = await asOwn(writer)
        .repeat(statements)
        .catch((error: QuorumliteError) => Promise.reject((this.#failure = error)))
      if (!isSame) throw (this.#failure = conflict('one of its queries has another result now'))
      if (await this.#hasOutdatedReads())
        throw (this.#failure = conflict('its client has read outside of the transaction'))
    })
  }

  /**
   * What the client has read beside the snapshot cannot run again. If it has read anything, the
   * database has to be unchanged, as SQLite demands in any case. The caller holds the writer.
   */
  async #hasOutdatedReads(): Promise<boolean> {
    if ((this.#readsAtSnapshot ?? this.#readCount) === this.#readCount) return false
    await using current = await this.#options.begin(true)
    const [then, now] = [asOwn(this.tx!).start, asOwn(current).start]
    const areLocal = then instanceof SnapshotTransaction && now instanceof SnapshotTransaction
    return !areLocal || !then.hasVersionOf(now)
  }

  get #readCount(): number {
    return RemoteDatabase.contextOf(this.#options.database)?.transactions.holders.readCount ?? 0
  }

  /** Continues in `next` if `prepare` succeeds. The transaction that is not used is rolled back. */
  async #replace(
    next: OpenTransaction,
    prepare: (next: OpenTransaction) => Promise<void>,
  ): Promise<void> {
    let unused = next
    try {
      await prepare(next)
      if (this.#state !== 'ended') [unused, this.tx] = [this.tx!, next]
    } finally {
      unused.rollback().catch(() => undefined)
    }
  }

  #enqueue<R>(work: () => Promise<R>): Promise<R> {
    const result = this.#queue.then(() => (this.#failure ? Promise.reject(this.#failure) : work()))
    this.#queue = result.then(ignore, ignore)
    return result
  }
}

function ignore(): void {}

function asOwn(tx: OpenTransaction): InteractiveTransaction {
  if (tx instanceof InteractiveTransaction) return tx
  throw new QuorumliteError('INVALID_ARGUMENT', 'the transaction is not one of the driver')
}

function conflict(why: string): QuorumliteError {
  const message = `the transaction was rolled back: it only read at first, so others could change its data, and ${why}`
  const hint = 'Run it again. With BEGIN IMMEDIATE, it holds the writer from the start.'
  return new QuorumliteError('TRANSACTION_CONFLICT', message, { hint })
}
