// What the adapters for Kysely, Drizzle and Prisma share. These tools have one method for reads and
// writes.

import { isUint8Array } from 'node:util/types'
import { QuorumliteError, type SqlParameters } from '@quorumlite/wire'
import type { Database } from '../api/database.ts'
import type { QueryOptions } from '../api/options.ts'
import type { ExecuteResult } from '../api/result.ts'
import { splitStatements } from './statement-splitter.ts'

/**
 * Options for all statements of an adapter. Those of reads do not apply within transactions that
 * can write. `stale` reads use the node of this process, if there is one, unless `readFrom` is
 * given.
 */
export type AdapterOptions = Omit<QueryOptions, 'values'>

export type RunResult<T> = Pick<
  ExecuteResult<T>,
  'rows' | 'columns' | 'changes' | 'lastInsertRowid'
>

const READING_VERBS: ReadonlySet<string> = new Set(['select', 'values', 'explain'])

/** Sends a read as a query, and any other text as a write. The target is a database or a transaction. */
export async function runStatement<T extends object>(
  target: Pick<Database, 'execute' | 'query'>,
  sql: string,
  params: readonly unknown[],
  options: QueryOptions,
): Promise<RunResult<T>> {
  if (!isRead(sql)) {
    const result = await target.execute<T>(sql, params as SqlParameters, options)
    return { ...result, rows: withBuffers(result.rows) }
  }
  const rows = await target.query<T>(sql, params as SqlParameters, options)
  return { rows: withBuffers(rows), columns: rows.columns, changes: 0, lastInsertRowid: undefined }
}

/** Whether the text is one statement that cannot write. A PRAGMA counts as a write. */
export function isRead(sql: string): boolean {
  // Most statements are recognized without splitting them.
  if (/^(insert|update|delete) /i.test(sql)) return false
  if (/^select /i.test(sql) && !sql.includes(';')) return true
  const statements = splitStatements(sql)
  return statements.length === 1 && READING_VERBS.has(statements[0]!.verb)
}

/** @throws QuorumliteError INVALID_ARGUMENT, for example for the result of `open()` or for a promise */
export function checkDatabase(database: Database): void {
  if (typeof database?.execute === 'function' && typeof database.batch === 'function') return
  throw new QuorumliteError('INVALID_ARGUMENT', 'the argument is not a database of quorumlite', {
    hint: 'Give `db` of `await open()`, or the result of `await connect()`.',
  })
}

/** Adds the default of `readFrom`. */
export function withReadFrom(options: AdapterOptions): AdapterOptions {
  return options.consistency === 'stale' ? { readFrom: 'any', ...options } : options
}

/** Turns blobs into Buffers, in place. Code that was written for other drivers calls methods such as `toString('hex')`. */
export function withBuffers<T extends object>(rows: T[]): T[] {
  for (const row of rows as Record<string | number, unknown>[]) {
    for (const key of Array.isArray(row) ? row.keys() : Object.keys(row)) {
      const value = row[key]
      if (isUint8Array(value)) row[key] = Buffer.from(value.buffer, value.byteOffset, value.length)
    }
  }
  return rows
}
