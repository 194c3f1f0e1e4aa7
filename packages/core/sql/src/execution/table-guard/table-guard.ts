// Keeps DROP TABLE and ALTER TABLE from destroying anything that the caller did not name. The rules
// are enforced on the node, so they hold for every client and tool:
// docs/reference/pragmas.md#dropping-and-rebuilding-tables

import type { Connection } from '@quorumlite/sqlite'
import { ChildRows } from './child-rows.ts'
import { OwnTables } from './own-tables.ts'
import { isTemporaryTable, hasTable } from './schema-queries.ts'
import type { SchemaChange } from './schema-change.ts'

/** The settings in force for a statement. */
export interface GuardSettings {
  /** `on again` means that foreign keys have been off earlier in the transaction. */
  readonly foreignKeys: 'on' | 'off' | 'on again'
  readonly isSchemaWritable: boolean
}

/**
 * Follows the schema changes of one transaction. A rebuild takes several statements, so the guard
 * only takes notes while they run, and judges the resulting database before the commit. Notes of
 * statements that were rolled back are therefore harmless.
 */
export class TableGuard {
  readonly #connection: Connection
  readonly #childRows: ChildRows
  readonly #ownTables: OwnTables

  constructor(connection: Connection) {
    this.#connection = connection
    this.#childRows = new ChildRows(connection)
    this.#ownTables = new OwnTables(connection)
  }

  /** Calls `run`, which runs the statement that makes `change`, once. */
  around<T>(change: SchemaChange, settings: GuardSettings, run: () => T): T {
    if (change.kind === 'dropTrigger' || !this.#changesStoredTable(change)) return run()
    const { name } = change
    if (!settings.isSchemaWritable) this.#ownTables.note(name, change.kind !== 'alterColumns')
    return change.kind === 'dropTable' ? this.#dropTable(name, settings, run) : run()
  }

  /** @throws QuorumliteError STATEMENT_REFUSED if the transaction must not be committed */
  beforeCommit(): void {
    this.#ownTables.check()
    this.#childRows.check()
  }

  #changesStoredTable({ schema, name }: SchemaChange): boolean {
    const isMain = schema ? schema === 'main' : !isTemporaryTable(this.#connection, name)
    return isMain && hasTable(this.#connection, name)
  }

  /** With foreign keys on, SQLite deletes the rows of a table first, which runs their actions. */
  #dropTable<T>(name: string, { foreignKeys }: GuardSettings, run: () => T): T {
    if (foreignKeys === 'off') return run()
    // `on again` counts as off. Drizzle turns foreign keys on after the first of several tables
    // that it rebuilds, which SQLite ignores in a transaction.
    if (foreignKeys === 'on' && !this.#childRows.noteTableDrop(name)) return run()
    const connection = this.#connection
    connection.set('foreign_keys', false)
    try {
      return run()
    } finally {
      if (!connection.closed) connection.set('foreign_keys', true)
    }
  }
}
