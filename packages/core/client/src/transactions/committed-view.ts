// A transaction in a grant runs on top of earlier ones that may never be committed. Its callback may
// see an outcome at once only if committed data and its own changes give the same outcome. So each
// statement runs a second time, on a connection that lacks the uncommitted changes.

import {
  type CommittedWriter,
  type GeneratedKeys,
  type GrantWriter,
  isSlowPath,
  type KeyRange,
  type LocalOutcome,
  type SlowPath,
  type Statement,
} from '@quorumlite/wire'

/** Transactions that are committed together. */
export interface Changes {
  /** The number of keys that they have generated for each table. */
  readonly keyCounts: Map<string, number>
  /** The log index of their commit, once that is confirmed. */
  index?: number
}

export class CommittedView {
  readonly #open: GrantWriter['openCommitted']
  readonly #freeKeys: readonly KeyRange[]
  /** The changes of the grant that the connection may lack. The oldest are first. */
  #changes: Changes[] = []
  #writer: CommittedWriter | SlowPath | undefined
  /** Whether the connection has run statements of the present transaction. */
  #isInTransaction = false

  constructor(open: GrantWriter['openCommitted'], freeKeys: readonly KeyRange[]) {
    this.#open = open
    this.#freeKeys = freeKeys
  }

  /** Whether the grant has changes that are not confirmed. Commits are confirmed in order. */
  get isBehind(): boolean {
    const last = this.#changes.at(-1)
    return last !== undefined && last.index === undefined
  }

  /** Adds the changes of a group. Later transactions of the group are added to the same object. */
  add(changes: Changes): void {
    if (this.#changes.at(-1) !== changes) this.#changes.push(changes)
  }

  /**
   * Moves to the newest committed version, if there may be a newer one. No commit may be in flight,
   * because the version might or might not include it.
   */
  refresh(): void {
    const isFixed = typeof this.#writer === 'object' && this.#writer.index === 0
    const isNewest = this.#writer !== undefined && this.#changes[0]?.index === undefined
    if (this.#isInTransaction || isFixed || isNewest) return
    this.release()
    const writer = (this.#writer = this.#open())
    if (isSlowPath(writer)) return
    this.#changes = this.#changes.filter(({ index = Infinity }) => index > writer.index)
  }

  /** Runs the statement again. It must be called for each one until it returns false. */
  confirms(outcome: LocalOutcome): boolean {
    const writer = this.#writer
    if (!writer || isSlowPath(writer)) return false
    this.#isInTransaction = true
    const keys = (outcome.generated ?? []).map(({ table, first }) => ({
      table,
      first: String(first),
      count: 0,
    }))
    const again = writer.run(withLowestKeys(outcome.statement, keys))
    if (!isSlowPath(again))
      return isSame(outcome, again) && (again.generated ?? []).every((keys) => this.#hides(keys))
    this.release(again)
    return false
  }

  /** Undoes the statements of the transaction that has ended. */
  endTransaction(): void {
    const writer = this.#writer
    if (this.#isInTransaction && typeof writer === 'object' && !writer.endTransaction(true))
      this.release('error')
    this.#isInTransaction = false
  }

  release(reason?: SlowPath): void {
    if (typeof this.#writer === 'object') this.#writer.release()
    this.#writer = reason
  }

  /** A key may skip other generated keys. A larger step would reveal an uncommitted explicit key. */
  #hides({ table, first, natural }: GeneratedKeys): boolean {
    if (first === natural) return true
    const free = BigInt(this.#freeKeys.find((keys) => keys.table === table)?.first ?? natural)
    let skippable = 0
    for (const { keyCounts } of this.#changes) skippable += keyCounts.get(table) ?? 0
    return first <= (free > natural ? free : natural) + BigInt(skippable)
  }
}

/** Makes a statement generate no keys below these. */
export function withLowestKeys(statement: Statement, lowest: readonly KeyRange[]): Statement {
  if (lowest.length === 0) return statement
  const { nowMs, seed, firstTick, keys = [], hidesRowid } = statement.inputs ?? {}
  return {
    ...statement,
    inputs: { nowMs, seed, firstTick, keys: [...keys, ...lowest], hidesRowid },
  }
}

function isSame(a: LocalOutcome, b: LocalOutcome): boolean {
  if ('encoded' in a) return 'encoded' in b && Buffer.compare(a.encoded, b.encoded) === 0
  return (
    'failure' in b && a.failure.code === b.failure.code && a.failure.message === b.failure.message
  )
}
