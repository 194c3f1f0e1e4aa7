// Decides which tables and columns the change feed delivers to a principal with table grants.

import type { Connection, SqlValue } from '@quorumlite/sqlite'
import {
  CAPTURE_SETTINGS_NAME,
  capturedBy,
  type CaptureSettings,
  FEED_STATE_SQL,
  type FilteredFeed,
  foldName,
  indexMentions,
  NEEDS_HIDDEN_COLUMN,
  notCaptured,
  type Omission,
  projectTable,
  quoteName,
  READABLE_COLUMNS_SQL,
  storedDefinition,
  type StoredTable,
  toStoredTable,
} from '@quorumlite/wire'
import { LRUCache } from 'lru-cache'

export interface GrantedFeed {
  readonly description: FilteredFeed
  /** The delivered tables by name, with only their delivered columns. */
  readonly tables: ReadonlyMap<string, StoredTable>
  /** The delivered tables and columns as a text. */
  readonly names: string
}

type Definition = FilteredFeed['schema'][number]

const OBJECTS_SQL = `SELECT lower(type), CAST(name AS TEXT), CAST(tbl_name AS TEXT), CAST(sql AS TEXT)
  FROM main.sqlite_schema WHERE lower(type) IN ('table', 'index') AND sql <> '' ORDER BY rowid`
const ROWID_NAMES = ['rowid', '_rowid_', 'oid']
const CACHED_MAX = 16

/** The schema version identifies the schema for as long as a connection is open. */
const caches = new WeakMap<Connection, LRUCache<string, GrantedFeed>>()

/** Reads the grants' current meaning on the connection's snapshot. The feed must be enabled. */
export function grantedFeedOf(connection: Connection, restriction: string): GrantedFeed {
  const settings = connection.cached(FEED_STATE_SQL).all([CAPTURE_SETTINGS_NAME])[0]?.[1]
  const version = connection.cached('PRAGMA main.schema_version').all()[0]![0]
  const id = [version, settings, restriction].map(String).join('\n')
  const cache = caches.get(connection) ?? new LRUCache({ max: CACHED_MAX })
  caches.set(connection, cache)
  let feed = cache.get(id)
  if (feed) return feed
  const captures = settings
    ? capturedBy(JSON.parse(String(settings)) as CaptureSettings)
    : () => false
  feed = toGrantedFeed(describe(connection, restriction, captures))
  cache.set(id, feed)
  return feed
}

/** Definitions that belong to none of the tables are left out. */
export function toGrantedFeed(description: FilteredFeed): GrantedFeed {
  const tables = new Map(description.tables.map((it) => [it.name, it]))
  const owners = new Set(tables.keys().map(foldName))
  const schema = description.schema.filter(({ table }) => owners.has(foldName(table)))
  const names = JSON.stringify(description.tables.map(({ name, columns }) => [name, columns]))
  return { description: { ...description, schema }, names, tables }
}

/**
 * Returns the description of a table with only the columns of `granted`. Returns undefined if it
 * lacks one of them, or if its key has another column.
 */
export function narrowTable(
  table: StoredTable,
  granted: StoredTable['columns'],
): StoredTable | undefined {
  const kinds = new Map(granted.map(([name, , kind]) => [name, kind]))
  const columns = table.columns
    .filter(([name]) => kinds.has(name))
    .map(([name, type, kind]): StoredTable['columns'][number] =>
      kind && (kind === 'virtual' || kinds.get(name)) ? [name, type, kind] : [name, type],
    )
  const key = table.key.map((i) => columns.findIndex(([name]) => name === table.columns[i]![0]))
  if (columns.length < kinds.size || key.includes(-1)) return undefined
  const { types: all = [], ...rest } = table
  const types = all.filter(([name]) => kinds.has(name))
  return { ...rest, columns, key, ...(types.length > 0 && { types }) }
}

function describe(
  connection: Connection,
  restriction: string,
  captures: (table: string) => boolean,
): FilteredFeed {
  const objects = once(connection, OBJECTS_SQL).map(
    ([type, name, table, sql]) => ({ type, name, table, sql }) as Definition,
  )
  const texts = new Map(objects.map(({ name, sql }) => [name, sql]))
  const omitted: Omission[] = []
  const candidates = new Map<string, Candidate>()
  for (const [name, { type, columns }] of readableColumns(connection, restriction)) {
    if (type !== 'table' || !captures(name)) {
      omitted.push(notCaptured(type, name))
      continue
    }
    const candidate = toCandidate(connection, name, texts.get(name) ?? '', columns)
    if (typeof candidate === 'string') omitted.push({ type, name, reason: candidate })
    else candidates.set(foldName(name), candidate)
  }
  const mayReference = (table: string, columns: readonly string[]): boolean => {
    const parent = candidates.get(foldName(table))
    return !!parent && !columns.some((it) => parent.removed.has(foldName(it)))
  }
  const schema: Definition[] = []
  for (const { table, sql, hidden } of candidates.values()) {
    const projection = projectTable(table.name, sql, { hidden, mayReference })
    omitted.push(...projection.omitted)
    schema.push({ type: 'table', name: table.name, table: table.name, sql: projection.sql })
  }
  for (const index of objects) {
    const owner = index.type === 'index' && candidates.get(foldName(index.table))
    if (!owner) continue
    const sql = storedDefinition(index.sql) ?? ''
    if (!indexMentions(sql, owner.removed)) schema.push({ ...index, sql })
    else omitted.push({ type: 'index', name: index.name, reason: NEEDS_HIDDEN_COLUMN })
  }
  return { tables: [...candidates.values()].map(({ table }) => table), schema, omitted }
}

interface Candidate {
  readonly table: StoredTable
  readonly sql: string
  readonly hidden: readonly string[]
  /** The hidden columns, and the virtual ones that need them, in lower case. */
  readonly removed: ReadonlySet<string>
}

/** Returns the reason if the table cannot be delivered. */
function toCandidate(
  connection: Connection,
  name: string,
  text: string,
  readable: ReadonlySet<string>,
): Candidate | string {
  const sql = storedDefinition(text)
  if (!sql) return 'its definition is not safe to run'
  const pragma = (what: string): SqlValue[][] =>
    once(connection, `PRAGMA main.${what}(${quoteName(name)})`)
  const isWithoutRowid = !!pragma('table_list')[0]![4]
  const whole = toStoredTable(
    name,
    sql,
    isWithoutRowid,
    pragma('table_xinfo'),
    pragma('index_list'),
  )
  const all = whole.columns.map(([column]) => column)
  const hidden = all.filter((column) => !readable.has(column))
  const { columns } = projectTable(name, sql, { hidden })
  const granted = whole.columns
    .filter(([column]) => readable.has(column) && columns.has(column))
    .map((it): typeof it => (columns.get(it[0]) ? it : [it[0], it[1]]))
  const table = narrowTable(whole, granted)
  if (!table) return 'its primary key is not granted'
  if (granted.every(([, , kind]) => kind)) return 'only generated columns of it are granted'
  const kept = new Set(granted.map(([column]) => foldName(column)))
  const removed = new Set(all.map(foldName).filter((column) => !kept.has(column)))
  // A snapshot reads the rowid by the first of its names that no delivered column has.
  const rowid = isWithoutRowid ? undefined : ROWID_NAMES.find((it) => !kept.has(it))
  if (rowid && removed.has(rowid)) return `its column ${rowid} is not granted, and hides the rowid`
  return { table, sql, hidden, removed }
}

interface Readable {
  readonly type: Omission['type']
  readonly columns: Set<string>
}

function readableColumns(connection: Connection, restriction: string): Map<string, Readable> {
  const tables = new Map<string, Readable>()
  for (const row of once(connection, restriction + READABLE_COLUMNS_SQL)) {
    const [name, listed, column] = row as [string, 'table' | 'view' | 'virtual', string]
    const type = listed === 'virtual' ? 'virtual table' : listed
    if (!tables.has(name)) tables.set(name, { type, columns: new Set() })
    tables.get(name)!.columns.add(column)
  }
  return tables
}

function once(connection: Connection, sql: string): SqlValue[][] {
  using statement = connection.prepare(sql).statement!
  return statement.all(undefined, { integers: 'mixed' })
}
