import { Tally } from '@quorumlite/wire'

/** Queries of one client stream that the SQL worker runs, or whose rows the client has not read. */
export const QUERIES_PER_STREAM_MAX = 32

/**
 * Lets further queries of a stream wait, in order: each running one holds a connection, a snapshot
 * and some chunks. As many slots again are kept for databases with less than their share, so that
 * long queries of one database do not stop those of the others.
 */
export class QuerySlots {
  /** With the id of its database. */
  readonly #waiting = new Map<() => void, number>()
  readonly #running = new Tally<number>()

  /** Calls `start` as soon as a slot is free. The slot is taken until `release`. */
  acquire(start: () => void, database: number): void {
    if (!this.#hasSlot(database)) return void this.#waiting.set(start, database)
    this.#running.add(database, 1)
    start()
  }

  /** Returns false if `start` does not wait. */
  withdraw(start: () => void): boolean {
    return this.#waiting.delete(start)
  }

  release(released: number): void {
    this.#running.add(released, -1)
    for (const [start, database] of this.#waiting) {
      if (this.#hasSlot(database) && this.withdraw(start)) return this.acquire(start, database)
    }
  }

  #hasSlot(database: number): boolean {
    const running = this.#running
    if (running.total < QUERIES_PER_STREAM_MAX) return true
    const share = running.shareOf(database, QUERIES_PER_STREAM_MAX)
    return running.of(database) < share && running.total < 2 * QUERIES_PER_STREAM_MAX
  }
}
