// Keeps grants and revocations with their tables and columns when a file replaces a database:
// docs/reference/security.md#restores-and-loads

import type { Connection } from '@quorumlite/sqlite'
import {
  CATALOG_SQL,
  type CatalogEntry,
  copiedId,
  foldName,
  formatCatalog,
  inheritedId,
  isGrantable,
  revocableObjects,
  UNKNOWN_COLUMNS_ID,
  UNKNOWN_TABLE_ID,
} from '@quorumlite/wire'
import { isOrdinarySqlError, isUnreadable } from './errors.ts'
import {
  grantableColumns,
  hadNames,
  hashNames,
  readCatalog,
  schemaCookie,
  writeCatalog,
} from './grant-catalog.ts'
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
  readonly cookie: number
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
    const entries = before
      ? carry(before, withFirstEntries(before, after))
      : carry(onlyCataloged(after), after)
    writeCatalog(file, entries)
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
  const entries = [...carried, ...returned, ...unknown, ...passByName(before, after, counterparts)]
  return [...new Map(entries.map((it) => [formatCatalog([it]), it])).values()]
}

/**
 * A file from before a table's first grant or revocation has no id for it. The table is still identified
 * if it has exactly the names that its entry was made for, and none of them stands for another object now.
 */
function withFirstEntries(before: Schema, after: Schema): Schema {
  const counterparts = findCounterparts(before, after)
  const taken = new Set([...counterparts.values()].map(({ name }) => name))
  const isOpen = (it: SchemaObject): boolean =>
    it.type === 'table' && it.entries.length === 0 && !taken.has(it.name)
  const renamed = [...after.objects.values()].filter((it) => !before.objects.has(it.name))
  const hashes = new Map<string, number>()
  const found = [...before.objects.values()].flatMap((object) => {
    const [entry] = object.entries
    if (!entry || object.type !== 'table' || counterparts.has(object.name)) return []
    const namesake = after.objects.get(object.name)
    return (namesake ? [namesake] : renamed).filter(isOpen).flatMap((other) => {
      const first = { table: other.name, columns: other.columns.slice(0, entry.columns.length) }
      const key = `${first.columns.length} ${other.name}`
      if (!hashes.has(key)) hashes.set(key, hashNames(first))
      if (!hadNames(entry, hashes.get(key)!, before.cookie)) return []
      const isReused = first.columns.some(
        (it, i) => it !== entry.columns[i] && object.columns.includes(it),
      )
      return isReused ? [] : { id: entry.id, ...first }
    })
  })
  const added = [...Map.groupBy(found, ({ table }) => table).values()].filter(
    (it) => it.length === 1,
  )
  const objects = new Map(after.objects)
  for (const entries of added) {
    const { table } = entries[0]!
    objects.set(table, { ...objects.get(table)!, entries })
  }
  return { ...after, catalog: [...after.catalog, ...added.flat()], objects }
}

/**
 * A table that is not identified keeps the revocations of the table whose name it has, column by
 * column, so that a grant on the table does not end them. A column with a new name may be any of them.
 */
function passByName(
  before: Schema,
  after: Schema,
  counterparts: ReadonlyMap<string, Counterpart>,
): CatalogEntry[] {
  const taken = new Set([...counterparts.values()].map(({ name }) => name))
  const lost = [...before.objects.values()].filter(({ name }) => !counterparts.has(name))
  const namesakes = new Map(lost.map((it) => [foldName(it.name), it]))
  const byTable = Map.groupBy(before.catalog, ({ table }) => table)
  const ids = new Set(before.catalog.filter(isGrantable).map(({ id }) => id))
  const isBackup = after.catalog.some(({ id }) => ids.has(id))
  return [...after.objects.values()].flatMap(({ name: table, type, columns, entries }) => {
    const namesake = namesakes.get(foldName(table))
    // In a backup of this database, a table with another id is another table.
    if (!namesake || type !== 'table' || taken.has(table) || (isBackup && entries.length > 0))
      return []
    const own = byTable.get(namesake.name) ?? []
    const names = new Map(columns.map((it) => [foldName(it), it]))
    const kept = own.flatMap(revocableObjects).flatMap(({ id, bit, column }) => {
      const name = column === undefined ? undefined : names.get(foldName(column))
      if (column !== undefined && name === undefined) return []
      const position = bit.toString(2).length - 1
      return { id: copiedId(id, position), table, columns: name === undefined ? [] : [name] }
    })
    const doubtful = own.flatMap((it) => (it.id === UNKNOWN_COLUMNS_ID ? it.columns : []))
    for (const it of namesake.columns) if (!doubtful.includes(it)) names.delete(foldName(it))
    const rest = [...names.values()]
    return rest.length > 0 ? [...kept, { id: UNKNOWN_COLUMNS_ID, table, columns: rest }] : kept
  })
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
  return { cookie: schemaCookie(connection), catalog, objects: new Map(objects) }
}

/** Stands for an unreadable database, of which only the file's own catalog tells anything. */
function onlyCataloged({ cookie, catalog, objects }: Schema): Schema {
  const cataloged = [...objects].filter(([, { entries }]) => entries.length > 0)
  return {
    cookie,
    catalog,
    objects: new Map(cataloged.map(([name, it]) => [name, { ...it, columns: [] }])),
  }
}
