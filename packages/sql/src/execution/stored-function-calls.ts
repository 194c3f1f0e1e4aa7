// Keeps calls out of the stored schema that not every node could run, by checking each CREATE or
// ALTER statement that mentions one. These are calls of functions in JavaScript; and during an
// upgrade, calls of the functions that release 0.4 has added to SQLite.

import { type Connection, isAddedFunction, type Statement } from '@quorumlite/sqlite'
import {
  ADDED_FUNCTIONS_CLUSTER_VERSION,
  firstWord,
  quoteName,
  requireClusterVersion,
} from '@quorumlite/wire'
import { isOrdinarySqlError, UNSAFE_FUNCTION } from './errors.ts'

const SAVEPOINT = 'quorumlite_schema'
const MAY_NAME_ADDED_FUNCTION = /regexp|uuid|vector/i
const CALL_OPCODES: ReadonlySet<unknown> = new Set(['Function', 'PureFunc'])
const STEP_ROWS = 1_000

/** Whether the statement may put a call of a function in JavaScript into the schema. */
export function mayStoreCall({ mayCallFunction, sql }: Statement): boolean {
  return mayCallFunction && definesObject(sql)
}

/** Whether the statement may put a call into the schema that needs a higher cluster version. */
export function mayStoreCallTooEarly(sql: string, clusterVersion: number): boolean {
  if (clusterVersion >= ADDED_FUNCTIONS_CLUSTER_VERSION) return false
  return definesObject(sql) && MAY_NAME_ADDED_FUNCTION.test(sql)
}

/**
 * Runs a change of the schema, and undoes it if a view, trigger or default then calls a function in
 * JavaScript. SQLite would accept such a schema, but fail each later statement that uses the
 * object.
 * @throws SqliteError
 */
export function refusingStoredCalls(connection: Connection, change: () => void): void {
  checkingChange(connection, change, (table) =>
    forEachUse(connection, table, (sql) => connection.prepare(sql).statement?.[Symbol.dispose]()),
  )
}

/**
 * Runs a change of the schema, and undoes it if `requireVersionForCalls` refuses a changed object.
 * @throws SqliteError; QuorumliteError UPGRADE_REQUIRED
 */
export function refusingEarlyCalls<T>(
  connection: Connection,
  clusterVersion: number,
  change: () => T,
): T {
  return checkingChange(connection, change, (table) =>
    requireVersionForCalls(connection, clusterVersion, table),
  )
}

/**
 * Refuses a table or view that calls an added function, also in an index or a trigger, while the
 * cluster may have nodes that lack those. It reads compiled programs, because the text of a
 * definition can also have such a name as that of a table, column or type.
 * @throws SqliteError; QuorumliteError UPGRADE_REQUIRED
 */
export function requireVersionForCalls(
  connection: Connection,
  clusterVersion: number,
  table: string,
): void {
  if (clusterVersion >= ADDED_FUNCTIONS_CLUSTER_VERSION) return
  forEachUse(connection, table, (sql) => {
    const name = findAddedCall(connection, sql)
    if (name === undefined) return
    const feature = `${name}() in the schema of ${quoteName(table)}`
    requireClusterVersion({ clusterVersion }, ADDED_FUNCTIONS_CLUSTER_VERSION, feature)
  })
}

function definesObject(sql: string): boolean {
  return ['create', 'alter'].includes(firstWord(sql))
}

/** Returns the name of the first added function that the program of a statement calls. */
function findAddedCall(connection: Connection, sql: string): string | undefined {
  using program = connection.prepare(`EXPLAIN ${sql}`).statement!
  program.bind([])
  for (;;) {
    const { rows, done } = program.step(STEP_ROWS, { integers: 'number' })
    // The operand of a call is the name with the number of arguments, such as `regexp(2)`.
    const name = rows
      .filter(([, opcode]) => CALL_OPCODES.has(opcode))
      .map(([, , , , , operand]) => String(operand).split('(')[0]!)
      .find(isAddedFunction)
    if (name !== undefined || done) return name
  }
}

/**
 * Runs a change of the schema, and then `check` for the table or view of each changed object. Undoes
 * the change if either throws.
 */
function checkingChange<T>(
  connection: Connection,
  change: () => T,
  check: (table: string) => void,
): T {
  const before = new Set(schemaOf(connection).map(([, sql]) => sql))
  const isOutermost = connection.autocommit
  connection.controlTransaction(`SAVEPOINT ${SAVEPOINT}`)
  const isOpen = (): boolean => !connection.closed && !connection.autocommit
  try {
    const result = change()
    for (const [table, sql] of schemaOf(connection)) if (!before.has(sql)) check(String(table))
    return result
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
 * Has `prepare` compile each kind of statement on a table or view, and throws if SQLite reports an
 * unsafe use of a function. Other SQL errors are ignored, because a view or trigger may name a table
 * that is created later.
 */
function forEachUse(connection: Connection, name: string, prepare: (sql: string) => void): void {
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
