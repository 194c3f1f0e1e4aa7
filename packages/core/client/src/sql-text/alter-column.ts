// Implements libSQL's `ALTER TABLE t ALTER COLUMN c TO definition`, which drizzle-kit sends. libSQL
// changes the text of the schema. SQLite has no such statement, so the table is rebuilt:
// https://sqlite.org/lang_altertable.html#otheralter

import {
  firstTokens,
  foldName,
  QuorumliteError,
  quoteName,
  quoteText,
  type SqlToken,
  storedDefinition,
  unquoteName,
  unsafeSchemaText,
} from '@quorumlite/wire'
import type { Transaction } from '../api/transaction.ts'

/**
 * This table holds the rows while their table is rebuilt. Renaming the old table instead would also
 * change the schema texts that refer to it.
 */
const SCRATCH = 'temp.quorumlite_altered_rows'
const COUNTER = 'temp.quorumlite_altered_counter'
/**
 * The length of the statement, and of each definition that belongs to its table, is limited, because
 * each of them is tokenized in one step.
 */
const STATEMENT_CHARS_MAX = 64 * 1024
const TABLE_CONSTRAINT = /^(constraint|primary|unique|check|foreign)$/i

type Pause = () => Promise<void> | undefined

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
  pause?: Pause,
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
      rebuild(tx, table, column, definition, textOf(sql, definition), pause),
    )
    return [before, ...steps, after]
  } finally {
    if (hasForeignKeys) await tx.execute(after)
  }
}

async function rebuild(
  tx: Transaction,
  table: string,
  name: string,
  definition: readonly SqlToken[],
  definitionText: string,
  pause: Pause | undefined,
): Promise<string[]> {
  const target = `main.${quoteName(table)}`
  const [info] = await tx.query<{ name: string; type: string; wr: number }>(
    "SELECT name, type, wr FROM temp.pragma_table_list(?) WHERE schema = 'main'",
    [table],
  )
  if (!info) throw refused(`no such table: ${table}`)
  if (info.type !== 'table')
    throw refused(
      `cannot alter a column of ${table}, which is ${info.type === 'view' ? 'a view' : 'a virtual table'}`,
    )
  const texts = await tx.query<{ sql: string }>(
    `SELECT CAST(sql AS TEXT) AS sql FROM main.sqlite_schema
     WHERE tbl_name = ? COLLATE NOCASE AND sql <> '' ORDER BY lower(type) <> 'table', rowid`,
    [info.name],
  )
  const [create, ...dependents] = await readDefinitions(texts, table, pause)
  const changed = replaceColumn(create!, name, definition, definitionText)
  const columnsOf = (): Promise<{ name: string; hidden: number }[]> =>
    tx.query("SELECT name, hidden FROM temp.pragma_table_xinfo(?, 'main')", [table])
  const names = (await columnsOf()).map((column) => column.name)
  const rowid = ['rowid', '_rowid_', 'oid'].find(
    (alias) => !names.some((n) => isSameName(n, alias)),
  )
  // The rowid comes first, so that the value of an INTEGER PRIMARY KEY column overrides it.
  const copied = [...(rowid && !info.wr ? [rowid] : []), ...names]
  const [hasCounters] = await tx.query(
    "SELECT 1 FROM main.sqlite_schema WHERE name = 'sqlite_sequence'",
  )
  const ownCounter = `FROM main.sqlite_sequence WHERE name = ${quoteText(info.name)}`
  const steps: string[] = []
  const run = async (sql: string): Promise<void> => {
    await pause?.()
    await tx.execute(sql)
    steps.push(sql)
  }

  if (hasCounters) await run(`CREATE TABLE ${COUNTER} AS SELECT name, seq ${ownCounter}`)
  await run(`CREATE TABLE ${SCRATCH} (${copied.map((_, i) => `c${i}`).join()})`)
  await run(`INSERT INTO ${SCRATCH} SELECT ${copied.map(quoteName).join()} FROM ${target}`)
  await run(`DROP TABLE ${target}`)
  await run(changed)
  const generated = (await columnsOf()).filter(({ hidden }) => hidden).map((column) => column.name)
  const stored = [...copied.entries()].filter(([, n]) => !generated.some((g) => isSameName(g, n)))
  // OR ABORT overrides an ON CONFLICT clause of the table, which would drop rows.
  await run(
    `INSERT OR ABORT INTO ${target} (${stored.map(([, n]) => quoteName(n)).join()})
     SELECT ${stored.map(([i]) => `c${i}`).join()} FROM ${SCRATCH}`,
  )
  await run(`DROP TABLE ${SCRATCH}`)
  for (const sql of dependents) await run(sql)
  if (!hasCounters) return steps
  await run(`DELETE ${ownCounter} AND name IN (SELECT name FROM ${COUNTER})`)
  await run(`INSERT INTO main.sqlite_sequence SELECT name, seq FROM ${COUNTER}`)
  await run(`DROP TABLE ${COUNTER}`)
  return steps
}

/**
 * Returns the single definition in each text from the schema, or throws. A text must not run
 * unchecked: `execute` would run all statements in it, with the permissions of this client.
 */
async function readDefinitions(
  texts: readonly { sql: string }[],
  table: string,
  pause: Pause | undefined,
): Promise<string[]> {
  const subject = `a schema definition for table ${quoteName(table)}`
  const definitions: string[] = []
  for (const { sql } of texts) {
    if (sql.length > STATEMENT_CHARS_MAX) {
      const advice = 'rebuild the table manually instead'
      throw refused(`${subject} exceeds ${STATEMENT_CHARS_MAX} characters: ${advice}`)
    }
    const definition = storedDefinition(sql)
    if (definition === undefined) throw unsafeSchemaText(subject)
    definitions.push(definition)
    await pause?.()
  }
  return definitions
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

function isSameName(a: string, b: string): boolean {
  return foldName(a) === foldName(b)
}

function refused(message: string): QuorumliteError {
  return new QuorumliteError('SQL_ERROR', message, { details: { sqliteCode: 1 } })
}
