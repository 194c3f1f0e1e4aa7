import { QuorumliteError } from '@quorumlite/wire'
import { mayBeCommitted } from '../http-error.ts'
import type { SqlError } from './sql-session.ts'

const SQLITE_AUTH = 23

/** The hints of the driver for these name its own methods. */
const HINTS: Readonly<Record<string, string>> = {
  OUTCOME_UNKNOWN: 'The write may have been committed: check that before you send it again.',
  RESULT_TOO_LARGE:
    'Ask for fewer rows, use a cursor, or raise the limit responseBytesMax of the gateway.',
  TIMEOUT: 'Make the statement cheaper, or raise the limit timeoutMs of the gateway.',
}

/** The extended result code, if SQLite has reported the error for a reason of its own. */
export function sqliteCodeOf(error: SqlError): number | undefined {
  const code = error instanceof QuorumliteError ? error.details.sqliteCode : undefined
  const isOwn = error.code === 'SQL_ERROR' || error.code.startsWith('CONSTRAINT')
  return isOwn && code !== SQLITE_AUTH ? code : undefined
}

/** ABORTED and CLOSED would suggest that a write had no effect. */
export function codeOf(error: SqlError): string {
  if (!mayBeCommitted(error)) return error.code
  return error.code === 'RESULT_NOT_KEPT' ? error.code : 'OUTCOME_UNKNOWN'
}

/** Clients show only the message, so it includes the hint. Those of SQLite stay as they are: programs compare them. */
export function messageOf(error: SqlError): string {
  const hint = HINTS[codeOf(error)] ?? error.hint
  return sqliteCodeOf(error) !== undefined || !hint ? error.message : `${error.message}. ${hint}`
}
