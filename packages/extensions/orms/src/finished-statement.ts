// TypeORM awaits the preparation of a statement of better-sqlite3, and then runs it synchronously.
// So the statement runs on the cluster during that wait.

import type { ParsedSql } from '@quorumlite/client/internal'
import type { Connection } from './connection.ts'
import { toBetterSqlite3Error } from './native-errors.ts'
import { toDriverParameters } from './shared/adapter-values.ts'

/** A prepared statement of better-sqlite3 that has run already, as far as TypeORM uses it. */
export interface FinishedStatement {
  readonly reader: boolean
  all(): object[]
  run(): { changes: number; lastInsertRowid: number | bigint }
}

/** Runs a statement. Its error is thrown by `run` of the result, where TypeORM expects it. */
export async function finishStatement(
  connection: Connection,
  parsed: ParsedSql,
  parameters: readonly unknown[],
  onError: (cause: Error, error: Error) => void,
): Promise<FinishedStatement> {
  const values = parameters.map((value) => (typeof value === 'boolean' ? Number(value) : value))
  try {
    const result = await connection.run(parsed, toDriverParameters(values))
    return {
      reader: result.columns.length > 0,
      all: () => result.rows,
      run: () => ({ changes: result.changes, lastInsertRowid: result.lastInsertRowid ?? 0 }),
    }
  } catch (cause) {
    const error = toBetterSqlite3Error(cause as Error)
    onError(cause as Error, error)
    const fail = (): never => {
      throw error
    }
    return { reader: false, all: fail, run: fail }
  }
}
