import { declareColumnType, quoteName } from '@quorumlite/wire'
import type { Column } from '../source/catalog.ts'
import { assign } from '../sql/casts.ts'
import { translate } from '../sql/expression.ts'
import { attempt, bare, inOrder, parseExpression, Untranslatable } from '../sql/term.ts'
import { planChecks } from './checks.ts'
import {
  columnLabel,
  type Definition,
  idOf,
  lacks,
  type Planning,
  type Table,
  tableScope,
  type TargetColumn,
} from './planning.ts'

export interface CreatedTable {
  readonly create: string
  /** The columns that SQLite computes. */
  readonly generated: ReadonlySet<TargetColumn>
}

export interface Keys {
  /** The column that is the INTEGER PRIMARY KEY AUTOINCREMENT. It replaces `primaryKey`. */
  readonly counter: TargetColumn | undefined
  readonly primaryKey: readonly TargetColumn[]
  readonly foreignKeys: readonly string[]
  readonly indexes: readonly Definition[]
}

export async function planCreateTable(
  planning: Planning,
  table: Table,
  keys: Keys,
): Promise<CreatedTable> {
  const { counter, primaryKey } = keys
  const generated = new Set<TargetColumn>()
  const columns = await inOrder(table.columns, async (column) => {
    const { name, source, storage } = column
    const declared = storage.columnType ? declareColumnType(storage.columnType) : storage.declared
    if (column === counter)
      return `${quoteName(name)} ${declared} PRIMARY KEY AUTOINCREMENT NOT NULL`
    const isKey = primaryKey.includes(column)
    const value = await translateValue(planning, table, column, isKey)
    if (source.isGenerated && value) generated.add(column)
    // Other builds of SQLite lack this collation, so a column has it only if an index may need it.
    const isCollated =
      storage.collation !== 'decimal' ||
      isKey ||
      keys.indexes.some(({ sql }) => sql.includes(quoteName(name)))
    return [
      quoteName(name),
      // An INTEGER PRIMARY KEY would get a generated value where PostgreSQL rejects NULL.
      isKey && primaryKey.length === 1 ? declared.replace(/^INTEGER/, 'INT') : declared,
      storage.collation && isCollated && `COLLATE ${storage.collation}`,
      isNotNull(source) && 'NOT NULL',
      value,
    ]
      .filter(Boolean)
      .join(' ')
  })
  const key =
    primaryKey.length > 0 && !counter
      ? [`PRIMARY KEY (${primaryKey.map(({ name }) => quoteName(name)).join(', ')})`]
      : []
  const lines = [...columns, ...key, ...keys.foreignKeys, ...(await planChecks(planning, table))]
  return {
    create: `CREATE TABLE ${quoteName(table.name)} (\n  ${lines.join(',\n  ')}\n) STRICT`,
    generated,
  }
}

function isNotNull(column: Column): boolean {
  return column.isNotNull || column.type.domains.some((it) => it.isNotNull)
}

/** Returns the clause with the column's default or generation expression. */
async function translateValue(
  planning: Planning,
  table: Table,
  column: TargetColumn,
  isKey: boolean,
): Promise<string | undefined> {
  const { name, source, storage } = column
  const { report } = planning
  const object = `${source.isGenerated ? 'expression' : 'default'} of ${columnLabel(table, source)}`
  // Without its default, a NOT NULL column makes an insert fail. Any other column gets a wrong value.
  const kind = source.isGenerated || !isNotNull(source) ? 'lost-constraint' : 'not-translated'
  if (source.sequence !== null) {
    report.add(
      kind,
      object,
      'SQLite generates values only for one increasing, unique integer column of a table. Take this value from its sequence when you insert.',
    )
    return undefined
  }
  const expression =
    source.expression ?? source.type.domains.find((it) => it.default !== null)?.default ?? undefined
  if (expression === undefined) return undefined
  const scope = tableScope(planning, table, source.isGenerated ? 'stored' : 'default', object)
  const term = await attempt(async () => {
    if (source.isGenerated && isKey) throw new Untranslatable('a generated primary key')
    return assign(await translate(parseExpression(expression), scope), storage, scope)
  })
  const problem =
    term instanceof Untranslatable
      ? lacks(term)
      : planning.divergences.get(idOf(table.name, 'column', name))
  if (term instanceof Untranslatable || problem !== undefined) {
    const remedy = source.isGenerated
      ? 'The values were copied, and your application must now write them.'
      : 'Pass a value when you insert.'
    report.add(kind, object, `${problem} ${remedy}`)
    return undefined
  }
  if (source.isGenerated) return `GENERATED ALWAYS AS (${bare(term.sql)}) STORED`
  if (term.sql === 'NULL') return undefined
  return term.constant === undefined ? `DEFAULT (${bare(term.sql)})` : `DEFAULT ${term.sql}`
}
