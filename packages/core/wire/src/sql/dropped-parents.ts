// The rule for DROP TABLE with foreign keys on: docs/reference/pragmas.md#child-rows

import { foldName } from '../browser/quoting.ts'
import { QuorumliteError } from '../errors.ts'
import {
  findNewOrphans,
  findNewMismatch,
  type ForeignKeyFaults,
  type Queries,
  readForeignKeyFaults,
  readForeignKeys,
} from './foreign-key-check.ts'

const HINT =
  'DROP TABLE does not run ON DELETE actions. To rebuild the table, create its replacement under another name, copy the rows, drop the table and rename the replacement, all in one transaction, script or migration. To remove it, first delete its rows or drop the tables that reference it.'

/**
 * The referenced tables that one transaction has dropped. SQLite would delete or change their child
 * rows, which is never what a rebuild intends. So the caller drops such a table with foreign keys off,
 * and the rows must have a parent again when the transaction commits.
 */
export class DroppedParents {
  /** The faults before each drop, by the name of the table. */
  readonly #before = new Map<string, ForeignKeyFaults>()
  /** Maps each name of a dropped table or of its replacement, in lower case, to the dropped table. */
  readonly #names = new Map<string, string>();

  /** Call this before the table is dropped. Returns whether a foreign key references it. */
  *noteDrop(table: string): Queries<boolean> {
    const name = foldName(table)
    const children = yield* readChildren(name)
    if (children.size === 0 || this.#names.has(name)) return children.size > 0
    this.#before.set(table, yield* readForeignKeyFaults(children))
    this.#names.set(name, table)
    return true
  }

  /** The keys that referenced a dropped table follow its replacement. */
  noteRename(from: string, to: string): void {
    const dropped = this.#names.get(foldName(from))
    if (dropped !== undefined && !this.#names.has(foldName(to)))
      this.#names.set(foldName(to), dropped)
  }

  /** @throws QuorumliteError if a row has lost its parent; CONSTRAINT_FOREIGNKEY if SQLite fails too */
  *check(): Queries<void> {
    for (const [name, dropped] of this.#names) {
      const before = this.#before.get(dropped)!
      const after = yield* readForeignKeyFaults(yield* readChildren(name))
      const keys = findNewOrphans(before, after)
        .map(({ foreignKey }) => foreignKey)
        .filter(({ parent }) => foldName(parent) === name)
      const key = keys.find(({ onDelete }) => !onDelete) ?? keys[0]
      const mismatch = findNewMismatch(before, after)
      if (!key && mismatch) throw mismatch
      if (!key) continue
      const message = `cannot drop table ${dropped}: rows in table ${key.table} still reference it`
      if (key.onDelete) throw new QuorumliteError('STATEMENT_REFUSED', message, { hint: HINT })
      throw new QuorumliteError('CONSTRAINT_FOREIGNKEY', 'FOREIGN KEY constraint failed', {
        hint: `Rows in table ${key.table} still reference table ${key.parent}. ${HINT}`,
        details: {
          sqliteCode: key.isRestricted ? SQLITE_CONSTRAINT_TRIGGER : SQLITE_CONSTRAINT_KEY,
        },
      })
    }
  }
}

const SQLITE_CONSTRAINT_KEY = 787
/** SQLite implements RESTRICT as a trigger. */
const SQLITE_CONSTRAINT_TRIGGER = 1811

function* readChildren(parent: string): Queries<Set<string>> {
  return new Set((yield* readForeignKeys([parent])).keys().map(foldName))
}
