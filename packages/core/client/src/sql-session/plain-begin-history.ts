// Many applications wrap each read in a plain BEGIN and COMMIT. Such a transaction needs no writer, but
// BEGIN does not say so. A client therefore remembers which first statements were never followed by a
// write (docs/reference/pragmas.md#a-plain-begin).

import type { Database } from '../api/database.ts'
import { RemoteDatabase } from '../remote-database.ts'

/** A text counts as that of a reader when this many transactions have begun with it, and none wrote. */
export const READERS_MIN = 16
/**
 * After a transaction has paused before its first statement, this many plain BEGINs take the writer
 * at once. Its application may read in such a pause what it then writes.
 */
const EAGER_BEGINS = 1_000
/** The least recently added texts are forgotten beyond these limits. */
const TEXTS_MAX = 1_000
const TEXT_UNITS_MAX = 16_384

const histories = new WeakMap<object, PlainBeginHistory>()

/** What the plain BEGINs of one client have done, in any of its databases. */
export class PlainBeginHistory {
  /** The number of transactions that have only read, by first statement. -Infinity after a write. */
  readonly #readers = new Map<string, number>()
  #hasReaders = false
  #eagerBegins = 0

  /** Undefined unless the process embeds a node, since only that saves a reader its messages. */
  static of(database: Database): PlainBeginHistory | undefined {
    const context = RemoteDatabase.contextOf(database)
    const embedded = (context?.routing?.find(database.name, {}) ?? context)?.embedded
    if (!embedded?.transactions) return undefined
    const history = histories.get(context!.transactions) ?? new PlainBeginHistory()
    histories.set(context!.transactions, history)
    return history
  }

  /** Whether the next plain BEGIN should wait for its first statement. It counts that BEGIN. */
  mayDefer(): boolean {
    if (this.#eagerBegins === 0) return this.#hasReaders
    this.#eagerBegins--
    return false
  }

  /** Whether a BEGIN that `mayDefer` has allowed should take the writer after all. */
  get hasPaused(): boolean {
    return this.#eagerBegins > 0
  }

  isReader(firstSql: string): boolean {
    return (this.#readers.get(firstSql) ?? 0) >= READERS_MIN
  }

  onCommit(firstSql: string): void {
    const count = (this.#readers.get(firstSql) ?? 0) + 1
    if (count <= READERS_MIN) this.#set(firstSql, count)
    this.#hasReaders ||= count === READERS_MIN
  }

  onWrite(firstSql: string): void {
    this.#set(firstSql, -Infinity)
  }

  onPause(): void {
    this.#eagerBegins = EAGER_BEGINS
  }

  #set(sql: string, count: number): void {
    if (sql.length > TEXT_UNITS_MAX) return
    this.#readers.set(sql, count)
    if (this.#readers.size > TEXTS_MAX) this.#readers.delete(this.#readers.keys().next().value!)
  }
}
