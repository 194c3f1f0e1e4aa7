// Gives a table another definition: https://sqlite.org/lang_altertable.html#otheralter

import {
  foldName,
  overridesPragma,
  QuorumliteError,
  quoteName,
  quoteText,
  storedDefinition,
  unsafeSchemaText,
} from '@quorumlite/wire'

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
export const STATEMENT_CHARS_MAX: number = 64 * 1024

/** An open transaction, in which DROP TABLE leaves the rows of other tables alone. */
export interface RebuildTarget {
  query<T extends object>(sql: string): PromiseLike<readonly T[]>
  execute(sql: string): Promise<unknown>
}

export interface RebuildOptions {
  /** Called between steps that take time, so that the caller can yield. */
  readonly pause?: (() => Promise<void> | undefined) | undefined
  /** Whether the node accepts what the new definition loses. */
  readonly allowsLoss?: boolean
}

/**
 * Keeps rows, rowids, indexes, triggers and the counter of AUTOINCREMENT.
 *
 * @param redefine returns the new CREATE TABLE, with the same columns, or undefined to do nothing
 * @returns the statements that it has run, which depend on the schema but not on the rows
 */
export async function rebuildTable(
  tx: RebuildTarget,
  table: string,
  redefine: (create: string) => string | undefined,
  { pause, allowsLoss }: RebuildOptions,
): Promise<string[]> {
  const target = `main.${quoteName(table)}`
  const [info] = await tx.query<{ name: string; type: string; wr: number }>(
    `SELECT name, type, wr FROM temp.pragma_table_list(${quoteText(table)}) WHERE schema = 'main'`,
  )
  if (!info) throw refused(`no such table: ${table}`)
  if (info.type !== 'table')
    throw refused(
      `cannot alter a column of ${table}, which is ${info.type === 'view' ? 'a view' : 'a virtual table'}`,
    )
  const texts = await tx.query<{ sql: string }>(
    `SELECT CAST(sql AS TEXT) AS sql FROM main.sqlite_schema
     WHERE tbl_name = ${quoteText(info.name)} COLLATE NOCASE AND sql <> '' ORDER BY lower(type) <> 'table', rowid`,
  )
  const [create, ...dependents] = await readDefinitions(texts, table, pause)
  const changed = redefine(create!)
  if (changed === undefined) return []
  const columnsOf = (): PromiseLike<readonly { name: string; hidden: number }[]> =>
    tx.query(`SELECT name, hidden FROM temp.pragma_table_xinfo(${quoteText(table)}, 'main')`)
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
  await run(`${allowsLoss ? `${overridesPragma(['allow-loss'])}; ` : ''}DROP TABLE ${target}`)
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
  pause: RebuildOptions['pause'],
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

export function isSameName(a: string, b: string): boolean {
  return foldName(a) === foldName(b)
}

export function refused(message: string): QuorumliteError {
  return new QuorumliteError('SQL_ERROR', message, { details: { sqliteCode: 1 } })
}
