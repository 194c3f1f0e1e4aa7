// Decides which table or view each entry of the catalog belongs to after a transaction's schema
// changes. All names in this file are in lower case.

import type { CatalogEntry } from '@quorumlite/wire'

export type ObjectType = 'table' | 'virtual' | 'view'

export type SchemaEvent =
  | { readonly kind: 'create' | 'drop'; readonly name: string; readonly type: ObjectType }
  | { readonly kind: 'rename'; readonly name: string; readonly to: string }
  /** A statement has copied rows from a query that mentions these names. */
  | { readonly kind: 'copy'; readonly names: ReadonlySet<string> }
  /** The new name of each changed column, or undefined if it was dropped. */
  | {
      readonly kind: 'columns'
      readonly name: string
      readonly changes: ReadonlyMap<string, string | undefined>
    }

interface Traced {
  entries: readonly CatalogEntry[]
  /** The object's name when it got its entries. */
  firstName: string
  /** Set if the transaction has created it. */
  readonly newType?: ObjectType
  wasCopied?: boolean
  /** The names that columns have got through a rename. */
  readonly takenNames: Set<string>
}

interface Dropped {
  readonly entries: readonly CatalogEntry[]
  readonly names: readonly string[]
  readonly type: ObjectType
}

/**
 * Entries follow renames. Those of a dropped object pass only to its rebuilt version: an object of
 * the same type that the transaction creates, and that gets its name. A table's rows must also have
 * been copied.
 */
export function traceObjects(
  catalog: readonly CatalogEntry[],
  events: readonly SchemaEvent[],
): CatalogEntry[] {
  const objects = new Map<string, Traced>()
  for (const entry of catalog) {
    const entries = [...(objects.get(entry.table)?.entries ?? []), entry]
    objects.set(entry.table, { entries, firstName: entry.table, takenNames: new Set() })
  }
  let dropped: Dropped[] = []
  for (const event of events) {
    if (event.kind === 'copy') {
      for (const source of [...event.names].flatMap((it) => objects.get(it) ?? []))
        source.wasCopied = true
      continue
    }
    const { name } = event
    const object = objects.get(name)
    if (event.kind === 'create') {
      objects.set(name, {
        entries: [],
        firstName: name,
        newType: event.type,
        takenNames: new Set(),
      })
    } else if (event.kind === 'columns') {
      if (object) changeColumns(object, event.changes)
    } else if (object) {
      objects.delete(name)
      if (event.kind === 'rename') objects.set(event.to, object)
      else if (object.entries.length > 0 && (object.wasCopied || event.type !== 'table'))
        dropped.push({ entries: object.entries, names: [object.firstName, name], type: event.type })
    }
    dropped = dropped.filter((it) => !passOn(it, objects))
  }
  return [...objects].flatMap(([table, { entries }]) => entries.map((it) => ({ ...it, table })))
}

function changeColumns(object: Traced, changes: ReadonlyMap<string, string | undefined>): void {
  const taken = new Set(changes.values())
  for (const name of taken) if (name !== undefined) object.takenNames.add(name)
  object.entries = mapColumns(object.entries, (column) => {
    if (changes.has(column)) return changes.get(column)
    return taken.has(column) ? undefined : column
  })
}

/** Returns whether the dropped object has a successor, which then has its entries. */
function passOn({ entries, names, type }: Dropped, objects: ReadonlyMap<string, Traced>): boolean {
  for (const name of names) {
    const next = objects.get(name)
    if (next?.newType !== type || next.entries.length > 0) continue
    next.entries = mapColumns(entries, (it) => (next.takenNames.has(it) ? undefined : it))
    next.firstName = name
    return true
  }
  return false
}

export function mapColumns(
  entries: readonly CatalogEntry[],
  change: (column: string) => string | undefined,
): CatalogEntry[] {
  return entries.map((entry) => ({
    ...entry,
    columns: entry.columns.map((column) => (column === undefined ? undefined : change(column))),
  }))
}
