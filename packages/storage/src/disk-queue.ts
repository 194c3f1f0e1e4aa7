// Bounds the disk operations that a node has in libuv's thread pool. The pool belongs to the whole
// process and has four threads by default. An operation on a hung disk keeps its thread, and without
// a free one the host's own file operations, DNS lookups and compression would stand still too.

/**
 * - `append`: to the journal. Never queued, since the journal writes one record at a time.
 * - `write`, `read`: one short call.
 * - `untimed`: may take long on a sound disk, such as a compaction, or uses another disk.
 */
export type DiskOperation = 'append' | 'write' | 'read' | 'untimed'

/** Besides one append. With a single one, a compaction would hold up the writes that the journal needs. */
const RUNNING_MAX = 2

export class DiskQueue {
  readonly #queued: (() => void)[] = []
  /** Numbers of the timed operations that are queued or running, the oldest first. */
  readonly #unfinished = new Set<number>()
  #running = 0
  #lastNumber = 0
  #appends = 0
  #writes = 0

  /**
   * A number that stays the same for as long as the oldest timed operation waits and no append
   * ends; undefined if there is no such operation. Appends count because LevelDB delays writes
   * while it compacts.
   */
  get progress(): number | undefined {
    const [oldest] = this.#unfinished
    return oldest === undefined ? undefined : oldest + this.#appends
  }

  /** The number of `write` operations that have ended. */
  get writes(): number {
    return this.#writes
  }

  /** Calls `start` when a thread may be used, in the order of the calls. It must use one at a time, and only an append may call `run`. */
  async run<T>(kind: DiskOperation, start: () => Promise<T>): Promise<T> {
    const number = ++this.#lastNumber
    if (kind !== 'untimed') this.#unfinished.add(number)
    if (kind !== 'append') {
      if (this.#running < RUNNING_MAX) this.#running++
      else await new Promise<void>((resolve) => this.#queued.push(resolve))
    }
    try {
      return await start()
    } finally {
      this.#unfinished.delete(number)
      if (kind === 'write') this.#writes++
      if (kind === 'append') this.#appends++
      else this.#passThread()
    }
  }

  #passThread(): void {
    const next = this.#queued.shift()
    if (next) next()
    else this.#running--
  }
}
