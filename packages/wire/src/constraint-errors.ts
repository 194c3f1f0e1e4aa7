// Codes and details of violated constraints, from SQLite's result code and message.
import type { ErrorCode, ErrorDetails } from './errors.ts'

/** By extended result code: https://sqlite.org/rescode.html */
const CODES: Readonly<Record<number, ErrorCode>> = {
  275: 'CONSTRAINT_CHECK',
  787: 'CONSTRAINT_FOREIGNKEY',
  1299: 'CONSTRAINT_NOTNULL',
  1555: 'CONSTRAINT_PRIMARYKEY',
  1811: 'CONSTRAINT_TRIGGER',
  2067: 'CONSTRAINT_UNIQUE',
  // SQLITE_CONSTRAINT_ROWID
  2579: 'CONSTRAINT_PRIMARYKEY',
  3091: 'CONSTRAINT_DATATYPE',
}

export function constraintCode(sqliteCode: number, message: string): ErrorCode {
  // SQLite implements RESTRICT as a trigger, and reports it as one.
  if (message === 'FOREIGN KEY constraint failed') return 'CONSTRAINT_FOREIGNKEY'
  return CODES[sqliteCode] ?? 'CONSTRAINT'
}

const NAMED = /^CHECK constraint failed: (.*)$|^UNIQUE constraint failed: index '(.*)'$/s
const COLUMNS =
  /^(?:(?:UNIQUE|NOT NULL) constraint failed:|cannot store \w+ value in \w+ column) ([^.]*)\.(.*)$/s

/** SQLite does not quote names in its messages, so the name of a table is read up to its first dot. */
export function constraintDetails(code: string, message: string): ErrorDetails {
  if (!code.startsWith('CONSTRAINT') || code === 'CONSTRAINT_TRIGGER') return {}
  const named = NAMED.exec(message)
  if (named) return { constraint: named[1] ?? named[2]! }
  const [, table, columns = ''] = COLUMNS.exec(message) ?? []
  return table === undefined ? {} : { table, columns: columns.split(`, ${table}.`) }
}
