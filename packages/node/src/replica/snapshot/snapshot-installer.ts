import assert from 'node:assert'
import type { HardState, Snapshot } from '@quorumlite/raft'
import type { GroupStorage } from '@quorumlite/storage'
import type { SqlClient } from '@quorumlite/sql'
import { QuorumliteError } from '@quorumlite/wire'
import type { NodeEventListener } from '../../api/events.ts'
import type { ApplyQueue } from '../apply/apply-queue.ts'
import type { Checkpointer } from '../checkpoint/checkpointer.ts'
import type { DatabaseAvailability } from '../checkpoint/database-availability.ts'
import { restoreDatabases } from '../checkpoint/database-restore.ts'
import type { EvictedDatabaseLoader } from '../checkpoint/evicted-database-loader.ts'
import type { Repair } from '../integrity/repair.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { SnapshotReceiver, StagedSnapshot } from './snapshot-receiver.ts'

export interface SnapshotInstallerOptions {
  readonly storage: GroupStorage
  readonly sql: SqlClient
  readonly state: StateMachine
  readonly receiver: Pick<SnapshotReceiver, 'take'>
  readonly databases: DatabaseAvailability
  readonly checkpointer: Checkpointer
  readonly loader: EvictedDatabaseLoader
  readonly queue: ApplyQueue
  readonly repair: Pick<Repair, 'onSnapshotInstalled'>
  readonly onEvent: NodeEventListener
  /** The state machine has the state of the snapshot; its pages are not loaded yet. */
  readonly onStateRestored: () => void
}

/** Replaces the state on disk and in memory by a received snapshot. */
export class SnapshotInstaller {
  readonly #options: SnapshotInstallerOptions
  #loading: Promise<void> | undefined

  constructor(options: SnapshotInstallerOptions) {
    this.#options = options
  }

  /** Called by the Ready loop, which applies no entries until the promise resolves. */
  async install({ metadata }: Snapshot, hardState: HardState): Promise<void> {
    const { receiver, databases, repair, onEvent } = this.#options
    const staged = receiver.take(metadata)
    assert(staged, 'the Raft node accepts only snapshots that are staged')
    await databases.install(() => this.#replace(staged, hardState))
    repair.onSnapshotInstalled()
    staged.respond(true, '')
    const { index } = metadata
    onEvent({
      kind: 'snapshotInstalled',
      message: `a snapshot at index ${index} was installed`,
      index,
    })
  }

  /** Reads wait while the pages of the snapshot are being loaded. If that fails, the node ends. */
  whenLoaded(run: () => void): void {
    if (this.#loading) this.#loading.then(run, () => undefined)
    else run()
  }

  async #replace(
    { metadata, state: encoded, staging }: StagedSnapshot,
    hardState: HardState,
  ): Promise<void> {
    const { storage, sql, state, loader, queue, onStateRestored } = this.#options
    await loader.suspend()
    await staging.finish({ ...metadata, state: encoded }, hardState)
    state.restore(encoded)
    onStateRestored()
    this.#loading = restoreDatabases(storage, sql, state)
    await this.#loading
    this.#loading = undefined
    loader.resume()
    await this.#adoptPages()
    queue.reset()
    queue.markApplied(metadata.index)
  }

  /** If the SQL worker finds the new pages corrupt, it has reported that, and refuses this request. */
  async #adoptPages(): Promise<void> {
    await this.#options.checkpointer.adopt().catch((cause: unknown) => {
      if (!(cause instanceof QuorumliteError && cause.code === 'DIVERGED')) throw cause
    })
  }
}
