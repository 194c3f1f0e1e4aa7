import { foldName, type TableList } from '@quorumlite/wire'

const TABLES_MAX = 4_096

/**
 * The tables that transactions have changed on this leader. A long write that locks one of them makes
 * transactions wait from the start, instead of being overtaken by one. No result depends on this.
 */
export class TransactionTables {
  /** Whether a transaction has the write lock. */
  isRecording = false
  readonly #names = new Set<string>()
  #last: TableList

  onCommit(tables: TableList): void {
    if (!this.isRecording || tables === undefined || tables === this.#last) return
    this.#last = tables
    if (this.#names.size > TABLES_MAX) this.#names.clear()
    for (const name of tables.split('\0')) this.#names.add(foldName(name))
  }

  hasAny(names: readonly string[]): boolean {
    return names.some((name) => this.#names.has(foldName(name)))
  }
}
