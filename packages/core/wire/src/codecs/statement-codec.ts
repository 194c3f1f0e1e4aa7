// Statements with their parameters. Drivers encode them and the SQL worker decodes them; nodes pass
// them on as bytes.

import protobuf from 'protobufjs/minimal.js'
import * as pb from '../../generated/messages.js'
import { malformed, QuorumliteError } from '../errors.ts'
import { limitExceeded } from '../limit-errors.ts'
import { BATCH_STATEMENTS_MAX, SQL_TEXT_BYTES_MAX } from '../limits.ts'
import type {
  EncodedWrites,
  ExecuteBatch,
  Statement,
  StatementBatch,
} from '../messages/statement.ts'
import { decodeMessage, encodeMessage } from './protobuf.ts'

// Tags of `database` and `statements` in an ExecuteBatch, and of `sql` in a Statement.
const DATABASE_TAG = 0x0a
const STATEMENTS_TAG = 0x12
const SQL_TAG = 0x0a
/** The tag of `migration_labels` in an ExecuteBatch. */
const LABELS_TAG = (222 << 3) | 2
/** Longer labels are ignored, because a node decodes them in the thread that runs Raft. */
const LABELS_BYTES_MAX = 32 * 1024
/** An ExecuteBatch has at most this many fields besides its statements. */
const OPTION_FIELDS_MAX = 32
/** V8's memory for the objects of one decoded statement with parameters. */
const DECODED_STATEMENT_BYTES = 300

export function encodeStatement(statement: Statement): Uint8Array {
  return encodeMessage(pb.Statement, statement)
}

/** Byte fields are views of `bytes`. Throws MALFORMED, INVALID_ARGUMENT. */
export function decodeStatement(bytes: Uint8Array): Statement {
  return checked(decodeMessage(pb.Statement, bytes))
}

/** Encodes a batch as one write, which runs all its statements in one transaction. */
export function encodeWrite(batch: ExecuteBatch): EncodedWrites {
  const statements = encodeMessage(pb.ExecuteBatch, { ...batch, database: '' })
  return { database: batch.database, count: 1, statements }
}

/**
 * Decodes one write or several coalesced ones, and returns one batch for each. Byte fields are
 * views of the input. Throws MALFORMED, INVALID_ARGUMENT.
 */
export function decodeWrites({
  count,
  statements: bytes,
}: Pick<EncodedWrites, 'count' | 'statements'>): StatementBatch[] {
  const length = decodeMessage(STATEMENT_COUNT, bytes)
  if (length > BATCH_STATEMENTS_MAX) {
    const message = `batch contains ${length} statements, but the maximum is ${BATCH_STATEMENTS_MAX}`
    throw limitExceeded('INVALID_ARGUMENT', 'batchStatementsMax', message)
  }
  const { statements, foreignKeysOff, migration, settingsOn, remembersSettings } = decodeMessage(
    pb.ExecuteBatch,
    bytes,
  )
  for (const statement of statements) checked(statement)
  if (count === 1) return [{ statements, foreignKeysOff, migration, settingsOn, remembersSettings }]
  if (statements.length !== count || statements[0]?.sql === '') {
    throw malformed(`could not decode the statements in ${count} coalesced writes`)
  }
  let previous = ''
  return statements.map((statement) => {
    // A statement without SQL text has the text of the statement before it.
    const sql = statement.sql || previous
    previous = sql
    return {
      statements: [statement.sql ? statement : { ...statement, sql }],
      foreignKeysOff: false,
    }
  })
}

/**
 * Estimates the memory of writes that wait in the SQL worker. A short statement takes many times
 * its encoded size there. The first statement of each write is left to the limit on their number.
 */
export function queuedBytes({ count, statements }: EncodedWrites): number {
  // `decodeWrites` refuses what is malformed, so it is not thrown here.
  let decoded = 0
  try {
    if (count === 1)
      decoded = Math.min(decodeMessage(STATEMENT_COUNT, statements), BATCH_STATEMENTS_MAX)
  } catch (error) {
    if (!(error instanceof QuorumliteError)) throw error
  }
  return statements.length + Math.max(0, decoded - 1) * DECODED_STATEMENT_BYTES
}

/** Whether the write is a single statement without options. Only such writes can be coalesced. */
export function canCoalesce({ statements }: EncodedWrites): boolean {
  return statements[0] === STATEMENTS_TAG && decodeMessage(IS_SOLE_STATEMENT, statements)
}

/** Joins writes to the same database that `canCoalesce`. */
export function coalesceWrites(writes: readonly EncodedWrites[]): EncodedWrites {
  const [first] = writes
  if (!first || writes.length === 1) return first!
  const statements = Buffer.concat(writes.map((write) => write.statements))
  return { database: first.database, count: writes.length, statements }
}

/** Splits coalesced writes into single ones. Throws MALFORMED. */
export function splitWrites(writes: EncodedWrites): EncodedWrites[] {
  const { database } = writes
  return decodeWrites(writes).map((batch) => encodeWrite({ database, ...batch }))
}

/** The ExecuteBatch of one write, for a request or an upload. */
export function encodeBatch(write: EncodedWrites): Uint8Array {
  return encodeMessage(OPAQUE_BATCH, write)
}

/** The statements are a view of `batch` and not decoded. Throws MALFORMED. */
export function decodeBatch(batch: Uint8Array): EncodedWrites {
  return decodeMessage(OPAQUE_BATCH, batch) ?? encodeWrite(decodeMessage(pb.ExecuteBatch, batch))
}

/**
 * The first `bytesMax` bytes of the text of an encoded Statement, without decoding the rest. Empty
 * if it is malformed.
 */
export function peekSql(statement: Uint8Array, bytesMax: number): string {
  const [sql] = peekFields(statement, SQL_TAG, 1)
  return sql ? Buffer.from(sql.subarray(0, bytesMax)).toString() : ''
}

/** `peekSql` for the first `countMax` statements of `EncodedWrites`. */
export function peekBatchSql(statements: Uint8Array, countMax: number, bytesMax: number): string[] {
  return peekFields(statements, STATEMENTS_TAG, countMax).map((each) => peekSql(each, bytesMax))
}

/** `peekSql` for the statement of `EncodedWrites` that has this index. */
export function peekSqlAt(statements: Uint8Array, index: number, bytesMax: number): string {
  const statement = peekFields(statements, STATEMENTS_TAG, index + 1)[index]
  return statement ? peekSql(statement, bytesMax) : ''
}

export function encodeMigrationLabels(labels: readonly pb.MigrationLabel[]): Uint8Array {
  return encodeMessage(pb.MigrationLabels, { labels })
}

/** The migrations that `EncodedWrites` apply. Empty if there are none, or the bytes are malformed. */
export function peekMigrationLabels(statements: Uint8Array): readonly pb.MigrationLabel[] {
  try {
    const bytes = decodeMessage(LABELS_FIELD, statements)
    if (!bytes || bytes.length > LABELS_BYTES_MAX) return []
    return decodeMessage(pb.MigrationLabels, bytes).labels
  } catch (error) {
    if (error instanceof QuorumliteError) return []
    throw error
  }
}

/** `peekSql` for the first statement of encoded TransactionLogs. */
export function peekLogsSql(logs: Uint8Array, bytesMax: number): string {
  let message: Uint8Array | undefined = logs
  // The first field of each message is the next one: a log, a logged statement, and its statement.
  for (let depth = 0; depth < 3 && message; depth++) [message] = peekFields(message, SQL_TAG, 1)
  return message ? peekSql(message, bytesMax) : ''
}

/**
 * Returns up to `countMax` leading fields with this tag. Encoders write the wanted fields first, so
 * the search ends at any other field.
 */
function peekFields(message: Uint8Array, tag: number, countMax: number): Uint8Array[] {
  const reader = new protobuf.Reader(message)
  const fields: Uint8Array[] = []
  try {
    while (fields.length < countMax && message[reader.pos] === tag)
      fields.push(reader.skip(1).bytes())
  } catch (error) {
    // A malformed message is ignored here, because the SQL worker refuses the request later.
    if (!(error instanceof Error)) throw error
  }
  return fields
}

/** Whether the first statement of an ExecuteBatch has SQL text, and is its only field. */
const IS_SOLE_STATEMENT = {
  decode(reader: protobuf.Reader): boolean {
    const length = reader.skip(1).uint32()
    return reader.pos + length === reader.len && reader.buf[reader.pos] === SQL_TAG
  },
}

/** An ExecuteBatch whose fields after the database stay encoded. */
const OPAQUE_BATCH = {
  encode({ database, statements }: EncodedWrites, writer: protobuf.Writer): void {
    if (database !== '') writer.uint32(DATABASE_TAG).string(database)
    writer.raw(statements)
  },

  /**
   * Returns undefined unless the database is the first field. The caller then decodes the whole
   * batch.
   */
  decode(reader: protobuf.Reader): EncodedWrites | undefined {
    if (reader.buf[0] !== DATABASE_TAG) return undefined
    const database = reader.skip(1).stringVerify()
    const statements = reader.raw(reader.pos, reader.len)
    if (database === '' || statements[0] === DATABASE_TAG) return undefined
    return { database, count: 1, statements }
  },
}

/**
 * Counts the statements of an ExecuteBatch without decoding them, so that their number can be
 * limited first. A statement of two bytes would take a hundred once it is decoded.
 */
const STATEMENT_COUNT = {
  decode(reader: protobuf.Reader): number {
    let count = 0
    while (reader.pos < reader.len) {
      const tag = reader.uint32()
      if (tag === STATEMENTS_TAG) count++
      reader.skipType(tag & 7)
    }
    return count
  },
}

/** Finds `migration_labels` in an ExecuteBatch without decoding its statements. */
const LABELS_FIELD = {
  decode(reader: protobuf.Reader): Uint8Array | undefined {
    let left = BATCH_STATEMENTS_MAX + OPTION_FIELDS_MAX
    while (reader.pos < reader.len && left-- > 0) {
      const tag = reader.uint32()
      if (tag === LABELS_TAG) return reader.bytes()
      reader.skipType(tag & 7)
    }
    return undefined
  },
}

const UTF8_BYTES_PER_UNIT_MAX = 3

function checked(statement: Statement): Statement {
  const { sql } = statement
  // Most texts are so short that their bytes need not be counted.
  if (sql.length * UTF8_BYTES_PER_UNIT_MAX <= SQL_TEXT_BYTES_MAX) return statement
  const bytes = Buffer.byteLength(sql)
  if (bytes <= SQL_TEXT_BYTES_MAX) return statement
  const message = `statement is ${bytes} bytes long, but the maximum is ${SQL_TEXT_BYTES_MAX}`
  throw limitExceeded('INVALID_ARGUMENT', 'sqlTextBytesMax', message)
}
