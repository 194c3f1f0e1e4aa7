import assert from 'node:assert'
import type { Execution } from '@quorumlite/sql'

export type Epoch = Omit<Execution, 'speculation'>

/** The state that a transaction has read: the commits of a database in a term. */
export type ReadBasis = Omit<Epoch, 'epoch'>

/** A database as this leader's writer has it: ahead of the log by the speculative commits. */
interface Writer {
  /** Counts how often the speculative commits of the database were aborted. */
  epoch: number
  /** The sequence number on which the next commit builds. */
  sequence: number
  /** The epoch in which the write lock is held for a draft, so that no other write may commit. */
  heldEpoch?: number | undefined
}

/**
 * Tracks the term, and the epoch of each database, in which the SQL worker executes writes. An
 * execution of another term or epoch is built on commits that were aborted, so its result must not
 * reach the log. Epochs are kept across terms, since late results of a term may still arrive.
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

  /** Returns whether the database exists. */
  has(database: number): boolean {
    return this.#writers.has(database)
  }

  /** Makes the next commit of the database build on the one with this sequence number. */
  setSequence(database: number, sequence: number): void {
    this.#writerOf(database).sequence = sequence
  }

  /**
   * Returns the sequence number on which a new commit builds. If that commit `changesPages`, the
   * one after it builds on it.
   */
  nextBase(database: number, changesPages: boolean): number {
    const writer = this.#writerOf(database)
    assert(writer.heldEpoch !== writer.epoch, 'no write runs between a draft and its adoption')
    return changesPages ? writer.sequence++ : writer.sequence
  }

  /**
   * Holds the write lock for a draft, and returns the sequence number on which the draft builds. No
   * commit may follow until `release` or a new epoch.
   */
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

  /**
   * Discards the speculative commits of a database; the next commit builds on `sequence`. Returns
   * the new epoch.
   */
  abort(database: number, sequence: number): number {
    const writer = this.#writerOf(database)
    writer.sequence = sequence
    return ++writer.epoch
  }

  delete(database: number): void {
    this.#writers.delete(database)
  }

  /** Returns the epochs of all databases. The SQL worker needs them when a term begins or ends. */
  all(): { readonly database: number; readonly epoch: number }[] {
    return [...this.#writers].map(([database, { epoch }]) => ({ database, epoch }))
  }

  #writerOf(database: number): Writer {
    let writer = this.#writers.get(database)
    if (!writer) this.#writers.set(database, (writer = { epoch: 0, sequence: 0 }))
    return writer
  }
}
