// A plain BEGIN does not say whether its transaction will write. If it began on a snapshot, all but
// one of several transactions that read and then change a row would fail. If it kept the writer, a
// reader that pauses would block all writes. So it takes the writer, and exchanges that for a
// snapshot of the same state if it has only read for a while (docs/reference/pragmas.md#a-plain-begin).

import type { Clock, Timer } from '@quorumlite/runtime'
import { QuorumliteError, type SqlParameters } from '@quorumlite/wire'
import { createHash } from 'node:crypto'
import { isUint8Array } from 'node:util/types'
import type { OpenTransaction } from '../api/transaction.ts'
import type { WriterTurn } from './writer-turns.ts'

/** A transaction that has only read gives up the writer this long after it has got it. */
export const READING_HOLD_MS = 500
/** It checks at this interval whether a write of its client waits, and then gives it up earlier. */
export const WRITE_CHECK_MS = 50
/** The limit on the size of the recorded statements and their parameters. */
const RECORDED_BYTES_MAX = 128 * 1024
const STATEMENT_BYTES = 256
/** Hashing more rows than this would block the thread for too long. */
const RECORDED_ROWS_MAX = 10_000

/** A statement that changes no data. */
export interface ReadingStatement<R> {
  readonly sql: string
  readonly params: SqlParameters | undefined
  /** True for a savepoint or a setting, which a snapshot needs too. */
  readonly isControl: boolean
  readonly run: (tx: OpenTransaction) => Promise<R>
}

interface HasRows {
  readonly rows: readonly unknown[]
}

interface Recorded {
  readonly run: (tx: OpenTransaction) => Promise<HasRows>
  readonly isControl: boolean
  /** The hash of the rows, or the message of the error. */
  readonly outcome: string
}

/**
 * The transaction of a plain BEGIN. If it writes after it has given up the writer, its reads run
 * again under the writer and must have the same results, so it stays serializable.
 */
export class DeferredTransaction {
  #tx: OpenTransaction
  #state: 'reading' | 'snapshot' | 'writing' | 'ended' = 'reading'
  #failure: QuorumliteError | undefined
  readonly #begin: (readOnly: boolean) => Promise<OpenTransaction>
  readonly #turn: WriterTurn
  readonly #clock: Clock
  #timer: Timer
  readonly #recorded: Recorded[] = []
  #recordedBytes = 0
  /** False if a read was too large to be recorded. */
  #isRepeatable = true
  /** Keeps the change to a snapshot from overlapping with a statement. */
  #queue: Promise<unknown> = Promise.resolve()

  /** `tx` holds the writer. `begin` opens another transaction, which sees all earlier commits. */
  constructor(
    tx: OpenTransaction,
    begin: (readOnly: boolean) => Promise<OpenTransaction>,
    turn: WriterTurn,
    clock: Clock,
  ) {
    this.#tx = tx
    this.#begin = begin
    this.#turn = turn
    this.#clock = clock
    this.#timer = this.#checkLater(WRITE_CHECK_MS)
  }

  /** The transaction of the driver in which statements run at present. */
  get tx(): OpenTransaction {
    return this.#tx
  }

  get isOnSnapshot(): boolean {
    return this.#state === 'snapshot'
  }

  /** Why the transaction has ended early, if it has. */
  get ended(): QuorumliteError | undefined {
    return this.#failure ?? this.#tx.ended
  }

  /** Runs a statement that changes no data, and records its outcome. */
  read<R extends HasRows>(statement: ReadingStatement<R>): Promise<R> {
    return this.inspect(async (tx) => {
      if (this.#state === 'writing') return statement.run(tx)
      try {
        const result = await statement.run(tx)
        if (result.rows.length > RECORDED_ROWS_MAX) this.#isRepeatable = false
        this.#record(statement, () => hashRows(result))
        return result
      } catch (error) {
        if (!statement.isControl) this.#record(statement, () => messageOf(error))
        throw error
      }
    })
  }

  /** Runs `work`, which reads no rows, in the present transaction of the driver. */
  inspect<R>(work: (tx: OpenTransaction) => Promise<R>): Promise<R> {
    return this.#enqueue(() => (this.#failure ? Promise.reject(this.#failure) : work(this.#tx)))
  }

  /**
   * Makes the transaction hold the writer until its end.
   *
   * @throws QuorumliteError TRANSACTION_CONFLICT, which ends it; the errors of BEGIN, which do not
   */
  takeWriter(): Promise<void> {
    this.#timer.cancel()
    return this.inspect(async () => {
      if (this.#state === 'snapshot') await this.#leaveSnapshot()
      if (this.#state !== 'ended') this.#state = 'writing'
      this.#recorded.length = 0
    }).finally(this.#turn.end)
  }

  /** Resolves when `tx` no longer changes, so that the caller can commit it. */
  settle(): Promise<void> {
    this.#timer.cancel()
    this.#turn.end()
    return this.inspect(() => Promise.resolve())
  }

  /** Stops all changes of `tx`. The caller rolls it back. */
  end(): void {
    this.#timer.cancel()
    this.#turn.end()
    this.#state = 'ended'
  }

  /**
   * The turn lasts for all of READING_HOLD_MS even if the writer is given up earlier. So the next
   * plain BEGIN cannot change a row that this one has read, and is about to write.
   */
  #checkLater(heldMs: number): Timer {
    return this.#clock.setTimer(WRITE_CHECK_MS, () => {
      const isOver = heldMs >= READING_HOLD_MS
      // If no snapshot can be opened, the transaction keeps the writer.
      if (isOver || this.#turn.isWriteWaiting())
        this.#enqueue(() => this.#giveUpWriter()).catch(() => undefined)
      if (isOver) this.#turn.end()
      else this.#timer = this.#checkLater(heldMs + WRITE_CHECK_MS)
    })
  }

  async #giveUpWriter(): Promise<void> {
    const writer = this.#tx
    if (this.#state !== 'reading' || writer.ended) return
    await this.#replace(await this.#begin(true), async (snapshot) => {
      for (const { run, isControl } of this.#recorded) if (isControl) await run(snapshot)
      if (writer.ended) throw writer.ended
      // The leader confirms this rollback only if the transaction still held the writer. Nothing was
      // committed since its BEGIN then, so the snapshot has the state that it has read so far.
      await writer.rollback().catch((error: QuorumliteError) => {
        throw (this.#failure = error)
      })
    })
    if (this.#state === 'reading') this.#state = 'snapshot'
  }

  async #leaveSnapshot(): Promise<void> {
    if (!this.#isRepeatable) throw (this.#failure = conflict('it has read too much to check that'))
    await this.#replace(await this.#begin(false), async (writer) => {
      for (const { run, outcome } of this.#recorded) {
        if ((await run(writer).then(hashRows, messageOf)) === outcome) continue
        throw (this.#failure =
          writer.ended ?? conflict('one of its queries has another result now'))
      }
    })
  }

  /** Continues in `next` if `prepare` succeeds. The transaction that is not used is rolled back. */
  async #replace(
    next: OpenTransaction,
    prepare: (next: OpenTransaction) => Promise<void>,
  ): Promise<void> {
    let unused = next
    try {
      await prepare(next)
      if (this.#state !== 'ended') [unused, this.#tx] = [this.#tx, next]
    } finally {
      unused.rollback().catch(() => undefined)
    }
  }

  #record({ sql, params, isControl, run }: ReadingStatement<HasRows>, outcome: () => string): void {
    this.#recordedBytes += STATEMENT_BYTES + sql.length
    for (const value of Object.values(params ?? [])) this.#recordedBytes += sizeOf(value)
    if (this.#recordedBytes > RECORDED_BYTES_MAX) this.#isRepeatable = false
    if (this.#isRepeatable) this.#recorded.push({ run, isControl, outcome: outcome() })
    // A snapshot would lack this savepoint or setting, so the transaction keeps the writer.
    else if (isControl && this.#state === 'reading') this.#state = 'writing'
  }

  #enqueue<R>(work: () => Promise<R>): Promise<R> {
    const result = this.#queue.then(work)
    this.#queue = result.then(
      () => undefined,
      () => undefined,
    )
    return result
  }
}

function sizeOf(value: unknown): number {
  return 8 + (typeof value === 'string' || isUint8Array(value) ? value.length : 0)
}

function hashRows({ rows }: HasRows): string {
  const hash = createHash('sha256')
  for (const row of rows) {
    let text = '\n'
    for (const value of Object.values(row as object) as unknown[]) {
      text += `${typeof value} ${sizeOf(value)} `
      if (isUint8Array(value)) hash.update(`${text}blob`).update(value)
      text = isUint8Array(value) ? '' : `${text}${String(value)},`
    }
    hash.update(text)
  }
  return hash.digest('base64')
}

function messageOf(error: unknown): string {
  return (error as Error).message
}

function conflict(why: string): QuorumliteError {
  const message = `the transaction was rolled back: it only read at first, so others could change its data, and ${why}`
  const hint = 'Run it again. With BEGIN IMMEDIATE, it holds the writer from the start.'
  return new QuorumliteError('TRANSACTION_CONFLICT', message, { hint })
}
