// A transaction can run again: on the leader after it has run in the thread of the application, on
// the next leader after a failover, or on a newer version after it has run without the write lock. If each
// statement then has the same outcome, its application cannot tell this run from the first one. This
// file has the one log and the one comparison that all these cases use.

import { hash } from 'node:crypto'
import * as pb from '../../generated/messages.js'
import { malformed } from '../errors.ts'
import type { Failure } from '../failure.ts'
import { decodeMessage, EMPTY_BYTES, encodeMessage } from './protobuf.ts'
import { decodeStatementResult, encodeStatementResult } from './result-codec.ts'
import type {
  LoggedStatement,
  Statement,
  StatementResult,
  TransactionLog,
} from '../messages/statement.ts'

/** What the application has seen of a statement: its encoded StatementResult, or its error. */
export type StatementOutcome = Uint8Array | { readonly code: string; readonly message: string }

/** The limit on the size of a log: of its SQL texts, parameters and digests. */
export const STATEMENT_LOG_BYTES_MAX: number = 128 * 1024
/** The limit for a concurrent transaction, which has to take the write lock when its log is full. */
export const CONCURRENT_LOG_BYTES_MAX: number = 1024 * 1024
/** A driver sends at most two full logs together, and UTF-8 can triple the size of their SQL. */
export const ENCODED_LOGS_BYTES_MAX: number = 8 * STATEMENT_LOG_BYTES_MAX
/** The limit on the size of all results. Hashing more would take more than a few milliseconds. */
const RESULT_BYTES_MAX = 4 * 1024 * 1024
/** A result up to this size is its own digest, because copying it costs less than hashing it. */
const UNHASHED_BYTES_MAX = 256
const SHA256_BYTES = 32
/** Counted for each statement, so that the limit also bounds their number. */
const ENTRY_BYTES = 64
/** Counted for each range of generated keys, in addition to the name of its table. */
const KEY_RANGE_BYTES = 24

/** The statements of a transaction with their outcomes. A transaction that is too large has none. */
export class StatementLog {
  readonly #bytesMax: number
  #statements: LoggedStatement[] | undefined = []
  #bytes = 0
  #resultBytes = 0

  constructor(bytesMax: number = STATEMENT_LOG_BYTES_MAX) {
    this.#bytesMax = bytesMax
  }

  /** Undefined if the transaction cannot run again. */
  get statements(): readonly LoggedStatement[] | undefined {
    return this.#statements
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Whether the log has room for this statement, with a result of up to `resultBytes`. */
  hasRoomFor(statement: Statement, resultBytes: number = 0): boolean {
    if (this.#resultBytes + resultBytes > RESULT_BYTES_MAX) return false
    return this.#bytes + sizeOf(statement) + UNHASHED_BYTES_MAX <= this.#bytesMax
  }

  /** The log keeps `statement`, but not the buffer of `outcome`. */
  add(statement: Statement, outcome: StatementOutcome): void {
    if (!this.#statements) return
    if (!('code' in outcome)) this.#resultBytes += outcome.length
    if (!this.hasRoomFor(statement)) return this.discard()
    const digest = digestOf(outcome)
    this.#bytes += sizeOf(statement) + digest.length
    for (const { table } of statement.inputs?.keys ?? [])
      this.#bytes += KEY_RANGE_BYTES + table.length
    this.#statements.push({ statement, outcome: digest })
  }

  /** Makes sure that the transaction does not run again. */
  discard(): void {
    this.#statements = undefined
  }
}

export function hasSameOutcome(logged: LoggedStatement, again: StatementOutcome): boolean {
  // A node that ignores the inputs reports the rowid.
  const isHidden = logged.statement.inputs?.hidesRowid && !('code' in again)
  const seen = isHidden ? encodeStatementResult(withoutRowid(decodeStatementResult(again))) : again
  return Buffer.compare(logged.outcome, digestOf(seen)) === 0
}

/** Whether an error follows from the rows, and not from a limit or the state of a node. */
export function isOfData({ code }: { readonly code: string }): boolean {
  return code === 'SQL_ERROR' || code.startsWith('CONSTRAINT')
}

/** Describes the conflict of a concurrent transaction, at the statement with this index. */
export function conflictMessage(index: number): string {
  return `the transaction was rolled back because another transaction changed the outcome of statement ${index + 1}`
}

/** Describes the conflict of a concurrent transaction whose keys have no place in a serial order. */
export const KEY_CONFLICT_MESSAGE: string =
  'the transaction was rolled back because another transaction committed a higher key first, and the two cannot be reordered'

export function outcomeOf(
  outcome: { readonly encoded: Uint8Array } | { readonly failure: Failure },
): StatementOutcome {
  return 'failure' in outcome ? outcome.failure : outcome.encoded
}

export function withoutRowid(result: StatementResult): StatementResult {
  return { ...result, lastInsertRowid: EMPTY_BYTES }
}

export function encodeTransactionLogs(logs: readonly TransactionLog[]): Uint8Array {
  return encodeMessage(pb.TransactionLogs, { logs })
}

/** Byte fields are views of `bytes`. Throws MALFORMED. */
export function decodeTransactionLogs(bytes: Uint8Array): readonly TransactionLog[] {
  if (bytes.length > ENCODED_LOGS_BYTES_MAX)
    throw malformed(`the statement logs of a commit exceed ${ENCODED_LOGS_BYTES_MAX} bytes`)
  return decodeMessage(pb.TransactionLogs, bytes).logs
}

/**
 * Returns a small result as is, and hashes any other outcome. A hash is prefixed with 0 or 1, which
 * no encoded result starts with, because protobuf has no field 0.
 *
 * An error's digest covers its code and message, but not its hint. During a rolling upgrade, a node
 * running a different release may have to reproduce that digest, in two cases:
 * - The leader verifies statements that ran in the calling thread. Constraint violations are the
 *   only errors logged there, because any other error moves the transaction to the leader.
 * - After a failover, the driver replays an open write transaction on the new leader. That log also
 *   contains errors returned by the old leader (see `MovingTransaction.send`).
 *
 * So do not change the code or message of a constraint violation. Improve its hint instead.
 *
 * Other messages can be reworded. That cannot cause an incorrect commit. At worst, it aborts a
 * transaction that caught the error and is still open during a failover to a different release.
 */
function digestOf(outcome: StatementOutcome): Uint8Array {
  const isError = 'code' in outcome
  if (!isError && outcome.length <= UNHASHED_BYTES_MAX) return Buffer.from(outcome)
  const seen = isError ? `${outcome.code} ${outcome.message}` : outcome
  const digest = Buffer.allocUnsafe(1 + SHA256_BYTES)
  digest[0] = Number(isError)
  // A string is much cheaper to return than a buffer with its own memory.
  digest.write(hash('sha256', seen, 'hex'), 1, 'hex')
  return digest
}

function sizeOf({ sql, parameters }: Statement): number {
  let bytes = ENTRY_BYTES + sql.length + parameters.cells.length
  for (const name of parameters.names) bytes += name.length
  return bytes
}
