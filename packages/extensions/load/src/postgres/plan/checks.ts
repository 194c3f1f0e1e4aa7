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
  readonly translate: (scope: Scope) => Promise<string>
}

/** Returns the table's CHECK clauses. Their names are unique, so that a violation identifies one. */
export async function planChecks(planning: Planning, table: Table): Promise<string[]> {
  const names = new Names()
  const clauses: string[] = []
  for (const check of [...typeChecks(planning, table), ...(await tableChecks(planning, table))]) {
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

async function tableChecks(planning: Planning, table: Table): Promise<Check[]> {
  const { catalog, report } = planning
  const { oid } = table.source
  const nullable = new Set(
    table.columns.filter(({ source }) => !source.isNotNull).map(({ source }) => source.name),
  )
  const declared = [
    ...catalog.constraints
      .get(oid)!
      .filter((it) => it.kind === 'check' && !it.definition.endsWith(' NOT ENFORCED')),
    // A partition can forbid NULL in a column in which its table allows it.
    ...catalog.columns
      .get(oid)!
      .filter((it) => it.isNotNull && nullable.has(it.name))
      .map(({ relation, name }) => ({
        relation,
        name: `${name}_not_null`,
        expression: `${quoteName(name)} IS NOT NULL`,
        isValid: true,
      })),
  ].map(({ relation, name, expression, isValid }) => {
    const { bound } = catalog.relations.get(relation)!
    return {
      name,
      isValid,
      expression: bound === null ? expression! : `NOT (${bound}) OR (${expression})`,
    }
  })
  const violations = await countRows(
    planning,
    table.source,
    declared.map(({ isValid, expression }) => (isValid ? undefined : `NOT (${expression})`)),
  )
  return declared.flatMap(({ name, expression }, i) => {
    const object = `constraint ${name} on ${labelOf(table.source)}`
    if (violations[i] === 0)
      return [{ name, object, translate: (scope) => translateCondition(expression, scope) }]
    report.add(
      'lost-constraint',
      object,
      `It is NOT VALID, and SQLite does not allow the rows that violate it (${violations[i]}).`,
    )
    return []
  })
}

function typeChecks({ report }: Planning, table: Table): Check[] {
  return table.columns.flatMap(({ name, source, storage }) => {
    const label = columnLabel(table, source)
    if (source.type.element?.domains.some((it) => it.isNotNull || it.checks.length > 0))
      report.add(
        'lost-constraint',
        label,
        "SQLite cannot check a domain's constraints on the elements of an array.",
      )
    const value = { sql: quoteName(name), storage }
    const checks: Check[] = source.type.domains
      .flatMap((domain) => domain.checks)
      .map((check) => ({
        name: `${name}_${check.name}`,
        object: `constraint ${check.name} on ${label}`,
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
