/** Queries of one client stream that the SQL worker runs, or whose rows the client has not read. */
export const QUERIES_PER_STREAM_MAX = 32

/** Lets further queries of a stream wait, in order: each running one holds a connection, a snapshot and some chunks. */
export class QuerySlots {
  readonly #waiting = new Set<() => void>()
  #running = 0

  /** Calls `start` as soon as a slot is free. The slot is taken until `release`. */
  acquire(start: () => void): void {
    if (this.#running >= QUERIES_PER_STREAM_MAX) return void this.#waiting.add(start)
    this.#running++
    start()
  }

  /** Returns false if `start` does not wait. */
  withdraw(start: () => void): boolean {
    return this.#waiting.delete(start)
  }

  readonly release = (): void => {
    this.#running--
    const [next] = this.#waiting
    if (next && this.withdraw(next)) this.acquire(next)
  }
}
