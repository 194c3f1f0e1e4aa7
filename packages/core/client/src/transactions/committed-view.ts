// A transaction in a grant runs on top of earlier ones that may never be committed. Its callback may
// see an outcome at once only if committed data and its own changes give the same outcome. So a
// statement that may have read what the grant has written runs a second time, on a connection that
// lacks the uncommitted changes.

import {
  type CommittedWriter,
  firstWord,
  type GeneratedKeys,
  type GrantWriter,
  isSlowPath,
  type KeyRange,
  type LocalOutcome,
  type SlowPath,
  type Statement,
} from '@quorumlite/wire'

/**
 * Before a second run, the connection has to repeat the earlier writes of the transaction. If it lacks
 * more than this, the statement waits instead, so that it does not block the thread.
 */
const CATCH_UP_MAX = 32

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
  /**
   * The footprint items in which the data of the grant may differ from any committed version since its
   * start. Undefined if it may differ anywhere.
   */
  #differing: Set<number> | undefined = new Set()
  /** The statements of the present transaction that may have written. */
  #writes: LocalOutcome[] = []
  /** How many of them the connection has run. */
  #repeatedCount = 0

  constructor(open: GrantWriter['openCommitted'], freeKeys: readonly KeyRange[]) {
    this.#open = open
    this.#freeKeys = freeKeys
  }

  /** Whether the grant has changes that are not confirmed. Commits are confirmed in order. */
  get isBehind(): boolean {
    const last = this.#changes.at(-1)
    return last !== undefined && last.index === undefined
  }

  /** Records a statement of the present transaction. */
  record(outcome: LocalOutcome): void {
    if (firstWord(outcome.statement.sql) !== 'select') this.#writes.push(outcome)
  }

  /** Whether a statement may have another outcome on committed data. */
  mayDiffer({ footprint }: LocalOutcome): boolean {
    const differing = this.#differing
    if (!differing || !footprint?.reads) return true
    for (const item of footprint.reads) if (differing.has(item)) return true
    return false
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

  /** Runs the statement that was recorded last again. After false, the transaction has to wait. */
  confirms(outcome: LocalOutcome): boolean {
    const lacking = this.#writes.slice(this.#repeatedCount)
    if (lacking.at(-1) === outcome) lacking.pop()
    if (lacking.length > CATCH_UP_MAX) return false
    this.#repeatedCount = this.#writes.length
    if (!lacking.every((write) => this.#repeat(write))) return false
    const again = this.#repeat(outcome)
    if (!again) return false
    // The two runs may have written different things, and generated different numbers of keys.
    if (this.#writes.at(-1) === outcome) for (const run of [outcome, again]) this.#note(run, true)
    return true
  }

  /** Ends the present transaction. `group` is set unless it is rolled back. */
  endTransaction(group?: Changes): void {
    const writer = this.#writer
    if (this.#isInTransaction && typeof writer === 'object' && !writer.endTransaction(true))
      this.release('error')
    if (group && this.#writes.length > 0) this.#add(group)
    this.#isInTransaction = false
    this.#writes = []
    this.#repeatedCount = 0
  }

  release(reason?: SlowPath): void {
    if (typeof this.#writer === 'object') this.#writer.release()
    this.#writer = reason
  }

  #add(group: Changes): void {
    if (this.#changes.at(-1) !== group) this.#changes.push(group)
    for (const write of this.#writes) {
      this.#note(write, false)
      for (const { table, count } of write.generated ?? [])
        group.keyCounts.set(table, (group.keyCounts.get(table) ?? 0) + count)
    }
  }

  #note({ footprint }: LocalOutcome, withGeneratedKeys: boolean): void {
    if (!footprint?.writes) return (this.#differing = undefined)
    for (const item of footprint.writes) this.#differing?.add(item)
    if (withGeneratedKeys) for (const item of footprint.generated) this.#differing?.add(item)
  }

  /** Returns the second run if it has the same outcome. */
  #repeat(outcome: LocalOutcome): LocalOutcome | undefined {
    const writer = this.#writer
    if (!writer || isSlowPath(writer)) return undefined
    this.#isInTransaction = true
    const keys = (outcome.generated ?? []).map(({ table, first }) => ({
      table,
      first: String(first),
      count: 0,
    }))
    const again = writer.run(withLowestKeys(outcome.statement, keys))
    if (isSlowPath(again)) {
      this.release(again)
      return undefined
    }
    const isHidden = (again.generated ?? []).every((generated) => this.#hides(generated))
    return isSame(outcome, again) && isHidden ? again : undefined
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
  // V8 is very slow to extend a copy made with `...`.
  const inputs = { nowMs, seed, firstTick, keys: keys.concat(lowest), hidesRowid }
  return Object.assign({}, statement, { inputs })
}

function isSame(a: LocalOutcome, b: LocalOutcome): boolean {
  if ('encoded' in a) return 'encoded' in b && Buffer.compare(a.encoded, b.encoded) === 0
  return (
    'failure' in b && a.failure.code === b.failure.code && a.failure.message === b.failure.message
  )
}
