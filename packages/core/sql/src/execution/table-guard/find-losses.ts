// Compares a table with its copy. Each row of the table in
// docs/reference/pragmas.md#rebuilds is one function here.

import { isDeepStrictEqual } from 'node:util'
import type { Connection } from '@quorumlite/sqlite'
import {
  declareColumnType,
  firstTokens,
  foldName,
  printColumnType,
  quoteName,
  unquoteName,
} from '@quorumlite/wire'
import { type DecimalColumn, hasLostDigits } from './decimal-digits.ts'
import { type IndexedRowids, keepsRowids } from './indexed-rowids.ts'
import { createStandIn } from './stand-in-index.ts'
import {
  type Column,
  implies,
  type SchemaObject,
  type TableDefinition,
} from './table-definition.ts'

/** What a table had when it was replaced. */
export interface FormerTable extends TableDefinition {
  readonly counter: bigint | undefined
  readonly decimals: readonly DecimalColumn[]
  readonly indexedRowids: readonly IndexedRowids[]
}

export interface Rebuild {
  readonly before: FormerTable
  readonly after: TableDefinition
  /** Which old columns the new ones have received. */
  readonly links: readonly { column: string; source: string; isUnchanged: boolean }[]
  /** The objects that a statement has dropped or rebuilt by name since, in lower case. */
  readonly named: ReadonlySet<string>
  /** False if `after` may only hold the rows until the new table is created. */
  readonly hasConstraints: boolean
}

export interface Loss {
  readonly what: string
  readonly remedy: string
  /** A statement that prevents the loss. */
  readonly standIn?: string
}

const EVENTS: ReadonlySet<string> = new Set(['insert', 'update', 'delete'])

export function findLosses(connection: Connection, rebuild: Rebuild): Loss[] {
  return [
    ...lostTriggers(rebuild),
    ...lostUniqueness(connection, rebuild),
    ...lostTypes(rebuild),
    ...lostDigits(connection, rebuild),
    ...lostRowids(connection, rebuild),
    ...lostStrictness(rebuild),
  ]
}

/** Restoring a trigger could be wrong, because it may use columns that are gone. */
function lostTriggers({ before, after, named }: Rebuild): Loss[] {
  const lackedBy = (table: TableDefinition) => (trigger: SchemaObject) =>
    !table.triggers.some(({ name }) => foldName(name) === foldName(trigger.name))
  const added = after.triggers.filter(lackedBy(before)).map(effectOf)
  const lost = before.triggers.filter(lackedBy(after)).filter((trigger) => {
    if (named.has(foldName(trigger.name))) return false
    const index = added.indexOf(effectOf(trigger))
    if (index >= 0) added.splice(index, 1)
    return index < 0
  })
  const remedy = 'Create each trigger again, or remove it with DROP TRIGGER IF EXISTS.'
  return lost.map(({ name }) => ({ what: `trigger ${name}`, remedy }))
}

function lostUniqueness(connection: Connection, rebuild: Rebuild): Loss[] {
  const { before, after, named, hasConstraints } = rebuild
  const isRedefined = (index: string): boolean =>
    connection
      .cached("SELECT 1 FROM temp.pragma_index_list(?, 'main') WHERE name = ? COLLATE NOCASE")
      .all([after.name, index]).length > 0
  const successors = (column: string): string[] =>
    successorsOf(rebuild, column).map(({ name }) => name)
  return before.keys.flatMap(({ index, columns, folded, filter }) => {
    if (index ? named.has(foldName(index.name)) || isRedefined(index.name) : !hasConstraints)
      return []
    const used = [...columns, ...(filter ?? [])]
    if (used.some((it) => successors(it).length === 0)) return []
    const continued = {
      index,
      columns: columns.flatMap(successors),
      folded: folded.flatMap(successors),
      filter,
    }
    if (after.keys.some((key) => implies(key, continued))) return []
    const list = `(${columns.join(', ')})`
    if (index === undefined) {
      const declared = `UNIQUE (${columns.map((it) => successors(it)[0]).join(', ')})`
      const collation = folded.length > 0 ? `, with the collation of ${folded.join(', ')}` : ''
      return { what: `the uniqueness of ${list}`, remedy: `Declare ${declared} again${collation}.` }
    }
    const remedy = 'Create each unique index again, or remove it with DROP INDEX IF EXISTS.'
    const renamed = new Map(used.map((it) => [it, successors(it)[0]!]))
    const standIn = createStandIn(index, after.name, renamed)
    return { what: `unique index ${index.name} on ${list}`, remedy, standIn }
  })
}

/** Declaring another type is a change on purpose. A boolean's type has no effect that could be lost. */
function lostTypes(rebuild: Rebuild): Loss[] {
  return rebuild.before.columns.flatMap(({ name, columnType }) => {
    if (!rebuild.hasConstraints || !columnType || columnType.kind === 'boolean') return []
    const successors = successorsOf(rebuild, name)
    if (successors.length === 0 || successors.some((it) => it.columnType)) return []
    return {
      what: `the type ${printColumnType(columnType)} of column ${name}`,
      remedy: `Declare ${successors[0]!.name} as ${declareColumnType(columnType)}.`,
    }
  })
}

function lostDigits(connection: Connection, { before, after, links }: Rebuild): Loss[] {
  return before.decimals.flatMap((decimal) => {
    const type = before.columns.find(({ name }) => name === decimal.name)!.columnType!
    const received = links.filter(({ source }) => source === decimal.name)
    const keeps = ({ column, isUnchanged }: Rebuild['links'][number]): boolean => {
      const receiver = after.columns.find(({ name }) => name === column)
      // Another type rounds on purpose.
      if (!receiver || (receiver.columnType && !isDeepStrictEqual(receiver.columnType, type)))
        return true
      return !hasLostDigits(connection, decimal, after.name, receiver, isUnchanged)
    }
    // Nothing is lost if a rounded column is added beside the exact one.
    if (received.every(keeps) || received.some((it) => it.isUnchanged && keeps(it))) return []
    return {
      what: `digits of the decimals in column ${decimal.name}`,
      remedy: `Copy ${decimal.name} only into TEXT columns, such as ${declareColumnType(type)}.`,
    }
  })
}

function lostRowids(connection: Connection, rebuild: Rebuild): Loss[] {
  const { before, after, links, named, hasConstraints } = rebuild
  const copied = links.filter(({ isUnchanged }) => isUnchanged)
  return before.indexedRowids
    .filter((it) => !named.has(foldName(it.index)))
    .filter((it) => hasConstraints || !copied.some(({ source }) => source === it.key))
    .filter((it) => !keepsRowids(connection, it, after.name, copied))
    .map(({ index, key }) => ({
      what: `the rowids that full-text index ${index} refers to`,
      remedy: `Copy ${key} with the other columns, or afterward run: INSERT INTO ${quoteName(index)} (${quoteName(index)}) VALUES ('rebuild');`,
    }))
}

/**
 * No schema tool can declare STRICT, so a rebuild that omits it was written without the table's
 * definition. The loss therefore also lists the other things that the definition has had.
 */
function lostStrictness(rebuild: Rebuild): Loss[] {
  const { before, after, hasConstraints } = rebuild
  if (!hasConstraints || !before.isStrict || after.isStrict) return []
  const checks = [...before.checks].filter(([tokens]) => !after.checks.has(tokens))
  const ofColumns = before.columns.flatMap(({ name, hasDefault, collation }) => {
    const [next] = successorsOf(rebuild, name)
    return [
      next && hasDefault && !next.hasDefault ? `the default of ${name}` : [],
      next && collation && collation !== next.collation ? `the collation of ${name}` : [],
    ].flat()
  })
  const remedy = `Base the new definition on the current one, which \`.schema ${before.name}\` shows in the shell.`
  const all = ['STRICT', ...ofColumns, ...checks.map(([, text]) => `CHECK ${text}`)]
  return all.map((what) => ({ what, remedy }))
}

/**
 * The columns that continue an old one: its unchanged copies, or its computed namesake. If it is not
 * copied, an UPDATE may fill a namesake that is not copied either.
 */
function successorsOf({ before, after, links }: Rebuild, old: string): Column[] {
  const wasGenerated = before.columns.some(({ name, isGenerated }) => isGenerated && name === old)
  const isUncopied = !links.some(({ column, source }) => column === old || source === old)
  return after.columns.filter(
    ({ name, isGenerated }) =>
      (name === old && (isGenerated ? wasGenerated : isUncopied)) ||
      links.some(
        (it) => it.column === name && it.source === old && (it.isUnchanged || name === old),
      ),
  )
}

/** Describes a trigger by its event and the tables that it writes. */
function effectOf({ sql }: SchemaObject): string {
  const words = firstTokens(sql, Infinity).map(({ text }) => foldName(text))
  const eventAt = words.findIndex((word) => EVENTS.has(word))
  const written = new Set<string>()
  for (let at = eventAt + 1; at < words.length; at++) {
    const [word, next] = [words[at], words[at + 1]]
    if (word === 'into') written.add(next ?? '')
    else if (word === 'delete') written.add(words[at + 2] ?? '')
    else if (word === 'update' && next !== 'set')
      written.add((next === 'or' ? words[at + 3] : next) ?? '')
  }
  return JSON.stringify([words[eventAt], ...[...written].map(unquoteName).sort()])
}
