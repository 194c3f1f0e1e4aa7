// Tools create a table's indexes after its rebuild. If each statement is a transaction of its own, the
// node cannot know whether they will. So it keeps a unique index under another name until they do.

import { allowingQuotedStrings, quoteName, splitDefinition, tokenize } from '@quorumlite/wire'
import { nameOf, type SchemaObject } from './table-definition.ts'

const PREFIX = 'quorumlite_kept_'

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
