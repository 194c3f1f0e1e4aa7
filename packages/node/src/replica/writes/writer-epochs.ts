import assert from 'node:assert'
import type { Execution } from '@quorumlite/sql'

export type Epoch = Omit<Execution, 'speculation'>

/** What a transaction has read: commits of a term, with `epoch` also speculative ones. */
export type ReadBasis = Omit<Epoch, 'epoch'> & { readonly epoch: number | undefined }

/** A database as this leader's writer has it: ahead of the log by the speculative commits. */
interface Writer {
  /** Counts how often its speculative commits were aborted. */
  epoch: number
  /** The sequence number on which the next commit builds. */
  sequence: number
  /** The epoch in which its queue waits for a draft. */
  heldEpoch?: number | undefined
}

/**
 * The term and the epochs in which the SQL worker executes. An execution of another term or epoch
 * is built on commits that were aborted: its result must not reach the log. Epochs are kept across
 * terms, since late results of a term may still arrive.
 */
export class WriterEpochs {
  readonly #writers = new Map<number, Writer>()
  #term = 0

  /** The term in which this node accepts writes as the leader; 0 while it does not. */
  get term(): number {
    return this.#term
  }

  current(database: number): Epoch {
    return { term: this.#term, database, epoch: this.#writerOf(database).epoch }
  }

  isCurrent({ term, database, epoch }: Epoch): boolean {
    return term === this.#term && epoch === this.#writers.get(database)?.epoch
  }

  holds({ term, database, epoch }: ReadBasis): boolean {
    return epoch === undefined ? term === this.#term : this.isCurrent({ term, database, epoch })
  }

  /** Returns whether the database exists. */
  has(database: number): boolean {
    return this.#writers.has(database)
  }

  /** The next commit builds on the one with this sequence number. */
  setSequence(database: number, sequence: number): void {
    this.#writerOf(database).sequence = sequence
  }

  /** The sequence number on which this commit builds. If it `changesPages`, the next one builds on it. */
  nextBase(database: number, changesPages: boolean): number {
    const writer = this.#writerOf(database)
    assert(writer.heldEpoch !== writer.epoch, 'no write runs between a draft and its adoption')
    return changesPages ? writer.sequence++ : writer.sequence
  }

  /** Returns the sequence number on which a draft builds. No commit follows until `release` or a new epoch. */
  hold(database: number): number {
    const base = this.nextBase(database, false)
    const writer = this.#writerOf(database)
    writer.heldEpoch = writer.epoch
    return base
  }

  release(database: number): void {
    this.#writerOf(database).heldEpoch = undefined
  }

  beginTerm(term: number): void {
    this.#term = term
  }

  endTerm(): void {
    this.#term = 0
    for (const writer of this.#writers.values()) writer.epoch++
  }

  /** Discards the speculative commits of a database; the next commit builds on `sequence`. Returns the new epoch. */
  abort(database: number, sequence: number): number {
    const writer = this.#writerOf(database)
    writer.sequence = sequence
    return ++writer.epoch
  }

  delete(database: number): void {
    this.#writers.delete(database)
  }

  /** For the SQL worker, which needs them when a term begins or ends. */
  all(): { readonly database: number; readonly epoch: number }[] {
    return [...this.#writers].map(([database, { epoch }]) => ({ database, epoch }))
  }

  #writerOf(database: number): Writer {
    let writer = this.#writers.get(database)
    if (!writer) this.#writers.set(database, (writer = { epoch: 0, sequence: 0 }))
    return writer
  }
}
