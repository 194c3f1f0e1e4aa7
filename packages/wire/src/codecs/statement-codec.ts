// Statements with their parameters. Drivers encode them and the SQL worker decodes them; nodes pass them on as bytes.

import { malformed, QuorumliteError } from '../errors.ts'
import { BATCH_STATEMENTS_MAX, SQL_TEXT_BYTES_MAX } from '../limits.ts'
import type {
  EncodedWrites,
  ExecuteBatch,
  Statement,
  StatementBatch,
} from '../messages/statement.ts'
import { readBytes, readFlag, readList, readPlainList, readText } from '../protobuf/fields.ts'
import { ABSENT, ProtobufReader } from '../protobuf/protobuf-reader.ts'
import {
  bytesFieldBytes,
  ProtobufWriter,
  lengthFieldBytes,
  numberFieldBytes,
  textFieldBytes,
  textItemBytes,
} from '../protobuf/protobuf-writer.ts'
import { decodeMessage, pb } from '../protobuf/protobufjs-codec.ts'
import { NO_PARAMETERS } from '../value.ts'

/** The field of the statements in an ExecuteBatch. */
const STATEMENTS = 2

export function encodeStatement(statement: Statement): Uint8Array {
  const measured = measure(statement)
  const writer = new ProtobufWriter(measured.bytes)
  writeFields(writer, measured)
  return writer.finish()
}

/** Byte fields are views of `bytes`. Throws MALFORMED, INVALID_ARGUMENT. */
export function decodeStatement(bytes: Uint8Array): Statement {
  const reader = new ProtobufReader(bytes)
  const ordered = readOrdered(reader)
  return checked(reader.isComplete ? ordered : readGenerated(decodeMessage(pb.Statement, bytes)))
}

/** One write: a transaction of all these statements. */
export function encodeWrite(batch: ExecuteBatch): EncodedWrites {
  const { database, statements, foreignKeysOff, migration = false } = batch
  let bytes = numberFieldBytes(foreignKeysOff ? 1 : 0) + numberFieldBytes(migration ? 1 : 0)
  const all = statements.map((statement) => {
    const measured = measure(statement)
    bytes += lengthFieldBytes(measured.bytes)
    return measured
  })
  const writer = new ProtobufWriter(bytes)
  for (const measured of all) {
    writer.begin(STATEMENTS, measured.bytes)
    writeFields(writer, measured)
  }
  writer.flag(3, foreignKeysOff)
  writer.flag(4, migration)
  return { database, count: 1, statements: writer.finish() }
}

/** The transaction of each write. Byte fields are views. Throws MALFORMED, INVALID_ARGUMENT. */
export function decodeWrites({
  count,
  statements: bytes,
}: Pick<EncodedWrites, 'count' | 'statements'>): StatementBatch[] {
  const batch = readOrderedBatch(bytes) ?? readGeneratedBatch(decodeMessage(pb.ExecuteBatch, bytes))
  const { statements } = batch
  if (statements.length > BATCH_STATEMENTS_MAX) {
    const message = `a batch of ${statements.length} statements; at most ${BATCH_STATEMENTS_MAX}`
    throw new QuorumliteError('INVALID_ARGUMENT', message)
  }
  for (const statement of statements) checked(statement)
  if (count === 1) return [batch]
  if (statements.length !== count || statements[0]?.sql === '') {
    throw malformed(`the statements of ${count} coalesced writes cannot be read`)
  }
  let previous = ''
  return statements.map((statement) => {
    // Without a text, it has that of the statement before it.
    const sql = statement.sql || previous
    previous = sql
    const { parameters } = statement
    return { statements: [{ sql, parameters }], foreignKeysOff: false }
  })
}

/** Whether the write is a single statement without options. Only such writes can be coalesced. */
export function canCoalesce({ statements }: EncodedWrites): boolean {
  const reader = new ProtobufReader(statements)
  const message = reader.enter(STATEMENTS)
  if (message === ABSENT || !reader.isNext(1)) return false
  reader.rest()
  reader.leave(message)
  return reader.isComplete
}

/** Joins writes to the same database that `canCoalesce`. */
export function coalesceWrites(writes: readonly EncodedWrites[]): EncodedWrites {
  const [first] = writes
  if (!first || writes.length === 1) return first!
  const statements = Buffer.concat(writes.map((write) => write.statements))
  return { database: first.database, count: writes.length, statements }
}

/** Each of coalesced writes. Throws MALFORMED. */
export function splitWrites(writes: EncodedWrites): EncodedWrites[] {
  const { database } = writes
  return decodeWrites(writes).map((batch) => encodeWrite({ database, ...batch }))
}

/** An ExecuteBatch, for a write that is uploaded. */
export function encodeBatch({ database, statements }: EncodedWrites): Uint8Array {
  const writer = new ProtobufWriter(textFieldBytes(database) + statements.length)
  writer.text(1, database)
  writer.raw(statements)
  return writer.finish()
}

/** The statements are a view of `batch` and not decoded. Throws MALFORMED. */
export function decodeBatch(batch: Uint8Array): EncodedWrites {
  const reader = new ProtobufReader(batch)
  const database = reader.text(1)
  // Otherwise the fields are in another order.
  const isOrdered = database !== '' && !reader.hasFailed && !reader.isNext(1)
  if (isOrdered) return { database, count: 1, statements: reader.rest() }
  const decoded = decodeMessage(pb.ExecuteBatch, batch)
  return encodeWrite({ database: readText(decoded.database), ...readGeneratedBatch(decoded) })
}

interface MeasuredStatement {
  readonly statement: Statement
  readonly parametersBytes: number
  readonly bytes: number
}

function measure(statement: Statement): MeasuredStatement {
  const { sql, parameters } = statement
  let parametersBytes =
    bytesFieldBytes(parameters.cells) + numberFieldBytes(parameters.many ? 1 : 0)
  for (const name of parameters.names) parametersBytes += textItemBytes(name)
  const bytes = textFieldBytes(sql) + lengthFieldBytes(parametersBytes)
  return { statement, parametersBytes, bytes }
}

function writeFields(
  writer: ProtobufWriter,
  { statement, parametersBytes }: MeasuredStatement,
): void {
  const { sql, parameters } = statement
  writer.text(1, sql)
  writer.begin(2, parametersBytes)
  writer.bytes(1, parameters.cells)
  for (const name of parameters.names) writer.textItem(2, name)
  writer.flag(3, parameters.many ?? false)
}

function readOrdered(reader: ProtobufReader): Statement {
  const sql = reader.text(1)
  const message = reader.enter(2)
  if (message === ABSENT) return { sql, parameters: NO_PARAMETERS }
  const cells = reader.bytes(1)
  if (!reader.isNext(2)) {
    reader.leave(message)
    return { sql, parameters: { cells, names: NO_PARAMETERS.names } }
  }
  const names: string[] = []
  while (reader.isNext(2)) names.push(reader.text(2))
  reader.leave(message)
  return { sql, parameters: { cells, names } }
}

/** Undefined if the fields are not in order, a rare one (`many`, `migration`) is set, or a text may not be UTF-8. */
function readOrderedBatch(bytes: Uint8Array): StatementBatch | undefined {
  const reader = new ProtobufReader(bytes)
  const statements: Statement[] = []
  for (
    let message = reader.enter(STATEMENTS);
    message !== ABSENT;
    message = reader.enter(STATEMENTS)
  ) {
    statements.push(readOrdered(reader))
    reader.leave(message)
  }
  const foreignKeysOff = reader.flag(3)
  return reader.isComplete ? { statements, foreignKeysOff } : undefined
}

function readGeneratedBatch(batch: pb.ExecuteBatch.$Properties): StatementBatch {
  return {
    statements: readList(batch.statements, readGenerated),
    foreignKeysOff: readFlag(batch.foreignKeysOff),
    ...(batch.migration && { migration: true }),
  }
}

function readGenerated(statement: pb.Statement.$Properties): Statement {
  return {
    sql: readText(statement.sql),
    parameters: {
      cells: readBytes(statement.parameters?.cells),
      names: readPlainList(statement.parameters?.names),
      ...(statement.parameters?.many && { many: true }),
    },
  }
}

const UTF8_BYTES_PER_UNIT_MAX = 3

function checked(statement: Statement): Statement {
  const { sql } = statement
  // Most texts are so short that their bytes need not be counted.
  if (sql.length * UTF8_BYTES_PER_UNIT_MAX <= SQL_TEXT_BYTES_MAX) return statement
  const bytes = Buffer.byteLength(sql)
  if (bytes <= SQL_TEXT_BYTES_MAX) return statement
  const message = `a statement of ${bytes} bytes; at most ${SQL_TEXT_BYTES_MAX}`
  throw new QuorumliteError('INVALID_ARGUMENT', message)
}
