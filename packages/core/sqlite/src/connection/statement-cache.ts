// An LRU cache of prepared statements by SQL text, limited in number and total text length.
import type { WasmStatement } from './wasm-statement.ts'

/**
 * The limit on the total length of the cached SQL texts, in UTF-16 code units. A compiled statement
 * takes several times the memory of its text.
 */
const SQL_UNITS_MAX = 1024 * 1024

export class StatementCache {
  readonly #bySql = new Map<string, WasmStatement>()
  readonly #sqlOf = new Map<WasmStatement, string>()
  readonly #statementsMax: number
  #sqlUnits = 0
  /**
   * The most recently used statement. It is already last in `#bySql`, so `take` need not move it.
   */
  #newest: WasmStatement | undefined
  /** Comparing a text with this one is faster than hashing it, which each decoded text needs. */
  #newestSql = ''

  constructor(statementsMax: number) {
    this.#statementsMax = statementsMax
  }

  /** Returns the statement, and marks it as most recently used. */
  take(sql: string): WasmStatement | undefined {
    if (this.#newest && sql === this.#newestSql) return this.#newest
    const statement = this.#bySql.get(sql)
    if (statement === undefined) return undefined
    this.#bySql.delete(sql)
    this.#bySql.set(sql, statement)
    this.#newest = statement
    this.#newestSql = sql
    return statement
  }

  /**
   * Adds a statement, and closes the least recently used ones beyond the limits, except those that
   * are running.
   */
  put(sql: string, statement: WasmStatement): void {
    this.#bySql.set(sql, statement)
    this.#sqlOf.set(statement, sql)
    this.#newest = statement
    this.#newestSql = sql
    this.#sqlUnits += sql.length
    for (const other of this.#bySql.values()) {
      if (this.#bySql.size <= this.#statementsMax && this.#sqlUnits <= SQL_UNITS_MAX) return
      if (other === statement || other.running) continue
      this.remove(other)
      other[Symbol.dispose]()
    }
  }

  remove(statement: WasmStatement): void {
    const sql = this.#sqlOf.get(statement)
    if (sql === undefined) return
    this.#sqlOf.delete(statement)
    this.#bySql.delete(sql)
    if (this.#newest === statement) this.#newest = undefined
    this.#sqlUnits -= sql.length
  }
}
