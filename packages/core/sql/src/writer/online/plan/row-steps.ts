// Decides whether a statement can be replayed row by row: docs/internals/long-writes.md#what-is-replayed

import type { Connection } from '@quorumlite/sqlite'
import { type ForeignKey, readForeignKeys, runQueries } from '@quorumlite/wire'
import { readCopy } from '../../../execution/lineage/read-copy.ts'
import { readShape, ROWID_NAMES } from './stored-rows.ts'
import { findIndexTriggers, formOf, readTriggers } from './index-triggers.ts'
import type { PlannedTable, PlannedTables } from './planned-tables.ts'
import { hasName, parseRowForm, type RowForm, type Words, wordsOf } from './statement-forms.ts'
import type { Program } from './statement-program.ts'

export interface RowStep {
  readonly kind: RowForm['kind']
  readonly source: PlannedTable
  readonly target: PlannedTable
  /** The foreign keys whose actions the statement can run. */
  readonly actions: readonly Action[]
  /** The shadow tables of the virtual tables that its triggers change. */
  readonly shadows: readonly PlannedTable[]
  readonly isRandom: boolean
  /** For a copy: whether SQLite numbers its rows. */
  readonly renumbers: boolean
}

export interface Action {
  readonly key: ForeignKey
  readonly parent: PlannedTable
  readonly child: PlannedTable
}

/** The current time is frozen for a long write and its replays, so it is not random. */
const RANDOM_FUNCTIONS = `SELECT lower(name) FROM temp.pragma_function_list
  WHERE type = 's' AND flags & 2048 = 0 AND name NOT IN ('current_date', 'current_time', 'current_timestamp')`

/** Returns undefined unless the statement's effect on a row depends only on that row and its parents. */
export function toRowStep(
  connection: Connection,
  tables: PlannedTables,
  sql: string,
  program: Program,
): RowStep | undefined {
  if (program.aggregates || program.usesTemporaryTable) return undefined
  const words = wordsOf(sql)
  const form = parseRowForm(words)
  const [source, target] = [form?.source, form?.target].map((it) => it && tables.named(it))
  const written = tables.at(program.writtenRoots)
  if (!form || !source || !target || !written.includes(target)) return undefined
  if (!tables.at(program.roots).includes(source)) return undefined
  const all = [...new Set([source, ...written])]
  const shapes = all.map(({ name }) => readShape(connection, name!))
  const isOrdinary = (table: PlannedTable, i: number): boolean =>
    shapes[i]!.keyLength > 0 &&
    !table.source?.isShadow &&
    !(written.includes(table) && shapes[i]!.hasConflictClause)
  if (!all.every(isOrdinary)) return undefined

  const triggers = readTriggers(connection).filter(({ name }) => program.triggers.has(name))
  const forms = triggers.map((it) => formOf(connection, it))
  if (triggers.length < program.triggers.size || forms.includes(undefined)) return undefined
  const indexes = [...new Set(forms.flatMap((it) => it!.others))]
  const isIndex = (name: string): boolean => tables.shadowsOf(name).length > 0
  if (!indexes.every(isIndex) || !findIndexTriggers(connection, indexes)) return undefined
  if (!program.virtualTables.isSubsetOf(new Set(indexes))) return undefined

  const texts = [words, ...triggers.map((it) => wordsOf(it.sql))]
  if (all.some((it) => it.isRenumbered) && texts.some((it) => hasName(it, ROWID_NAMES)))
    return undefined
  const random = connection.cached(RANDOM_FUNCTIONS).all().flat().map(String)
  const isRandom = random.some((it) => program.functions.has(it))
  const wasRandom = all.some(({ group }) => group.isRandom)
  if (filtersAtRandom(form.condition, random, wasRandom)) return undefined

  const actions = form.kind === 'copy' ? [] : findActions(connection, tables, written)
  const reachesChildren = written.length > 1 || actions.length > 0
  if (reachesChildren && (isRandom || wasRandom || !mayFollow(written, actions, target)))
    return undefined
  const shadows = indexes.flatMap((it) => tables.shadowsOf(it))
  const step = { kind: form.kind, source, target, actions, shadows, isRandom, renumbers: false }
  if (form.kind !== 'copy') return step
  if (!target.isEmpty || target === source || triggers.length > 0) return undefined
  const renumbers = findRenumbering(connection, sql, source, target, isRandom || wasRandom)
  return renumbers === undefined ? undefined : { ...step, renumbers }
}

/** Which rows a statement changes must be the same in each run. */
function filtersAtRandom(condition: Words, random: string[], hasRandomValues: boolean): boolean {
  return condition.length > 0 && (hasRandomValues || hasName(condition, random))
}

function findActions(
  connection: Connection,
  tables: PlannedTables,
  written: readonly PlannedTable[],
): Action[] {
  if (connection.cached('PRAGMA foreign_keys').all()[0]![0] === 0) return []
  const names = written.map(({ name }) => name!.toLowerCase())
  const keys = [...runQueries(connection, readForeignKeys(names, 'of')).values()].flat()
  return keys.flatMap((key) => {
    const [parent, child] = [tables.named(key.parent), tables.named(key.table)!]
    const mayRun = parent && written.includes(parent) && (key.onDelete ?? key.onUpdate)
    return mayRun ? { key, parent, child } : []
  })
}

/** A replay finds the parents and children of a row in the database, by the keys that it has there. */
function mayFollow(
  written: readonly PlannedTable[],
  actions: readonly Action[],
  target: PlannedTable,
): boolean {
  const isAsStored = ({ source, name, isRewritten }: PlannedTable): boolean =>
    source?.name === name && !isRewritten
  return (
    written.every((it) => it === target || actions.some(({ child }) => child === it)) &&
    written.every(isAsStored) &&
    actions.every(({ key }) => key.onDelete !== 'SET DEFAULT' && key.onUpdate !== 'SET DEFAULT')
  )
}

/**
 * Tells whether a copy gives its rows new rowids, so that only their primary key finds them again.
 * Returns undefined if nothing does.
 */
function findRenumbering(
  connection: Connection,
  sql: string,
  source: PlannedTable,
  target: PlannedTable,
  isRandom: boolean,
): boolean | undefined {
  const copy = readCopy(connection, sql)
  const [from, to] = [source, target].map(({ name }) => readShape(connection, name!))
  if (!copy || !from || !to) return undefined
  const originalOf = (column: string): string | undefined => {
    const copied = copy.columns.find(({ name }) => name === column)
    return copied?.isUnchanged ? copied.sources[0]!.column : undefined
  }
  const rowidOf = (shape: typeof from): string =>
    shape.hasHiddenRowid ? 'rowid' : shape.fields[0]!
  const rowid = to.hasRowid ? originalOf(rowidOf(to)) : undefined
  if (rowid !== undefined) {
    // SQLite generates a key for NULL.
    const isRowid = from.hasRowid && rowid === rowidOf(from)
    return isRowid || (from.notNull.includes(rowid) && !isRandom) ? false : undefined
  }
  const isGiven = copy.columns.some(({ name }) => name === 'rowid')
  if (to.primaryKey.length === 0 || (to.hasRowid && (!to.hasHiddenRowid || isGiven)))
    return undefined
  const isKept = (column: string): boolean => from.primaryKey.includes(originalOf(column) ?? '')
  return isRandom && !to.primaryKey.every(isKept) ? undefined : to.hasRowid
}
