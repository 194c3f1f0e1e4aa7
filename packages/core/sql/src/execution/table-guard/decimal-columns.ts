import type { Connection } from '@quorumlite/sqlite'
import { foldName, QuorumliteError, quoteName } from '@quorumlite/wire'
import { hasRows, textsOf } from './schema-queries.ts'

const MAY_HAVE_DECIMALS = `SELECT 1 FROM main.sqlite_schema WHERE type = 'table' AND rootpage > 0
  AND name = ? COLLATE NOCASE AND sql LIKE '%collate%decimal%'`
const COLUMNS = "SELECT name FROM temp.pragma_table_info(?, 'main')"
const TYPE_OF = "SELECT type FROM temp.pragma_table_info(?, 'main') WHERE name = ? COLLATE NOCASE"

/** A column with the collation `decimal`, in a table that was dropped. */
interface DroppedColumn {
  readonly name: string
  /** The names that the rebuilt table may have, in lower case. */
  readonly tables: Set<string>
  /** Whether a value would be written differently as a number, as 12.50 would. */
  readonly changesAsNumber: boolean
  /** A REAL also rounds long integers. */
  readonly changesAsReal: boolean
}

/**
 * Refuses a rebuild that gives a column of exact decimals a numeric type, if that changes a value.
 * SQLite converts the text without an error while the rows are copied.
 */
export class DecimalColumns {
  readonly #connection: Connection
  readonly #dropped: DroppedColumn[] = []

  constructor(connection: Connection) {
    this.#connection = connection
  }

  /** Called before a table is dropped. */
  noteTableDrop(table: string, formerName: string | undefined): void {
    const connection = this.#connection
    if (textsOf(connection, MAY_HAVE_DECIMALS, table).length === 0) return
    for (const name of textsOf(connection, COLUMNS, table)) {
      const column = quoteName(name)
      const from = `FROM main.${quoteName(table)}`
      // No pragma names the collation of a column, but a compound query applies it.
      const isOne = `SELECT ${column} ${from} WHERE 0 UNION SELECT '1.0' EXCEPT SELECT '1.00'`
      if (hasRows(connection, isOne)) continue
      const changes = (type: string, collation: string): boolean =>
        hasRows(
          connection,
          `SELECT 1 ${from} WHERE typeof(${column}) = 'text' AND ${column} GLOB '*[0-9]'
           AND CAST(CAST(${column} AS ${type}) AS TEXT) <> ${column} COLLATE ${collation}`,
        )
      const changesAsNumber = changes('NUMERIC', 'BINARY')
      const changesAsReal = changesAsNumber || changes('REAL', 'decimal')
      const tables = new Set([foldName(table), formerName ?? foldName(table)])
      if (changesAsReal) this.#dropped.push({ name, tables, changesAsNumber, changesAsReal })
    }
  }

  noteRename(oldName: string, newName: string): void {
    for (const { tables } of this.#dropped)
      if (tables.has(foldName(oldName))) tables.add(foldName(newName))
  }

  /** @param only a table that is about to change again, which would hide the conversion */
  check(only?: string): void {
    for (const column of this.#dropped) {
      for (const table of column.tables)
        if (only === undefined || table === foldName(only)) this.#checkColumn(table, column)
    }
  }

  #checkColumn(table: string, { name, changesAsNumber, changesAsReal }: DroppedColumn): void {
    const [type] = textsOf(this.#connection, TYPE_OF, table, name)
    if (type === undefined || /char|clob|text/i.test(type)) return
    const [target, column] = [quoteName(table), quoteName(name)]
    const isReal = /real|floa|doub/i.test(type)
    if (!(isReal ? changesAsReal : changesAsNumber)) return
    const numbers = `SELECT 1 FROM main.${target} WHERE typeof(${column}) IN ('integer', 'real')`
    if (!hasRows(this.#connection, numbers)) return
    const message = `the rebuild of table ${table} would drop digits of the decimals in column ${name}, whose new type is ${type || 'none'}`
    const hint = `Declare the column as TEXT COLLATE decimal in this rebuild. With Drizzle, use a customType with that dataType, and generate this migration again. To convert the values on purpose, first run: UPDATE ${target} SET ${column} = CAST(CAST(${column} AS ${isReal ? 'REAL' : 'NUMERIC'}) AS NUMERIC)`
    throw new QuorumliteError('STATEMENT_REFUSED', message, { hint })
  }
}
