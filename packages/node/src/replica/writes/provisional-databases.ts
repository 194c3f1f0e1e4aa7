import { Tally } from '@quorumlite/wire'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { CommitProposer } from './commit-proposer.ts'
import type { WriterEpochs } from './writer-epochs.ts'

interface ProvisionalDatabasesOptions {
  readonly state: StateMachine
  readonly epochs: WriterEpochs
  readonly commits: CommitProposer
}

/** Drops the databases whose loads have failed, on this leader or an earlier one. */
export class ProvisionalDatabases {
  readonly #options: ProvisionalDatabasesOptions
  /** Running loads, by the name of their database. */
  readonly #loads = new Tally<string>()
  /** Ids whose drop is proposed. */
  readonly #dropping = new Set<number>()

  constructor(options: ProvisionalDatabasesOptions) {
    this.#options = options
  }

  /** No drop is proposed for this name until `release`. */
  hold(name: string): void {
    this.#loads.add(name, 1)
  }

  release(name: string): void {
    this.#loads.add(name, -1)
    this.dropAbandoned()
  }

  /** The entry has no effect if a commit or a creation precedes it in the log. */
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
