import assert from 'node:assert'
import type { RawNode } from '@quorumlite/raft'
import { CLUSTER_VERSION_MIN } from '@quorumlite/wire'
import type { DatabaseAvailability } from '../checkpoint/database-availability.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { WriteService } from '../writes/write-service.ts'

/**
 * The first leader of a new cluster creates this database, so that `connect()` needs no further
 * setup.
 */
const DEFAULT_DATABASE = 'main'

/**
 * Opens this node for writes when it leads and has applied an entry of its own term, and closes it
 * when the term ends.
 */
export class LeaderActivation {
  readonly #raft: RawNode
  readonly #state: StateMachine
  readonly #writes: WriteService
  readonly #databases: DatabaseAvailability
  readonly #clusterVersionMax: number

  constructor(
    raft: RawNode,
    state: StateMachine,
    writes: WriteService,
    databases: DatabaseAvailability,
    clusterVersionMax: number,
  ) {
    this.#raft = raft
    this.#state = state
    this.#writes = writes
    this.#databases = databases
    this.#clusterVersionMax = clusterVersionMax
  }

  /**
   * Called after entries were applied. With an entry of its own term, the leader knows all outcomes
   * of its predecessors.
   */
  activate(): void {
    const { role, term } = this.#raft
    const isReady = role === 'leader' && this.#state.appliedTerm === term
    assert(
      !isReady || this.#writes.term === 0 || this.#writes.term === term,
      'the writes of an earlier term end before an entry of this term is applied',
    )
    if (!isReady || this.#writes.term > 0 || this.#databases.corruption) return
    assert(this.#raft.hasCommittedInTerm, 'a leader commits in its term before it accepts writes')
    assert(
      this.#state.confState.voters.every((id) => this.#raft.matchOf(id) !== undefined),
      'a leader replicates to every voter of its applied configuration',
    )
    this.#writes.beginTerm(term)
    if (this.#state.clusterVersion < CLUSTER_VERSION_MIN) this.#raiseOldVersion()
    if (!this.#state.databases.isNew) return
    // If the term ends first, the next leader creates the database.
    this.#writes.createInternally(DEFAULT_DATABASE).catch(() => undefined)
  }

  /**
   * Ends the term of the write service if this node has lost the leadership. Called before anything
   * is proposed, because what was executed in a term must be proposed in the same term.
   */
  endIfLost(): void {
    const isLeader = this.#raft.role === 'leader'
    const { term, isBusy } = this.#writes
    const isOver = term > 0 ? !isLeader || this.#raft.term !== term : !isLeader && isBusy
    if (isOver) this.#writes.endTerm()
  }

  /**
   * No other release can run this cluster together with this one, so there is no downgrade to keep
   * open and no member to wait for. If the term ends first, the next leader raises the version.
   */
  #raiseOldVersion(): void {
    const value = { version: this.#clusterVersionMax }
    this.#writes.proposeInternal({ kind: 'raiseClusterVersion', value }).catch(() => undefined)
  }
}
