import assert from 'node:assert'
import type { Entry, RawNode } from '@quorumlite/raft'
import type { Checkpointer } from '../checkpoint/checkpointer.ts'
import type { LeaderActivation } from '../leadership/leader-activation.ts'
import { decodePayload, type StateMachine } from '../state-machine/state-machine.ts'
import type { WriterEpochs } from '../writes/writer-epochs.ts'
import type { ApplyQueue } from './apply-queue.ts'
import type { CommitHistory } from './commit-history.ts'
import type { PageApplier } from './page-applier.ts'

export interface ApplierOptions {
  readonly raft: RawNode
  readonly state: StateMachine
  readonly pages: PageApplier
  readonly history: Pick<CommitHistory, 'catchUp' | 'record'>
  readonly queue: ApplyQueue
  readonly epochs: Pick<WriterEpochs, 'term'>
  readonly leader: LeaderActivation
  readonly checkpointer: Checkpointer
  /** Called after entries were applied and before any of them is published. */
  readonly onStateChanged: (membersChanged: boolean) => void
  readonly onFailure: (cause: unknown) => void
}

const NONE: readonly Entry[] = []

/**
 * Applies committed entries in log order: to the state machine, then to the pages of the SQL
 * worker.
 */
export class Applier {
  readonly #options: ApplierOptions
  /** Committed entries that were received from the Raft node and are not applied yet. */
  #entries: readonly Entry[] = NONE
  #onAllApplied: (() => void) | undefined
  #atCommitBoundary: (() => void)[] = []

  constructor(options: ApplierOptions) {
    this.#options = options
  }

  apply(entries: readonly Entry[]): void {
    this.#entries = this.#entries.length > 0 ? this.#entries.concat(entries) : entries
    this.#run()
  }

  /**
   * Calls `run` when all received entries are applied and the SQL worker is not too far behind.
   * Replaces the callback of an earlier call that still waits.
   */
  whenApplied(run: () => void): void {
    this.#onAllApplied = run
    this.#checkAllApplied()
  }

  /**
   * Calls `run` at a log position where no fragmented commit is open, and before anything else is
   * applied. A snapshot taken inside such a commit would lack its first fragments.
   */
  atCommitBoundary(run: () => void): void {
    this.#atCommitBoundary.push(run)
    this.#checkCommitBoundary()
  }

  /** Drops the entries that are not applied yet, because a snapshot replaces them. */
  clear(): void {
    this.#entries = NONE
    this.#onAllApplied = undefined
  }

  #run(): void {
    const { raft, state, pages, history, queue, leader, checkpointer } = this.#options
    history.catchUp()
    leader.endIfLost()
    let membersChanged = false
    let count = 0
    for (const entry of this.#entries) {
      if (this.#mustPause) break
      assert(entry.index <= raft.commit, 'only committed entries are applied')
      const payload = decodePayload(entry)
      const result = state.apply(entry, (change) => raft.applyConfChange(change), payload)
      history.record(entry, payload, result)
      pages.apply(entry, result)
      if (result.kind === 'configured') membersChanged = true
      // This is checked after each entry, because every batch could end inside a fragmented commit.
      this.#checkCommitBoundary()
      const isDraftPart = result.kind === 'committed' && 'target' in result.database
      checkpointer.onApplied(entry.data.length, isDraftPart)
      count++
    }
    if (count < this.#entries.length) queue.whenRoom(() => this.#resume())
    if (count === 0) return
    this.#entries = count < this.#entries.length ? this.#entries.slice(count) : NONE
    this.#options.onStateChanged(membersChanged)
    queue.markApplied(state.appliedIndex)
    leader.activate()
  }

  /**
   * Whether applying has to pause. A follower cannot refuse commits, so it lets them wait in the
   * log until a checkpoint has freed memory. It pauses only at a commit boundary, which the
   * checkpoint needs. A leader never pauses, since the pages of its commits are already in memory.
   */
  get #mustPause(): boolean {
    const { queue, state, epochs } = this.#options
    return !queue.hasRoom && state.isAtCommitBoundary && epochs.term === 0
  }

  #resume(): void {
    try {
      this.#run()
      this.#checkAllApplied()
    } catch (cause) {
      this.#options.onFailure(cause)
    }
  }

  #checkAllApplied(): void {
    const run = this.#onAllApplied
    if (this.#entries.length > 0 || !run) return
    this.#onAllApplied = undefined
    this.#options.queue.whenDrained(run)
  }

  #checkCommitBoundary(): void {
    if (this.#atCommitBoundary.length === 0 || !this.#options.state.isAtCommitBoundary) return
    const waiting = this.#atCommitBoundary
    this.#atCommitBoundary = []
    for (const run of waiting) run()
  }
}
