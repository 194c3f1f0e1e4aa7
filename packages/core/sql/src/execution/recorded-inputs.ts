// Makes a statement produce the same outcome when it is replayed, in this thread or on another node.
// The first run records the time, the random values and the keys that it uses. Later runs get them.

import type { Connection, EngineBase, KeySource, NewKey, StatementInputs } from '@quorumlite/sqlite'
import {
  type GeneratedKeys,
  type KeyRange,
  malformed,
  type Statement,
  type StatementResult,
  withoutRowid,
} from '@quorumlite/wire'
import { KeyQueue, parseKey } from './key-ranges.ts'

export interface FirstRun {
  /** Replaces the clock of the engine. */
  readonly clock?: (() => number) | undefined
  /**
   * Set without the write lock. Returns a key that no other insert takes, given SQLite's choice and
   * the key of an earlier run.
   */
  readonly takeKey?: ((table: string, lowest: bigint, given?: bigint) => bigint) | undefined
}

/** The inputs of one run of a statement. */
export class RecordedInputs {
  readonly #statement: Statement
  readonly #takeKey: FirstRun['takeKey']
  readonly #inputs: StatementInputs
  /** The reserved keys of the earlier run, and those that this run has used. */
  #given: KeyQueue | undefined
  #used: KeyQueue | undefined
  #generated: GeneratedKeys[] | undefined
  #hidesRowid: boolean

  /** @throws QuorumliteError MALFORMED */
  constructor(statement: Statement, { clock, takeKey }: FirstRun = {}) {
    const { nowMs, seed, firstTick, hidesRowid = false } = statement.inputs ?? {}
    this.#statement = statement
    this.#takeKey = takeKey
    this.#hidesRowid = hidesRowid
    this.#inputs = {
      nowMs,
      seed,
      firstTick: firstTick === undefined ? undefined : parseTick(firstTick),
    }
    if (clock) this.#inputs.clock = clock
    for (const { table, first, count } of statement.inputs?.keys ?? []) {
      const key = parseKey(first, count)
      if (count > 0) (this.#given ??= new KeyQueue()).add(table, key, count)
    }
  }

  /** Whether the statement has asked for the time zone, which another machine may not share. */
  get usesTimeZone(): boolean {
    return this.#inputs.usesTimeZone === true
  }

  /** The keys that the statement has generated, except for reserved ones. */
  get generated(): readonly GeneratedKeys[] | undefined {
    return this.#generated
  }

  /** The statement with the inputs that it has used. */
  get statement(): Statement {
    const statement = this.#statement
    const { nowMs, seed, firstTick } = this.#inputs
    const hidesRowid = this.#hidesRowid
    const keys: KeyRange[] = this.#used?.ranges() ?? []
    // Any other key is the one that SQLite generates on the same rows.
    for (const { table, first, natural } of this.#generated ?? [])
      if (first !== natural) keys.push({ table, first: String(first), count: 0 })
    if (nowMs === undefined && !seed && firstTick === undefined && !hidesRowid && keys.length === 0)
      return statement.inputs ? { ...statement, inputs: undefined } : statement
    // V8 is very slow to extend a copy made with `...`.
    const inputs = { nowMs, seed, firstTick: firstTick?.toString(), keys, hidesRowid }
    return Object.assign({}, statement, { inputs })
  }

  /** Calls `run`, which runs the statement on `connection`. */
  apply(
    engine: Pick<EngineBase, 'withInputs'>,
    connection: Connection,
    run: () => StatementResult,
  ): StatementResult {
    const outer = connection.keySource
    connection.keySource = (generated) => this.#choose(generated, outer)
    try {
      const result = engine.withInputs(this.#inputs, run)
      return this.#hidesRowid ? withoutRowid(result) : result
    } finally {
      connection.keySource = outer
    }
  }

  /**
   * A reserved key may be below the keys of rows that were committed meanwhile. Any other key is only
   * ever raised, so that it stays above all keys of its table, as in SQLite.
   */
  #choose(generated: NewKey, outer: KeySource | undefined): bigint {
    const { table, isDeclared, isOutermost, isTaken } = generated
    const natural = outer ? outer(generated) : generated.key
    const mayReserve = isDeclared && !isTaken
    const given = mayReserve ? this.#given?.take(table) : undefined
    const reserved = mayReserve && this.#takeKey ? this.#takeKey(table, natural, given) : given
    if (reserved !== undefined) {
      ;(this.#used ??= new KeyQueue()).add(table, reserved, 1)
      return reserved
    }
    if (!this.#takeKey) return this.#raise(table, natural)
    // Without the write lock, a hidden rowid is provisional. The commit assigns the final one.
    this.#hidesRowid ||= isOutermost && !isDeclared
    return natural
  }

  #raise(table: string, natural: bigint): bigint {
    let key = natural
    for (const range of this.#statement.inputs?.keys ?? [])
      if (range.count === 0 && range.table === table && BigInt(range.first) > key)
        key = BigInt(range.first)
    const known = (this.#generated ??= []).find((keys) => keys.table === table)
    if (known) known.count++
    else this.#generated.push({ table, first: key, natural, count: 1 })
    return key
  }
}

function parseTick(tick: string): bigint {
  if (/^\d{1,18}$/.test(tick)) return BigInt(tick)
  throw malformed('invalid uuid7() timestamp: expected a non-negative integer')
}
