// A plain BEGIN that waits for its first statement holds no writer yet. But its application may read
// through another connection meanwhile, and rely on the transaction to keep those rows unchanged. A
// read cannot be traced to a transaction. So all reads of the client wait for that first statement,
// which normally follows at once. If it does not, the transaction may be waiting for one of them.

import { type Clock, type Timer, withResolvers } from '@quorumlite/runtime'
import type { WriterHolder, WriterHolders } from '../transactions/writer-holders.ts'

/** A transaction without a first statement after this time has paused, and takes the writer. */
const FIRST_STATEMENT_MS = 5
/** Reads wait at most this long for that writer, whose holder may be waiting for one of them. */
const PAUSE_DELAY_MS_MAX = 1_000

export class UndecidedBegin implements WriterHolder {
  readonly isRunning = false
  readonly isLost = false
  /** Whether a read has run although the transaction had paused, and had no writer yet. */
  isExposed = false
  readonly #clock: Clock
  #timer: Timer
  readonly #remove: () => void
  readonly #holders: WriterHolders
  readonly #database: string
  #gate: ReturnType<typeof withResolvers<void>> | undefined
  #hasPaused = false
  /** Whether a transaction of the client may be waiting for a read, and this one for its writer. */
  #mustNotDelay = false

  /** `onPause` has to take the writer, and then call `end`. `hasTurn` says that no other one does. */
  constructor(
    holders: WriterHolders,
    database: string,
    clock: Clock,
    hasTurn: boolean,
    onPause: () => void,
  ) {
    this.#clock = clock
    this.#holders = holders
    this.#database = database
    this.#remove = holders.add(database, this)
    this.#timer = clock.setTimer(FIRST_STATEMENT_MS, () => {
      this.#hasPaused = true
      if (!hasTurn || holders.hasRunning(database)) this.#stopDelaying()
      else this.#timer = clock.setTimer(PAUSE_DELAY_MS_MAX, () => this.#stopDelaying())
      onPause()
    })
  }

  get hasPaused(): boolean {
    return this.#hasPaused
  }

  /** Lets the waiting reads run. */
  end(): void {
    this.#timer.cancel()
    this.#remove()
    this.#gate?.resolve()
  }

  beforeRead(sql: string | undefined): Promise<unknown> | undefined {
    if (this.#mustNotDelay) {
      this.isExposed = true
      return undefined
    }
    // After a pause, the read is one beside the transaction that has got the writer meanwhile.
    return (this.#gate ??= withResolvers<void>()).promise.then(
      () => this.#hasPaused && this.#holders.afterDelayedRead(this.#database, sql),
    )
  }

  onNextHolder(): void {
    // If the next holder is this transaction itself, `end` follows in the same turn.
    if (!this.#hasPaused) return
    this.#timer.cancel()
    this.#timer = this.#clock.setTimer(0, () => this.#stopDelaying())
  }

  isElsewhere(): boolean {
    return false
  }

  recover(): Promise<void> {
    return Promise.resolve()
  }

  #stopDelaying(): void {
    this.#mustNotDelay = true
    this.isExposed ||= this.#gate !== undefined
    this.#gate?.resolve()
  }
}
