// Translates CHECK constraints, and the conditions that types and domains impose on their values.

import { quoteName } from '@quorumlite/wire'
import { labelOf } from '../source/relations.ts'
import { Names } from '../sql/names.ts'
import { attempt, bare, type Scope, Untranslatable } from '../sql/term.ts'
import { countRows } from './columns.ts'
import {
  columnLabel,
  idOf,
  lacks,
  type Planning,
  type Table,
  tableScope,
  translateCondition,
} from './planning.ts'

interface Check {
  readonly name: string
  readonly object: string
  /** A condition, in PostgreSQL, for the rows that violate it. It is absent if none can. */
  readonly violation?: string | undefined
  readonly translate: (scope: Scope) => Promise<string>
}

/** Returns the table's CHECK clauses. Their names are unique, so that a violation identifies one. */
export async function planChecks(planning: Planning, table: Table): Promise<string[]> {
  const names = new Names()
  const clauses: string[] = []
  const checks = [...typeChecks(planning, table), ...tableChecks(planning, table)]
  const violations = await countRows(
    planning,
    table.source,
    checks.map(({ violation }) => violation),
  )
  for (const [i, check] of checks.entries()) {
    if (violations[i]! > 0) {
      const message = `SQLite does not allow the existing rows that violate it (${violations[i]}).`
      planning.report.add('lost-constraint', check.object, message)
      continue
    }
    const name = names.claim(check.name)
    const sql = await attempt(() =>
      check.translate(tableScope(planning, table, 'check', check.object)),
    )
    const problem =
      sql instanceof Untranslatable
        ? lacks(sql)
        : planning.divergences.get(idOf(table.name, 'check', name))
    if (problem !== undefined) planning.report.add('lost-constraint', check.object, problem)
    else clauses.push(`CONSTRAINT ${quoteName(name)} CHECK (${bare(String(sql))})`)
  }
  return clauses
}

function tableChecks({ catalog, report }: Planning, table: Table): Check[] {
  const { oid } = table.source
  const nullable = new Set(
    table.columns.filter(({ source }) => !source.isNotNull).map(({ source }) => source.name),
  )
  for (const column of catalog.columns.get(oid)!.filter((it) => it.isViolated))
    report.add(
      'lost-constraint',
      `NOT NULL on ${columnLabel(table, column)}`,
      'SQLite does not allow the existing rows that violate it.',
    )
  return [
    ...catalog.constraints
      .get(oid)!
      .filter((it) => it.kind === 'check' && !it.definition.endsWith(' NOT ENFORCED')),
    // A partition can forbid NULL in a column in which its table allows it.
    ...catalog.columns
      .get(oid)!
      .filter((it) => it.isNotNull && nullable.has(it.name))
      .map(({ relation, name, type }) => ({
        relation,
        name: `${name}_not_null`,
        expression: type.isComposite
          ? `num_nulls(${quoteName(name)}) = 0`
          : `${quoteName(name)} IS NOT NULL`,
        isValid: true,
      })),
  ].map(({ relation, name, expression, isValid }) => {
    const { bound } = catalog.relations.get(relation)!
    const condition = bound === null ? expression! : `NOT (${bound}) OR (${expression})`
    return {
      name,
      object: `constraint ${name} on ${labelOf(table.source)}`,
      violation: isValid ? undefined : `NOT (${condition})`,
      translate: (scope) => translateCondition(condition, scope),
    }
  })
}

function typeChecks({ report }: Planning, table: Table): Check[] {
  return table.columns.flatMap(({ name, source, storage }) => {
    const label = columnLabel(table, source)
    if (source.type.hasConstrainedParts)
      report.add(
        'lost-constraint',
        label,
        "SQLite cannot check a domain's constraints on the parts of an array, range or composite value.",
      )
    const value = { sql: quoteName(name), storage }
    const checks: Check[] = source.type.domains
      .flatMap((domain) => domain.checks)
      .map((check) => ({
        name: `${name}_${check.name}`,
        object: `constraint ${check.name} on ${label}`,
        violation: check.isValid
          ? undefined
          : `(SELECT NOT (${check.expression}) FROM (SELECT ${quoteName(source.name)} AS value) v)`,
        translate: (scope) =>
          translateCondition(check.expression, { ...scope, column: () => value }),
      }))
    const { check } = storage
    if (check)
      checks.unshift({
        name: `${name}_type`,
        object: `the type of ${label}`,
        translate: async () => `(${check(value.sql)})`,
      })
    return checks
  })
}
