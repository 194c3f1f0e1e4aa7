import assert from 'node:assert'
import type { Entry } from '@quorumlite/raft'
import type { Execution, SqlClient } from '@quorumlite/sql'
import type { Proposals } from '../raft/proposals.ts'
import type { ApplyResult } from '../state-machine/apply-result.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { WriterEpochs } from '../writes/writer-epochs.ts'
import type { ApplyQueue } from './apply-queue.ts'

export interface PageApplierOptions {
  readonly state: StateMachine
  readonly sql: SqlClient
  readonly queue: ApplyQueue
  readonly proposals: Proposals
  readonly epochs: WriterEpochs
}

/**
 * Brings the page changes of applied entries to the SQL worker. The worker only has to publish a
 * commit that it has executed itself, and gets the pages of all other commits.
 */
export class PageApplier {
  readonly #options: PageApplierOptions

  constructor(options: PageApplierOptions) {
    this.#options = options
  }

  /** Called for every applied entry, in log order. Completes the proposal if this node made it. */
  apply(entry: Entry, result: ApplyResult): void {
    const own = this.#options.proposals.take(entry)
    const { state, queue } = this.#options
    queue.beginEntry(entry.index, result)
    this.#applyPages(result, own?.execution)
    for (const database of state.databases.takeEndedDrafts())
      queue.push({ kind: 'dropped', database })
    own?.onApplied(entry, result)
  }

  #applyPages(result: ApplyResult, execution: Execution | undefined): void {
    const { sql, queue, state, epochs } = this.#options
    const isOwn = execution !== undefined && epochs.isCurrent(execution)
    queue.discardFragments(state.fragments.takeDiscarded())
    switch (result.kind) {
      case 'committed': {
        if (!result.pages) return
        const { id: database } = result.database
        if (isOwn) {
          assert(execution.database === database, 'a commit is published in its own database')
          const { speculation } = execution
          return sql.send({ kind: 'publishCommit', database, speculation })
        }
        // This leader's speculative commits were built without this commit, so they are aborted.
        if (epochs.term > 0 && epochs.has(database)) this.#abort(database)
        return queue.push(result)
      }
      case 'adopted':
        // The leader adopts a draft the same way a follower does. Starting a new epoch releases the
        // write lock that was held for the draft.
        if (epochs.term > 0) this.#abort(result.database.id)
        return queue.push(result)
      case 'fragment':
        // A store has one staging area, which a leader's long writes use. So a leader does not even
        // stage the fragments of an aborted epoch. If they commit, they are read from the log.
        if (epochs.term === 0) queue.push(result)
        return
      case 'created':
      case 'copied':
        queue.push(result)
        // A draft has no writer.
        if (result.database.name === '') return
        return epochs.setSequence(result.database.id, result.database.sequence)
      case 'limited':
      case 'placed':
        return queue.push(result)
      case 'dropped':
        queue.push(result)
        return epochs.delete(result.database.id)
      case 'rejected':
        // Later commits of the same epoch build on the rejected one, so the epoch is aborted. They
        // will be rejected too, but belong to an old epoch by then and cause no second abort.
        if (isOwn) this.#abort(execution.database)
    }
  }

  #abort(database: number): void {
    const { sql, state, epochs } = this.#options
    const sequence = state.databases.get(database)?.sequence ?? 0
    const epoch = epochs.abort(database, sequence)
    sql.send({ kind: 'abortSpeculation', database, epoch })
  }
}
