// A migration is one batch, but libSQL's ALTER COLUMN becomes statements that depend on the schema
// at that point. They are found in a transaction that is rolled back.

import type { Database, OperationOptions, StatementInput, Transaction } from '@quorumlite/client'
import { alterColumn, type ParsedSql, parseScript } from '@quorumlite/client/internal'
import { FOREIGN_KEYS_UNSET, QuorumliteError, quoteText } from '@quorumlite/wire'

/** The stored text of an index includes the line break that separates it from the next statement. */
const SCHEMA_SUMMARY = `SELECT count(*) || ' ' || total(length(rtrim(sql, char(10)))) AS summary
  FROM main.sqlite_schema WHERE name NOT GLOB 'sqlite_*'`
const CHECK_TABLE = 'temp.quorumlite_schema_check'
/** BEGIN and its end mark a block within the transaction of a migration. */
const IN_TRANSACTION: Partial<Record<ParsedSql['kind'], string>> = {
  begin: 'SAVEPOINT quorumlite_block',
  commit: 'RELEASE quorumlite_block',
  rollback: 'ROLLBACK TO quorumlite_block; RELEASE quorumlite_block',
}

/**
 * Replaces each ALTER COLUMN in a batch with a rebuild of its table.
 *
 * @throws QuorumliteError the error of a statement, with its `statementIndex`, as the batch would
 */
export async function expandAlterColumn(
  db: Database,
  statements: readonly StatementInput[],
  call: OperationOptions,
): Promise<readonly StatementInput[]> {
  const last = statements.findLastIndex(
    (it) =>
      typeof it === 'string' &&
      /\bcolumn\b/i.test(it) &&
      parseScript(it).some(({ kind }) => kind === 'alterColumn'),
  )
  if (last < 0) return statements
  const expanded = [...statements]
  const rehearsed = new Error('rehearsed')
  const rehearse = async (tx: Transaction): Promise<never> => {
    const rehearsal = new Rehearsal(tx)
    await tx.execute('PRAGMA foreign_keys = OFF; PRAGMA defer_foreign_keys = ON')
    for (const [statementIndex, statement] of statements.slice(0, last + 1).entries()) {
      try {
        if (typeof statement !== 'string') await tx.execute(statement)
        else expanded[statementIndex] = await rehearsal.run(statement)
      } catch (cause) {
        if (!(cause instanceof QuorumliteError) || cause.retryable) throw cause
        const { code, message, hint, details } = cause
        throw new QuorumliteError(code, message, {
          cause,
          hint,
          details: { ...details, statementIndex },
        })
      }
    }
    throw rehearsed
  }
  const options = { ...call, timeoutMs: Infinity, long: true, retries: 2 }
  await db.transaction(rehearse, options).catch((error: unknown) => {
    if (error !== rehearsed) throw error
  })
  return expanded
}

class Rehearsal {
  readonly #tx: Transaction
  #hasForeignKeys = false
  /** The last pragma that has set `foreign_keys`, which a rebuild must leave in force. */
  #pragma: string = FOREIGN_KEYS_UNSET

  constructor(tx: Transaction) {
    this.#tx = tx
  }

  /** Runs a script, and returns it without ALTER COLUMN. */
  async run(script: string): Promise<string> {
    const texts: string[] = []
    for (const parsed of parseScript(script)) {
      if (parsed.kind === 'setting' && parsed.name === 'foreign_keys') {
        this.#hasForeignKeys = parsed.on
        this.#pragma = parsed.sql
      }
      if (parsed.kind === 'alterColumn') texts.push(...(await this.#rebuild(parsed.sql)))
      else {
        await this.#tx.execute(IN_TRANSACTION[parsed.kind] ?? parsed.sql)
        texts.push(parsed.sql)
      }
    }
    return texts.join('\n;')
  }

  async #rebuild(sql: string): Promise<string[]> {
    const [schema] = await this.#tx.query<{ summary: string }>(SCHEMA_SUMMARY)
    // The rebuild would drop a column or an index that is added after the rehearsal.
    const check = `CREATE TABLE ${CHECK_TABLE} (summary CONSTRAINT "the schema was changed by another client" CHECK (summary = ${quoteText(schema!.summary)}));
      INSERT INTO ${CHECK_TABLE} ${SCHEMA_SUMMARY}; DROP TABLE ${CHECK_TABLE}`
    const steps = await alterColumn(this.#tx, sql, this.#hasForeignKeys)
    return [check, ...steps, this.#pragma]
  }
}
