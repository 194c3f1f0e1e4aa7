import { FairQueue } from '@quorumlite/runtime'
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
 * some chunks. Further queries wait, and their databases take turns. The same number of slots again is reserved for
 * databases that have less than their share, so that long queries of one database do not stop the
 * queries of the others.
 */
export class QuerySlots {
  /** The `start` function of each waiting query, under the id of its database. */
  readonly #waiting = new FairQueue<() => void>(false)
  readonly #running = new Quota(LIMITS, 'queries', { description: 'queries', hasShares: true })

  /**
   * Calls `start` as soon as a slot is free. The slot is taken until `release`. If the query has to
   * wait, returns a function that withdraws it, unless it has started, and returns whether it did.
   */
  acquire(start: () => void, database: number): (() => boolean) | undefined {
    const run = (): void => {
      this.#running.add(USER, 1, database)
      start()
    }
    if (this.#hasRoom(database)) {
      run()
      return undefined
    }
    const place = this.#waiting.add([database], run)
    return () => this.#waiting.remove(place)
  }

  release(database: number): void {
    this.#running.release(USER, 1, database)
    this.#waiting.take(this.#hasRoom)?.()
  }

  readonly #hasRoom = (database: unknown): boolean =>
    this.#running.hasRoom(USER, 1, database as number)
}
