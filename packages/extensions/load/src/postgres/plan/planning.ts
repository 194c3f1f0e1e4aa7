// The state that the steps of planning share.

import { quoteName } from '@quorumlite/wire'
import type { Catalog, Column } from '../source/catalog.ts'
import { labelOf, type Relation } from '../source/relations.ts'
import type { Snapshot } from '../source/snapshot.ts'
import { translate, truthOf } from '../sql/expression.ts'
import type { Names } from '../sql/names.ts'
import { parseExpression, type Scope, unsupported } from '../sql/term.ts'
import type { Storage } from '../storage/storage.ts'
import type { Report } from './report.ts'

export interface Planning {
  readonly snapshot: Snapshot
  readonly catalog: Catalog
  readonly report: Report
  /** The names of the target's tables, views and indexes. */
  readonly names: Names
  /** The ids of the objects that an earlier attempt found not to work, and the reasons. */
  readonly divergences: ReadonlyMap<string, string>
}

export interface Table {
  readonly name: string
  readonly source: Relation
  readonly columns: readonly TargetColumn[]
}

export interface TargetColumn {
  readonly name: string
  readonly source: Column
  readonly storage: Storage
}

/** A statement, and the id under which its failure is recorded. */
export interface Definition {
  readonly id: string
  readonly sql: string
}

/**
 * A translated object does not work on the source's data. The import is planned again, without the
 * object.
 */
export class Divergence extends Error {
  readonly id: string

  constructor(id: string, reason: string) {
    super(reason)
    this.id = id
  }
}

export function idOf(
  table: string,
  kind: 'check' | 'index' | 'column' | 'view',
  name = '',
): string {
  return JSON.stringify([table, kind, name])
}

export function claimName({ names }: Planning, ...choices: readonly string[]): string {
  // These prefixes are reserved.
  return names.claim(...choices.map((it) => it.replace(/^(sqlite_|_quorumlite)/i, 'pg_$1')))
}

/** Names a table or view, which keeps its name unless another schema has the same one. */
export function nameRelation(planning: Planning, relation: Relation): string {
  const { schema, name: own } = relation
  const name =
    schema === 'public' ? claimName(planning, own) : claimName(planning, own, `${schema}_${own}`)
  if (name !== own) planning.report.add('difference', labelOf(relation), `Renamed to ${name}.`)
  return name
}

export function columnLabel({ source }: Pick<Table, 'source'>, column: Column): string {
  return `${labelOf(source)}.${column.name}`
}

export function columnOf(table: Table, sourceName: string): TargetColumn {
  return (
    table.columns.find((it) => it.source.name === sourceName) ??
    unsupported(`the column ${sourceName}`)
  )
}

/** The scope of an expression on the columns of one table. `object` is its name in the report. */
export function tableScope(
  planning: Planning,
  table: Table,
  usage: Scope['usage'],
  object: string,
): Scope {
  return {
    snapshot: planning.snapshot,
    catalog: planning.catalog,
    usage,
    column(names) {
      const { name, storage } = columnOf(table, names.at(-1)!)
      return { sql: quoteName(name), storage }
    },
    warn: (difference) => planning.report.add('difference', object, difference),
  }
}

export async function translateCondition(expression: string, scope: Scope): Promise<string> {
  return truthOf(await translate(parseExpression(expression), scope))
}

export function lacks({ message }: Error): string {
  return `There is no translation for ${message}.`
}
