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
const ORPHAN =
  "SELECT 1 FROM temp.pragma_foreign_key_check(?, 'main') WHERE parent = ? COLLATE NOCASE LIMIT 1"
const HINT =
  'DROP TABLE does not run ON DELETE actions. To rebuild the table, run all the statements in one transaction, script or migration. To remove it, first delete its rows or drop the tables that reference it.'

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
      const child = this.#find(CHILDREN, parent).find(
        (name) => textsOf(this.#connection, ORPHAN, name, parent).length > 0,
      )
      if (child === undefined) continue
      const message = `cannot drop table ${parent}: rows in table ${child} still reference it`
      throw new QuorumliteError('STATEMENT_REFUSED', message, { hint: HINT })
    }
  }

  #find(sql: string, parent: string): string[] {
    return textsOf(this.#connection, sql, parent, parent.split(/["'`]/, 1)[0]!)
  }
}
