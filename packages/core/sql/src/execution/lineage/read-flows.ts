// Tells which stored data any write assigns to which columns. Each way to assign a column is turned
// into the INSERT … SELECT that stores the same values, which `readCopy` analyzes.

import type { Connection } from '@quorumlite/sqlite'
import { firstTokens, foldName, groupedTokens, type SqlToken } from '@quorumlite/wire'
import { parseCopy, withQuotesOf } from './copy-statement.ts'
import { namesBehind, readGenerated } from './generated-columns.ts'
import type { StoredColumn, StoredTable } from './read-columns.ts'
import { type Copy, readCopy } from './read-copy.ts'

/** The data that one column receives. All names are in lower case. */
export interface Flow {
  readonly column: string
  readonly isUnchanged: boolean
  /** As in `CopiedColumn`, but never empty. Undefined if the statement could not be analyzed. */
  readonly sources: readonly StoredColumn[] | undefined
  /** The columns from which generated sources are computed. */
  readonly inputs: readonly StoredColumn[]
}

export interface Flows {
  readonly target: StoredTable
  readonly flows: readonly Flow[]
}

type Tokens = readonly SqlToken[]

const COLUMNS = 'SELECT lower(name) FROM temp.pragma_table_xinfo(?, ?)'
const TYPES = 'SELECT schema, type FROM temp.pragma_table_list(?)'
const WRITING = ['insert', 'replace', 'update']
const COMPOUND = ['union', 'intersect', 'except']

/**
 * Analyzes a statement that SQLite has compiled, without the writes of its triggers. An upsert has two
 * results, because its assignments can use the rows of its query.
 */
export function readFlows(connection: Connection, sql: string): Flows[] {
  return toCopies(sql).flatMap((copies) => {
    const parts = copies.flatMap((text) => {
      const copy = readCopy(connection, text)
      return copy ? flowsOf(connection, copy, text) : (unknownFlows(connection, text) ?? [])
    })
    const flows = parts.flatMap((part) => part.flows)
    return flows.length > 0 ? { target: parts[0]!.target, flows } : []
  })
}

/** The table into which a statement may copy stored data, judging by its text alone. */
export function copyTargetOf(sql: string): string | undefined {
  const [first] = toCopies(sql).flat()
  return first === undefined ? undefined : parseCopy(first)!.table
}

/** Returns the INSERT … SELECT or CREATE TABLE … AS statements that store what `sql` stores. */
function toCopies(sql: string): string[][] {
  if (!/\b(select|update)\b/i.test(sql)) return []
  const all = [...groupedTokens(sql, firstTokens(sql, 1)[0]!.start)]
  const [tokens] = splitAt(all, [';', 'returning']) as [Tokens]
  const isCopy = parseCopy(sql) !== undefined
  const verb = wordOf(tokens[0]) === 'with' ? findVerb(tokens) : 0
  if (!WRITING.includes(wordOf(tokens[verb]))) return isCopy ? [[sql]] : []
  const textOf = (part: Tokens): string =>
    part.length === 0
      ? ''
      : sql.slice(part[0]!.start, part.at(-1)!.start + part.at(-1)!.text.length)
  const isUpdate = wordOf(tokens[verb]) === 'update'
  const start = verb + (wordOf(tokens[verb + 1]) === 'or' ? 3 : 1) + Number(!isUpdate)
  const nameEnd = start + (wordOf(tokens[start + 1]) === '.' ? 3 : 1)
  const end = nameEnd + (wordOf(tokens[nameEnd]) === 'as' ? 2 : 0)
  const [name, aliased] = [nameEnd, end].map((it) => textOf(tokens.slice(start, it)))
  const insert = (rest: string): string =>
    withQuotesOf(sql, `${textOf(tokens.slice(0, verb))} INSERT INTO ${name} ${rest}`)
  const assign = (list: Tokens, toQuery: (value: string) => string): string[] =>
    splitAt(list, [',']).flatMap(([columns, , ...value]) => {
      if (!mentionsName(textOf(value))) return []
      if (!columns!.text.startsWith('('))
        return insert(`(${columns!.text}) ${toQuery(textOf(value))}`)
      const compared = toQuery(`${textOf(value)} IS ${textOf(value)}`)
      const names = firstTokens(columns!.text, Infinity).filter((_, i) => i % 2 === 1)
      return names.map(({ text }) => insert(`(${text}) ${compared}`))
    })
  const [head, ...assignments] = splitAt(tokens.slice(end), ['set']) as [Tokens, ...Tokens[]]
  if (isUpdate) {
    const [clauses] = splitAt(assignments[0]!, ['where', 'order', 'limit']) as [Tokens]
    const from = clauses.findIndex(
      (it, i) => wordOf(it) === 'from' && wordOf(clauses[i - 1]) !== 'distinct',
    )
    const others = from < 0 ? '' : `, ${textOf(clauses.slice(from + 1))}`
    const list = from < 0 ? clauses : clauses.slice(0, from)
    return [assign(list, (value) => `SELECT ${value} FROM ${aliased}${others}`)]
  }
  const upserts = assignments.flatMap((clauses) =>
    assign(
      splitAt(clauses, ['where', 'on'])[0]!,
      (value) => `SELECT (SELECT ${value} FROM ${aliased}) FROM ${name} AS excluded`,
    ),
  )
  if (isCopy) return [[sql], upserts]
  const upsert = head.findIndex(
    (it, i) => wordOf(it) === 'on' && wordOf(head[i + 1]) === 'conflict',
  )
  const listed = head[0]!.text.startsWith('(') ? head[0]!.text : ''
  const rows = textOf(head.slice(listed ? 1 : 0, upsert < 0 ? undefined : upsert))
  const hasQuery = firstTokens(rows, Infinity).some((it) => wordOf(it) === 'select')
  return [hasQuery ? [insert(`${listed} SELECT * FROM (${rows})`)] : [], upserts]
}

function flowsOf(connection: Connection, { target, columns }: Copy, sql: string): Flows {
  const isConstant = findConstants(parseCopy(sql)!.query)
  const inputsOf = (source: StoredColumn): StoredColumn[] => {
    const names = namesBehind(readGenerated(connection, source), source.column)
    const existing = names.length > 0 ? columnsOf(connection, source) : []
    return existing.filter((it) => names.includes(it)).map((column) => ({ ...source, column }))
  }
  const flows = columns.flatMap(({ name: column, isUnchanged, sources }, i) => {
    const isOwn = (it: StoredColumn): boolean =>
      it.schema === target.schema && it.table === target.table && it.column === column
    if (isConstant[i] || sources.every(isOwn)) return []
    return { column, isUnchanged, sources, inputs: sources.flatMap(inputsOf) }
  })
  return { target, flows }
}

/** Returns undefined for a view, and for a table that is yet to be created. */
function unknownFlows(connection: Connection, sql: string): Flows | undefined {
  const { schema: qualifier, table, columns } = parseCopy(sql)!
  const types = new Map(connection.cached(TYPES).all([table]) as [string, string][])
  const schema = (['temp', 'main'] as const).find((it) => (qualifier ?? it) === it && types.has(it))
  if (!schema || types.get(schema) === 'view') return undefined
  return unknownFlowsInto(connection, { schema, table }, columns)
}

/** Says of columns, by default of all, that any data may have gone into them. */
export function unknownFlowsInto(
  connection: Connection,
  target: StoredTable,
  columns: readonly string[] = columnsOf(connection, target),
): Flows {
  const flows = columns.map((column) => ({
    column,
    isUnchanged: false,
    sources: undefined,
    inputs: [],
  }))
  return { target, flows }
}

/** Tells which results of a plain query are constant. `readCopy` lists the query's filter for them. */
function findConstants(query: string): boolean[] {
  const tokens = [...groupedTokens(query)]
  if (wordOf(tokens[0]) !== 'select' || splitAt(tokens, COMPOUND).length > 1) return []
  const items = splitAt(splitAt(tokens.slice(1), ['from'])[0]!, [','])
  const isSimple = (item: Tokens): boolean => wordOf(item.at(-1)) !== '*'
  const end = items.findIndex((item) => !isSimple(item) || wordOf(item.at(-1)) === 'distinct')
  return items.slice(0, end < 0 ? undefined : end).map((item) => {
    const value = wordOf(item.at(-2)) === 'as' ? item.slice(0, -2) : item
    return !mentionsName(value.map(({ text }) => text).join(' '))
  })
}

/** Whether an expression may use a column or a table. */
function mentionsName(expression: string): boolean {
  return firstTokens(expression, Infinity).some((token, i, tokens) => {
    if (token.kind !== 'word') return /^(["`[]|\.$)/.test(token.text)
    const isCall = tokens[i + 1]?.text === '(' && !['select', 'in', 'over'].includes(wordOf(token))
    return !isCall && wordOf(token) !== 'null'
  })
}

/** A common table expression may be named `replace`, but the verb follows a parenthesis. */
function findVerb(tokens: Tokens): number {
  const verbs = [...WRITING, 'delete', 'select', 'values']
  return tokens.findIndex(
    (it, i) => verbs.includes(wordOf(it)) && tokens[i - 1]!.text.startsWith('('),
  )
}

function splitAt(tokens: Tokens, separators: readonly string[]): Tokens[] {
  const parts: SqlToken[][] = [[]]
  for (const token of tokens) {
    if (separators.includes(wordOf(token))) parts.push([])
    else parts.at(-1)!.push(token)
  }
  return parts
}

function wordOf(token: SqlToken | undefined): string {
  return token && (token.kind === 'word' || token.text.length === 1) ? foldName(token.text) : ''
}

function columnsOf(connection: Connection, { schema, table }: StoredTable): string[] {
  return connection.cached(COLUMNS).all([table, schema]).flat().map(String)
}
