import assert from 'node:assert'
import type { ReplicaStorage } from '@quorumlite/storage'
import { decodeEntryPayload } from '@quorumlite/wire'
import type { SqlClient } from '@quorumlite/sql'
import type { FragmentedCommit } from '../state-machine/fragmented-commits.ts'

/**
 * Sends the fragments of other nodes' commits to the SQL worker as they are applied, so that little
 * work is left for the last entry. A leader does not stage its own commits. If it loses the
 * speculative version of one meanwhile, the missing fragments are read from the log.
 */
export class FragmentStaging {
  readonly #sql: SqlClient
  readonly #storage: Pick<ReplicaStorage, 'entries'>
  /** For each database, how many fragments of its open commit were sent. */
  readonly #staged = new Map<number, number>()

  constructor(sql: SqlClient, storage: Pick<ReplicaStorage, 'entries'>) {
    this.#sql = sql
    this.#storage = storage
  }

  /** Stages the newest fragment of `commit`, whose content is `pages`, after any missing ones. */
  add(commit: FragmentedCommit, pages: Uint8Array): void {
    const { database, indexes } = commit
    if (indexes.length === 1) this.#staged.delete(database)
    this.#catchUp(commit, indexes.length - 1)
    this.#send(database, pages)
  }

  complete(commit: FragmentedCommit, header: Uint8Array): void {
    const { database, indexes } = commit
    this.#catchUp(commit, indexes.length)
    this.#staged.delete(database)
    this.#sql.send({ kind: 'applyStagedCommit', database, header })
  }

  /** Drops the staged fragments of these databases, whose open commits will not be completed. */
  discard(databases: readonly number[]): void {
    for (const database of databases) {
      if (!this.#staged.delete(database)) continue
      this.#sql.send({ kind: 'discardStagedCommit', database })
    }
  }

  /** Forgets all staged fragments. Called when the databases of the SQL worker are replaced. */
  reset(): void {
    this.#staged.clear()
  }

  #catchUp({ database, indexes }: FragmentedCommit, end: number): void {
    for (let i = this.#staged.get(database) ?? 0; i < end; i++) {
      this.#send(database, this.#readFragment(indexes[i]!))
    }
  }

  /** No checkpoint is made while a fragmented commit is open, so the log still has the entry. */
  #readFragment(index: number): Uint8Array {
    const [entry] = this.#storage.entries(index, index + 1, Infinity)
    assert(entry, 'the log has the fragments of an open commit')
    const { body } = decodeEntryPayload(entry.data)
    assert(body.kind === 'fragment', 'the log has a fragment where one was applied')
    return body.value.pages
  }

  #send(database: number, pages: Uint8Array): void {
    const staged = this.#staged.get(database) ?? 0
    this.#staged.set(database, staged + 1)
    // The pages are copied, because their buffer is transferred to the other thread.
    const own = new Uint8Array(pages)
    this.#sql.send({ kind: 'stageFragment', database, first: staged === 0, pages: own }, [
      own.buffer,
    ])
  }
}
