// Inserts the rows of a table. PostgreSQL converts each value to an int8, float8, text or bytea, and
// sends it in the binary format of COPY, so its bytes go into SQLite's parameters without being
// decoded: https://www.postgresql.org/docs/current/sql-copy.html#SQL-COPY-FILE-FORMATS

import { type Connection, SqliteError } from '@quorumlite/sqlite'
import {
  CellType,
  describeBytes,
  PARAMETERS_MAX,
  QuorumliteError,
  quoteName,
  ROW_BYTES_MAX,
  VALUE_BYTES_MAX,
} from '@quorumlite/wire'
import type { TablePlan } from '../plan/plan-import.ts'
import { columnLabel, type TargetColumn } from '../plan/planning.ts'
import { toFrom } from '../source/relations.ts'
import type { Snapshot } from '../source/snapshot.ts'

const BATCH_ROWS = 128
const BATCH_BYTES = 1024 * 1024
/** Up to this length, a loop is faster than Buffer.copy. */
const SHORT_BYTES = 160
const NAN_TEXT = Buffer.from('NaN\0').readUInt32LE()

const CELL_TYPES = {
  INTEGER: CellType.int64,
  REAL: CellType.double,
  ANY: CellType.double,
  TEXT: CellType.text,
  BLOB: CellType.blob,
}

/** @throws SqliteError; QuorumliteError POSTGRES_FAILED, LIMIT_REACHED */
export async function copyRows(
  snapshot: Snapshot,
  connection: Connection,
  table: TablePlan,
  onProgress: (rows: number) => void,
): Promise<void> {
  const columns = table.columns.filter((it) => !table.generated.has(it))
  const values = columns.map(({ source, storage }) => storage.convert(quoteName(source.name)))
  const inserter = new RowInserter(connection, table, columns)
  // The import may start again after an error of SQLite, so the COPY has to be read to its end.
  let failure: SqliteError | undefined
  await snapshot.copy(`SELECT ${values.join(', ')} FROM ${toFrom(table.source)}`, {
    // The length of the value that exceeds the limit may be the last thing within it.
    rowBytesMax: ROW_BYTES_MAX + 4,
    add(data, start, end) {
      try {
        if (!failure) inserter.add(data, start, end)
      } catch (error) {
        if (!(error instanceof SqliteError)) throw error
        failure = error
      }
    },
    onIdle: () => onProgress(inserter.rowCount),
  })
  if (failure) throw failure
  inserter.flush()
}

/** Collects rows as the cells of one INSERT statement's parameters. */
class RowInserter {
  rowCount = 0
  readonly #connection: Connection
  readonly #table: TablePlan
  readonly #columns: readonly TargetColumn[]
  readonly #types: Uint8Array
  readonly #rowsMax: number
  readonly #statements: string[] = []
  #cells = Buffer.alloc(2 * BATCH_BYTES)
  #view = new DataView(this.#cells.buffer)
  /** The bytes that contained the last row. */
  #data: Buffer | undefined
  #source: DataView = this.#view
  /** The cells follow their count. */
  #bytes = 4
  #rows = 0

  constructor(connection: Connection, table: TablePlan, columns: readonly TargetColumn[]) {
    this.#connection = connection
    this.#table = table
    this.#columns = columns
    this.#types = Uint8Array.from(columns, ({ storage }) => CELL_TYPES[storage.declared])
    this.#rowsMax =
      columns.length === 0 ? 1 : Math.min(BATCH_ROWS, Math.floor(PARAMETERS_MAX / columns.length))
  }

  add(data: Buffer, start: number, end: number): void {
    const types = this.#types
    if (end - start > VALUE_BYTES_MAX) this.#checkSize(data, start)
    this.#reserve(end - start + 4 * types.length)
    const cells = this.#cells
    const view = this.#view
    if (data !== this.#data) {
      this.#data = data
      this.#source = new DataView(data.buffer, data.byteOffset, data.length)
    }
    const source = this.#source
    let to = this.#bytes
    for (let i = 0, at = start + 2; i < types.length; i++) {
      const length = source.getInt32(at)
      const type = types[i]!
      at += 4
      to += 4
      if (length < 0) {
        view.setUint32(to - 4, CellType.null, true)
        continue
      }
      if (type === CellType.double && Number.isNaN(source.getFloat64(at))) {
        view.setUint32(to - 4, CellType.text | (3 << 3), true)
        view.setUint32(to, NAN_TEXT, true)
        to += 4
      } else if (type === CellType.int64 || type === CellType.double) {
        view.setUint32(to - 4, type, true)
        view.setInt32(to, source.getInt32(at + 4), true)
        view.setInt32(to + 4, source.getInt32(at), true)
        to += 8
      } else {
        view.setUint32(to - 4, type | (length << 3), true)
        if (length > SHORT_BYTES) data.copy(cells, to, at, at + length)
        else {
          let k = 0
          for (; k + 4 <= length; k += 4) view.setInt32(to + k, source.getInt32(at + k, true), true)
          for (; k < length; k++) cells[to + k] = data[at + k]!
        }
        to += (length + 3) & ~3
      }
      at += length
    }
    this.#bytes = to
    this.rowCount++
    if (++this.#rows === this.#rowsMax || to >= BATCH_BYTES) this.flush()
  }

  flush(): void {
    if (this.#rows === 0) return
    this.#view.setUint32(0, this.#rows * this.#types.length, true)
    const statement = this.#connection.cached((this.#statements[this.#rows] ??= this.#toInsert()))
    statement.bindCells(this.#cells.subarray(0, this.#bytes))
    statement.run()
    this.#rows = 0
    this.#bytes = 4
  }

  #checkSize(data: Buffer, start: number): void {
    for (let i = 0, at = start + 2; i < this.#types.length; i++) {
      const length = data.readInt32BE(at)
      at += 4 + Math.max(length, 0)
      if (length > VALUE_BYTES_MAX) throw this.#tooLarge(i, 'a value', length, VALUE_BYTES_MAX)
      if (at - start > ROW_BYTES_MAX) throw this.#tooLarge(i, 'a row', at - start, ROW_BYTES_MAX)
    }
  }

  #toInsert(): string {
    const into = `INSERT INTO ${quoteName(this.#table.name)}`
    if (this.#columns.length === 0) return `${into} DEFAULT VALUES`
    const row = `(${this.#columns.map(() => '?').join()})`
    const names = this.#columns.map(({ name }) => quoteName(name))
    return `${into} (${names.join()}) VALUES ${Array.from({ length: this.#rows }, () => row).join()}`
  }

  #reserve(bytes: number): void {
    if (this.#bytes + bytes <= this.#cells.length) return
    const grown = Buffer.alloc(BATCH_BYTES + bytes)
    this.#cells.copy(grown, 0, 0, this.#bytes)
    this.#cells = grown
    this.#view = new DataView(grown.buffer)
  }

  #tooLarge(column: number, what: string, bytes: number, max: number): QuorumliteError {
    const label = columnLabel(this.#table, this.#columns[column]!.source)
    const message = `${label} has ${what} of at least ${describeBytes(bytes)}, but the maximum is ${describeBytes(max)}`
    const hint = 'Move such values to an object store, or leave the table out with --exclude.'
    return new QuorumliteError('LIMIT_REACHED', message, { hint })
  }
}
