// Sequelize edits a table by creating it again from a description that lacks actions, checks,
// collations, AUTOINCREMENT, indexes and triggers. These versions of its methods use ALTER TABLE, or
// change one clause of the table's own definition.

import { rebuildTable, type RebuildTarget } from '@quorumlite/client/internal'
import {
  foldName,
  QuorumliteError,
  quoteName,
  quoteText,
  splitDefinition,
  unquoteName,
} from '@quorumlite/wire'
import {
  type Clause,
  type ColumnText,
  nameOf,
  parseColumn,
  parseTable,
  type TableText,
  withTable,
  wordsOf,
} from './table-text.ts'

export interface QueryInterface {
  readonly sequelize: {
    readonly constructor: object
    query(sql: string, options: object): Promise<unknown>
  }
  readonly queryGenerator: {
    quoteTable(table: unknown): string
    attributesToSQL(attributes: object): Record<string, string>
    getConstraintSnippet(table: unknown, options: object): string
  }
  normalizeAttribute(attribute: unknown): Record<string, unknown>
  assertTableHasColumn(table: unknown, column: string, options: object): Promise<unknown>
}

interface Options {
  readonly transaction?: unknown
  readonly logging?: unknown
  readonly fields?: unknown
  readonly type?: unknown
}

type Edit = (it: QueryInterface, table: unknown, ...rest: never[]) => Promise<void>

/** The clause that each property of an attribute decides on. */
const CLAUSE_OF = {
  allowNull: 'not',
  defaultValue: 'default',
  unique: 'unique',
  primaryKey: 'primary',
  references: 'references',
}
const ACTION = /\bon\s+(delete|update)\s+(?:set\s+|no\s+)?\w+/gi
const DEFERRAL = /\s(?:not\s+)?deferrable(?:\s+initially\s+\w+)?$/i

export const SCHEMA_EDITS: Readonly<Record<string, Edit>> = {
  async renameColumn(it, table, from: string, to: string, options: Options = {}) {
    await it.assertTableHasColumn(table, from, options)
    await edit(it, table, options, (target, name) =>
      target.execute(
        `ALTER TABLE ${quoteName(name)} RENAME COLUMN ${quoteName(from)} TO ${quoteName(to)}`,
      ),
    )
  },

  removeColumn: (it, table, column: string, options: Options = {}) =>
    edit(it, table, options, (target, name) => removeColumn(target, name, column)),

  changeColumn: (it, table, column: string, attribute: unknown, options: Options = {}) =>
    edit(it, table, options, async (target, name) => {
      const given = it.normalizeAttribute(attribute)
      const toColumn = ({ type }: ColumnText): ColumnText => {
        const [sql] = Object.values(it.queryGenerator.attributesToSQL({ c: { type, ...given } }))
        return parseColumn(`c ${sql}`)
      }
      if (!(await hasColumn(target, name, column))) {
        const details = { sqliteCode: 1 }
        throw new QuorumliteError('SQL_ERROR', `no such column: ${name}.${column}`, { details })
      }
      const removed = (['unique', 'primaryKey'] as const).filter((key) => given[key] === false)
      const isRemoved = ({ kind }: Clause): boolean =>
        removed.some((key) => CLAUSE_OF[key] === kind)
      if (removed.length > 0)
        await change(target, name, (text) => withColumn(text, column, without(isRemoved)), true)
      await change(target, name, (text) =>
        withColumn(text, column, (old) => merge(old, toColumn(old), given)),
      )
    }),

  async addConstraint(it, table, options: Options) {
    if (!options.fields) throw new Error('Fields must be specified through options.fields')
    if (!options.type) throw new Error('Constraint type must be specified through options.type')
    const added = { kind: '', text: it.queryGenerator.getConstraintSnippet(table, { ...options }) }
    await edit(it, table, options, (target, name) =>
      change(target, name, (text) => ({ ...text, constraints: [...text.constraints, added] })),
    )
  },

  removeConstraint: (it, table, constraint: string, options: Options = {}) =>
    edit(it, table, options, async (target, name) => {
      const isNamed = (clause: Clause): boolean => clause.name === foldName(constraint)
      const remove = ({ columns, constraints }: TableText): TableText => ({
        columns: columns.map(without(isNamed)),
        constraints: constraints.filter((clause) => !isNamed(clause)),
      })
      if (await change(target, name, remove, true)) return
      const { UnknownConstraintError } = it.sequelize.constructor as {
        UnknownConstraintError: new (options: object) => Error
      }
      const message = `Constraint ${constraint} on table ${name} does not exist`
      throw new UnknownConstraintError({ message, constraint, table: name })
    }),
}

/** The caller has a transaction open, which may go on after a failure. */
async function edit(
  { sequelize, queryGenerator }: QueryInterface,
  table: unknown,
  { transaction, logging }: Options,
  work: (target: RebuildTarget, table: string) => Promise<unknown>,
): Promise<void> {
  const given = Object.entries({ transaction, logging }).filter(([, it]) => it !== undefined)
  const options = { ...Object.fromEntries(given), raw: true }
  const target: RebuildTarget = {
    execute: (sql) => sequelize.query(sql, options),
    query: (sql) => sequelize.query(sql, { ...options, type: 'SELECT' }) as Promise<never>,
  }
  await target.execute('SAVEPOINT quorumlite_edit')
  try {
    await work(target, unquoteName(queryGenerator.quoteTable(table)))
  } catch (error) {
    for (const verb of ['ROLLBACK TO', 'RELEASE'])
      await target.execute(`${verb} quorumlite_edit`).catch(() => undefined)
    throw error
  }
  await target.execute('RELEASE quorumlite_edit')
}

/**
 * Rebuilds the table, unless its definition stays the same. Returns whether it did.
 *
 * @param namesLoss whether the caller has asked to remove a constraint, which no SQL can name
 */
async function change(
  target: RebuildTarget,
  table: string,
  apply: (text: TableText) => TableText,
  namesLoss: boolean = false,
): Promise<boolean> {
  const redefine = (sql: string): string | undefined => {
    const text = parseTable(sql)
    const changed = withTable(sql, apply(text))
    return changed === withTable(sql, text) ? undefined : changed
  }
  return (await rebuildTable(target, table, redefine, { allowsLoss: namesLoss })).length > 0
}

/** As in PostgreSQL, the indexes and table constraints that use the column go with it. */
async function removeColumn(target: RebuildTarget, table: string, column: string): Promise<void> {
  const uses = (sql: string): boolean => wordsOf(sql).includes(foldName(column))
  const indexes = await target.query<{ name: string; sql: string }>(
    `SELECT name, sql FROM main.sqlite_schema
     WHERE type = 'index' AND tbl_name = ${quoteText(table)} COLLATE NOCASE AND sql NOT NULL`,
  )
  const isKey = ({ kind }: Clause): boolean => kind === 'unique' || kind === 'primary'
  const listOf = (sql: string): string =>
    splitDefinition(sql)
      .items.flatMap((item) => item.map(({ text }) => text))
      .join(' ')
  const isPresent = await hasColumn(target, table, column)
  for (const { name, sql } of isPresent ? indexes : []) {
    const filter = splitDefinition(sql).tail.map(({ text }) => text)
    if (uses([listOf(sql), ...filter].join(' ')))
      await target.execute(`DROP INDEX ${quoteName(name)}`)
  }
  await change(target, table, (text) => ({
    columns: withColumn(text, column, without(isKey)).columns,
    constraints: text.constraints.filter((it) => !isPresent || !uses(listOf(it.text))),
  }))
  // Sequelize ignores a column that does not exist.
  if (isPresent)
    await target.execute(`ALTER TABLE ${quoteName(table)} DROP COLUMN ${quoteName(column)}`)
}

/** Takes from `next` the type, and the clauses that the attribute mentions. */
function merge(old: ColumnText, next: ColumnText, given: Record<string, unknown>): ColumnText {
  const find = ({ clauses }: ColumnText, kind: string): Clause | undefined =>
    clauses.find((it) => it.kind === kind)
  const mentioned = Object.entries(CLAUSE_OF).flatMap(([key, kind]) => (key in given ? kind : []))
  const replace = (clause: Clause): Clause[] => {
    const { kind } = clause
    const other = find(next, kind)
    if (kind === 'unique' || (kind === 'primary' && !given['autoIncrement'])) return [clause]
    if (!other) return kind !== 'primary' && mentioned.includes(kind) ? [] : [clause]
    const text = kind === 'references' ? withActionsOf(clause.text, other.text) : other.text
    return [{ kind, text: clause.name ? `CONSTRAINT ${quoteName(clause.name)} ${text}` : text }]
  }
  const clauses = [
    ...old.clauses.flatMap(replace),
    ...next.clauses.filter(({ kind }) => !find(old, kind)),
  ]
  // Sequelize makes each integer key the table's rowid.
  const isRowid = clauses.some(({ kind }) => kind === 'primary') && next.type.includes('INT')
  return { name: old.name, type: isRowid ? 'INTEGER' : next.type, clauses }
}

/** Adds to a REFERENCES clause the actions and the deferral of the old one that it does not set. */
function withActionsOf(old: string, next: string): string {
  const events = [...next.matchAll(ACTION)].map(([, event]) => foldName(event!))
  const kept = [...old.matchAll(ACTION)].filter(([, event]) => !events.includes(foldName(event!)))
  return [next, ...kept.map(([action]) => action)].join(' ') + (DEFERRAL.exec(old)?.[0] ?? '')
}

function withColumn(
  text: TableText,
  column: string,
  apply: (old: ColumnText) => ColumnText,
): TableText {
  const columns = text.columns.map((it) => (nameOf(it.name) === foldName(column) ? apply(it) : it))
  return { ...text, columns }
}

function without(isRemoved: (clause: Clause) => boolean): (column: ColumnText) => ColumnText {
  return (column) => ({ ...column, clauses: column.clauses.filter((it) => !isRemoved(it)) })
}

async function hasColumn(target: RebuildTarget, table: string, column: string): Promise<boolean> {
  const found = await target.query(
    `SELECT 1 FROM temp.pragma_table_xinfo(${quoteText(table)}, 'main') WHERE name = ${quoteText(column)} COLLATE NOCASE`,
  )
  return found.length > 0
}
