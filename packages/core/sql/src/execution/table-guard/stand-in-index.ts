// Tools create a table's indexes after its rebuild. If each statement is a transaction of its own, the
// node cannot know whether they will. So it keeps a unique index under another name until they do.

import type { Connection } from '@quorumlite/sqlite'
import { allowingQuotedStrings, quoteName, splitDefinition, tokenize } from '@quorumlite/wire'
import { textsOf } from './schema-queries.ts'
import { implies, nameOf, readDefinition, type SchemaObject } from './table-definition.ts'

const PREFIX = 'quorumlite_kept_'

const TABLES_WITH_STAND_INS = `SELECT DISTINCT tbl_name FROM main.sqlite_schema
  WHERE type = 'index' AND name GLOB '${PREFIX}*'`

/** Returns the stand-ins whose uniqueness another index enforces. */
export function findReplacedStandIns(connection: Connection): string[] {
  return textsOf(connection, TABLES_WITH_STAND_INS).flatMap((table) => {
    const { keys } = readDefinition(connection, table)!
    const others = keys.filter(({ index }) => !index?.name.startsWith(PREFIX))
    return keys
      .filter((key) => !others.includes(key) && others.some((it) => implies(it, key)))
      .map(({ index }) => index!.name)
  })
}

export function standInName(index: string): string {
  return index.startsWith(PREFIX) ? index : PREFIX + index
}

/**
 * Returns the statement that creates the stand-in for an index on the rebuilt `table`.
 *
 * @param renamed the new name of each column that the index uses
 */
export function createStandIn(
  index: SchemaObject,
  table: string,
  renamed: ReadonlyMap<string, string>,
): string {
  const { start, text } = splitDefinition(index.sql).head.at(-1)!
  const keys = [...tokenize(index.sql.slice(start + text.length))].map((token) => {
    const name = token.kind === 'literal' ? undefined : renamed.get(nameOf(token))
    return name === undefined || name === nameOf(token) ? token.text : quoteName(name)
  })
  const target = `main.${quoteName(standInName(index.name))} ON ${quoteName(table)}`
  return allowingQuotedStrings(`CREATE UNIQUE INDEX ${target}${keys.join('')}`)
}
