// Turns the statements of a transaction into the events that grants and revocations follow.

import type { Connection } from '@quorumlite/sqlite'
import { firstTokens, firstWord, foldName, unquoteName } from '@quorumlite/wire'
import { grantableColumns } from './grant-catalog.ts'
import { parseCopy } from './lineage/copy-statement.ts'
import { readGenerated } from './lineage/generated-columns.ts'
import type { StoredTable } from './lineage/read-columns.ts'
import { readCopy } from './lineage/read-copy.ts'
import { type Flows, readFlows, unknownFlowsInto } from './lineage/read-flows.ts'
import { columnsOf, isTemporaryTable, textsOf } from './table-guard/schema-queries.ts'
import type { Definition, ObjectType, SchemaEvent } from './trace-granted-objects.ts'

/** A statement that creates, drops or alters a table or view. Names are in lower case. */
export interface ObjectChange {
  readonly verb: 'create' | 'drop' | 'alter'
  readonly schema: string | undefined
  readonly name: string
  /** The words after the name. */
  readonly rest: readonly string[]
}

export const OBJECT_TYPE = `CASE WHEN type = 'view' THEN type WHEN rootpage > 0 THEN type ELSE 'virtual' END`
const VIEWS = "SELECT name FROM main.sqlite_schema WHERE type = 'view'"
/** The length of the longest form: CREATE VIRTUAL TABLE IF NOT EXISTS main . a */
const TOKENS_MAX = 9

/** Parses a statement that SQLite has compiled. */
export function parseObjectChange(sql: string): ObjectChange | undefined {
  const verb = firstWord(sql)
  if (verb !== 'create' && verb !== 'drop' && verb !== 'alter') return undefined
  const words = firstTokens(sql, TOKENS_MAX).map(({ text }) => foldName(text))
  const isTemporary = words[1] === 'temp' || words[1] === 'temporary'
  let at = isTemporary || words[1] === 'virtual' ? 2 : 1
  if (words[at] !== 'table' && words[at] !== 'view') return undefined
  at++
  if (words[at] === 'if' && words[at + 1] === 'not') at += 3
  else if (words[at] === 'if' && words[at + 1] === 'exists') at += 2
  const qualifier = words[at + 1] === '.' ? unquoteName(words[at]!) : undefined
  if (qualifier !== undefined) at += 2
  const schema = isTemporary ? 'temp' : qualifier
  return { verb, schema, name: unquoteName(words[at] ?? ''), rest: words.slice(at + 1) }
}

/** Is called before a statement. The result returns its events after it has succeeded. */
export function watchObject(
  connection: Connection,
  { verb, schema, name, rest }: ObjectChange,
  sql: string,
): () => SchemaEvent[] {
  const isTemporary = schema
    ? schema === 'temp'
    : verb !== 'create' && isTemporaryTable(connection, name)
  const object: StoredTable = { schema: isTemporary ? 'temp' : 'main', table: name }
  if (verb === 'alter') {
    if (rest[0] !== 'rename' || rest[1] !== 'to') return watchColumns(connection, object, rest[0])
    return () => [{ kind: 'rename', object, to: unquoteName(rest[2]!) }]
  }
  const before = readDefinition(connection, object)
  // The object remains if a temporary view has hidden it.
  if (verb === 'drop')
    return () =>
      before && !typeOf(connection, object) ? [{ kind: 'drop', object, ...before }] : []
  if (before) return () => []
  const flows = readFlows(connection, sql)
  const isUnknown = flows.length === 0 && parseCopy(sql) && !readCopy(connection, sql)
  return () => [
    { kind: 'create', object, ...readDefinition(connection, object)! },
    ...(isUnknown ? [unknownFlowsInto(connection, object)] : flows).map(toCopyEvent),
  ]
}

export function toCopyEvent({ target, flows }: Flows): SchemaEvent {
  return { kind: 'copy', object: target, flows }
}

function watchColumns(
  connection: Connection,
  altered: StoredTable,
  action: string | undefined,
): () => SchemaEvent[] {
  // A view's columns change with those of its tables, unless it gives them names of its own.
  const views = action === 'add' ? [] : textsOf(connection, VIEWS)
  const objects = [
    altered,
    ...views.map((it) => ({ schema: 'main', table: foldName(it) }) as const),
  ]
  const before = objects.map((object) => namesOf(connection, object))
  return () =>
    objects.map((object, i) => {
      const [old, now] = [before[i]!, namesOf(connection, object)]
      const added = now.slice(old.length)
      return { kind: 'columns', object, changes: compareColumns(old, now), added }
    })
}

/** One statement either renames columns, or drops or adds them. */
function compareColumns(
  before: readonly string[],
  after: readonly string[],
): Map<string, string | undefined> {
  if (before.length === after.length)
    return new Map(before.flatMap((name, i) => (name === after[i] ? [] : [[name, after[i]]])))
  return new Map(before.flatMap((name) => (after.includes(name) ? [] : [[name, undefined]])))
}

function readDefinition(connection: Connection, object: StoredTable): Definition | undefined {
  const [type, sql] = typeOf(connection, object) ?? []
  if (!type) return undefined
  const columns = type === 'table' ? namesOf(connection, object) : []
  const generated = type === 'table' ? readGenerated(connection, object) : new Map()
  return { type, sql: sql!, columns, generated }
}

function typeOf(
  connection: Connection,
  { schema, table }: StoredTable,
): [ObjectType, string] | undefined {
  const sql = `SELECT ${OBJECT_TYPE}, sql FROM ${schema}.sqlite_schema
    WHERE type IN ('table', 'view') AND name = ? COLLATE NOCASE`
  return connection.cached(sql).all([table])[0] as [ObjectType, string] | undefined
}

function namesOf(connection: Connection, { schema, table }: StoredTable): string[] {
  if (schema === 'temp') return columnsOf(connection, { schema, name: table })
  return grantableColumns(connection, table).map(foldName)
}
