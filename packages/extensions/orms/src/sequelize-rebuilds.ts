// Sequelize rebuilds a table in separate statements, without a transaction:
//
//   PRAGMA TABLE_INFO(`t`);
//   CREATE TABLE IF NOT EXISTS `t_backup` (...);
//   INSERT INTO `t_backup` SELECT ... FROM `t`;
//   DROP TABLE `t`;
//   ... and so on, until it drops or renames `t_backup`.
//
// A row that is written after the INSERT would be lost. The hooks in sequelize.ts replace these
// rebuilds, but an application can replace them, and they cannot reach an instance before its
// first call. This file recognizes the statements of the rebuilds that the hooks have missed.

import type { Database } from '@quorumlite/client'
import { NO_RESULT, type RunResult } from '@quorumlite/client/internal'
import { QuorumliteError, quoteText } from '@quorumlite/wire'
import { inMigration } from './in-migration.ts'
import { nameOf, parseTable, wordsOf } from './table-text.ts'

const STEP =
  /^(?:PRAGMA TABLE_INFO\(`([^`]+)`\)$|(?:CREATE TABLE (?:IF NOT EXISTS )?|INSERT INTO |DROP TABLE (?:IF EXISTS )?|ALTER TABLE )`([^`]+?)(?:_backup)?`)/

type Result = RunResult<object>

interface Rebuild {
  /** The rows of TABLE_INFO from which Sequelize has made the new definition, as JSON. */
  readonly columns: string
  /** The statements after TABLE_INFO so far. */
  readonly statements: string[]
}

/** Holds back the DROP TABLE of a rebuild, and runs the whole rebuild again in one transaction. */
export class SequelizeRebuilds {
  readonly #database: Database
  readonly #runSql: (sql: string) => Promise<Result>
  /** The rebuild that may be in progress for each table that Sequelize has described. */
  readonly #rebuilds = new Map<string, Rebuild>()

  /** `runSql` runs a statement on the connection. */
  constructor(database: Database, runSql: (sql: string) => Promise<Result>) {
    this.#database = database
    this.#runSql = runSql
  }

  /** Handles a statement outside a transaction. `run` runs it as it is. */
  run(text: string, run: () => Promise<Result>): Promise<Result> {
    const sql = text.endsWith(';') ? text.slice(0, -1) : text
    const [, described, written] = STEP.exec(sql) ?? []
    if (described !== undefined) return this.#describe(described, run)
    if (written === undefined) return run()
    // The name of the table may itself end with `_backup`.
    for (const table of [written, `${written}_backup`]) {
      const rebuild = this.#rebuilds.get(table)
      if (rebuild && isNext(sql, table, rebuild.statements))
        return this.#continue(table, rebuild, sql, run)
    }
    const begun = this.#rebuilds.get(written)?.statements
    if (begun?.length && createsCopy(sql, written))
      return Promise.reject(
        conflict(`table ${written} is already being copied to ${written}_backup`),
      )
    // The first statements were an application's own backup, which it now removes.
    if (begun && begun.length <= 2 && sql === dropCopyOf(written)) begun.length = 0
    return run()
  }

  async #describe(table: string, run: () => Promise<Result>): Promise<Result> {
    const result = await run()
    const begun = this.#rebuilds.get(table)?.statements.length
    // Another caller may describe the table during a rebuild, which must not end it.
    if (!begun) this.#rebuilds.set(table, { columns: JSON.stringify(result.rows), statements: [] })
    return result
  }

  async #continue(
    table: string,
    rebuild: Rebuild,
    sql: string,
    run: () => Promise<Result>,
  ): Promise<Result> {
    const { statements } = rebuild
    const count = statements.push(sql)
    // The first two statements may be an application's own backup, so they have to run now.
    if (count <= 2) {
      return run().catch((error: unknown) => {
        statements.length = 0
        throw error
      })
    }
    if (count === 6 || sql.startsWith('ALTER'))
      await this.#runAtomically(table, rebuild).finally(() => (statements.length = 0))
    return { ...NO_RESULT, rows: [] }
  }

  async #runAtomically(table: string, { columns, statements }: Rebuild): Promise<void> {
    const dropCopy = dropCopyOf(table)
    try {
      await inMigration(this.#database, async () => {
        const { rows } = await this.#runSql(`PRAGMA TABLE_INFO(\`${table}\`)`)
        if (JSON.stringify(rows) !== columns)
          throw conflict(`the columns of table ${table} changed while Sequelize was rebuilding it`)
        const before = await this.#readSchema(table)
        for (const sql of [dropCopy, ...statements]) await this.#runSql(sql)
        refuseLoss(table, before, await this.#readSchema(table))
      })
    } catch (error) {
      // The next attempt would add its rows to those of the first copy.
      await this.#runSql(dropCopy).catch(() => undefined)
      throw error
    }
  }

  async #readSchema(table: string): Promise<TableSchema> {
    const { rows } = await this.#runSql(`SELECT name, sql FROM main.sqlite_schema
      WHERE tbl_name = ${quoteText(table)} COLLATE NOCASE AND sql NOT NULL AND type <> 'trigger'
      ORDER BY type <> 'table'`)
    const [own, ...indexes] = rows as { name: string; sql: string }[]
    return { sql: own!.sql, indexes: indexes.map(({ name }) => name) }
  }
}

interface TableSchema {
  readonly sql: string
  readonly indexes: readonly string[]
}

/** Sequelize's description of a table lacks much. NOT NULL is exact in it, so a change is intended. */
function refuseLoss(table: string, before: TableSchema, after: TableSchema): void {
  const [old, next] = [parseTable(before.sql), parseTable(after.sql)]
  const names = next.columns.map(({ name }) => nameOf(name))
  const columns = old.columns.filter(
    ({ name }) => names.length === old.columns.length || names.includes(nameOf(name)),
  )
  const present = [...next.columns.flatMap(({ clauses }) => clauses), ...next.constraints].map(
    ({ text }) => wordsOf(text).join(),
  )
  const missing = [...columns.flatMap(({ clauses }) => clauses), ...old.constraints].filter(
    ({ kind, text }) => {
      const at = present.indexOf(wordsOf(text).join())
      if (at >= 0) present.splice(at, 1)
      return at < 0 && kind !== 'not' && kind !== 'null'
    },
  )
  const lost = [
    ...missing.map(({ text }) => text),
    ...before.indexes.filter((it) => !after.indexes.includes(it)).map((it) => `index ${it}`),
  ]
  if (lost.length === 0) return
  const message = `Sequelize's rebuild of table ${table} would drop ${lost.join(', ')}; keep the adapter's \`hooks\` option, and call authenticate() first`
  const hint = 'The hooks replace the rebuild after the first query. Add your own with addHook().'
  throw new QuorumliteError('STATEMENT_REFUSED', message, { hint })
}

function conflict(message: string): QuorumliteError {
  const hint = 'Run schema changes one at a time, inside inMigration().'
  return new QuorumliteError('TRANSACTION_CONFLICT', message, { hint })
}

function dropCopyOf(table: string): string {
  return `DROP TABLE IF EXISTS \`${table}_backup\``
}

function createsCopy(sql: string, table: string): boolean {
  return sql.replace('IF NOT EXISTS ', '').startsWith(`CREATE TABLE \`${table}_backup\``)
}

/** Whether `sql` begins a rebuild of `table`, or follows its `earlier` statements. */
function isNext(sql: string, table: string, earlier: readonly string[]): boolean {
  const [name, copy] = [`\`${table}\``, `\`${table}_backup\``]
  const copies = (from: string, to: string): boolean =>
    sql.startsWith(`INSERT INTO ${to} SELECT `) && sql.endsWith(` FROM ${from}`)
  switch (earlier.length) {
    case 0:
      return createsCopy(sql, table)
    case 1:
      return copies(name, copy)
    case 2:
      return sql === `DROP TABLE ${name}`
    case 3:
      return (
        sql.startsWith(`CREATE TABLE IF NOT EXISTS ${name}`) ||
        sql === `ALTER TABLE ${copy} RENAME TO ${name}`
      )
    case 4:
      return copies(copy, name)
    default:
      return earlier.length === 5 && sql === `DROP TABLE ${copy}`
  }
}
