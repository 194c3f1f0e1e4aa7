// Decodes a row from the change feed's table. See "Change feed" in docs/internals/formats.md.

import { toRow } from '@quorumlite/client/internal'
import {
  CHANGE_HEADER_BYTES,
  ChangeKind,
  ChangeValueType,
  malformed,
  QuorumliteError,
  splitSchemaChange,
  type SqlValue,
  type StoredSchemaChange,
  type StoredTable,
  toBuffer,
} from '@quorumlite/wire'
import type { Change, RowChange, SchemaChange, TableInfo } from '../change-types.ts'
import { toLosslessText } from '../invalid-text.ts'
import { keyOf } from './row-key.ts'

export interface DecodeOptions {
  /** With `mixed`, an integer becomes a number where that is exact, and otherwise a bigint. */
  readonly integers: 'mixed' | 'bigint'
  /** If true, text that is not valid UTF-8 becomes an InvalidText. */
  readonly lossless?: boolean | undefined
  /** Row changes in any other table are skipped without being decoded. */
  readonly selection?: { has(table: string): boolean } | undefined
}

interface Table {
  readonly info: TableInfo
  readonly rowid: StoredTable['rowid']
  /** The names of the columns whose values are stored: all but virtual generated ones. */
  readonly names: readonly string[]
  readonly isLeftOut: boolean
}

/**
 * Decodes the changes in one row of the feed's table. Blobs are copied out of `rows`.
 *
 * @throws QuorumliteError MALFORMED
 */
export function decodeChanges(rows: Uint8Array, options: DecodeOptions): Change[] {
  return [...iterateChanges(rows, options, 0)]
}

/** As `decodeChanges`, one change at a time, and without the first `skipped` ones. */
export function* iterateChanges(
  rows: Uint8Array,
  options: DecodeOptions,
  skipped: number,
): Generator<Change, void> {
  const reader = new ValueReader(rows, options)
  const tables = new Map<number, Table>()
  try {
    while (reader.at < rows.length) {
      const { kind, number, end } = reader.header()
      const isSchema = kind === ChangeKind.schema
      if (kind === ChangeKind.table)
        tables.set(number, toTable(reader.json(end) as StoredTable, options))
      else if ((!isSchema && tables.get(number)?.isLeftOut) || skipped-- > 0) reader.at = end
      else if (isSchema) yield toSchemaChange(reader.json(end) as StoredSchemaChange, options)
      else yield readChange(reader, kind, tables.get(number))
      if (reader.at !== end) throw malformed('change record does not match its declared length')
    }
  } catch (cause) {
    if (!(cause instanceof RangeError || cause instanceof SyntaxError)) throw cause
    throw new QuorumliteError('MALFORMED', 'could not decode a change feed row', { cause })
  }
}

export function toTableInfo({
  name,
  columns,
  key,
  rowid,
  unique,
  keyCollation,
  types,
}: StoredTable): TableInfo {
  const columnTypes = types && new Map(types)
  return {
    name,
    columns: columns.map(([column, type, kind]) => ({
      name: column,
      type,
      generated: kind ?? false,
      ...(columnTypes?.has(column) && { columnType: columnTypes.get(column)! }),
    })),
    primaryKey: key.map((index) => columns[index]![0]),
    withoutRowid: rowid === 'none',
    unique: unique ?? false,
    ...(keyCollation && { keyCollation }),
  }
}

function toTable(stored: StoredTable, { selection }: DecodeOptions): Table {
  const names = stored.columns.filter((it) => it[2] !== 'virtual').map(([name]) => name)
  const isLeftOut = selection?.has(stored.name) === false
  return { info: toTableInfo(stored), rowid: stored.rowid, names, isLeftOut }
}

const ROW_OPS = [undefined, 'insert', 'update', 'delete'] as const

function readChange(reader: ValueReader, kind: number, table: Table | undefined): Change {
  if (!table) throw malformed('change record is missing its table description')
  const { info, names, rowid } = table
  if (kind === ChangeKind.reload) return { op: 'reload', table: info.name, tableInfo: info }
  const op = ROW_OPS[kind]
  if (!op) throw malformed(`unknown change record kind ${kind}`)
  const [hasBefore, hasAfter] = [op !== 'insert', op !== 'delete']
  let rowidBefore = hasBefore && rowid === 'own' ? reader.value() : undefined
  let rowidAfter = hasAfter && rowid === 'own' ? reader.value() : undefined
  const old: SqlValue[] = []
  const now: SqlValue[] = []
  for (let i = 0; i < names.length; i++) {
    if (hasBefore) old.push(reader.value())
    if (hasAfter) now.push(reader.value(old[i]))
  }
  const before = hasBefore ? toRow(names, old) : undefined
  const after = hasAfter ? toRow(names, now) : undefined
  if (rowid === 'key') {
    rowidBefore = before?.[info.primaryKey[0]!]
    rowidAfter = after?.[info.primaryKey[0]!]
  }
  const key = keyOf(info, (before ?? after)!, rowidBefore ?? rowidAfter)
  const change = { op, table: info.name, tableInfo: info, key }
  if (op === 'insert') return { ...change, after, rowidAfter } as RowChange
  if (op === 'delete') return { ...change, before, rowidBefore } as RowChange
  return { ...change, before, after, rowidBefore, rowidAfter } as RowChange
}

function toSchemaChange({ sql, tables }: StoredSchemaChange, options: DecodeOptions): SchemaChange {
  return {
    op: 'schema',
    // The text is cut to safe statements here, so that a consumer never depends on a node for that.
    sql: splitSchemaChange(sql)?.join(';\n') ?? '',
    tables: tables.map(({ before, after, addedValue }) => ({
      before: before && toTableInfo(before),
      after: after && toTableInfo(after),
      ...(addedValue && { addedValue: parseValue(...addedValue, options) }),
    })),
  }
}

function parseValue(type: string, text: string, options: DecodeOptions): SqlValue {
  if (type === 'integer') return toInteger(BigInt(text), options)
  if (type === 'real') return Number(text)
  if (type === 'text') return toText(Buffer.from(text, 'hex'), options)
  return type === 'blob' ? new Uint8Array(Buffer.from(text, 'hex')) : null
}

function toInteger(value: bigint, { integers }: DecodeOptions): number | bigint {
  return integers === 'mixed' && Number.isSafeInteger(Number(value)) ? Number(value) : value
}

function toText(bytes: Buffer, { lossless }: DecodeOptions): SqlValue {
  return lossless ? toLosslessText(bytes.toString(), bytes) : bytes.toString()
}

/**
 * Reads the headers and values of encoded changes. It throws a RangeError if the bytes end too
 * early.
 */
class ValueReader {
  at = 0
  readonly #bytes: Buffer
  readonly #options: DecodeOptions

  constructor(bytes: Uint8Array, options: DecodeOptions) {
    this.#bytes = toBuffer(bytes)
    this.#options = options
  }

  header(): { readonly kind: number; readonly number: number; readonly end: number } {
    const start = this.#skip(CHANGE_HEADER_BYTES)
    const word = this.#bytes.readUInt32LE(start)
    const number = this.#bytes.readUInt32LE(start + 4)
    return { kind: word & 7, number, end: this.at + (word >>> 3) }
  }

  json(end: number): unknown {
    return JSON.parse(this.#take(end - this.at).toString())
  }

  value(old?: SqlValue): SqlValue {
    const bytes = this.#bytes
    const type = bytes.readUInt8(this.#skip(1))
    switch (type) {
      case ChangeValueType.null:
        return null
      case ChangeValueType.int32: {
        const value = bytes.readInt32LE(this.#skip(4))
        return this.#options.integers === 'bigint' ? BigInt(value) : value
      }
      case ChangeValueType.int64:
        return toInteger(bytes.readBigInt64LE(this.#skip(8)), this.#options)
      case ChangeValueType.double:
        return bytes.readDoubleLE(this.#skip(8))
      case ChangeValueType.text:
        return toText(this.#take(bytes.readUInt32LE(this.#skip(4))), this.#options)
      case ChangeValueType.blob:
        return new Uint8Array(this.#take(bytes.readUInt32LE(this.#skip(4))))
      default:
        if (type === ChangeValueType.same && old !== undefined) return old
        throw malformed(`unknown value type ${type} in a change record`)
    }
  }

  #take(length: number): Buffer {
    return this.#bytes.subarray(this.#skip(length), this.at)
  }

  /** Advances by `length` bytes, and returns the offset at which they begin. */
  #skip(length: number): number {
    this.at += length
    if (this.at > this.#bytes.length) throw new RangeError('change record is truncated')
    return this.at - length
  }
}
