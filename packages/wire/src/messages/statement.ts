// Statements and their results.

import type { Failure } from '../failure.ts'
import type { EncodedParameters } from '../value.ts'

export interface Statement {
  readonly sql: string
  readonly parameters: EncodedParameters
}

/** One transaction: all statements or none. */
export interface StatementBatch {
  readonly statements: readonly Statement[]
  /** Disables foreign keys, for schema changes that need it. */
  readonly foreignKeysOff: boolean
  /** Has the time limit of maintenance statements. With `foreignKeysOff`, foreign keys are checked before the commit. */
  readonly migration?: boolean
}

export interface ExecuteBatch extends StatementBatch {
  readonly database: string
}

/** One write or several coalesced ones, encoded for the SQL worker. */
export interface EncodedWrites {
  readonly database: string
  /** 1: one transaction of all statements. More: a transaction for each statement. */
  readonly count: number
  readonly statements: Uint8Array
}

export interface StatementResult {
  readonly changes: number
  /** One cell; empty if the statement inserted nothing. */
  readonly lastInsertRowid: Uint8Array
  readonly columns: readonly string[]
  readonly rowCount: number
  /** Cells, row after row. */
  readonly cells: Uint8Array
}

export interface BatchResult {
  readonly results: readonly StatementResult[]
}

/** The stored result of a write. */
export type RecordedResult =
  | { readonly kind: 'ok'; readonly value: BatchResult }
  | { readonly kind: 'failure'; readonly value: Failure }
  | { readonly kind: 'notExecuted' }
  /** The write was committed. `limit` names the limit because of which its result is not stored. */
  | { readonly kind: 'resultNotKept'; readonly limit: string }
