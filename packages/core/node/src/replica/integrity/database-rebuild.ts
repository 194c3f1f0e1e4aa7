import type { ReplicaStorage } from '@quorumlite/storage'
import { type Clock, nextTurn } from '@quorumlite/runtime'
import type { SqlClient } from '@quorumlite/sql'
import type { ApplyQueue, DatabaseChange } from '../apply/apply-queue.ts'
import type { Checkpointer } from '../checkpoint/checkpointer.ts'
import { readState } from '../checkpoint/shared-roots.ts'
import type { ApplyResult } from '../state-machine/apply-result.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'

export interface DatabaseRebuildOptions {
  readonly storage: ReplicaStorage
  readonly sql: SqlClient
  /** The node's live state machine, which continues to apply entries during the rebuild. */
  readonly state: StateMachine
  readonly queue: ApplyQueue
  readonly checkpointer: Checkpointer
  readonly clock: Clock
}

/**
 * At most this many bytes of log are replayed without a break, so that heartbeats are not delayed.
 */
const REPLAYED_BYTES = 1 << 20

/**
 * Rebuilds the databases of the SQL worker while the node runs, as a start does: from the pages of
 * the last checkpoint and the log after it. The SQL worker verifies the result against the
 * checksums in the log.
 */
export class DatabaseRebuild {
  readonly #options: DatabaseRebuildOptions
  #stop: ((cause: Error) => void) | undefined

  constructor(options: DatabaseRebuildOptions) {
    this.#options = options
  }

  /**
   * Resolves when the databases are verified and published, and the apply queue is open again. No
   * checkpoint may run meanwhile.
   * @throws QuorumliteError STORAGE_DAMAGED or DIVERGED if the data on disk is corrupt; the error
   * that `stop` was called with
   */
  async run(): Promise<void> {
    const { state, queue } = this.#options
    let stopped: Error | undefined
    const whenStopped = new Promise<never>((_resolve, reject) => {
      this.#stop = (cause) => {
        stopped = cause
        reject(cause)
      }
    })
    whenStopped.catch(() => undefined)
    const assertRunning = (): void => {
      if (stopped) throw stopped
    }
    try {
      await this.#load(assertRunning)
      queue.open(state.appliedIndex)
      await Promise.race([whenStopped, this.#verify()])
      assertRunning()
    } catch (cause) {
      queue.close()
      throw cause
    } finally {
      this.#stop = undefined
    }
  }

  /**
   * Makes `run` fail with this cause. Called if the SQL worker finds corruption again, if a
   * snapshot replaces the databases, or if the node stops.
   */
  stop(cause: Error): void {
    this.#stop?.(cause)
  }

  /**
   * Opens the last checkpoint, and replays the log until it has caught up with the live state. The
   * last check and the return have no `await` between them, so that no entry is applied in between.
   */
  async #load(assertRunning: () => void): Promise<void> {
    const { storage, state, queue, checkpointer, clock } = this.#options
    const replayed = readState(storage, state.clusterId)
    queue.close()
    await checkpointer.openDatabases(replayed)
    assertRunning()
    while (replayed.appliedIndex < state.appliedIndex) {
      this.#replay(replayed)
      await nextTurn(clock)
      assertRunning()
    }
  }

  #replay(replayed: StateMachine): void {
    const { storage, state, queue, checkpointer } = this.#options
    const { appliedIndex, confState } = state
    const next = replayed.appliedIndex + 1
    for (const entry of storage.entries(next, appliedIndex + 1, REPLAYED_BYTES)) {
      // The Raft node has applied the configuration changes already.
      const result = replayed.apply(entry, () => confState)
      queue.discardFragments(replayed.fragments.takeDiscarded())
      queue.beginEntry(entry.index, result)
      if (isDatabaseChange(result)) queue.replay(result)
      for (const database of replayed.databases.takeEndedDrafts())
        queue.replay({ kind: 'dropped', database })
      checkpointer.onApplied(entry.data.length)
    }
  }

  /**
   * Waits for the answer to a command that does nothing. The SQL worker processes commands in
   * order, so the answer shows that all earlier ones have succeeded.
   */
  async #verify(): Promise<void> {
    await this.#options.sql.request({ kind: 'scrubMemory', pagesMax: 0 }, 'scrubbed')
  }
}

function isDatabaseChange(result: ApplyResult): result is DatabaseChange {
  return result.kind !== 'none' && result.kind !== 'rejected' && result.kind !== 'configured'
}
