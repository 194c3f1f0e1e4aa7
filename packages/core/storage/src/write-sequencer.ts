// Writes to LevelDB: one synced batch at a time, each with the next write number.
//
// Every batch is synced before the next one begins, so a power loss can only lose the last write,
// and any other gap is corruption. A later sync would not cover earlier batches: LevelDB does not
// sync its old log file when it starts a new one. For the same reason, clear() is not used: it
// never syncs. Concurrent batches could reach LevelDB in any order.

import assert from 'node:assert/strict'

import { closed, writeFailed } from './errors.ts'
import { encodeWriteRow } from './rows/row-codec.ts'
import type { RowStore } from './rows/row-store.ts'

/**
 * The queue in which a write waits. While both queues have writes, urgent and background writes
 * alternate.
 */
export type WritePriority = 'urgent' | 'background'

export interface NumberedBatch {
  readonly number: number
  put(key: Uint8Array, value: Uint8Array): void
  del(key: Uint8Array): void
}

export interface WriteJob {
  readonly priority: WritePriority
  /** REPLICA_ID if the batch contains the superblock, or DIRECTORY_OWNER. */
  readonly owner: number
  /**
   * Fills the batch. It is called after the previous write was applied. If it throws, only this
   * write is rejected.
   */
  fill(batch: NumberedBatch): void
  /** Called when the batch is durable, before the next write is filled. */
  applied(number: number): void
}

interface QueuedJob extends WriteJob {
  resolve(): void
  reject(error: unknown): void
}

// The options of a synced write. They are a constant because an object literal would not fit the
// types of abstract-level, which lack the option `sync` of classic-level.
const SYNCED = { sync: true }

export class WriteSequencer {
  readonly #level: RowStore
  readonly #urgent: QueuedJob[] = []
  readonly #background: QueuedJob[] = []
  #lastNumber: number
  #lastPriority: WritePriority = 'background'
  #running: Promise<void> | undefined
  #failed: Error | undefined
  #closed = false
  #syncedWrites = 0

  constructor(level: RowStore, lastNumber: number) {
    this.#level = level
    this.#lastNumber = lastNumber
  }

  /** The error of the first failed write. */
  get failed(): Error | undefined {
    return this.#failed
  }

  get syncedWrites(): number {
    return this.#syncedWrites
  }

  /** Number of the last durable write. */
  get lastNumber(): number {
    return this.#lastNumber
  }

  /**
   * Resolves when the batch is durable. After a failed write, all writes are rejected with the same
   * error.
   */
  write(job: WriteJob): Promise<void> {
    if (this.#failed !== undefined) return Promise.reject(this.#failed)
    if (this.#closed) return Promise.reject(closed())
    return new Promise((resolve, reject) => {
      const queue = job.priority === 'urgent' ? this.#urgent : this.#background
      queue.push({
        priority: job.priority,
        owner: job.owner,
        fill: (batch) => job.fill(batch),
        applied: (number) => job.applied(number),
        resolve,
        reject,
      })
      this.#running ??= this.#run()
    })
  }

  /** Rejects all queued and future writes. Returns the error of the first failure. */
  fail(cause: unknown): Error {
    const failed = (this.#failed ??= writeFailed(cause))
    for (const job of [...this.#urgent.splice(0), ...this.#background.splice(0)]) job.reject(failed)
    return failed
  }

  /** Rejects new writes, and waits for the queued ones. */
  async close(): Promise<void> {
    this.#closed = true
    await this.#running
  }

  async #run(): Promise<void> {
    for (let job = this.#next(); job !== undefined; job = this.#next()) {
      await this.#execute(job)
    }
    this.#running = undefined
  }

  #next(): QueuedJob | undefined {
    const preferBackground = this.#lastPriority === 'urgent' || this.#urgent.length === 0
    const queue = preferBackground && this.#background.length > 0 ? this.#background : this.#urgent
    const job = queue.shift()
    if (job !== undefined) this.#lastPriority = job.priority
    return job
  }

  async #execute(job: QueuedJob): Promise<void> {
    const number = this.#lastNumber + 1
    // A chained batch copies keys and values as they are put. batch([...]) would block the thread
    // five times as long.
    const batch = this.#level.batch()
    try {
      job.fill({
        number,
        put: (key, value) => batch.put(key, value),
        del: (key) => batch.del(key),
      })
      const row = encodeWriteRow({ number, owner: job.owner })
      batch.put(row.key, row.bytes)
    } catch (error) {
      await batch.close()
      job.reject(error)
      return
    }
    try {
      await batch.write(SYNCED)
    } catch (error) {
      // A failed write is never retried. It is unknown whether it survives a restart: after a
      // failed fsync, the kernel may have dropped the dirty pages, and a second fsync would succeed
      // without writing them.
      job.reject(this.fail(error))
      return
    }
    assert(number === this.#lastNumber + 1, 'one write runs at a time')
    this.#lastNumber = number
    this.#syncedWrites += 1
    try {
      job.applied(number)
      job.resolve()
    } catch (error) {
      // An error in `applied` is a bug. Memory and disk now differ, so nothing more may be written.
      job.reject(this.fail(error))
    }
  }
}
