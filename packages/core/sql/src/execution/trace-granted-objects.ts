// Decides where the entries of the catalog belong after a transaction has changed the schema and
// copied data. All names in this file are in lower case.
//
// A grant stays with its column, or moves to the one column that replaces it and has only its data.
// A revocation passes to every column that receives any of its data.

import {
  AWAITING_DATA_ID,
  type CatalogEntry,
  copiedId,
  hasPositions,
  inheritedId,
  UNKNOWN_COLUMNS_ID,
  UNKNOWN_TABLE_ID,
} from '@quorumlite/wire'
import type { Expressions } from './lineage/generated-columns.ts'
import type { StoredColumn, StoredTable } from './lineage/read-columns.ts'
import type { Flow } from './lineage/read-flows.ts'

export type ObjectType = 'table' | 'virtual' | 'view'

export interface Definition {
  readonly type: ObjectType
  readonly sql: string
  readonly columns: readonly string[]
  readonly generated: Expressions
}

export type SchemaEvent = { readonly object: StoredTable } & (
  | ({ readonly kind: 'create' | 'drop' } & Definition)
  | { readonly kind: 'rename'; readonly to: string }
  /** `changes` has the new name of each changed column, or undefined if it was dropped. */
  | {
      readonly kind: 'columns'
      readonly changes: ReadonlyMap<string, string | undefined>
      readonly added: readonly string[]
    }
  | { readonly kind: 'copy'; readonly flows: readonly Flow[] }
)

/** The objects of `main` at the end of the transaction. */
export interface FinalSchema {
  generatedIn(table: string): Expressions
  /** Empty for anything but a view. */
  readBy(view: string): readonly StoredColumn[]
}

interface Column {
  /** The name and table when the transaction began. Undefined if the transaction has added it. */
  readonly first?: { readonly name: string; readonly object: Traced }
  /** The columns from before the transaction whose data it has. */
  readonly origins: Set<Column>
  /** The revocations that apply to its data, as ids from `copiedId` or for unknown objects. */
  readonly labels: Set<string>
  isComputed: boolean
  awaitsData: boolean
}

interface Traced {
  /** Undefined if the object is older than the transaction. */
  readonly created?: Definition
  dropped?: Definition
  /** All names that it has had in `main`. */
  readonly names: Set<string>
  columns: Map<string, Column>
  readonly firstColumns: Map<string, Column>
  /** The revocations that apply to all of it. */
  readonly labels: Set<string>
  /** The entries that list its first columns by their position. */
  readonly entries: CatalogEntry[]
  /** The object from before the transaction that it is, or has replaced. */
  original: Traced | undefined
}

/** Applies a transaction's events to its catalog. */
export class GrantedObjects {
  readonly #objects = { main: new Map<string, Traced>(), temp: new Map<string, Traced>() }
  readonly #dropped: Traced[] = []

  constructor(catalog: readonly CatalogEntry[]) {
    for (const entry of catalog) {
      const { id, table, columns } = entry
      const object = this.#objectOf({ schema: 'main', table })
      const isPositional = hasPositions(entry)
      if (isPositional) object.entries.push(entry)
      if (isPositional || columns.length === 0)
        object.labels.add(isPositional ? copiedId(id, 0) : id)
      for (const [i, name] of columns.entries()) {
        if (name === undefined) continue
        if (id === AWAITING_DATA_ID) columnOf(object, name).awaitsData = true
        else columnOf(object, name).labels.add(isPositional ? copiedId(id, i + 1) : id)
      }
    }
  }

  /** Returns false if the event has changed nothing, as a repeated copy does. */
  apply(event: SchemaEvent): boolean {
    const { schema, table } = event.object
    const objects = this.#objects[schema]
    if (event.kind === 'create') objects.set(table, traced(event.object, event))
    const object = this.#objectOf(event.object)
    let hasChanged = true
    if (event.kind === 'copy') hasChanged = this.#copy(object, event.flows)
    else if (event.kind === 'columns') changeColumns(object, event.changes, event.added)
    else if (event.kind === 'rename') {
      objects.delete(table)
      objects.set(event.to, object)
      if (schema === 'main') object.names.add(event.to)
    } else if (event.kind === 'drop' && schema === 'main') {
      objects.delete(table)
      for (const name of event.columns) columnOf(object, name)
      object.dropped = event
      this.#dropped.push(object)
    }
    if (hasChanged) for (const it of this.#dropped) this.#passOn(it)
    return hasChanged
  }

  /** Returns the new catalog. It may name objects and columns that do not exist. */
  finish(schema: FinalSchema): CatalogEntry[] {
    const objects = [...this.#objects.main]
    for (const [name, object] of objects) {
      if (object.created?.type !== 'table') continue
      if (object.original) matchGenerated(object, schema.generatedIn(name))
      this.#keepRevocations(name, object)
    }
    const displaced = objects.flatMap(([table, object]) =>
      [...object.columns]
        .filter(([name, column]) => isDisplacing(object, name, column))
        .map(([column]) => ({ table, column, isRebuilt: object.created !== undefined })),
    )
    return objects.flatMap(([name, object]) => {
      const entries = entriesOf(name, object)
      if (entries.length === 0 || displaced.length === 0) return entries
      // A view names its columns, and only ALTER TABLE changes the text of a view that exists.
      const { created, original } = object
      if (created && created.sql !== original?.dropped?.sql) return entries
      const read = schema.readBy(name)
      const showsOtherData = displaced.some(
        ({ table, column, isRebuilt }) =>
          (isRebuilt || created) && read.some((it) => it.table === table && it.column === column),
      )
      return showsOtherData ? entries.map((it) => ({ ...it, id: inheritedId(it.id) })) : entries
    })
  }

  #objectOf(name: StoredTable): Traced {
    return getOrAdd(this.#objects[name.schema], name.table, () => traced(name))
  }

  #copy(target: Traced, flows: readonly Flow[]): boolean {
    // A statement reads all of its sources before it assigns any column.
    const received = flows.map((flow) => ({ flow, ...this.#dataOf(flow) }))
    let hasChanged = false
    for (const { flow, origins, labels } of received) {
      const column = columnOf(target, flow.column)
      const state = (): string =>
        [column.origins.size, column.labels.size, column.isComputed, column.awaitsData].join()
      const before = state()
      for (const label of labels) column.labels.add(label)
      if (!column.first) for (const origin of origins) column.origins.add(origin)
      column.isComputed ||= !flow.isUnchanged
      column.awaitsData = false
      hasChanged ||= state() !== before
    }
    return hasChanged
  }

  /** Data from an unknown source may be that of any column. */
  #dataOf({ sources, inputs }: Flow): { origins: Column[]; labels: string[] } {
    if (!sources) {
      const all = [...this.#objects.main.values(), ...this.#dropped]
      const parts = all.flatMap((object) => [object, ...object.columns.values()])
      return { origins: UNKNOWN_ORIGINS, labels: parts.flatMap(({ labels }) => [...labels]) }
    }
    const find = (it: StoredColumn): Column => columnOf(this.#objectOf(it), it.column)
    return {
      origins: sources.flatMap((it) => [...find(it).origins]),
      labels: [...sources, ...inputs].flatMap((it) => [
        ...find(it).labels,
        ...this.#objectOf(it).labels,
      ]),
    }
  }

  /** A new object replaces a dropped one whose name it has. A table must also have its rows. */
  #passOn(dropped: Traced): void {
    const { original, names } = dropped
    if (!original) return
    for (const name of names) {
      const next = this.#objects.main.get(name)
      const type = next?.created?.type
      if (!next || next.original || type !== dropped.dropped!.type) continue
      const origins = [...next.columns.values()].flatMap((column) => [...column.origins])
      if (type !== 'table') next.columns = dropped.columns
      else if (!origins.some(({ first }) => first?.object === original)) continue
      for (const label of dropped.labels) next.labels.add(label)
      next.original = original
      dropped.original = undefined
      return
    }
  }

  /**
   * An application may move rows itself. Whatever takes the name of a table or column, and has no
   * known source, therefore keeps the revocations under that name.
   */
  #keepRevocations(name: string, table: Traced): void {
    const isCopy = [...table.columns.values()].some(({ origins }) => origins.size > 0)
    for (const former of [...this.#dropped, ...this.#objects.main.values()]) {
      if (former === table || !former.names.has(name)) continue
      if (!isCopy) for (const label of former.labels) table.labels.add(label)
      for (const [columnName, { origins, labels }] of table.columns) {
        if (origins.size > 0) continue
        for (const label of former.columns.get(columnName)?.labels ?? []) labels.add(label)
      }
    }
    if (table.original) return
    // A new table with data of a revoked table is revoked as a whole.
    for (const { labels } of table.columns.values())
      for (const label of labels) if (isOfWholeTable(label)) table.labels.add(label)
  }
}

/** No grant moves to a column that has these. */
const UNKNOWN_ORIGINS: Column[] = [newColumn()]

function traced({ schema, table }: StoredTable, created?: Definition): Traced {
  const object: Traced = {
    ...(created && { created }),
    names: new Set(schema === 'main' ? [table] : []),
    columns: new Map(),
    firstColumns: new Map(),
    labels: new Set(),
    entries: [],
    original: undefined,
  }
  if (!created) object.original = object
  else if (created.type === 'table') {
    for (const name of created.columns) object.columns.set(name, newColumn())
  }
  return object
}

function newColumn(): Column {
  return { origins: new Set(), labels: new Set(), isComputed: false, awaitsData: true }
}

/** A column of an old table is recorded when it is first needed. */
function columnOf(object: Traced, name: string): Column {
  return getOrAdd(object.columns, name, () => {
    if (object.created) return { ...newColumn(), awaitsData: false }
    const column: Column = { ...newColumn(), first: { name, object }, awaitsData: false }
    column.origins.add(column)
    object.firstColumns.set(name, column)
    return column
  })
}

function changeColumns(
  object: Traced,
  changes: ReadonlyMap<string, string | undefined>,
  added: readonly string[],
): void {
  const changed = [...changes].map(([from, to]) => ({ to, column: columnOf(object, from) }))
  for (const from of changes.keys()) object.columns.delete(from)
  for (const { to, column } of changed) if (to !== undefined) object.columns.set(to, column)
  for (const name of added) object.columns.set(name, newColumn())
}

function onlyOrigin(column: Column | undefined): Column | undefined {
  return column?.origins.size === 1 ? column.origins.values().next().value : undefined
}

/** A generated column has the data of the original's column that applies the same expression to it. */
function matchGenerated(table: Traced, generated: Expressions): void {
  const original = table.original!
  const termsOf = (object: Traced, words: readonly string[]): unknown[] =>
    words.map((it) => (object.columns.has(it) ? onlyOrigin(object.columns.get(it)) : it))
  const unmatched = new Map(original.dropped!.generated)
  // A generated column may use another one.
  for (let count = -1; count !== unmatched.size;) {
    count = unmatched.size
    for (const [name, words] of generated) {
      const column = columnOf(table, name)
      if (column.origins.size > 0) continue
      const terms = termsOf(table, words)
      const match = [name, ...unmatched.keys()].find((it) => {
        const old = termsOf(original, unmatched.get(it) ?? [])
        return old.length === terms.length && old.every((term, i) => term && term === terms[i])
      })
      if (match === undefined) continue
      const { origins, labels } = columnOf(original, match)
      for (const origin of origins) column.origins.add(origin)
      for (const label of labels) column.labels.add(label)
      unmatched.delete(match)
    }
  }
}

/** Whether a column has the first name of another one, but not its data. */
function isDisplacing({ original }: Traced, name: string, { origins }: Column): boolean {
  const former = original?.firstColumns.get(name)
  return former !== undefined && origins.size > 0 && !origins.has(former)
}

function isOfWholeTable(label: string): boolean {
  return label === UNKNOWN_TABLE_ID || label === copiedId(label, 0)
}

function entriesOf(table: string, object: Traced): CatalogEntry[] {
  const { original } = object
  const heirs = heirsIn(object)
  const entries = (original?.entries ?? []).map(({ id, columns }) => ({
    id,
    table,
    columns: columns.map((it) => it && heirs.get(original!.firstColumns.get(it)!)),
  }))
  const listed = new Map<string, string[]>()
  for (const [name, column] of object.columns) {
    const labels = column.labels.difference(object.labels)
    for (const { id, columns } of entries) labels.delete(copiedId(id, columns.indexOf(name) + 1))
    if (labels.delete(UNKNOWN_TABLE_ID)) labels.add(UNKNOWN_COLUMNS_ID)
    if (column.awaitsData) labels.add(AWAITING_DATA_ID)
    for (const label of labels) getOrAdd(listed, label, () => []).push(name)
  }
  const whole = object.labels.difference(new Set(entries.map(({ id }) => copiedId(id, 0))))
  return [
    ...entries,
    ...[...whole].map((id) => ({ id, table, columns: [] })),
    ...[...listed].map(([id, columns]) => ({ id, table, columns })),
  ]
}

/** For each column from before the transaction, the name of the column that has its grants. */
function heirsIn({ columns }: Traced): Map<Column, string> {
  const best = new Map<Column, { name: string; rank: number }>()
  for (const [name, column] of columns) {
    const origin = onlyOrigin(column)
    if (!origin) continue
    const ranks = [column === origin, name === origin.first?.name, !column.isComputed, true]
    const rank = ranks.indexOf(true)
    if (rank < (best.get(origin)?.rank ?? Infinity)) best.set(origin, { name, rank })
  }
  return new Map([...best].map(([origin, { name }]) => [origin, name]))
}

function getOrAdd<T>(map: Map<string, T>, key: string, create: () => T): T {
  if (!map.has(key)) map.set(key, create())
  return map.get(key)!
}
