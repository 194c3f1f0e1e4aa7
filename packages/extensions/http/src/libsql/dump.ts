// libSQL's `/dump`: a database as SQL text, in the form of `sqlite3 .dump`. The rows of all tables
// come from one streamed query, so they belong to one snapshot, and may have any total size.

import {
  foldName,
  QuorumliteError,
  quoteName,
  quoteText,
  storedDefinition,
  virtualIndexOf,
  withIndexRows,
  withoutImpliedCollations,
} from '@quorumlite/wire'
import type { Exchange, Steps } from '../exchange/exchange.ts'
import { HttpError } from '../exchange/http-error.ts'
import { checkQuery, isSet } from '../routing/check-query.ts'
import { toBodyStream } from '../routing/respond.ts'
import { measureRows } from '../json/encode-rows.ts'
import {
  authorizedDatabase,
  type GatewayContext,
  type RequestContext,
} from '../routing/route-context.ts'

/** An entry of `sqlite_schema`. `columns` is a JSON array of `[name, isGenerated]`. */
type SchemaRow = [type: string, name: string, sql: string, columns: string, hasRowid: number]

/** The SQL before and after the rows, and the query for their INSERT statements. */
interface Plan {
  readonly before: string
  readonly query: string
  readonly after: string
}

/** The leader can create sqlite_stat1 at any time, which is no change of the schema. */
const IS_DUMPED = "sql not null and name <> 'sqlite_stat1'"
const SCHEMA_QUERY = `
  select type, name, sql,
    case when type = 'table' and rootpage > 0 then
      (select json_group_array(json_array(name, hidden)) from pragma_table_xinfo(s.name)) else '[]' end,
    name not in (select name from pragma_table_list where wr)
  from sqlite_schema s where ${IS_DUMPED} order by rowid`
/** The first row of the query for the data, which shows whether the schema has changed meanwhile. */
const SCHEMA_TEXT = `select cast(coalesce(group_concat(sql, ';' order by rowid), '') as blob) from sqlite_schema where ${IS_DUMPED}`
/** SQLite limits the terms of a compound query and the depth of an expression, so both are nested. */
const GROUP_SIZE = 50
/** The texts of the schema are in memory this many times, mostly in the query for the rows. */
const SCHEMA_COPIES = 8
const COLUMN_BYTES = 1024
/** The tokenizer cannot be interrupted, so it gets a definition only if that may hide something. */
const MAY_HIDE = /[;/\0]|--|\bgo\b/i

export async function answerDump(c: RequestContext, context: GatewayContext): Promise<Response> {
  const { exchange } = c.env
  const { signal } = exchange
  const database = c.var.client.database(await authorizedDatabase(c, context, 'read'))
  checkQuery(c, ['preserve_row_ids'])
  const keepsRowids = isSet(c, 'preserve_row_ids')
  const options = { signal, values: true } as const
  const schema = (await database.query(SCHEMA_QUERY, [], options)) as unknown as SchemaRow[]
  exchange.hold(measureRows(schema).memoryBytes * SCHEMA_COPIES)
  const { before, query, after } = await exchange.run(plan(schema, keepsRowids, exchange))
  const rows = database.stream<[Uint8Array]>(query, [], { ...options, window: 2 })
  exchange.onEnd(() => void rows.close())
  const batches = rows.batches()[Symbol.asyncIterator]()
  let batch = (await batches.next()).value
  if (!Buffer.from(schema.map(([, , sql]) => sql).join(';')).equals(batch!.shift()![0]))
    throw new QuorumliteError('UNAVAILABLE', 'the schema changed while the dump was starting')
  async function* chunks(): AsyncGenerator<string | Uint8Array, void> {
    for (; batch; batch = (await batches.next()).value) {
      const { memoryBytes } = measureRows(batch)
      exchange.hold(memoryBytes)
      yield Buffer.concat(batch.map(([statement]) => statement))
      exchange.release(memoryBytes)
    }
    // A dump that is cut off lacks this COMMIT, so loading it has no effect.
    yield `${after}COMMIT;\n`
  }
  const headers = {
    'content-type': 'text/plain; charset=utf-8',
    'x-content-type-options': 'nosniff',
  }
  return c.body(toBodyStream(c, chunks(), before), 200, headers)
}

function* plan(
  schema: readonly SchemaRow[],
  keepsRowids: boolean,
  exchange: Exchange,
): Steps<Plan> {
  let [before, after] = ['PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n', '']
  let virtualTables = ''
  const queries = [SCHEMA_TEXT]
  const lastQueries: string[] = []
  const indexQueries: string[] = []
  const indexTables = new Set<string>()
  const definitionOf = (table: string): string | undefined =>
    schema.find(([type, name]) => type === 'table' && foldName(name) === foldName(table))?.[2]
  for (const [type, name, sql, columnsJson] of schema) {
    if (type !== 'table' || columnsJson !== '[]') continue
    yield
    for (const suffix of virtualIndexOf(sql)?.suffixes ?? [])
      indexTables.add(foldName(`${name}_${suffix}`))
  }
  for (const [type, name, sql, columnsJson, hasRowid] of schema) {
    yield
    const columns = JSON.parse(columnsJson) as [string, number][]
    exchange.hold(columns.length * COLUMN_BYTES)
    // Indexes and triggers follow the rows, so that no trigger fires while the dump is loaded.
    if (type === 'index') after += terminated(name, withoutImpliedCollations(sql, definitionOf))
    else if (type !== 'table') after += terminated(name, sql)
    // An empty sqlite_sequence may have outlasted its tables, and would not exist after a load.
    else if (name === 'sqlite_sequence')
      lastQueries.push(
        `select cast('DELETE FROM sqlite_sequence;' || char(10) as blob) where exists (select 1 from sqlite_sequence)`,
        insertsOf(name, columns, false),
      )
    else if (columns.length === 0)
      // CREATE VIRTUAL TABLE would also create the tables with its data, which the dump has.
      virtualTables += `INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql) VALUES('table',${quoteText(name)},${quoteText(name)},0,${quoteText(sql)});\n`
    else if (!name.startsWith('sqlite_')) {
      before += terminated(name, sql)
      const list = indexTables.has(foldName(name)) ? indexQueries : queries
      list.push(insertsOf(name, columns, keepsRowids && Boolean(hasRowid)))
    }
  }
  if (virtualTables)
    after = `PRAGMA writable_schema=ON;\n${virtualTables}${after}PRAGMA writable_schema=OFF;\n`
  const wrap = (it: string): string => `select * from (${it})`
  const query = nest([...queries, ...lastQueries], ' union all ', wrap)
  if (indexQueries.length === 0) return { before, query, after }
  const indexes = wrap(nest(indexQueries, ' union all ', wrap))
  return { before, query: withIndexRows(query, indexes), after }
}

/** Returns a query for the INSERT statements of a table. They are blobs, to keep invalid UTF-8. */
function insertsOf(
  table: string,
  columns: readonly [string, number][],
  keepsRowids: boolean,
): string {
  const names = columns.filter(([, isGenerated]) => !isGenerated).map(([name]) => quoteName(name))
  const isFree = (alias: string): boolean => columns.every(([name]) => name.toLowerCase() !== alias)
  const rowid = keepsRowids && ['rowid', '_rowid_', 'oid'].find(isFree)
  if (rowid) names.unshift(rowid)
  const head = `INSERT INTO ${quoteName(table)}${rowid ? `(${names.join(',')})` : ''} VALUES(`
  // quote() would end a text at its first NUL, and the sqlite3 shell removes a CR before a LF.
  const literals = names.map(
    (name) =>
      `iif(typeof(${name}) = 'text' and (instr(cast(${name} as blob), x'00') or instr(${name}, char(13))), 'CAST(' || quote(cast(${name} as blob)) || ' AS TEXT)', quote(${name}))`,
  )
  const values = nest(literals, ` || ',' || `, (it) => `(${it})`)
  return `select cast(${quoteText(head)} || ${values} || ');' || char(10) as blob) from ${quoteName(table)}`
}

function nest(
  terms: readonly string[],
  separator: string,
  wrap: (group: string) => string,
): string {
  if (terms.length <= GROUP_SIZE) return terms.join(separator)
  const groups: string[] = []
  for (let at = 0; at < terms.length; at += GROUP_SIZE)
    groups.push(wrap(terms.slice(at, at + GROUP_SIZE).join(separator)))
  return nest(groups, separator, wrap)
}

/**
 * Ends a definition with a semicolon. The stored text can end within a comment, hide further
 * statements, or have a line that the sqlite3 shell takes for a command. None of that may run when
 * the dump is loaded.
 */
export function terminated(name: string, sql: string): string {
  const definition = MAY_HIDE.test(sql) ? storedDefinition(sql) : sql
  if (definition !== undefined) return `${definition};\n`
  const message = `cannot dump ${quoteName(name.slice(0, 200))}: its stored definition is not exactly one statement`
  throw new HttpError(
    400,
    'STATEMENT_REFUSED',
    message,
    'Recreate the object, or use /db/backup instead.',
  )
}
