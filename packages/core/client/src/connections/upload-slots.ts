import { STEP_UPLOADS_MAX, WRITE_UPLOADS_MAX } from '../limits.ts'
import type { Deadline } from '../timing/deadline.ts'
import { Semaphore } from '../timing/semaphore.ts'

/**
 * The upload ids of one connection. An id is used again after its upload: the node discards what an
 * aborted upload has left when the next one starts.
 */
class UploadIds {
  readonly #free: number[]
  readonly #semaphore: Semaphore

  constructor(first: number, count: number) {
    this.#free = Array.from({ length: count }, (_, i) => first + i)
    this.#semaphore = new Semaphore(count)
  }

  /**
   * Reserves an id while `use` runs; waits for a free one.
   *
   * @throws the deadline's reason if it ends before that
   */
  run<T>(use: (id: number) => Promise<T>, deadline: Deadline): Promise<T> {
    return this.#semaphore.run(async () => {
      const id = this.#free.pop()!
      try {
        return await use(id)
      } finally {
        this.#free.push(id)
      }
    }, deadline)
  }
}

/**
 * Limits the concurrent uploads on one connection. Writes (batches and imports) and statements of
 * transactions (`steps`) have separate limits.
 */
export class UploadSlots {
  readonly writes: UploadIds = new UploadIds(1, WRITE_UPLOADS_MAX)
  readonly steps: UploadIds = new UploadIds(1 + WRITE_UPLOADS_MAX, STEP_UPLOADS_MAX)
}
