// Finds the triggers that keep a virtual table, such as a full-text index, in step with the rows of
// ordinary tables. If a long write changes such an index, the shadow tables of its draft no longer
// match those of the database. Replayed rows then reach the index through these triggers.

import type { Connection } from '@quorumlite/sqlite'
import { allowingQuotedStrings, quoteName } from '@quorumlite/wire'
import { readShape, ROWID_NAMES } from './stored-rows.ts'
import { hasName, parseTriggerForm, type TriggerForm, wordsOf } from './statement-forms.ts'

export interface Trigger {
  /** Both names are in lower case. */
  readonly name: string
  readonly table: string
  readonly sql: string
}

const TRIGGERS = `SELECT lower(name), lower(tbl_name), sql FROM main.sqlite_schema
  WHERE type = 'trigger' ORDER BY rowid`
const STORED_START = 'CREATE TRIGGER'

export function readTriggers(connection: Connection): Trigger[] {
  const rows = connection.cached(TRIGGERS).all() as [string, string, string][]
  return rows.map(([name, table, sql]) => ({ name, table, sql }))
}

export function formOf(connection: Connection, { table, sql }: Trigger): TriggerForm | undefined {
  const { primaryKey, fields, hasRowid, hasKeyCollation } = readShape(connection, table)
  const rowids = ROWID_NAMES.filter((it) => hasRowid && (it === fields[0] || !fields.includes(it)))
  const keys = [...(primaryKey.length === 1 && !hasKeyCollation ? primaryKey : []), ...rowids]
  return parseTriggerForm(sql, table, keys)
}

/**
 * Returns the triggers that mention one of these virtual tables. The result is undefined unless they
 * change nothing else, and handle both the insertion and the deletion of rows of their tables.
 */
export function findIndexTriggers(
  connection: Connection,
  indexes: readonly string[],
): Trigger[] | undefined {
  if (indexes.length === 0) return []
  const triggers = readTriggers(connection).filter(({ sql }) => hasName(wordsOf(sql), indexes))
  const forms = new Map(triggers.map((it) => [it, formOf(connection, it)]))
  const handles = (table: string, index: string, event: string): boolean =>
    [...forms].some(
      ([it, form]) => it.table === table && form?.event === event && form.others.includes(index),
    )
  const isInStep = ({ table }: Trigger, index: string): boolean =>
    indexes.includes(index) && handles(table, index, 'insert') && handles(table, index, 'delete')
  const isFollowed = (index: string): boolean =>
    forms.values().some((form) => form?.others.includes(index))
  const areValid = [...forms].every(
    ([it, form]) => form?.others.length && form.others.every((index) => isInStep(it, index)),
  )
  return areValid && indexes.every(isFollowed) ? triggers : undefined
}

/** Calls `replay` with only these triggers in effect, and without foreign keys. */
export function replayWith<T>(
  connection: Connection,
  triggers: readonly Trigger[],
  replay: () => T,
): T {
  return connection.replaying(() => {
    for (const { sql } of triggers)
      connection.exec(allowingQuotedStrings(`CREATE TEMP TRIGGER${sql.slice(STORED_START.length)}`))
    const result = replay()
    for (const { name } of triggers) connection.exec(`DROP TRIGGER temp.${quoteName(name)}`)
    return result
  })
}
