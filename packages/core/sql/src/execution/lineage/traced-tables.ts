// Follows tables through the statements that create, fill, rename and drop them. The state is plain
// data, so that it can be cloned for a savepoint or a write thread. All names are in lower case.

import type { StoredTable } from './read-columns.ts'
import type { Copy } from './read-copy.ts'

/** A table under all of its names. `Notes` is what the caller keeps about it. */
export interface TracedTable<Notes> {
  readonly schema: StoredTable['schema']
  /** Undefined once it is dropped. */
  name: string | undefined
  /** The names that it has given up by a rename or a drop. */
  formerNames: string[]
  /** Higher for a newer table, and 0 if its creation was not seen. */
  readonly number: number
  /** Whether CREATE TABLE … AS has made it, which declares no constraints. */
  readonly isFromQuery: boolean
  /** True from its creation until a transaction that has copied rows into it commits. */
  awaitsRows: boolean
  isFilled: boolean
  /** The tables that its rows came from, directly or through other tables. */
  readonly originals: Set<TracedTable<Notes>>
  links: ColumnLink<Notes>[]
  notes?: Notes
}

/** Says that `column` has received values of column `source` of `original`. */
export interface ColumnLink<Notes> {
  column: string
  readonly original: TracedTable<Notes>
  source: string
  readonly isUnchanged: boolean
}

export interface Lineage<Notes> {
  /** The tables that exist, by `keyOf`. A dropped table is known only to its copies. */
  readonly tables: Map<string, TracedTable<Notes>>
  created: number
}

/** The number of tables that are remembered from one transaction to the next. */
const REMEMBERED_MAX = 256

export function keyOf({ schema, table }: StoredTable): string {
  return `${schema}.${table}`
}

/** Applies statements that have succeeded to a lineage. */
export class TracedTables<Notes> {
  readonly lineage: Lineage<Notes>

  /** Works on a clone of `earlier`. */
  constructor(earlier: Lineage<Notes> | undefined) {
    this.lineage = earlier ? structuredClone(earlier) : { tables: new Map(), created: 0 }
  }

  get all(): TracedTable<Notes>[] {
    return [...this.lineage.tables.values()]
  }

  /** Returns the record of a table that exists. */
  get(table: StoredTable): TracedTable<Notes> {
    return this.lineage.tables.get(keyOf(table)) ?? this.#add(table, 0, false)
  }

  copiesOf(original: TracedTable<Notes>): TracedTable<Notes>[] {
    return this.all.filter(({ originals }) => originals.has(original))
  }

  create(table: StoredTable, isFromQuery: boolean): void {
    this.#add(table, ++this.lineage.created, isFromQuery)
  }

  copy({ target, columns }: Copy): TracedTable<Notes> {
    const copy = this.get(target)
    copy.isFilled = true
    for (const { name: column, isUnchanged, sources } of columns) {
      for (const { column: source, ...table } of sources) {
        const original = this.get(table)
        if (original === copy) continue
        link(copy, { column, original, source, isUnchanged })
        for (const it of original.links.filter((earlier) => earlier.column === source))
          link(copy, { ...it, column, isUnchanged: isUnchanged && it.isUnchanged })
      }
    }
    return copy
  }

  rename(from: StoredTable, name: string): TracedTable<Notes> {
    const replaced = predecessorsOf(this.get(from))
    const table = this.#remove(from)
    table.name = name
    this.lineage.tables.set(keyOf({ schema: from.schema, table: name }), table)
    // The name under which a rebuild has prepared the table is free for the next one.
    if (predecessorsOf(table).length > 0) table.formerNames = []
    // A rebuilt table is still compared with its predecessors under its new name.
    for (const old of replaced) old.formerNames.push(name)
    return table
  }

  drop(from: StoredTable): void {
    const table = this.#remove(from)
    table.name = undefined
    forgetOrigins(table)
  }

  /** `to` is undefined if the column was dropped. */
  changeColumn(of: StoredTable, from: string, to: string | undefined): void {
    const table = this.get(of)
    for (const copy of this.all) {
      copy.links = copy.links.filter((it) => {
        const end = copy === table ? 'column' : it.original === table && 'source'
        if (!end || it[end] !== from) return true
        if (to !== undefined) it[end] = to
        return to !== undefined
      })
    }
  }

  /** Ends the transaction, and returns what the next one needs to know. */
  commit(): Lineage<Notes> {
    const { tables } = this.lineage
    for (const [key, table] of tables) {
      if (table.schema === 'temp') this.drop({ schema: 'temp', table: table.name! })
      else if (tables.size > REMEMBERED_MAX) tables.delete(key)
      if (predecessorsOf(table).length > 0) forgetOrigins(table)
      table.awaitsRows &&= !table.isFilled
    }
    return this.lineage
  }

  #add({ schema, table }: StoredTable, number: number, isFromQuery: boolean): TracedTable<Notes> {
    const traced: TracedTable<Notes> = {
      schema,
      name: table,
      formerNames: [],
      number,
      isFromQuery,
      awaitsRows: number > 0,
      isFilled: isFromQuery,
      originals: new Set(),
      links: [],
    }
    this.lineage.tables.set(keyOf({ schema, table }), traced)
    return traced
  }

  #remove(from: StoredTable): TracedTable<Notes> {
    const table = this.get(from)
    this.lineage.tables.delete(keyOf(from))
    if (!table.formerNames.includes(from.table)) table.formerNames.push(from.table)
    return table
  }
}

/** The stored tables that `table` is a rebuild of: it has their rows, and a name that they had. */
export function predecessorsOf<Notes>(table: TracedTable<Notes>): TracedTable<Notes>[] {
  if (table.schema !== 'main') return []
  return [...table.originals].filter(
    ({ schema, formerNames }) => schema === 'main' && formerNames.includes(table.name!),
  )
}

function link<Notes>(copy: TracedTable<Notes>, added: ColumnLink<Notes>): void {
  const isSame = ({ column, original, source, isUnchanged }: ColumnLink<Notes>): boolean =>
    original === added.original &&
    column === added.column &&
    source === added.source &&
    isUnchanged === added.isUnchanged
  if (added.original === copy || copy.links.some(isSame)) return
  copy.originals.add(added.original)
  copy.links.push(added)
}

function forgetOrigins<Notes>(table: TracedTable<Notes>): void {
  table.originals.clear()
  table.links = []
}
