// Keeps grants and revocations with their tables and columns when a file replaces a database:
// docs/reference/security.md#restores-and-loads

import type { Connection } from '@quorumlite/sqlite'
import {
  CATALOG_SQL,
  type CatalogEntry,
  formatCatalog,
  inheritedId,
  isGrantable,
  UNKNOWN_COLUMNS_ID,
  UNKNOWN_TABLE_ID,
} from '@quorumlite/wire'
import { isOrdinarySqlError, isUnreadable } from './errors.ts'
import { grantableColumns, readCatalog, writeCatalog } from './grant-catalog.ts'
import { textsOf } from './table-guard/schema-queries.ts'

const OBJECTS = `SELECT s.name, t.type, s.sql FROM pragma_table_list t CROSS JOIN main.sqlite_schema s
  ON s.name = t.name WHERE t.schema = 'main' AND t.type <> 'shadow' AND s.type IN ('table', 'view')
  AND t.name NOT LIKE 'sqlite\\_%' ESCAPE '\\'`

const ENTRY_ID = /^[\da-z]{12}(x|c\d{1,3})?$/

interface SchemaObject {
  readonly name: string
  readonly type: string
  readonly sql: string
  readonly columns: readonly string[]
  /** The entries that grants can name. */
  readonly entries: readonly CatalogEntry[]
}

interface Schema {
  readonly catalog: readonly CatalogEntry[]
  readonly objects: ReadonlyMap<string, SchemaObject>
}

/** An object of the file, with its names for the columns of the same object in the database. */
interface Counterpart {
  readonly name: string
  readonly columns: ReadonlyMap<string, string>
}

/**
 * Reads the catalog of a database that a load replaces. The returned function writes it to the new
 * file, with the names that its objects have there. Before that, it calls `clear`, which removes the
 * file's own catalog.
 */
export function carryCatalog(replaced: Connection): (file: Connection, clear: () => void) => void {
  let before: Schema | undefined
  try {
    if (textsOf(replaced, CATALOG_SQL).length === 0) return (_, clear) => clear()
    before = readSchema(replaced, readCatalog(replaced))
  } catch (error) {
    // A load must be able to replace a corrupt database.
    const isCorrupt = isOrdinarySqlError(error) && error.name === 'SQLITE_CORRUPT'
    if (!isUnreadable(error) && !isCorrupt) throw error
  }
  return (file, clear) => {
    // Any program may have written the file.
    const catalog = readCatalog(file).filter(({ id }) => ENTRY_ID.test(id))
    clear()
    const after = readSchema(file, catalog)
    file.begin()
    writeCatalog(file, carry(before ?? onlyCataloged(after), after))
    file.commit()
  }
}

function carry(before: Schema, after: Schema): CatalogEntry[] {
  const counterparts = findCounterparts(before, after)
  const carried = before.catalog.flatMap(({ id, table, columns }) => {
    const other = counterparts.get(table)
    if (!other) return []
    const renamed = columns.map((it) => (it === undefined ? it : other.columns.get(it)))
    return { id, table: other.name, columns: renamed }
  })
  // The grants of a dropped object have ended, but its revocations return with it.
  const carriedById = new Map(carried.filter(isGrantable).map((it) => [it.id, it]))
  const returned = after.catalog.flatMap(({ id, table, columns }) => {
    const kept = carriedById.get(id)
    const rest = columns.map((it, i) => (kept?.columns[i] === it ? undefined : it))
    const isNeeded = after.objects.has(table) && (!kept || rest.some((it) => it !== undefined))
    return isNeeded ? { id: inheritedId(id), table, columns: rest } : []
  })
  const identified = new Map([...counterparts.values()].map((it) => [it.name, it.columns]))
  const unknown = [...after.objects.values()].flatMap(({ name: table, type, columns }) => {
    if (type === 'view') return []
    if (!identified.has(table)) return { id: UNKNOWN_TABLE_ID, table, columns: [] }
    const known = new Set(identified.get(table)!.values())
    const rest = columns.filter((it) => !known.has(it))
    return rest.length > 0 ? { id: UNKNOWN_COLUMNS_ID, table, columns: rest } : []
  })
  const entries = [...carried, ...returned, ...unknown]
  return [...new Map(entries.map((it) => [formatCatalog([it]), it])).values()]
}

/** An id in both catalogs identifies an object. Only objects without one are compared by name. */
function findCounterparts(before: Schema, after: Schema): Map<string, Counterpart> {
  const tablesById = new Map(after.catalog.map(({ id, table }) => [id, table]))
  const byId = new Map<SchemaObject, SchemaObject>()
  const taken = new Set<SchemaObject>()
  for (const object of before.objects.values()) {
    const table = object.entries.map(({ id }) => tablesById.get(id)).find((it) => it !== undefined)
    const other = table === undefined ? undefined : after.objects.get(table)
    if (!other || taken.has(other)) continue
    byId.set(object, other)
    taken.add(other)
  }
  const counterparts = new Map<string, Counterpart>()
  for (const object of before.objects.values()) {
    const other = byId.get(object) ?? after.objects.get(object.name)
    if (other?.type !== object.type) continue
    // Another definition of a view or virtual table may show other data.
    if (object.type !== 'table' && object.sql !== other.sql) continue
    if (byId.has(object) || (!taken.has(other) && differsByAddedColumns(object, other)))
      counterparts.set(object.name, { name: other.name, columns: matchColumns(object, other) })
  }
  return counterparts
}

/** Renaming a table changes the text before its columns, because SQLite quotes the new name. */
function differsByAddedColumns(a: SchemaObject, b: SchemaObject): boolean {
  const headOf = ({ sql }: SchemaObject): string => sql.slice(0, sql.indexOf('('))
  return headOf(a) === headOf(b) && a.columns.every((it, i) => it === (b.columns[i] ?? it))
}

/** A column without a shared id must have the same name and position, which no swap of names keeps. */
function matchColumns(object: SchemaObject, other: SchemaObject): Map<string, string> {
  const names = new Map<string, string>()
  const [settled, taken] = [new Set<string | undefined>(), new Set<string | undefined>()]
  for (const { id, columns } of object.entries) {
    const theirs = other.entries.find((it) => it.id === id)?.columns ?? []
    for (const [i, name] of theirs.entries()) {
      const own = columns[i]
      settled.add(own)
      taken.add(name)
      if (own !== undefined && name !== undefined && other.columns.includes(name))
        names.set(own, name)
    }
  }
  for (const [i, name] of object.columns.entries())
    if (!settled.has(name) && !taken.has(name) && other.columns[i] === name) names.set(name, name)
  return names
}

function readSchema(connection: Connection, catalog: readonly CatalogEntry[]): Schema {
  const byTable = Map.groupBy(catalog.filter(isGrantable), ({ table }) => table)
  const rows = connection.cached(OBJECTS).all() as [string, string, string][]
  const objects = rows.map(([name, type, sql]) => {
    const columns = grantableColumns(connection, name)
    return [name, { name, type, sql, columns, entries: byTable.get(name) ?? [] }] as const
  })
  return { catalog, objects: new Map(objects) }
}

/** Stands for an unreadable database, of which only the file's own catalog tells anything. */
function onlyCataloged({ catalog, objects }: Schema): Schema {
  const cataloged = [...objects].filter(([, { entries }]) => entries.length > 0)
  return {
    catalog,
    objects: new Map(cataloged.map(([name, it]) => [name, { ...it, columns: [] }])),
  }
}
