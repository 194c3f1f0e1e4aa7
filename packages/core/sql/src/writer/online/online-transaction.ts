// Lets other writes continue beside a long transaction once it turns out to be a migration. Any other
// long transaction keeps the write lock, because its caller may rely on what its statements report.

import { beginsMigration, firstWord, MIGRATOR_DEFERS, type Statement } from '@quorumlite/wire'
import type { TableLocks } from '../write-thread-messages.ts'
import type { OnlineWrite } from './online-write.ts'

const ROW_VERBS = ['select', 'insert', 'update', 'delete', 'replace', 'with', 'values']
/** A transaction that has sent more SQL than this before it changes the schema keeps the write lock. */
const EARLIER_CHARS_MAX = 256 * 1024

export class OnlineTransaction {
  readonly #begin: () => OnlineWrite | undefined
  readonly #mayReplay: boolean
  /** The statements so far, until the migration begins. */
  #earlier: { readonly text: Statement; readonly hasFailed: boolean }[] | undefined = []
  readonly #earlierSql = new Set<string>()
  #earlierChars = 0
  /** Set while statements have to be planned. */
  #write: OnlineWrite | undefined
  #lockCount = 0
  #isMigrator = false
  #planned = { isValid: true, changesPlan: false }

  /** @param begin returns undefined if the write cannot be planned */
  constructor(begin: () => OnlineWrite | undefined, mayReplay: boolean) {
    this.#begin = begin
    this.#mayReplay = mayReplay
  }

  /**
   * Call this before each statement. Returns the locks that it needs, if they differ from the present
   * ones. Throws errors that `toStatementFailure` converts.
   */
  plan(text: Statement): { readonly locks: TableLocks | undefined } | undefined {
    if (text.describe) return undefined
    this.#isMigrator ||= text.sql.endsWith(MIGRATOR_DEFERS)
    if (this.#earlier && beginsMigration(text.sql)) this.#planEarlier(this.#earlier)
    const write = this.#write
    if (!write) return undefined
    const { planVersion } = write
    const isValid = write.planText(text, this.#mayReplay)
    const changesPlan = write.planVersion !== planVersion
    this.#planned = { isValid, changesPlan }
    if (changesPlan) write.checkIndexes()
    const { locks } = write
    if (locks?.roots.length === this.#lockCount) return undefined
    if (!locks) this.#write = undefined
    const isFirst = this.#lockCount === 0
    this.#lockCount = locks?.roots.length ?? 0
    if (!locks) return isFirst ? undefined : { locks }
    // A migrator always locks its small history table, which no other transaction changes.
    const holdsTransactions = this.#isMigrator ? locks.isLarge : locks.names.length > 0
    return { locks: { ...locks, holdsTransactions } }
  }

  /** Call this after each statement. */
  settle(text: Statement, hasFailed: boolean): void {
    if (text.describe) return
    const { isValid, changesPlan } = this.#planned
    if (hasFailed ? changesPlan : !isValid) this.#write?.lose()
    if (!this.#earlier || this.#earlierSql.has(text.sql)) return
    if (!hasFailed && ROW_VERBS.includes(firstWord(text.sql))) this.#earlierSql.add(text.sql)
    this.#earlier.push({ text, hasFailed })
    this.#earlierChars += text.sql.length + text.parameters.cells.length
    if (this.#earlierChars > EARLIER_CHARS_MAX) this.#earlier = undefined
  }

  #planEarlier(earlier: readonly { text: Statement; hasFailed: boolean }[]): void {
    this.#earlier = undefined
    const write = this.#begin()
    if (!write) return
    for (const { text, hasFailed } of earlier) {
      const { planVersion } = write
      const isValid = write.planText(text, false)
      if (hasFailed ? write.planVersion !== planVersion : !isValid) return
    }
    write.run(
      () => 0,
      () => undefined,
    )
    if (!write.isLost) this.#write = write
  }
}
