import { Tally } from '@quorumlite/wire'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { CommitProposer } from './commit-proposer.ts'
import type { WriterEpochs } from './writer-epochs.ts'

interface ProvisionalDatabasesOptions {
  readonly state: StateMachine
  readonly epochs: WriterEpochs
  readonly commits: CommitProposer
}

/** Drops the provisional databases whose loads have failed, on this leader or an earlier one. */
export class ProvisionalDatabases {
  readonly #options: ProvisionalDatabasesOptions
  /** The number of running loads for each database name. */
  readonly #loads = new Tally<string>()
  /** The ids of the databases whose drop has been proposed. */
  readonly #dropping = new Set<number>()

  constructor(options: ProvisionalDatabasesOptions) {
    this.#options = options
  }

  /** Protects the database with this name from being dropped, until `release` is called. */
  hold(name: string): void {
    this.#loads.add(name, 1)
  }

  release(name: string): void {
    this.#loads.add(name, -1)
    this.dropAbandoned()
  }

  /**
   * Proposes to drop each provisional database for which no load runs. Such an entry has no effect
   * if an earlier commit or creation in the log has made the database an ordinary one.
   */
  dropAbandoned(): void {
    const { state, epochs, commits } = this.#options
    for (const { id, name } of state.databases.provisional.values()) {
      if (epochs.term === 0 || this.#loads.of(name) > 0 || this.#dropping.has(id)) continue
      this.#dropping.add(id)
      const onEnd = (): void => void this.#dropping.delete(id)
      const body = { kind: 'dropDraft', value: { draft: id } } as const
      commits.proposeInternal(body, { onApplied: onEnd, onLost: onEnd })
    }
  }
}
