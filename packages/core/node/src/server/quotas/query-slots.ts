import { Quota } from './quota.ts'

/**
 * The maximum number of queries of one client stream that the SQL worker is running, or whose rows
 * the client has not read yet.
 */
export const QUERIES_PER_STREAM_MAX = 32

const LIMITS = {
  queriesMax: QUERIES_PER_STREAM_MAX,
  queriesPerStreamMax: 2 * QUERIES_PER_STREAM_MAX,
}
/** Each stream has a `Quota` of its own, so all its queries can be counted under one fixed user. */
const USER = { id: 0, principal: 0 }

/**
 * Limits the running queries of one client stream, because each holds a connection, a snapshot and
 * some chunks. Further queries wait in order. The same number of slots again is reserved for
 * databases that have less than their share, so that long queries of one database do not stop the
 * queries of the others.
 */
export class QuerySlots {
  /** The `start` function of each waiting query, with the id of its database. */
  readonly #waiting = new Map<() => void, number>()
  readonly #running = new Quota(LIMITS, 'queries', { description: 'queries', hasShares: true })

  /** Calls `start` as soon as a slot is free. The slot is taken until `release`. */
  acquire(start: () => void, database: number): void {
    if (!this.#running.hasRoom(USER, 1, database)) return void this.#waiting.set(start, database)
    this.#running.add(USER, 1, database)
    start()
  }

  /** Removes a waiting query. Returns false if `start` was not waiting. */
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
