import type { Connection, Statement } from '@quorumlite/sqlite'
import { firstWord } from '@quorumlite/wire'
import { isOrdinarySqlError, UNSAFE_FUNCTION } from './errors.ts'

const SAVEPOINT = 'quorumlite_schema'

/** Whether the statement may put a call of a function in JavaScript into the schema. */
export function mayStoreCall({ mayCallFunction, sql }: Statement): boolean {
  return mayCallFunction && ['create', 'alter'].includes(firstWord(sql))
}

/**
 * Runs a change of the schema, and undoes it if a view, trigger or default calls a function in
 * JavaScript. SQLite would accept that, and fail each later statement that uses it.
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
    // Releasing the outermost savepoint would commit the pages that were restored.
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

/** Other errors are ignored: a view or trigger may name a table that is created later. */
function compileUses(connection: Connection, name: string): void {
  const table = `main.${quote(name)}`
  const attempt = (compile: () => void): void => {
    try {
      compile()
    } catch (error) {
      if (!isOrdinarySqlError(error) || UNSAFE_FUNCTION.test(error.message)) throw error
    }
  }
  const prepare = (sql: string): void => connection.prepare(sql).statement?.[Symbol.dispose]()
  attempt(() => prepare(`SELECT * FROM ${table}`))
  attempt(() => prepare(`INSERT INTO ${table} DEFAULT VALUES`))
  attempt(() => prepare(`DELETE FROM ${table}`))
  attempt(() => {
    const columns = connection
      .cached("SELECT name FROM temp.pragma_table_info(?, 'main')")
      .all([name])
    prepare(`UPDATE ${table} SET ${columns.map(([it]) => `${quote(String(it))} = NULL`).join()}`)
  })
}

function quote(name: string): string {
  return `"${name.replaceAll('"', '""')}"`
}
