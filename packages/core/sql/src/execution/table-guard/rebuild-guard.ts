// A table is rebuilt when a copy of its rows takes its name. The new table must keep what no
// statement has named: docs/reference/pragmas.md#rebuilds

import type { Connection } from '@quorumlite/sqlite'
import { foldName, overrideAdvice, QuorumliteError, quoteName } from '@quorumlite/wire'
import type { StoredTable } from '../lineage/read-columns.ts'
import { readCopy } from '../lineage/read-copy.ts'
import {
  keyOf,
  type Lineage,
  predecessorsOf,
  type TracedTable,
  TracedTables,
} from '../lineage/traced-tables.ts'
import { readDecimals } from './decimal-digits.ts'
import { findLosses, type FormerTable, type Loss } from './find-losses.ts'
import { readIndexedRowids } from './indexed-rowids.ts'
import { raiseCounter, readCounter } from './key-counter.ts'
import type { RebuildStep } from './rebuild-step.ts'
import { columnsOf, hasTable, isTemporaryTable, textsOf } from './schema-queries.ts'
import { findReplacedStandIns, standInName } from './stand-in-index.ts'
import { readDefinition } from './table-definition.ts'

/** What the guard keeps about a table that has given up its name. */
interface Notes {
  /** Set when a table with a copy is dropped. */
  former?: FormerTable
  readonly named: Set<string>
  /** True if its rebuild needs no comparison: it has had one, or it has an override. */
  isAccepted?: boolean
}

type Table = TracedTable<Notes>

/** What the leader has seen of a database's tables in earlier transactions. */
export type SeenTables = Lineage<Notes>

interface Savepoint {
  readonly name: string
  readonly lineage: SeenTables | undefined
  readonly unread: readonly string[]
}

/** The number of different INSERT … SELECT statements into older tables that are kept unread. */
const UNREAD_MAX = 256
const INDEX_COLUMNS = "SELECT name FROM temp.pragma_index_info(?, 'main')"
const FOREIGN_KEYS = `SELECT lower("from"), lower("to") FROM temp.pragma_foreign_key_list(?, 'main')
  WHERE "table" = ? COLLATE NOCASE`
const REMEDIES_CHARS_MAX = 4_000
const SEPARATE_STEPS =
  'The table has a copy, so this may be one step of a rebuild. Run all steps in one transaction.'

/** Whether a step is the first copy into a new table, which the guard has to see. */
export function fillsNewTable(
  step: RebuildStep | undefined,
  seen: SeenTables | undefined,
): boolean {
  if (step?.kind !== 'copy' || !seen) return false
  const awaits = (schema: StoredTable['schema']): boolean =>
    seen.tables.get(keyOf({ schema, table: step.name }))?.awaitsRows === true
  return awaits('main') || awaits('temp')
}

/** Follows the steps of one transaction's rebuilds, and judges the result before the commit. */
export class RebuildGuard {
  readonly #connection: Connection
  readonly #seen: SeenTables | undefined
  readonly #execute: (sql: string) => void
  #traced: TracedTables<Notes> | undefined
  /** The copies that have run. Applications send many, so they are read only if the schema changes. */
  #unread = new Set<string>()
  /** The copies that have been read since the last schema change. */
  readonly #read = new Set<string>()
  readonly #savepoints: Savepoint[] = []
  #hasFreedName = false
  #lastDropped: Table | undefined

  /** `execute` runs a schema change of the guard's own, so that the change feed has it too. */
  constructor(
    connection: Connection,
    seen: SeenTables | undefined,
    execute: (sql: string) => void,
  ) {
    this.#execute = execute
    this.#connection = connection
    this.#seen = seen
  }

  /** Calls `run`, which runs `sql`, once. */
  around<T>(step: RebuildStep, sql: string, allowsLoss: boolean, run: () => T): T {
    if (step.kind === 'copy') {
      const result = run()
      if (!this.#read.has(sql)) this.#unread.add(sql)
      if (this.#hasFreedName || fillsNewTable(step, this.#traced?.lineage ?? this.#seen))
        this.#readCopies(allowsLoss)
      else if (this.#unread.size > UNREAD_MAX) this.#unread.delete([...this.#unread][0]!)
      return result
    }
    this.#readCopies(allowsLoss)
    this.#read.clear()
    const note = this.#prepare(step, sql, allowsLoss)
    const result = run()
    note?.()
    return result
  }

  /** Follows a SAVEPOINT, RELEASE or ROLLBACK TO that has succeeded. */
  onSavepoint(verb: string, name: string): void {
    const savepoints = this.#savepoints
    if (verb === 'savepoint') {
      const lineage = this.#traced && structuredClone(this.#traced.lineage)
      return void savepoints.push({ name, lineage, unread: [...this.#unread] })
    }
    // A savepoint that is not found is older than the guard.
    const at = savepoints.findLastIndex((it) => it.name === name)
    savepoints.length = verb === 'release' ? Math.max(at, 0) : at + 1
    if (verb === 'release') return
    const { lineage, unread } = savepoints[at] ?? {}
    this.#traced = lineage && new TracedTables(lineage)
    this.#unread = new Set(unread)
    this.#read.clear()
    this.#lastDropped = undefined
  }

  /**
   * @param isOneWrite whether only one statement of the transaction writes
   * @returns what the next transaction has to know, if this one is committed
   * @throws QuorumliteError STATEMENT_REFUSED if the transaction must not be committed
   */
  beforeCommit(isOneWrite: boolean): SeenTables | undefined {
    const traced = this.#traced
    if (!traced) return this.#seen
    const createdEarlier = this.#seen?.created ?? 0
    const standIns = new Set<string>()
    const rebuilt = traced.all.flatMap((table) =>
      predecessorsOf(table).map((old) => {
        const compared = this.#compare(old, table)
        // A rebuild that has begun in an earlier transaction may also go on in a later one.
        if (table.number > createdEarlier && !isOneWrite) return compared
        for (const { standIn } of compared.losses) if (standIn) standIns.add(standIn)
        return withoutIndexes(compared)
      }),
    )
    refuseLosses(rebuilt)
    if (isOneWrite) this.#checkDrop()
    for (const sql of standIns) this.#execute(sql)
    return traced.commit()
  }

  /** A drop cannot be undone if the remaining steps of its rebuild turn out to lose something. */
  #checkDrop(): void {
    const dropped = this.#lastDropped
    if (!dropped) return
    const { name, columns } = dropped.notes!.former!
    const compared = this.#tables.copiesOf(dropped).flatMap((copy) => {
      const links = copy.links.filter(({ original }) => original === dropped)
      const refersTo = ([from, to]: unknown[]): boolean =>
        links.some(
          ({ column, source }) =>
            column === from && source === (to ?? columns.find((it) => it.isPrimary)?.name),
        )
      // An older table, or one whose rows refer to their originals, was not made to replace them.
      if (copy.number <= dropped.number) return []
      if (this.#connection.cached(FOREIGN_KEYS).all([copy.name!, name]).some(refersTo)) return []
      // Missing constraints can still be added when the copy takes the name.
      const isWhole = columns.every(
        (it) => it.isGenerated || links.some(({ source }) => source === it.name),
      )
      return withoutIndexes(this.#compare(dropped, copy, isWhole && !copy.isFromQuery))
    })
    if (compared.every(({ losses }) => losses.length > 0))
      refuseLosses(compared.slice(-1), SEPARATE_STEPS)
  }

  get #tables(): TracedTables<Notes> {
    return (this.#traced ??= new TracedTables(this.#seen))
  }

  /** Is called before a statement. The result takes note of it after it has succeeded. */
  #prepare(step: RebuildStep, sql: string, allowsLoss: boolean): (() => void) | undefined {
    const connection = this.#connection
    if (step.kind === 'copy' || step.kind === 'otherSchemaChange') return undefined
    if (step.kind === 'createIndex') {
      return () => {
        this.#dropStandIn(step.name)
        for (const name of findReplacedStandIns(connection))
          this.#execute(`DROP INDEX main.${quoteName(name)}`)
      }
    }
    if (step.kind === 'replace') {
      for (const table of this.#traced?.all ?? []) this.#settle(table)
      return () => {
        this.#noteNamed(step.name)
        this.#dropStandIn(step.name)
      }
    }
    const isTemporary = step.schema
      ? step.schema === 'temp'
      : step.kind !== 'createTable' && isTemporaryTable(connection, step.name)
    const table: StoredTable = { schema: isTemporary ? 'temp' : 'main', table: step.name }
    const columns = (): string[] => columnsOf(connection, { schema: table.schema, name: step.name })
    if (step.kind === 'createTable') {
      if (step.mayExist && columns().length > 0) return undefined
      const copy = step.isFromQuery ? readCopy(connection, sql) : undefined
      return () => {
        this.#tables.create(table, step.isFromQuery)
        if (copy) this.#takeOver(this.#tables.copy(copy), allowsLoss)
      }
    }
    if (step.kind === 'alterColumns') {
      const before = columns()
      return () => {
        const after = columns()
        const at = before.findIndex((name, i) => name !== after[i])
        const renamed = after.length === before.length ? after[at] : undefined
        if (at >= 0) this.#tables.changeColumn(table, before[at]!, renamed)
      }
    }
    if (!isTemporary && !hasTable(connection, step.name)) return undefined
    this.#settle(this.#tables.get(table))
    if (step.kind !== 'renameTable') return this.#prepareDrop(table, allowsLoss)
    return () => {
      this.#hasFreedName ||= !isTemporary
      this.#takeOver(this.#tables.rename(table, foldName(step.to)), allowsLoss)
    }
  }

  #prepareDrop(table: StoredTable, allowsLoss: boolean): () => void {
    const dropped = this.#tables.get(table)
    const isCopied = table.schema === 'main' && this.#tables.copiesOf(dropped).length > 0
    const former = isCopied ? this.#describe(dropped) : undefined
    return () => {
      this.#noteNamed(table.table)
      this.#tables.drop(table)
      this.#hasFreedName ||= table.schema === 'main'
      this.#lastDropped = former && dropped
      if (former)
        dropped.notes = { former, named: dropped.notes?.named ?? new Set(), isAccepted: allowsLoss }
    }
  }

  /**
   * Is called before a table may lose something. If its rebuild has kept everything so far, later
   * changes are judged against the table itself, and no longer against its predecessors.
   */
  #settle(table: Table): void {
    for (const old of predecessorsOf(table)) {
      if (old.notes?.former && this.#compare(old, table).losses.length === 0)
        old.notes.isAccepted = true
    }
  }

  #readCopies(allowsLoss: boolean): void {
    for (const sql of this.#unread) {
      const copy = readCopy(this.#connection, sql)
      if (copy) this.#takeOver(this.#tables.copy(copy), allowsLoss)
      if (this.#read.size < UNREAD_MAX) this.#read.add(sql)
    }
    this.#unread.clear()
  }

  /** Passes the counter on at once, because later statements may insert rows. */
  #takeOver(table: Table, allowsLoss: boolean): void {
    const connection = this.#connection
    for (const old of predecessorsOf(table)) {
      const notes = (old.notes ??= { named: new Set() })
      notes.isAccepted ||= allowsLoss
      const kept = old.name === undefined ? undefined : readDefinition(connection, old.name)
      const counter = kept ? readCounter(connection, kept) : notes.former?.counter
      const definition = counter && readDefinition(connection, table.name!)
      if (definition) raiseCounter(connection, definition, counter)
    }
  }

  #dropStandIn(index: string): void {
    const name = standInName(index)
    if (name !== index && textsOf(this.#connection, INDEX_COLUMNS, name).length > 0)
      this.#execute(`DROP INDEX main.${quoteName(name)}`)
  }

  #noteNamed(name: string): void {
    for (const copy of this.#tables.all) {
      for (const old of copy.originals)
        if (old.name === undefined || predecessorsOf(copy).includes(old)) old.notes?.named.add(name)
    }
  }

  #describe(table: Table): FormerTable | undefined {
    const connection = this.#connection
    const definition = readDefinition(connection, table.name!)
    if (!definition) return undefined
    const isCopied = (column: string): boolean =>
      this.#tables.all.some(({ links }) =>
        links.some((it) => it.original === table && it.source === column && it.isUnchanged),
      )
    const names = [table.name!, ...table.formerNames]
    return {
      ...definition,
      counter: readCounter(connection, definition),
      decimals: readDecimals(connection, definition),
      indexedRowids: readIndexedRowids(connection, definition, names, isCopied),
    }
  }

  #compare(old: Table, table: Table, hasConstraints: boolean = true): Compared {
    const { former, named = new Set<string>(), isAccepted } = old.notes ?? {}
    const before = isAccepted ? undefined : old.name === undefined ? former : this.#describe(old)
    const after = before && readDefinition(this.#connection, table.name!)
    if (!before || !after) return { name: table.name!, losses: [] }
    const links = table.links.filter(({ original }) => original === old)
    const { name } = predecessorsOf(table).includes(old) ? after : before
    const rebuild = { before: { ...before, name }, after, links, named, hasConstraints }
    return { name, losses: findLosses(this.#connection, rebuild) }
  }
}

interface Compared {
  readonly name: string
  readonly losses: readonly Loss[]
}

function withoutIndexes({ name, losses }: Compared): Compared {
  return { name, losses: losses.filter(({ standIn }) => standIn === undefined) }
}

/** The error lists all losses, because one override accepts them all. */
function refuseLosses(compared: readonly Compared[], ...advice: string[]): void {
  const lossy = compared.filter(({ losses }) => losses.length > 0)
  if (lossy.length === 0) return
  const sentences = [...Map.groupBy(lossy, ({ name }) => name)].map(([name, ofTable]) => {
    const lost = new Set(ofTable.flatMap(({ losses }) => losses.map(({ what }) => what)))
    return `rebuilding table ${name} would drop ${[...lost].join(', ')}`
  })
  const all = lossy.flatMap(({ losses }) => losses)
  const remedies = new Set(all.map(({ remedy }) => remedy))
  const hint = [
    ...advice,
    shorten([...remedies].join(' ')),
    `To accept the loss, ${overrideAdvice('allow-loss')}.`,
  ]
  const message = sentences.join('; ')
  throw new QuorumliteError('STATEMENT_REFUSED', message, { hint: hint.join(' ').trimEnd() })
}

function shorten(text: string): string {
  return text.length > REMEDIES_CHARS_MAX
    ? `${text.slice(0, REMEDIES_CHARS_MAX).toWellFormed()}…`
    : text
}
