import type { Clock } from '@quorumlite/runtime'
import type { SnapshotProgress } from '@quorumlite/wire'

/** Progress of a snapshot transfer, on the sending and on the receiving node. */
export class TransferProgress {
  readonly nodeId: number
  readonly #clock: Clock
  readonly #startedAtMs: number
  #database = 0
  #pagesBefore = 0
  pagesDone = 0
  pagesTotal = 0
  bytes = 0
  /** How many earlier, broken transfers this one continues. */
  resumed: number

  constructor(nodeId: number, clock: Clock, resumed = 0) {
    this.nodeId = nodeId
    this.#clock = clock
    this.#startedAtMs = clock.nowMs()
    this.resumed = resumed
  }

  /**
   * Notes that all pages of this database up to `pgno` are transferred. Databases are sent one
   * after the other.
   */
  onReached(database: number, pgno: number): void {
    if (database !== this.#database) {
      this.#database = database
      this.#pagesBefore = this.pagesDone
    }
    this.pagesDone = this.#pagesBefore + pgno
  }

  get status(): SnapshotProgress {
    const { nodeId, pagesDone, pagesTotal, bytes, resumed } = this
    const elapsedMs = Math.floor(this.#clock.nowMs() - this.#startedAtMs)
    return { nodeId, pagesDone, pagesTotal, bytes, elapsedMs, resumed }
  }
}
