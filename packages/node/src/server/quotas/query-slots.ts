import { Quota } from './quota.ts'

/** Queries of one client stream that the SQL worker runs, or whose rows the client has not read. */
export const QUERIES_PER_STREAM_MAX = 32

const LIMITS = {
  queriesMax: QUERIES_PER_STREAM_MAX,
  queriesPerStreamMax: 2 * QUERIES_PER_STREAM_MAX,
}
/** Each stream has a quota of its own. */
const USER = { id: 0, principal: 0 }

/**
 * Lets further queries of a stream wait, in order: each running one holds a connection, a snapshot
 * and some chunks. As many slots again are kept for databases with less than their share, so that
 * long queries of one database do not stop those of the others.
 */
export class QuerySlots {
  /** With the id of its database. */
  readonly #waiting = new Map<() => void, number>()
  readonly #running = new Quota(LIMITS, 'queries', { description: 'queries', hasShares: true })

  /** Calls `start` as soon as a slot is free. The slot is taken until `release`. */
  acquire(start: () => void, database: number): void {
    if (!this.#running.hasRoom(USER, 1, database)) return void this.#waiting.set(start, database)
    this.#running.add(USER, 1, database)
    start()
  }

  /** Returns false if `start` does not wait. */
  withdraw(start: () => void): boolean {
    return this.#waiting.delete(start)
  }

  release(released: number): void {
    this.#running.release(USER, 1, released)
    for (const [start, database] of this.#waiting) {
      if (this.#running.hasRoom(USER, 1, database) && this.withdraw(start))
        return this.acquire(start, database)
    }
  }
}
