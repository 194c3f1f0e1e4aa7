// Follows the tables of a database through the statements of a long write.

import type { Connection } from '@quorumlite/sqlite'
import { foldName, GRANTABLE_TABLE } from '@quorumlite/wire'

/** Tables whose rows the write has related to each other. They are replayed or locked together. */
class TableGroup {
  /** Whether other writes to these tables have to wait, because their changes cannot be replayed. */
  isLocked = false
  /** Whether a changed row has to pass through the write's statements. Otherwise it is copied. */
  isMapped = false
  /** The number of statements that are replayed on these tables. */
  steps = 0
  /** Whether these statements can store other values each time they run. */
  isRandom = false
  readonly tables: Set<PlannedTable> = new Set()
}

export interface PlannedTable {
  /** The name after the statements so far. Undefined once the table is dropped. */
  name: string | undefined
  /** The stored table that its rows come from. */
  source: SourceTable | undefined
  group: TableGroup
  /** True from its creation until a statement writes to it. */
  isEmpty: boolean
  /** Whether the write has touched its definition or its rows. */
  isChanged: boolean
  /** Whether the write may have changed the columns or the values of a row. */
  isRewritten: boolean
  /** Whether SQLite has numbered its rows in a copy, so that their rowids differ in a replay. */
  isRenumbered: boolean
  /** Whether it is a copy that no later statement has written to. */
  isAsCopied: boolean
}

/** A table as the other writes see it. */
export interface SourceTable {
  readonly name: string
  readonly root: number
  readonly isShadow: boolean
  /** The same table in the write. */
  readonly planned: PlannedTable
}

const TREES = `SELECT rootpage, tbl_name, type = 'table' FROM main.sqlite_schema WHERE rootpage > 0`
const SPECIAL_TABLES = `SELECT lower(name), type = 'shadow' FROM temp.pragma_table_list
  WHERE schema = 'main' AND type IN ('shadow', 'virtual')`

export const COUNTERS_TABLE = 'sqlite_sequence'

export class PlannedTables {
  readonly sources: readonly SourceTable[]
  /** The root pages, in the database, of the statistics and the catalog of grants. */
  readonly systemRoots: number[] = []
  /** The root page of sqlite_sequence in the database, and in the copy of its schema. */
  sourceCountersRoot: number | undefined
  countersRoot: number | undefined
  /** Every table that the write has had. */
  readonly all: PlannedTable[] = []
  readonly #copy: Connection
  #byName = new Map<string, PlannedTable>()
  /** By the root pages of tables and indexes in the copy. */
  #byRoot = new Map<number, PlannedTable>()
  #special = new Map<string, boolean>()

  /** @param copy has the schema of `database`. The write's schema changes are run on it. */
  constructor(database: Connection, copy: Connection) {
    this.#copy = copy
    const special = readSpecial(database)
    this.sources = readTrees(database).flatMap(([root, name, isTable]) => {
      if (!isTable) return []
      if (name === COUNTERS_TABLE) this.sourceCountersRoot = root
      else if (isSystemTable(name)) this.systemRoots.push(root)
      else {
        const planned = this.#add(name, false)
        this.#byName.set(foldName(name), planned)
        const isShadow = special.get(foldName(name)) === true
        return (planned.source = { name, root, isShadow, planned })
      }
      return []
    })
    this.#index((_, name) => this.#byName.get(foldName(name)))
  }

  /** The names of the virtual tables, in lower case. */
  get virtualTables(): string[] {
    return [...this.#special].flatMap(([name, isShadow]) => (isShadow ? [] : name))
  }

  named(name: string): PlannedTable | undefined {
    return this.#byName.get(foldName(name))
  }

  at(roots: Iterable<number>): PlannedTable[] {
    return [...new Set([...roots].flatMap((root) => this.#byRoot.get(root) ?? []))]
  }

  /** The tables in which a virtual table keeps its data. SQLite names them NAME_SUFFIX. */
  shadowsOf(virtualTable: string): PlannedTable[] {
    return [...this.#special].flatMap(([name, isShadow]) =>
      isShadow && ownerOf(name) === virtualTable ? (this.named(name) ?? []) : [],
    )
  }

  /** Call this after each schema change. A table keeps its root page when it is renamed. */
  follow(): void {
    const before = new Set(this.#byRoot.values())
    for (const { name } of before) this.#byName.delete(foldName(name!))
    const byRoot = this.#byRoot
    this.#index((root, name) => {
      const table = byRoot.get(root) ?? this.#add(name, true)
      table.isChanged ||= table.name !== name
      table.name = name
      before.delete(table)
      this.#byName.set(foldName(name), table)
      return table
    })
    for (const dropped of before) dropped.name = undefined
  }

  /** Puts tables into one group, and returns it. */
  join([first, ...others]: readonly [PlannedTable, ...PlannedTable[]]): TableGroup {
    const { group } = first
    for (const other of new Set(others.map((it) => it.group))) {
      if (other === group) continue
      group.isLocked ||= other.isLocked
      group.isMapped ||= other.isMapped
      group.isRandom ||= other.isRandom
      group.steps += other.steps
      for (const table of other.tables) group.tables.add(Object.assign(table, { group }))
    }
    return group
  }

  #index(find: (root: number, name: string) => PlannedTable | undefined): void {
    const trees = readTrees(this.#copy)
    this.countersRoot = trees.find(([, name]) => name === COUNTERS_TABLE)?.[0]
    const own = trees.filter(([, name]) => name !== COUNTERS_TABLE && !isSystemTable(name))
    for (const [root, name, isTable] of own) if (isTable) find(root, name)
    this.#byRoot = new Map(own.map(([root, name]) => [root, this.named(name)!]))
    this.#special = readSpecial(this.#copy)
  }

  #add(name: string, isNew: boolean): PlannedTable {
    const table: PlannedTable = {
      name,
      source: undefined,
      group: new TableGroup(),
      isEmpty: isNew,
      isChanged: isNew,
      isRewritten: isNew,
      isRenumbered: false,
      isAsCopied: false,
    }
    table.group.tables.add(table)
    this.all.push(table)
    return table
  }
}

/** The name of the virtual table to which a shadow table belongs, in lower case. */
export function ownerOf(shadowTable: string): string {
  return foldName(shadowTable.slice(0, shadowTable.lastIndexOf('_')))
}

function isSystemTable(name: string): boolean {
  return name.startsWith('sqlite_stat') || name === GRANTABLE_TABLE
}

function readTrees(connection: Connection): [root: number, table: string, isTable: number][] {
  return connection.cached(TREES).all() as [number, string, number][]
}

function readSpecial(connection: Connection): Map<string, boolean> {
  const rows = connection.cached(SPECIAL_TABLES).all()
  return new Map(rows.map(([name, isShadow]) => [String(name), isShadow === 1]))
}
