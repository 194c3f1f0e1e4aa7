// The contents of a database and of its copies in DuckDB and SQLite, in forms that can be compared.

import type { DuckDBBlobValue, DuckDBConnection, DuckDBValue } from '@duckdb/node-api'
import type { Database } from 'quorumlite'
import type { ChangesetTarget } from 'quorumlite/changes'

type Query = (sql: string) => Promise<Record<string, unknown>[]>

/** By table: its rows, sorted. A row has the columns that are not NULL. */
export type Contents = Record<string, string[]>

const quote = (name: string): string => `"${name.replaceAll('"', '""')}"`
const text = (value: string): string => `'${value.replaceAll("'", "''")}'`
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex').toUpperCase()
const numeric = (value: number | bigint): string =>
  `number ${typeof value === 'number' && Number.isInteger(value) ? BigInt(value) : value}`

/** The schema, and each value with its storage class. */
export function sqliteContents(source: Database | ChangesetTarget): Promise<Contents> {
  const query: Query = async (sql) =>
    'applyChangeset' in source
      ? (source.prepare(sql).all() as Record<string, unknown>[])
      : source.query(sql)
  return readSqlite(query, true)
}

/** As DuckDB has it: without virtual columns, with names in lower case, and 2.0 equal to 2. */
export function expectedInDuckDB(db: Database): Promise<Contents> {
  return readSqlite((sql) => db.query(sql), false)
}

async function readSqlite(query: Query, isExact: boolean): Promise<Contents> {
  const contents: Contents = {}
  const objects = await query(
    "select type, name, sql from sqlite_schema where name not glob 'sqlite_*' order by name",
  )
  if (isExact) contents['sqlite_schema'] = objects.map(({ sql }) => String(sql))
  for (const { name } of objects.filter(({ type }) => type === 'table') as { name: string }[]) {
    const columns = (await query(
      `select name from pragma_table_xinfo(${text(name)}) where ${isExact ? 1 : 'hidden != 2'}`,
    )) as { name: string }[]
    const values = columns.map(({ name: column }, i) => {
      const it = quote(column)
      return `typeof(${it}) as t${i}, case typeof(${it}) when 'real' then ${it} when 'integer' then cast(${it} as text) else hex(${it}) end as v${i}`
    })
    const rows = (await query(`select ${values.join()} from ${quote(name)}`)).map((row) =>
      columns.flatMap(({ name: column }, i) => {
        const [type, value] = [row[`t${i}`] as string, row[`v${i}`] as string | number]
        if (type === 'null') return []
        // In a numeric column, SQLite 3.55 stores this real as an integer, and earlier versions do not.
        if (isExact && type === 'real' && value === -(2 ** 63))
          return `${column.toLowerCase()}: integer ${BigInt(value)}`
        if (isExact || type === 'text' || type === 'blob')
          return `${column.toLowerCase()}: ${type} ${value}`
        return `${column.toLowerCase()}: ${numeric(type === 'real' ? Number(value) : BigInt(value))}`
      }),
    )
    if (rows.length > 0)
      contents[name.toLowerCase()] = rows.map((row) => row.toSorted().join(', ')).toSorted()
  }
  return contents
}

/** Reads the tables as docs/guides/duckdb.md describes them. */
export async function duckDBContents(
  connection: DuckDBConnection,
  { schema = 'main', tenant }: { schema?: string; tenant?: string } = {},
): Promise<Contents> {
  const contents: Contents = {}
  const tables = await connection.runAndReadAll(
    `select table_name from duckdb_tables() where schema_name = ${text(schema)} and not starts_with(table_name, '_quorumlite')`,
  )
  for (const [name] of tables.getRows() as [string][]) {
    const result = await connection.runAndReadAll(
      tenant === undefined
        ? `select * exclude (_quorumlite_key) from ${quote(schema)}.${quote(name)}`
        : `select * exclude (tenant, _quorumlite_key) from ${quote(schema)}.${quote(name)} where tenant = ${text(tenant)}`,
    )
    const fields = result.columnNames().map((it) => it.toLowerCase())
    const rows = result.getRows().map((row) => {
      const cells = fields.flatMap((field, i) => {
        const column = field.replace(/__(integer|real|text|blob|bytes)$/, '')
        const isLossy = typeof row[i] === 'string' && row[fields.indexOf(`${column}__bytes`)]
        return row[i] === null || isLossy ? [] : `${column}: ${describe(field, row[i]!)}`
      })
      return cells.toSorted().join(', ')
    })
    if (rows.length > 0) contents[name.toLowerCase()] = rows.toSorted()
  }
  return contents
}

function describe(field: string, value: DuckDBValue): string {
  if (typeof value === 'number' || typeof value === 'bigint') return numeric(value)
  if (typeof value === 'string') return `text ${hex(Buffer.from(value))}`
  return `${field.endsWith('__bytes') ? 'text' : 'blob'} ${hex((value as DuckDBBlobValue).bytes)}`
}
