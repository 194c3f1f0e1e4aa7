import { isDeepStrictEqual } from 'node:util'
import { LogTrust, type RawNode, type RollbackState } from '@quorumlite/raft'
import type { Clock } from '@quorumlite/runtime'

export interface RollbackStore {
  read(): RollbackState
  store(state: RollbackState): Promise<void>
}

/** A crash loses the high-water marks of this long. Older marks are still true, but prove less. */
const STORE_INTERVAL_MS = 1_000

/** Stores what Raft needs to detect rolled-back disks after a restart, off the path of commits. */
export class RollbackRecorder {
  readonly #raft: RawNode
  readonly #store: RollbackStore
  readonly #clock: Clock
  /** The state of the latest write, which may not be durable yet. */
  #latest: RollbackState
  #write: Promise<void> = Promise.resolve()
  #nextWriteMs = 0

  constructor(raft: RawNode, store: RollbackStore, clock: Clock) {
    this.#raft = raft
    this.#store = store
    this.#clock = clock
    this.#latest = store.read()
  }

  tick(): void {
    const isDue = this.#clock.nowMs() >= this.#nextWriteMs
    // A failed write fails the storage, and the next tick of the replica then stops the node.
    if (isDue || this.#latest.isRolledBack !== this.#isRolledBack)
      this.flush().catch(() => undefined)
  }

  /**
   * Delays a write to the log until a detected rollback is on disk. The new entries may take the
   * log past its mark, and a restart would then hide that the node has not caught up yet.
   */
  beforeLogWrite(write: () => Promise<void>): Promise<void> {
    return this.#isRolledBack ? this.flush().then(write) : write()
  }

  /** Resolves when the current state is durable. */
  flush(): Promise<void> {
    const state = this.#raft.rollbackState()
    if (isDeepStrictEqual(state, this.#latest)) return this.#write
    this.#latest = state
    this.#nextWriteMs = Infinity
    this.#write = this.#store.store(state).then(() => {
      this.#nextWriteMs = this.#clock.nowMs() + STORE_INTERVAL_MS
    })
    return this.#write
  }

  get #isRolledBack(): boolean {
    return this.#raft.trust === LogTrust.rolledBack
  }
}
