import type { Connection } from '@quorumlite/sqlite'
import { QuorumliteError } from '@quorumlite/wire'
import { textsOf } from './schema-queries.ts'

/**
 * The tables with a foreign key to table ?1. The test of their text saves compiling a pragma for
 * each table of a large schema. ?2 is a part of the name that is spelled the same in any quotes.
 */
const CHILDREN = `SELECT DISTINCT t.name FROM main.sqlite_schema t, temp.pragma_foreign_key_list(t.name, 'main') k
  WHERE t.type = 'table' AND instr(lower(t.sql), lower(?2)) AND k."table" = ?1 COLLATE NOCASE`
const WITH_ACTION = `${CHILDREN} AND k.on_delete NOT IN ('NO ACTION', 'RESTRICT')`
/** The ON DELETE actions of the keys by which rows of table ?1 miss their parent in table ?2. */
const VIOLATED = `SELECT DISTINCT on_delete FROM temp.pragma_foreign_key_list(?1, 'main') WHERE id IN
  (SELECT fkid FROM temp.pragma_foreign_key_check(?1, 'main') WHERE parent = ?2 COLLATE NOCASE)`
/** SQLite's extended result code for a violated key that has no action. */
const CONSTRAINT_CODES: ReadonlyMap<string, number> = new Map([
  ['RESTRICT', 1811],
  ['NO ACTION', 787],
])
const HINT =
  'DROP TABLE does not run ON DELETE actions. To rebuild the table, create its replacement under another name, copy the rows, drop the table and rename the replacement, all in one transaction, script or migration. To remove it, first delete its rows or drop the tables that reference it.'

/**
 * Protects the rows that reference a dropped table. SQLite would delete or change them through
 * their ON DELETE actions, which is never what a rebuild intends. The node cannot tell a rebuild
 * from a final drop, because the caller may have turned foreign keys off on another connection. So
 * the actions never run, and the rows must have a parent again when the transaction commits.
 */
export class ChildRows {
  readonly #connection: Connection
  readonly #parents = new Set<string>()

  constructor(connection: Connection) {
    this.#connection = connection
  }

  /** Called before a table is dropped with foreign keys on. Returns whether it has actions. */
  noteTableDrop(name: string): boolean {
    const hasActions = this.#find(WITH_ACTION, name).length > 0
    if (hasActions) this.#parents.add(name)
    return hasActions
  }

  check(): void {
    for (const parent of this.#parents) {
      const violations = this.#find(CHILDREN, parent).flatMap((child) =>
        textsOf(this.#connection, VIOLATED, child, parent).map((action) => ({ child, action })),
      )
      // Where SQLite would also have failed, its error is kept.
      for (const [action, sqliteCode] of CONSTRAINT_CODES) {
        if (!violations.some((violation) => violation.action === action)) continue
        const options = { details: { sqliteCode } }
        throw new QuorumliteError('CONSTRAINT_FOREIGNKEY', 'FOREIGN KEY constraint failed', options)
      }
      const child = violations[0]?.child
      if (child === undefined) continue
      const message = `cannot drop table ${parent}: rows in table ${child} still reference it`
      throw new QuorumliteError('STATEMENT_REFUSED', message, { hint: HINT })
    }
  }

  #find(sql: string, parent: string): string[] {
    return textsOf(this.#connection, sql, parent, parent.split(/["'`]/, 1)[0]!)
  }
}
