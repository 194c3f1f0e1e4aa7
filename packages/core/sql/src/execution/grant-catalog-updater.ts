// Keeps table grants with their tables and columns when a transaction changes the schema:
// docs/reference/security.md#grants-and-schema-changes

import type { Connection } from '@quorumlite/sqlite'
import {
  type CatalogEntry,
  firstTokens,
  firstWord,
  foldName,
  tokenize,
  unquoteName,
} from '@quorumlite/wire'
import { parseSchemaChange } from './table-guard/schema-change.ts'
import { textsOf } from './table-guard/schema-queries.ts'
import { grantableColumns, readCatalog, schemaCookie, writeCatalog } from './grant-catalog.ts'
import {
  mapColumns,
  type ObjectType,
  type SchemaEvent,
  traceObjects,
} from './trace-granted-objects.ts'

const OBJECTS = `main.sqlite_schema WHERE type IN ('table', 'view')`
const TYPE = `SELECT CASE WHEN type = 'view' THEN type WHEN rootpage > 0 THEN type ELSE 'virtual' END
  FROM ${OBJECTS} AND name = ?1 COLLATE NOCASE`
const VIEWS = `SELECT name FROM ${OBJECTS} AND type = 'view'`
const SCHEMA_VERBS = new Set(['create', 'drop', 'alter'])
const COPYING_VERBS = new Set(['create', 'insert', 'replace', 'with'])
/** The length of the longest form: CREATE VIRTUAL TABLE IF NOT EXISTS main . a */
const TOKENS_MAX = 9

/**
 * Follows the schema changes of one transaction, and updates the catalog before the commit. Each note
 * has the schema cookie after its statement, which shows whether it was rolled back since.
 */
export class CatalogUpdater {
  readonly #connection: Connection
  readonly #notes: { readonly event: SchemaEvent; readonly cookie: number }[] = []

  /** Returns undefined unless `sql` changes the schema of a database that has a catalog. */
  static startingWith(connection: Connection, sql: string): CatalogUpdater | undefined {
    const isNeeded = SCHEMA_VERBS.has(firstWord(sql)) && readCatalog(connection).length > 0
    return isNeeded ? new CatalogUpdater(connection) : undefined
  }

  private constructor(connection: Connection) {
    this.#connection = connection
  }

  /** Calls `run`, which runs `sql`, once. It must be called for each ordinary statement. */
  around<T>(sql: string, run: () => T): T {
    const before = this.#forgetRolledBack()
    const findEvents = this.#watch(sql)
    const result = run()
    const cookie = schemaCookie(this.#connection)
    // The cookie stays the same if the object is temporary, or after IF EXISTS.
    const events = [...copyEvents(sql), ...(cookie === before ? [] : findEvents())]
    for (const event of events) this.#notes.push({ event, cookie })
    return result
  }

  beforeCommit(): void {
    const connection = this.#connection
    this.#forgetRolledBack()
    const events = this.#notes.splice(0).map(({ event }) => event)
    if (events.every(({ kind }) => kind === 'create' || kind === 'copy')) return
    const folded = mapColumns(readCatalog(connection), foldName)
    const catalog = folded.map((it) => ({ ...it, table: foldName(it.table) }))
    const tables = byFoldedName(textsOf(connection, `SELECT name FROM ${OBJECTS}`))
    const withStoredNames = (entry: CatalogEntry): CatalogEntry[] => {
      const table = tables.get(entry.table)
      const columns = byFoldedName(table === undefined ? [] : grantableColumns(connection, table))
      if (table === undefined || columns.size === 0) return []
      return mapColumns([{ ...entry, table }], (column) => columns.get(column))
    }
    writeCatalog(connection, traceObjects(catalog, events).flatMap(withStoredNames))
  }

  /** Returns the current cookie. It is a 32-bit counter, which may wrap around. */
  #forgetRolledBack(): number {
    const cookie = schemaCookie(this.#connection)
    while (this.#notes.length > 0 && ((this.#notes.at(-1)!.cookie - cookie) | 0) > 0)
      this.#notes.pop()
    return cookie
  }

  /** Is called before a statement. The result returns its events after it has changed the schema. */
  #watch(sql: string): () => SchemaEvent[] {
    const connection = this.#connection
    const typeOf = (name: string): ObjectType => textsOf(connection, TYPE, name)[0] as ObjectType
    const object = parseCreateOrDrop(sql)
    if (object?.kind === 'create') return () => [{ ...object, type: typeOf(object.name) }]
    if (object) {
      const type = typeOf(object.name)
      return () => [{ ...object, type }]
    }
    const change = parseSchemaChange(sql)
    if (change?.kind === 'renameTable')
      return () => [{ kind: 'rename', name: foldName(change.name), to: foldName(change.to) }]
    if (change?.kind !== 'alterColumns') return () => []
    // A view's columns change with those of its tables, unless it gives them names of its own.
    const names = [change.name, ...textsOf(connection, VIEWS)]
    const columnsOf = (name: string): string[] => grantableColumns(connection, name).map(foldName)
    const before = names.map(columnsOf)
    return () =>
      names.map((name, i) => ({
        kind: 'columns',
        name: foldName(name),
        changes: compareColumns(before[i]!, columnsOf(name)),
      }))
  }
}

/** Parses the creation or removal of a table or view, which SQLite has compiled. */
export function parseCreateOrDrop(
  sql: string,
): { kind: 'create' | 'drop'; name: string } | undefined {
  const kind = firstWord(sql)
  if (kind !== 'create' && kind !== 'drop') return undefined
  const words = firstTokens(sql, TOKENS_MAX).map(({ text }) => foldName(text))
  let at = words[1] === 'virtual' ? 2 : 1
  if (words[at] !== 'table' && words[at] !== 'view') return undefined
  at++
  if (words[at] === 'if' && words[at + 1] === 'not') at += 3
  else if (words[at] === 'if' && words[at + 1] === 'exists') at += 2
  if (words[at + 1] === '.') at += 2
  return { kind, name: unquoteName(words[at] ?? '') }
}

function copyEvents(sql: string): SchemaEvent[] {
  if (!COPYING_VERBS.has(firstWord(sql)) || !/select/i.test(sql)) return []
  const words = [...tokenize(sql)].flatMap(({ kind, text }) =>
    kind === 'blank' ? [] : foldName(text),
  )
  const isCopy = words[0] !== 'create' || words.slice(1, 3).includes('table')
  const from = words.indexOf('from')
  if (!isCopy || from < 0) return []
  return [{ kind: 'copy', names: new Set(words.slice(from + 1).map(unquoteName)) }]
}

/** One statement either renames columns or drops them. */
function compareColumns(
  before: readonly string[],
  after: readonly string[],
): Map<string, string | undefined> {
  if (before.length === after.length)
    return new Map(before.flatMap((name, i) => (name === after[i] ? [] : [[name, after[i]]])))
  return new Map(before.flatMap((name) => (after.includes(name) ? [] : [[name, undefined]])))
}

function byFoldedName(names: readonly string[]): Map<string, string> {
  return new Map(names.map((name) => [foldName(name), name]))
}
