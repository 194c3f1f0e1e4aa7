// Follows the statements of a migration, to check only the foreign keys that they can have violated.

import { foldName, quoteText } from '../browser/quoting.ts'
import { type ForeignKey, type Queries, readForeignKeys } from './foreign-key-check.ts'
import { parseTableWrites, type RowWrite, type TableWrite } from './table-writes.ts'

/** The tables, and the definitions that can make a statement do more than its text says. */
const SCHEMA = `SELECT type = 'table', name, iif(type <> 'table' OR rootpage = 0 OR sql LIKE '%replace%', sql, '')
  FROM main.sqlite_schema WHERE type IN ('table', 'trigger') OR sql LIKE 'create unique%'`
const ROWID_NAMES = ['rowid', 'oid', '_rowid_']

/**
 * What is known of a table, as a set of facts. Facts are only added, so a statement that was rolled
 * back costs no more than a needless check.
 * - `inserted`, `deleted`, `dropped`, `set COLUMN`: what has happened to its rows.
 * - `replaced`: another table may have its name.
 * - `unindexed COLUMN`: a unique index on the column was dropped.
 * - `renamed column`, `replaces` (ON CONFLICT REPLACE), `virtual`.
 */
interface Table {
  /** All names that it has had, and those of other tables that have had one of these names. */
  readonly names: Set<string>
  readonly facts: Set<string>
  readonly triggers: { readonly event: string; readonly body: readonly RowWrite[] }[]
}

/** The tables that a migration may have changed, directly or through triggers. Names are in lower case. */
export class MigrationWrites {
  /**
   * The caller adds each setting that is turned on. The actions of foreign keys write too, and with
   * `legacy_alter_table`, a key does not follow its renamed parent.
   */
  readonly settingsOn: Set<string> = new Set()
  /** Increases whenever `affectedTables` may have another result. */
  version = 0
  readonly #tables = new Map<string, Table>()
  readonly #existing = new Set<string>()
  readonly #uniqueIndexes: Extract<TableWrite, { kind: 'createUniqueIndex' }>[] = [];

  /** Call this before the first statement of the migration. */
  static *start(): Queries<MigrationWrites> {
    const writes = new MigrationWrites()
    for (const [isTable, name, sql] of yield SCHEMA) {
      if (Number(isTable)) writes.#existing.add(foldName(String(name)))
      yield* writes.note(String(sql))
    }
    return writes
  }

  /** The tables that exist, unless a statement has failed or was rolled back. */
  get tables(): ReadonlySet<string> {
    return this.#existing
  }

  /**
   * Call this before a statement runs. Returns its writes, with those of its triggers, and with a
   * `delete` for each write that may replace rows.
   */
  *note(sql: string): Queries<TableWrite[]> {
    const all: TableWrite[] = []
    for (const write of parseTableWrites(sql)) {
      if ('columns' in write) this.#noteRows(write, all)
      else {
        all.push(write)
        yield* this.#noteSchema(write)
      }
    }
    return all
  }

  /** Returns all names under which a statement or trigger may refer to a table. */
  namesOf(table: string): ReadonlySet<string> {
    return this.#table(table).names
  }

  /**
   * Returns the names of the tables whose foreign keys the noted statements can have violated. It
   * includes their former names, and the dropped tables, whose old violations may have been copied.
   */
  *affectedTables(): Queries<Set<string>> {
    const keys = [...(yield* readForeignKeys()).values()].flat()
    const affected = new Set<Table>()
    for (let version = -1; version !== this.version;) {
      version = this.version
      for (const key of keys) {
        const child = this.#table(foldName(key.table))
        const parentChanges = yield* this.#parentChanges(key)
        if (
          parentChanges ||
          child.facts.has('inserted') ||
          (yield* this.#sets(key.table, key.from))
        )
          affected.add(child)
        if (parentChanges && this.settingsOn.has('foreign_keys')) this.#noteActions(key)
      }
    }
    for (const table of this.#tables.values()) if (table.facts.has('dropped')) affected.add(table)
    return new Set([...affected].flatMap(({ names }) => [...names]))
  }

  #noteRows(write: RowWrite, all: TableWrite[], visited = new Set<string>()): void {
    const { kind, columns } = write
    const table = this.#table(write.table)
    const id = JSON.stringify(write)
    if (visited.has(id)) return
    visited.add(id)
    all.push(write)
    if (kind === 'update') for (const column of columns) this.#add(table, `set ${column}`)
    else this.#add(table, kind === 'insert' ? 'inserted' : 'deleted')
    if (kind !== 'delete' && (write.replaces || table.facts.has('replaces')))
      this.#noteRows({ ...write, kind: 'delete', replaces: true }, all, visited)
    // The conflict clause of a statement overrides those in its triggers.
    for (const { body } of table.triggers.filter(({ event }) => event === kind))
      for (const each of body)
        this.#noteRows({ ...each, replaces: each.replaces || write.replaces }, all, visited)
  }

  *#noteSchema(write: Exclude<TableWrite, RowWrite>): Queries<void> {
    const table = this.#table(write.table)
    switch (write.kind) {
      case 'create':
        if (write.replaces) table.facts.add('replaces')
        if (write.isVirtual) table.facts.add('virtual')
        if (!this.#existing.has(write.table)) this.#add(table, 'replaced')
        return void this.#existing.add(write.table)
      case 'drop':
        this.#existing.delete(write.table)
        return this.#add(table, 'dropped')
      case 'rename':
        // The keys that reference the old name follow the table, so they keep their parent rows.
        if (
          this.settingsOn.has('legacy_alter_table') ||
          (yield* readForeignKeys([write.to])).size > 0
        )
          this.#add(table, 'replaced')
        this.#existing.delete(write.table)
        this.#existing.add(write.to)
        return this.#merge(table, this.#table(write.to))
      case 'renameColumn':
        return this.#add(table, 'renamed column')
      case 'addColumn':
        return this.#add(table, `set ${write.column}`)
      case 'createTrigger':
        return void table.triggers.push(write)
      case 'createUniqueIndex':
        return void this.#uniqueIndexes.push(write)
      case 'dropIndex':
        for (const index of this.#uniqueIndexes.filter((each) => each.index === write.table))
          for (const name of index.names) this.#add(this.#table(index.table), `unindexed ${name}`)
    }
  }

  /** Whether rows that the key references may be gone, or no longer be unique. */
  *#parentChanges({ parent, to }: ForeignKey): Queries<boolean> {
    const name = foldName(parent)
    const { facts } = this.#table(name)
    if (facts.has('deleted') || facts.has('dropped') || facts.has('replaced')) return true
    // A virtual table may change all of its shadow tables, which SQLite names NAME_SUFFIX.
    const owner = this.#tables.get(name.slice(0, name.lastIndexOf('_')))?.facts
    if (owner?.has('virtual') && owner.size > 1) return true
    return (yield* this.#sets(parent, to)) || (yield* this.#sets(parent, to, 'unindexed'))
  }

  /** Whether one of the columns has the fact `verb`. Without columns, those of the primary key. */
  *#sets(table: string, columns: readonly string[], verb = 'set'): Queries<boolean> {
    const { facts } = this.#table(foldName(table))
    if (!facts.values().some((fact) => fact.startsWith(`${verb} `))) return false
    if (facts.has('renamed column')) return true
    const has = (column: string): boolean => facts.has(`${verb} ${foldName(column)}`)
    if (columns.some(has)) return true
    const rows =
      yield `SELECT name, pk, hidden FROM temp.pragma_table_xinfo(${quoteText(table)}, 'main')`
    return rows.some(([name, pk, isGenerated]) => {
      const isKey = Number(pk) > 0
      const isNamed = columns.some((column) => foldName(column) === foldName(String(name)))
      if (columns.length > 0 ? !isNamed : !isKey) return false
      return has(String(name)) || Number(isGenerated) > 0 || (isKey && ROWID_NAMES.some(has))
    })
  }

  #noteActions({ table, from, onDelete, onUpdate }: ForeignKey): void {
    const write = { table: foldName(table), columns: from.map(foldName), replaces: false }
    if (onDelete === 'CASCADE') this.#noteRows({ ...write, kind: 'delete' }, [])
    if (onDelete?.startsWith('SET') || onUpdate) this.#noteRows({ ...write, kind: 'update' }, [])
  }

  #add({ facts }: Table, fact: string): void {
    if (!facts.has(fact)) this.version++
    facts.add(fact)
  }

  #merge(table: Table, other: Table): void {
    this.version++
    if (table === other) return
    for (const fact of other.facts) table.facts.add(fact)
    table.triggers.push(...other.triggers)
    for (const name of other.names) {
      table.names.add(name)
      this.#tables.set(name, table)
    }
  }

  #table(name: string): Table {
    if (!this.#tables.has(name))
      this.#tables.set(name, { names: new Set([name]), facts: new Set(), triggers: [] })
    return this.#tables.get(name)!
  }
}
