import type { RaftStorage } from '@quorumlite/raft'
import type { GroupStorage } from '@quorumlite/storage'
import type { SqlClient } from '@quorumlite/sql'
import { StateMachine } from '../state-machine/state-machine.ts'
import {
  deleteOtherPages,
  restoreDatabases,
  restoreUnfinishedDatabases,
  type OnRestoreProgress,
} from './database-restore.ts'

const NO_BYTES = new Uint8Array(0)

/**
 * Restores a consistent state from disk: the last checkpoint and, if the node ended while the next
 * one was written, the log up to the position of that one. Pages of the interrupted checkpoint may
 * be newer than the tables. The replay makes them consistent.
 */
export class Restart {
  readonly #storage: GroupStorage
  readonly #sql: SqlClient
  /** Log position of the interrupted checkpoint; 0 if there is none. */
  readonly #replayEnd: number
  /** Whether the pages on disk are exactly those of the last checkpoint. */
  readonly #isExact: boolean
  /** Resolves when the databases are consistent. */
  readonly finished: Promise<void>
  #onFinished: () => void = () => undefined

  constructor(storage: GroupStorage, sql: SqlClient) {
    this.#storage = storage
    this.#sql = sql
    const { checkpoint, checkpointTarget } = storage
    this.#replayEnd = checkpointTarget ?? 0
    // An interrupted checkpoint at the position of the last one has changed nothing.
    this.#isExact = checkpointTarget === undefined || checkpointTarget === checkpoint?.index
    this.finished = new Promise((resolve) => (this.#onFinished = resolve))
  }

  /** The tables of the last checkpoint. A node that has just joined has none. */
  readState(clusterId: Uint8Array): StateMachine {
    const { checkpoint } = this.#storage
    return checkpoint
      ? StateMachine.decode(checkpoint.state)
      : new StateMachine(clusterId, NO_BYTES)
  }

  /** Loads the pages into the SQL worker. Returns the databases of which only the interrupted checkpoint has pages. */
  async loadPages(state: StateMachine, onProgress?: OnRestoreProgress): Promise<readonly number[]> {
    const [storage, sql] = [this.#storage, this.#sql]
    await restoreDatabases(storage, sql, state, this.#isExact, onProgress)
    const unfinished = this.#isExact ? [] : await restoreUnfinishedDatabases(storage, sql, state)
    const known = [...state.databases.all()].map(({ id }) => id)
    await deleteOtherPages(new Set([...known, ...unfinished]), storage)
    return unfinished
  }

  /**
   * The log for the Raft node. Entries up to the interrupted checkpoint had been applied, so they
   * are committed. The hard state may have a lower commit index, because that is not synced
   * separately.
   */
  get log(): RaftStorage {
    const storage = this.#storage
    return {
      initialState: () => {
        const { hardState, confState } = storage.initialState()
        const commit = Math.max(hardState.commit, this.#replayEnd)
        return { hardState: { ...hardState, commit }, confState }
      },
      entries: (lo, hi, maxBytes) => storage.entries(lo, hi, maxBytes),
      term: (index) => storage.term(index),
      lastIndex: () => storage.lastIndex(),
      firstIndex: () => storage.firstIndex(),
      snapshot: () => storage.snapshot(),
    }
  }

  /** Whether the pages before this entry are known to be exact, so that the SQL worker can verify what the entry changes. */
  isVerifiable(index: number): boolean {
    return index > this.#replayEnd
  }

  /** Whether the databases are consistent after this entry. */
  isConsistentAt(index: number): boolean {
    return index >= this.#replayEnd
  }

  /** Called after each applied entry. At the end of the replay, the SQL worker verifies all databases. */
  onApplied(state: StateMachine): void {
    if (state.appliedIndex !== this.#replayEnd) return
    this.#sql.send({ kind: 'discardUnfinishedRestores' })
    for (const { id, checksum } of state.databases.all()) {
      this.#sql.send({ kind: 'verifyDatabase', database: id, checksum })
    }
  }

  /** Called at the start and after each batch of applied entries. */
  checkFinished({ appliedIndex }: StateMachine): void {
    if (this.isConsistentAt(appliedIndex)) this.#onFinished()
  }
}
