// Keeps calls of functions in JavaScript out of the stored schema, because not every node may be
// able to run them. It checks each CREATE or ALTER statement that mentions one.

import type { Connection, Statement } from '@quorumlite/sqlite'
import { firstWord, quoteName } from '@quorumlite/wire'
import { isOrdinarySqlError, UNSAFE_FUNCTION } from './errors.ts'

const SAVEPOINT = 'quorumlite_schema'

/** Whether the statement may put a call of a function in JavaScript into the schema. */
export function mayStoreCall({ mayCallFunction, sql }: Statement): boolean {
  return mayCallFunction && ['create', 'alter'].includes(firstWord(sql))
}

/**
 * Runs a change of the schema, and undoes it if a view, trigger or default then calls a function in
 * JavaScript. SQLite would accept such a schema, but fail each later statement that uses the
 * object.
 * @throws SqliteError
 */
export function refusingStoredCalls(connection: Connection, change: () => void): void {
  const before = new Set(schemaOf(connection).map(([, sql]) => sql))
  const isOutermost = connection.autocommit
  connection.controlTransaction(`SAVEPOINT ${SAVEPOINT}`)
  const isOpen = (): boolean => !connection.closed && !connection.autocommit
  try {
    change()
    for (const [table, sql] of schemaOf(connection))
      if (!before.has(sql)) compileUses(connection, String(table))
  } catch (error) {
    // Without an outer transaction, a full rollback is needed: releasing the outermost savepoint
    // would commit the pages that ROLLBACK TO has restored.
    if (isOutermost) connection.rollback()
    else if (isOpen()) connection.controlTransaction(`ROLLBACK TO ${SAVEPOINT}`)
    throw error
  } finally {
    if (isOpen()) connection.controlTransaction(`RELEASE ${SAVEPOINT}`)
  }
}

function schemaOf(connection: Connection): unknown[][] {
  return connection.cached('SELECT tbl_name, sql FROM main.sqlite_schema').all()
}

/**
 * Compiles each kind of statement on a table or view, and throws if SQLite reports an
 * unsafe use of a function. Other SQL errors are ignored, because a view or trigger may name a table
 * that is created later.
 */
function compileUses(connection: Connection, name: string): void {
  const prepare = (sql: string): void => connection.prepare(sql).statement?.[Symbol.dispose]()
  const table = `main.${quoteName(name)}`
  const attempt = (compile: () => void): void => {
    try {
      compile()
    } catch (error) {
      if (!isOrdinarySqlError(error) || UNSAFE_FUNCTION.test(error.message)) throw error
    }
  }
  attempt(() => prepare(`SELECT * FROM ${table}`))
  attempt(() => prepare(`INSERT INTO ${table} DEFAULT VALUES`))
  attempt(() => prepare(`DELETE FROM ${table}`))
  attempt(() => {
    const columns = connection
      .cached("SELECT name FROM temp.pragma_table_info(?, 'main')")
      .all([name])
    prepare(
      `UPDATE ${table} SET ${columns.map(([it]) => `${quoteName(String(it))} = NULL`).join()}`,
    )
  })
}
