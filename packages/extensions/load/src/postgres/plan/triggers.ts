// Translates the triggers that record the time of a change, and guards identity columns.

import { foldName, quoteName, quoteText } from '@quorumlite/wire'
import type { Trigger } from '../source/behaviors.ts'
import { labelOf } from '../source/relations.ts'
import { assign } from '../sql/casts.ts'
import { translate } from '../sql/expression.ts'
import { attempt, inOrder, parseExpression, unsupported, Untranslatable } from '../sql/term.ts'
import {
  claimName,
  columnLabel,
  columnOf,
  lacks,
  type Planning,
  type Table,
  tableScope,
  type TargetColumn,
} from './planning.ts'
import { assignmentsOf, requireQuiet } from './trigger-function.ts'

/** Returns the statements that create the table's triggers, after its rows have been inserted. */
export async function planTriggers(
  planning: Planning,
  table: Table,
  counter: TargetColumn | undefined,
): Promise<string[]> {
  const { catalog, report } = planning
  const statements = table.columns
    .filter(({ source }) => source.isAlwaysIdentity)
    .flatMap((column) => guardIdentity(planning, table, column, column === counter))
  for (const trigger of catalog.triggers.get(table.source.oid)!) {
    const object = `trigger ${trigger.name} on ${labelOf(table.source)}`
    const result = trigger.isEnabled
      ? await attempt(() => translateTrigger(planning, table, trigger, object))
      : []
    if (result instanceof Untranslatable)
      report.add('lost-constraint', object, `${lacks(result)} Rewrite it as an SQLite trigger.`)
    else if (result.length > 0) statements.push(...result)
    else
      report.add(
        'not-translated',
        object,
        'It is disabled, or neither rejects nor changes data. Live queries replace notifications.',
      )
  }
  return statements
}

function guardIdentity(
  planning: Planning,
  table: Table,
  { name, source }: TargetColumn,
  isCounter: boolean,
): string[] {
  const label = columnLabel(table, source)
  if (!isCounter) {
    planning.report.add(
      'lost-constraint',
      `identity of ${label}`,
      'SQLite cannot generate the values of this GENERATED ALWAYS column, so it accepts any value.',
    )
    return []
  }
  planning.report.add(
    'difference',
    label,
    'Triggers reject values for this GENERATED ALWAYS column. Drop them instead of writing OVERRIDING SYSTEM VALUE.',
  )
  const column = quoteName(name)
  const reject = `SELECT RAISE(ABORT, ${quoteText(`${table.name}.${name} is GENERATED ALWAYS AS IDENTITY`)})`
  const create = (suffix: string, event: string, when: string): string =>
    createTrigger(planning, table, `${table.name}_${name}_${suffix}`, event, when, reject)
  // Before an insert, a key that has yet to be generated is -1. No generated key has that value.
  return [
    create('insert', 'BEFORE INSERT', `NEW.${column} <> -1`),
    create('inserted', 'AFTER INSERT', `NEW.${column} = -1`),
    create('update', `BEFORE UPDATE OF ${column}`, ''),
  ]
}

/** Returns no statement for a trigger without any effect on the data. @throws Untranslatable */
async function translateTrigger(
  planning: Planning,
  table: Table,
  trigger: Trigger,
  object: string,
): Promise<string[]> {
  if (!trigger.isBeforeRow) {
    await requireQuiet(trigger, planning.snapshot)
    return []
  }
  const assignments = assignmentsOf(trigger)
  if (assignments.length === 0) return []
  if (trigger.hasCondition) unsupported('its WHEN condition')
  if (trigger.setsTimeZone) unsupported('the time zone of its function')
  if (trigger.relation !== table.source.oid) unsupported('a trigger on one partition')
  const scope = tableScope(planning, table, 'default', object)
  const stamps = await inOrder(assignments, async ({ column, expression }) => {
    const { name, source, storage } = columnOf(table, column)
    const term = await translate(parseExpression(expression), scope)
    if (term.clock === undefined || source.isGenerated)
      unsupported('assigning anything but the current time')
    // SQLite would reject the row before the trigger has set the column.
    if (trigger.onInsert && source.isNotNull && source.expression === null)
      unsupported('setting a NOT NULL column that has no default')
    return { name: quoteName(name), sql: (await assign(term, storage, scope)).sql }
  })
  // The UPDATE with which a trigger sets the time of an insert fires the triggers for updates.
  const siblings = planning.catalog.triggers.get(table.source.oid)!
  if (trigger.onInsert && siblings.some((it) => it !== trigger && it.isBeforeRow && it.onUpdate))
    unsupported('setting a column on insert, beside another trigger for updates')
  const rowid =
    ['rowid', '_rowid_', 'oid'].find((it) => table.columns.every((c) => foldName(c.name) !== it)) ??
    unsupported('a table whose columns hide the rowid')
  scope.warn('The time is set after the row is written, so RETURNING does not show it.')
  const set = stamps.map(({ name, sql }) => `${name} = ${sql}`).join(', ')
  const body = `UPDATE ${quoteName(table.name)} SET ${set} WHERE ${rowid} = NEW.${rowid}`
  // The condition ends the recursion if recursive_triggers is on.
  const when = stamps.map(({ name, sql }) => `NEW.${name} IS NOT ${sql}`).join(' OR ')
  const columns = trigger.columns.map((it) => quoteName(columnOf(table, it).name)).join(', ')
  return [trigger.onUpdate && `UPDATE${columns && ` OF ${columns}`}`, trigger.onInsert && 'INSERT']
    .filter((event) => event !== false)
    .map((event) => createTrigger(planning, table, trigger.name, `AFTER ${event}`, when, body))
}

function createTrigger(
  planning: Planning,
  table: Table,
  name: string,
  event: string,
  when: string,
  body: string,
): string {
  const claimed = quoteName(claimName(planning, name, `${table.name}_${name}`))
  return `CREATE TRIGGER ${claimed} ${event} ON ${quoteName(table.name)}${when && ` WHEN ${when}`}\n  BEGIN ${body}; END`
}
