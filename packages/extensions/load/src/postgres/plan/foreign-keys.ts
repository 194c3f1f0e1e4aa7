import { quoteName } from '@quorumlite/wire'
import type { Constraint } from '../source/catalog.ts'
import { labelOf, toFrom } from '../source/relations.ts'
import { isNumber } from '../storage/storage.ts'
import type { Indexes } from './indexes.ts'
import { columnOf, type Planning, type Table, type TargetColumn } from './planning.ts'

export type KeyedTable = Table & Pick<Indexes, 'uniqueKeys'>

/** Returns the table's FOREIGN KEY clauses. `tables` has all imported tables, by their oid. */
export async function planForeignKeys(
  planning: Planning,
  table: Table,
  tables: ReadonlyMap<number, KeyedTable>,
): Promise<string[]> {
  const { catalog, report } = planning
  const clauses: string[] = []
  const seen = new Set<string>()
  for (const key of catalog.constraints.get(table.source.oid)!) {
    if (
      key.kind !== 'foreign key' ||
      key.definition.endsWith(' NOT ENFORCED') ||
      seen.has(key.definition)
    )
      continue
    seen.add(key.definition)
    const object = `foreign key ${key.name} on ${labelOf(table.source)}`
    const parent = tables.get(key.parent)
    const problem = parent
      ? await findProblem(planning, key, table, parent)
      : `It refers to ${labelOf(catalog.relations.get(key.parent) ?? { schema: 'public', name: 'a table' })}, which is not imported as a table.`
    if (!parent || problem !== undefined) {
      report.add('lost-constraint', object, problem!)
      continue
    }
    // The options follow the quoted names, and only the column list of SET NULL is in parentheses.
    const options = key.definition.replaceAll(/"(?:[^"]|"")*"/g, 'name')
    const actions = [
      ...options.matchAll(/ ON (?:UPDATE|DELETE) (?:CASCADE|RESTRICT|SET NULL|SET DEFAULT)( \()?/g),
    ]
    const kept = actions.filter(([, columnList]) => !columnList).map(([action]) => action)
    if (kept.length < actions.length)
      report.add(
        'lost-constraint',
        object,
        'SQLite cannot set only some columns of a key, so deleting a referenced row fails instead.',
      )
    if (options.includes(' INITIALLY DEFERRED')) kept.push(' DEFERRABLE INITIALLY DEFERRED')
    else if (options.includes(' DEFERRABLE'))
      report.add(
        'difference',
        object,
        'Use PRAGMA defer_foreign_keys = ON instead of SET CONSTRAINTS.',
      )
    if (key.relation !== table.source.oid)
      report.add('difference', object, 'The key of a partition now applies to the whole table.')
    else if (!key.isValid && (await hasOrphans(planning, key, table, parent)))
      report.add(
        'difference',
        object,
        'Some existing rows violate this key. PRAGMA foreign_key_check lists them.',
      )

    const columns = key.columns.map((name) => quoteName(columnOf(table, name).name))
    const referenced = key.parentColumns.map((name) => quoteName(columnOf(parent, name).name))
    clauses.push(
      `CONSTRAINT ${quoteName(key.name)} FOREIGN KEY (${columns.join(', ')}) REFERENCES ${quoteName(parent.name)} (${referenced.join(', ')})${kept.join('')}`,
    )
    if (options.includes(' MATCH FULL') && columns.length > 1) {
      const nulls = columns.map((it) => `(${it} IS NULL)`).join(' + ')
      clauses.push(
        `CONSTRAINT ${quoteName(`${key.name}_match_full`)} CHECK (${nulls} IN (0, ${columns.length}))`,
      )
    }
  }
  return clauses
}

async function findProblem(
  planning: Planning,
  key: Constraint,
  table: Table,
  parent: KeyedTable,
): Promise<string | undefined> {
  const { columns, parentColumns } = key
  const isUnique = parent.uniqueKeys.some(
    (it) => it.length === parentColumns.length && it.every((name) => parentColumns.includes(name)),
  )
  if (!isUnique) return 'The unique key that it refers to is lost.'
  const mismatch = columns.find(
    (name, i) => !areComparable(columnOf(table, name), columnOf(parent, parentColumns[i]!)),
  )
  if (mismatch !== undefined)
    return `As they are stored, the values of ${mismatch} cannot be compared with those that they refer to. Give both columns the same cast.`
  if (key.relation !== table.source.oid && (await hasOrphans(planning, key, table, parent)))
    return 'It belongs to a partition, and the rows of other partitions violate it.'
  return undefined
}

/** SQLite converts a child's value to the type of the parent's column, and uses that one's collation. */
function areComparable(
  { storage: child }: TargetColumn,
  { storage: parent }: TargetColumn,
): boolean {
  if (child.compares === 'none' || parent.compares === 'none') return false
  if (child.format === parent.format) return true
  if (isNumber(child) && isNumber(parent))
    return child.format !== 'float' && parent.format !== 'float' && child.format !== 'decimal'
  return child.format === 'text' && (parent.format === 'padded' || parent.format === 'citext')
}

async function hasOrphans(
  { snapshot }: Planning,
  key: Constraint,
  table: Table,
  parent: Table,
): Promise<boolean> {
  const columns = key.columns.map((name) => `child.${quoteName(name)}`)
  const matches = key.parentColumns.map((name, i) => `parent.${quoteName(name)} = ${columns[i]}`)
  const rows = await snapshot.query(
    `SELECT FROM ${toFrom(table.source, 'child')} WHERE num_nulls(${columns.join(', ')}) = 0
       AND NOT EXISTS (SELECT FROM ${toFrom(parent.source, 'parent')} WHERE ${matches.join(' AND ')}) LIMIT 1`,
  )
  return rows.length > 0
}
