// Finds the stored columns that a query reads, in the program that SQLite compiles for it.

import { type Connection, SqliteError } from '@quorumlite/sqlite'
import { quoteName } from '@quorumlite/wire'
import { withQuotesOf } from './copy-statement.ts'

/** Names are in lower case. */
export interface StoredTable {
  readonly schema: 'main' | 'temp'
  readonly table: string
}

export interface StoredColumn extends StoredTable {
  /** The rowid has the name of the INTEGER PRIMARY KEY, or `rowid` if the table has none. */
  readonly column: string
}

export interface Reads {
  readonly tables: StoredTable[]
  readonly columns: StoredColumn[]
}

/** What a cursor is open on. */
interface Cursor extends StoredTable {
  /** For each field of a record, the columns that it holds or is computed from. */
  readonly fields: readonly (readonly string[])[]
}

const OPENING: ReadonlySet<unknown> = new Set(['OpenRead', 'ReopenIdx', 'VOpen'])
const READING_FIELD: ReadonlySet<unknown> = new Set(['Column', 'VColumn'])
const READING_ROWID: ReadonlySet<unknown> = new Set(['Rowid', 'IdxRowid'])
const STEP_ROWS = 1_000
const COLUMNS = 'SELECT lower(name), hidden FROM temp.pragma_table_xinfo(?, ?)'
/** A table without a rowid counts as its primary key's index. */
const INDEX_FIELDS = 'SELECT lower(name), cid FROM temp.pragma_index_xinfo(?, ?)'
const ROWID_ALIAS = `SELECT lower(name) FROM temp.pragma_table_info(?1, ?2) WHERE pk
  AND NOT EXISTS (SELECT 1 FROM temp.pragma_index_list(?1, ?2) WHERE origin = 'pk')`
/** Values of `hidden` and `cid` in those pragmas. */
const VIRTUAL_COLUMN = 2
const ROWID_FIELD = -1

/** @throws SqliteError */
export function readColumns(connection: Connection, query: string): Reads {
  const program = explain(connection, query)
  const cursors = new Map<unknown, Cursor>()
  for (const [, opcode, number, root, database, operand] of program) {
    if (!OPENING.has(opcode)) continue
    const cursor =
      opcode === 'VOpen'
        ? virtualCursor(connection, operand)
        : storedCursor(connection, database === 1 ? 'temp' : 'main', Number(root))
    if (cursor) cursors.set(number, cursor)
  }
  const columns = program.flatMap(([, opcode, number, field]) => {
    const cursor = cursors.get(number)
    if (!cursor || OPENING.has(opcode)) return []
    const { schema, table, fields } = cursor
    const names = READING_ROWID.has(opcode) ? [rowidOf(connection, cursor)] : fields[Number(field)]
    return (names ?? []).map((column) => ({ schema, table, column }))
  })
  const tables = [...cursors.values()].map(({ schema, table }) => ({ schema, table }))
  return { tables: distinct(tables), columns: distinct(columns) }
}

/** The name that `StoredColumn` has for a table's rowid. */
export function rowidOf(connection: Connection, { schema, table }: StoredTable): string {
  return String(connection.cached(ROWID_ALIAS).get([table, schema])?.[0] ?? 'rowid')
}

/** Returns undefined if a query that `compile` prepares is invalid, as when a table is missing. */
export function unlessInvalid<T>(compile: () => T): T | undefined {
  try {
    return compile()
  } catch (error) {
    if (error instanceof SqliteError && error.name.startsWith('SQLITE_ERROR')) return undefined
    throw error
  }
}

function storedCursor(
  connection: Connection,
  schema: StoredTable['schema'],
  root: number,
): Cursor | undefined {
  const atRoot = `SELECT name, lower(tbl_name) FROM ${schema}.sqlite_schema WHERE rootpage = ?`
  const [name, owner] = connection.cached(atRoot).all([root])[0] ?? []
  if (name === undefined) return undefined
  const table = String(owner)
  const columns = connection.cached(COLUMNS).all([table, schema])
  const indexed = connection.cached(INDEX_FIELDS).all([name, schema])
  const fields = indexed.map(([column, cid]) => {
    if (column !== null) return [String(column)]
    // SQLite does not say which columns an indexed expression uses.
    return cid === ROWID_FIELD
      ? [rowidOf(connection, { schema, table })]
      : columns.map(([it]) => String(it))
  })
  if (fields.length > 0) return { schema, table, fields }
  const stored = columns.filter(([, hidden]) => hidden !== VIRTUAL_COLUMN)
  return { schema, table, fields: stored.map(([column]) => [String(column)]) }
}

/** VOpen identifies a virtual table by its address. Table-valued functions are left out. */
function virtualCursor(connection: Connection, address: unknown): Cursor | undefined {
  const all = "SELECT schema, lower(name) FROM temp.pragma_table_list WHERE type = 'virtual'"
  for (const [database, name] of connection.cached(all).all()) {
    const [schema, table] = [database === 'temp' ? 'temp' : 'main', String(name)] as const
    const query = `SELECT 1 FROM ${schema}.${quoteName(table)}`
    const program = unlessInvalid(() => explain(connection, query))
    if (!program?.some((it) => it[1] === 'VOpen' && it[5] === address)) continue
    const columns = connection.cached(COLUMNS).all([table, schema])
    return { schema, table, fields: columns.map(([column]) => [String(column)]) }
  }
  return undefined
}

/** Returns the instructions that open or read a cursor. A short query can have millions of others. */
function explain(connection: Connection, query: string): unknown[][] {
  using statement = connection.prepare(withQuotesOf(query, `EXPLAIN ${query}`)).statement!
  statement.bind(statement.parameterNames.map(() => null))
  const kept: unknown[][] = []
  for (;;) {
    const { rows, done } = statement.step(STEP_ROWS, { integers: 'number' })
    kept.push(
      ...rows.filter(([, it]) => OPENING.has(it) || READING_FIELD.has(it) || READING_ROWID.has(it)),
    )
    if (done) return kept
  }
}

/** Whether the query or one of its views and subqueries uses UNION, INTERSECT, EXCEPT or several VALUES. */
export function isCompound(connection: Connection, query: string): boolean {
  const plan = withQuotesOf(query, `EXPLAIN QUERY PLAN ${query}`)
  using statement = connection.prepare(plan).statement!
  const steps = statement.all(statement.parameterNames.map(() => null))
  return steps.some(([, , , step]) =>
    /^(COMPOUND QUERY|MERGE \(|RECURSIVE STEP|SCAN \d+( CONSTANT ROWS|-ROW VALUES))/.test(
      String(step),
    ),
  )
}

function distinct<T extends object>(items: readonly T[]): T[] {
  return [...new Map(items.map((it) => [JSON.stringify(it), it])).values()]
}
