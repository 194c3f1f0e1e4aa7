// Runs deletions and compactions in the background, one at a time.

import type { WriteSequencer } from './write-sequencer.ts'

export class BackgroundTasks {
  readonly #sequencer: WriteSequencer
  #last: Promise<void> = Promise.resolve()
  #stopping = false

  constructor(sequencer: WriteSequencer) {
    this.#sequencer = sequencer
  }

  /**
   * True if the storage is closing or has failed. Tasks check this between their steps, and end
   * early.
   */
  get stopping(): boolean {
    return this.#stopping || this.#sequencer.failed !== undefined
  }

  /**
   * Runs `task` after the earlier tasks, or skips it if `stopping` is true by then. Never rejects.
   */
  run(task: () => Promise<void>): Promise<void> {
    this.#last = this.#last.then(async () => {
      if (this.stopping) return
      try {
        await task()
      } catch (error) {
        // No caller awaits the task. Its error means that the disk cannot be used, so all writes
        // are rejected with it.
        this.#sequencer.fail(error)
      }
    })
    return this.#last
  }

  /** Resolves when all tasks that were started are done. */
  settled(): Promise<void> {
    return this.#last
  }

  /**
   * Stops the tasks, and waits for the current step. The next start of the node finds the remaining
   * work.
   */
  async stop(): Promise<void> {
    this.#stopping = true
    await this.#last
  }
}
