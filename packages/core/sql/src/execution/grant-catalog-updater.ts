// Keeps grants and revocations with their data when a transaction changes the schema or copies data:
// docs/reference/security.md#grants-and-schema-changes

import type { Connection } from '@quorumlite/sqlite'
import { type CatalogEntry, foldName, hasPositions, quoteName } from '@quorumlite/wire'
import { LRUCache } from 'lru-cache'
import { grantableColumns, readCatalog, schemaCookie, writeCatalog } from './grant-catalog.ts'
import { readGenerated } from './lineage/generated-columns.ts'
import { readColumns, unlessInvalid } from './lineage/read-columns.ts'
import { readFlows } from './lineage/read-flows.ts'
import { GrantedObjects, type ObjectType, type SchemaEvent } from './trace-granted-objects.ts'
import { OBJECT_TYPE, parseObjectChange, toCopyEvent, watchObject } from './watch-schema-events.ts'

interface StoredObject {
  readonly name: string
  readonly type: ObjectType
}

const OBJECTS = `SELECT name, ${OBJECT_TYPE} FROM main.sqlite_schema WHERE type IN ('table', 'view')`
const ANALYZED_MAX = 64

/**
 * Follows the rest of one transaction, and updates the catalog before the commit. Each note has the
 * schema cookie after its statement, which shows whether it was rolled back since. A copy that was
 * rolled back without a schema change still counts, which can only withhold access.
 */
export class CatalogUpdater {
  readonly #connection: Connection
  /** With names in lower case. */
  readonly #catalog: readonly CatalogEntry[]
  readonly #notes: { readonly event: SchemaEvent; readonly cookie: number }[] = []
  #objects: GrantedObjects
  /** The copies of the statements that have run since the last schema change. */
  readonly #analyzed = new LRUCache<string, SchemaEvent[]>({ max: ANALYZED_MAX })

  /** Returns undefined if the database has no catalog. */
  static start(connection: Connection): CatalogUpdater | undefined {
    const catalog = readCatalog(connection)
    return catalog.length > 0 ? new CatalogUpdater(connection, catalog) : undefined
  }

  private constructor(connection: Connection, catalog: readonly CatalogEntry[]) {
    this.#connection = connection
    this.#catalog = catalog.map(({ id, table, columns }) => ({
      id,
      table: foldName(table),
      columns: columns.map((it) => it && foldName(it)),
    }))
    this.#objects = new GrantedObjects(this.#catalog)
  }

  /** Calls `run`, which runs `sql`, once. It must be called for each ordinary statement that writes. */
  around<T>(sql: string, run: () => T): T {
    const change = parseObjectChange(sql)
    if (!change) {
      // With OR FAIL, even a statement that fails has copied rows.
      this.noteCopies(sql)
      return run()
    }
    this.#forgetRolledBack()
    const findEvents = watchObject(this.#connection, change, sql)
    const result = run()
    this.#analyzed.clear()
    this.#note(findEvents(), schemaCookie(this.#connection))
    return result
  }

  noteCopies(sql: string): void {
    const cookie = this.#forgetRolledBack()
    const events = this.#analyzed.get(sql) ?? readFlows(this.#connection, sql).map(toCopyEvent)
    if (events.length > 0) this.#analyzed.set(sql, events)
    this.#note(events, cookie)
  }

  beforeCommit(): void {
    const connection = this.#connection
    this.#forgetRolledBack()
    if (this.#notes.splice(0).length === 0) return
    const rows = connection.cached(OBJECTS).all() as [string, ObjectType][]
    const stored = new Map(rows.map(([name, type]) => [foldName(name), { name, type }]))
    const entries = this.#objects.finish({
      generatedIn: (table) => readGenerated(connection, { schema: 'main', table }),
      readBy(view) {
        if (stored.get(view)?.type !== 'view') return []
        const query = `SELECT * FROM main.${quoteName(view)}`
        return unlessInvalid(() => readColumns(connection, query).columns) ?? []
      },
    })
    const byTable = Map.groupBy(entries, ({ table }) => table)
    const named = [...byTable].flatMap(([table, own]) => {
      const object = stored.get(table)
      return object ? withStoredNames(connection, object, own) : []
    })
    // The order of the entries stays the same, so that an unchanged catalog is not written.
    const places = new Map(this.#catalog.map(({ id }, i) => [id, i]))
    const placeOf = ({ id }: CatalogEntry): number => places.get(id) ?? places.size
    writeCatalog(
      connection,
      named.toSorted((a, b) => placeOf(a) - placeOf(b)),
    )
  }

  #note(events: readonly SchemaEvent[], cookie: number): void {
    for (const event of events) if (this.#objects.apply(event)) this.#notes.push({ event, cookie })
  }

  /** Returns the current cookie. It is a 32-bit counter, which may wrap around. */
  #forgetRolledBack(): number {
    const cookie = schemaCookie(this.#connection)
    const first = this.#notes.findLastIndex((note) => ((note.cookie - cookie) | 0) <= 0) + 1
    if (this.#notes.splice(first).length === 0) return cookie
    this.#analyzed.clear()
    this.#objects = new GrantedObjects(this.#catalog)
    for (const { event } of this.#notes) this.#objects.apply(event)
    return cookie
  }
}

/** Gives the entries of one object the names as the schema spells them, and drops obsolete ones. */
function withStoredNames(
  connection: Connection,
  { name: table, type }: StoredObject,
  entries: readonly CatalogEntry[],
): CatalogEntry[] {
  const names = new Map(grantableColumns(connection, table).map((it) => [foldName(it), it]))
  if (names.size === 0) return []
  return entries.flatMap((entry) => {
    const columns = entry.columns.map((it) => (it === undefined ? it : names.get(it)))
    if (hasPositions(entry) || columns.length === 0) return { id: entry.id, table, columns }
    // A virtual table can be granted only as a whole, so no grant could lift a column's revocation.
    const listed = type === 'table' ? columns.filter((it) => it !== undefined) : []
    return listed.length > 0 ? { id: entry.id, table, columns: listed } : []
  })
}
