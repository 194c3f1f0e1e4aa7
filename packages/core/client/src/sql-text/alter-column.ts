// Implements libSQL's `ALTER TABLE t ALTER COLUMN c TO definition`, which drizzle-kit sends. libSQL
// changes the text of the schema. SQLite has no such statement, so the table is rebuilt:
// https://sqlite.org/lang_altertable.html#otheralter

import { firstTokens, type SqlToken, unquoteName } from '@quorumlite/wire'
import type { Transaction } from '../api/transaction.ts'
import {
  isSameName,
  type RebuildOptions,
  rebuildTable,
  refused,
  STATEMENT_CHARS_MAX,
} from './rebuild-table.ts'

const TABLE_CONSTRAINT = /^(constraint|primary|unique|check|foreign)$/i

/**
 * Replaces the definition of a column. Keeps rows, rowids, indexes, triggers, the counter of
 * AUTOINCREMENT, and the rows of child tables. If a row does not fit, nothing is changed.
 *
 * @param pause called between steps that take time, so that the caller can yield
 * @returns the statements that it has run, which depend on the schema but not on the rows
 */
export async function alterColumn(
  tx: Transaction,
  sql: string,
  hasForeignKeys: boolean,
  pause?: RebuildOptions['pause'],
): Promise<string[]> {
  if (sql.length > STATEMENT_CHARS_MAX)
    throw refused(`the ALTER COLUMN statement exceeds ${STATEMENT_CHARS_MAX} characters`)
  const tokens = firstTokens(sql, Infinity).slice(2)
  const schema = tokens[1]!.text === '.' ? unquoteName(tokens.splice(0, 2)[0]!.text) : 'main'
  if (schema.toLowerCase() !== 'main') throw refused(`cannot alter a column in schema ${schema}`)
  const [table, column] = [unquoteName(tokens[0]!.text), unquoteName(tokens[3]!.text)]
  const definition = tokens.slice(5)
  if (splitList(definition).length !== 1)
    throw refused('ALTER COLUMN requires exactly one column definition after TO')
  if (!isSameName(unquoteName(definition[0]!.text), column))
    throw refused('ALTER COLUMN cannot rename a column: use RENAME COLUMN')
  const [before, after] = ['OFF', hasForeignKeys ? 'ON' : 'OFF'].map(
    (value) => `PRAGMA foreign_keys = ${value}`,
  ) as [string, string]
  await tx.execute(before).catch(async (error: unknown) => {
    // Table grants allow no ALTER either, and the error has to name the caller's statement.
    if (error instanceof Error && error.message.includes('permission denied to run'))
      await tx.execute(sql)
    throw error
  })
  try {
    const steps = await tx.transaction((tx) =>
      rebuildTable(
        tx,
        table,
        (create) => replaceColumn(create, column, definition, textOf(sql, definition)),
        { pause },
      ),
    )
    return [before, ...steps, after]
  } finally {
    if (hasForeignKeys) await tx.execute(after)
  }
}

function replaceColumn(
  create: string,
  name: string,
  definition: readonly SqlToken[],
  definitionText: string,
): string {
  const tokens = firstTokens(create, Infinity)
  const items = splitList(tokens.slice(tokens.findIndex(({ text }) => text === '(') + 1))
  const old = items.find(
    ([first]) =>
      first && !TABLE_CONSTRAINT.test(first.text) && isSameName(unquoteName(first.text), name),
  )
  if (!old) throw refused(`no such column: ${name}`)
  // drizzle-kit repeats only the type, NOT NULL and DEFAULT of a column. It does not mean to remove
  // PRIMARY KEY or UNIQUE, so a definition that would lose one of them is refused.
  for (const [word, constraint] of [
    ['primary', 'PRIMARY KEY'],
    ['unique', 'UNIQUE'],
  ]) {
    const has = (list: readonly SqlToken[]): boolean =>
      list.some(({ text }) => text.toLowerCase() === word)
    if (has(old) && !has(definition)) throw refused(`${constraint} constraint cannot be altered`)
  }
  const start = old[0]!.start
  return create.slice(0, start) + definitionText + create.slice(start + textOf(create, old).length)
}

/** Splits at commas outside parentheses. A `)` without a `(` ends the list, with an empty item. */
function splitList(tokens: readonly SqlToken[]): SqlToken[][] {
  const items: SqlToken[][] = [[]]
  let depth = 0
  for (const token of tokens) {
    depth += token.text === '(' ? 1 : token.text === ')' ? -1 : 0
    if (depth < 0) return [...items, []]
    if (depth === 0 && token.text === ',') items.push([])
    else items.at(-1)!.push(token)
  }
  return items
}

function textOf(sql: string, tokens: readonly SqlToken[]): string {
  const last = tokens.at(-1)!
  return sql.slice(tokens[0]!.start, last.start + last.text.length)
}
