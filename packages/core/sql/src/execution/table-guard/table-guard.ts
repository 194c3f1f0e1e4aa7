// Keeps DROP TABLE and ALTER TABLE from destroying anything that the caller did not name. The rules
// are enforced on the node, so they hold for every client and tool:
// docs/reference/pragmas.md#dropping-and-rebuilding-tables

import type { Connection } from '@quorumlite/sqlite'
import { DroppedParents, runQueries } from '@quorumlite/wire'
import { OwnTables } from './own-tables.ts'
import { isTemporaryTable, hasTable } from './schema-queries.ts'
import type { SchemaChange } from './schema-change.ts'

/** The settings in force for a statement. */
export interface GuardSettings {
  readonly hasForeignKeys: boolean
  /** Whether a drop may leave orphans although foreign keys are on. */
  readonly allowsOrphans: boolean
  readonly isSchemaWritable: boolean
}

/**
 * Follows the schema changes of one transaction. A rebuild takes several statements, so the guard
 * only takes notes while they run, and judges the resulting database before the commit. Notes of
 * statements that were rolled back are therefore harmless.
 */
export class TableGuard {
  readonly #connection: Connection
  readonly #parents = new DroppedParents()
  readonly #ownTables: OwnTables

  constructor(connection: Connection) {
    this.#connection = connection
    this.#ownTables = new OwnTables(connection)
  }

  /** Calls `run`, which runs the statement that makes `change`, once. */
  around<T>(change: SchemaChange, settings: GuardSettings, run: () => T): T {
    if (change.kind === 'dropTrigger' || !this.#changesStoredTable(change)) return run()
    const { name } = change
    if (!settings.isSchemaWritable) this.#ownTables.note(name, change.kind !== 'alterColumns')
    if (change.kind === 'dropTable') return this.#dropTable(name, settings, run)
    const result = run()
    if (change.kind === 'renameTable') this.#parents.noteRename(name, change.to)
    return result
  }

  /** @throws QuorumliteError STATEMENT_REFUSED if the transaction must not be committed */
  beforeCommit(): void {
    this.#ownTables.check()
    runQueries(this.#connection, this.#parents.check())
  }

  #changesStoredTable({ schema, name }: SchemaChange): boolean {
    const isMain = schema ? schema === 'main' : !isTemporaryTable(this.#connection, name)
    return isMain && hasTable(this.#connection, name)
  }

  /** With foreign keys on, SQLite deletes the rows of a table first, which runs their actions. */
  #dropTable<T>(name: string, { hasForeignKeys, allowsOrphans }: GuardSettings, run: () => T): T {
    const connection = this.#connection
    if (!hasForeignKeys) return run()
    if (!allowsOrphans && !runQueries(connection, this.#parents.noteDrop(name))) return run()
    connection.set('foreign_keys', false)
    try {
      return run()
    } finally {
      if (!connection.closed) connection.set('foreign_keys', true)
    }
  }
}
