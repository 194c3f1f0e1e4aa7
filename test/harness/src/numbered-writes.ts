import { setTimeout as pause } from 'node:timers/promises'
import type { Database } from '@quorumlite/client'
import { isSameTimeline, type LogPosition } from '@quorumlite/wire'

/** What a database has of the writes that were sent to it. */
export interface Audit {
  readonly acknowledged: number
  readonly lost: number
  readonly doubled: number
  readonly failures: readonly unknown[]
}

/** How long writes have waited, in milliseconds. */
export interface Pauses {
  /** The longest time that any write has taken. */
  readonly longestMs: number
  /** The same among the first writes of each caller that another cluster has answered. */
  readonly switchMs: number
}

/**
 * Callers that insert consecutive numbers into one database. The table has no unique constraint, so
 * that a write that is executed twice is found.
 */
export class NumberedWrites {
  readonly db: Database
  readonly #callers: Promise<void>[]
  readonly #acknowledged: number[] = []
  readonly #failures: unknown[] = []
  /** The writes in flight. */
  readonly #running = new Set<Promise<void>>()
  #pauses: Pauses = { longestMs: 0, switchMs: 0 }
  #sent = 0
  #isStopped = false

  private constructor(db: Database, callers: number, restMs: number) {
    this.db = db
    this.#callers = Array.from({ length: callers }, () => this.#call(restMs))
  }

  /** Each caller waits for its write, and then for `restMs`, before it sends the next. */
  static async start(db: Database, callers: number, restMs = 0): Promise<NumberedWrites> {
    await db.execute('CREATE TABLE numbered(n INTEGER)')
    return new NumberedWrites(db, callers, restMs)
  }

  get acknowledged(): number {
    return this.#acknowledged.length
  }

  /** Runs `work`, and returns the pauses of all writes that were sent before it ended. */
  async pausesDuring(work: () => Promise<unknown>): Promise<Pauses> {
    await Promise.all(this.#running)
    this.#pauses = { longestMs: 0, switchMs: 0 }
    await work()
    // The second wait covers callers that meet the change only with their next write.
    await Promise.all(this.#running)
    await pause(0)
    await Promise.all(this.#running)
    return this.#pauses
  }

  /** Waits for the last writes, and looks up each acknowledged one in the database. */
  async stop(): Promise<Audit> {
    this.#isStopped = true
    await Promise.all(this.#callers)
    const stored = new Set<number>()
    let doubled = 0
    for await (const { n } of this.db.stream<{ n: number }>('SELECT n FROM numbered')) {
      if (stored.has(n)) doubled++
      stored.add(n)
    }
    const lost = this.#acknowledged.filter((n) => !stored.has(n)).length
    return { acknowledged: this.acknowledged, lost, doubled, failures: this.#failures }
  }

  /** As `stop`. @throws Error if a write has failed, is missing, or was executed twice */
  async stopAndCheck(): Promise<void> {
    const { lost, doubled, failures } = await this.stop()
    if (lost + doubled + failures.length === 0) return
    const counts = `${lost} lost, ${doubled} doubled and ${failures.length} failed writes`
    throw new Error(`database ${this.db.name} has ${counts}`, { cause: failures[0] })
  }

  async #call(restMs: number): Promise<void> {
    let last: LogPosition | undefined
    const write = async (n: number): Promise<void> => {
      const beganMs = performance.now()
      try {
        const { position } = await this.db.execute('INSERT INTO numbered VALUES(?)', [n])
        this.#acknowledged.push(n)
        this.#notePause(performance.now() - beganMs, !!last && !isSameTimeline(last, position))
        last = position
      } catch (error) {
        this.#failures.push(error)
        // The program has failed, and closed the client.
        if ((error as { code?: string }).code === 'CLOSED') this.#isStopped = true
      }
    }
    while (!this.#isStopped) {
      const writing = write(++this.#sent)
      this.#running.add(writing)
      await writing
      this.#running.delete(writing)
      if (restMs > 0) await pause(restMs)
    }
  }

  #notePause(tookMs: number, isSwitch: boolean): void {
    const { longestMs, switchMs } = this.#pauses
    if (tookMs <= longestMs && !isSwitch) return
    this.#pauses = {
      longestMs: Math.max(longestMs, tookMs),
      switchMs: isSwitch ? Math.max(switchMs, tookMs) : switchMs,
    }
  }
}
