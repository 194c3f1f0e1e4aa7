import type { Fragment } from '@quorumlite/wire'

/** A commit that is larger than one entry, as far as its fragments are applied. */
export interface FragmentedCommit {
  readonly database: number
  readonly commitId: number
  /**
   * The sequence number of the database at the first fragment. If another commit changes it before
   * the last fragment, the fragmented commit is invalid.
   */
  readonly sequence: number
  /** Log indexes of the fragments, in order. */
  readonly indexes: number[]
}

/**
 * The fragmented commits that are open (begun and not complete), at most one for each database.
 * Their pages are not kept here: they are in the log, and staged by the SQL worker. A checkpoint
 * that was written while a commit is open would lose the commit's first fragments.
 */
export class FragmentedCommits {
  readonly #commits = new Map<number, FragmentedCommit>()
  #discarded: number[] = []
  #term = 0

  /** Log index of the oldest fragment of an open commit; Infinity if none is open. */
  get firstIndex(): number {
    let first = Infinity
    for (const { indexes } of this.#commits.values()) first = Math.min(first, indexes[0]!)
    return first
  }

  /**
   * Called with the term of each entry. A new term discards all open commits, because the leader of
   * an earlier term can no longer complete them.
   */
  enterTerm(term: number): void {
    if (term === this.#term) return
    this.#term = term
    for (const database of this.#commits.keys()) this.discard(database)
  }

  /**
   * Adds a fragment, and returns the commit that it belongs to. Returns undefined if that commit
   * can never be completed.
   */
  add(fragment: Fragment, index: number, sequence: number): FragmentedCommit | undefined {
    const { database, commitId, ordinal } = fragment
    if (ordinal === 0) {
      const commit = { database, commitId, sequence, indexes: [index] }
      this.#commits.set(database, commit)
      return commit
    }
    const commit = this.#commits.get(database)
    if (commit?.commitId === commitId && commit.indexes.length === ordinal) {
      commit.indexes.push(index)
      return commit
    }
    this.discard(database)
    return undefined
  }

  /**
   * Returns the open commit of this database, if it has all `count` fragments and no other commit
   * came in between.
   */
  find(
    database: number,
    wanted: { readonly commitId: number; readonly count: number; readonly sequence: number },
  ): FragmentedCommit | undefined {
    const commit = this.#commits.get(database)
    const isComplete =
      commit?.commitId === wanted.commitId &&
      commit.indexes.length === wanted.count &&
      commit.sequence === wanted.sequence
    return isComplete ? commit : undefined
  }

  complete({ database }: FragmentedCommit): void {
    this.#commits.delete(database)
  }

  discard(database: number): void {
    if (this.#commits.delete(database)) this.#discarded.push(database)
  }

  /**
   * Returns the databases whose open commit was discarded since the last call, so that the caller
   * can drop their staged pages.
   */
  takeDiscarded(): readonly number[] {
    if (this.#discarded.length === 0) return NONE
    const discarded = this.#discarded
    this.#discarded = []
    return discarded
  }
}

const NONE: readonly number[] = []
