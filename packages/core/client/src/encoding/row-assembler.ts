import {
  checkRowsMemory,
  decodedBytes,
  malformed,
  type LogPosition,
  ROW_BYTES_MAX,
  type Rows as RowsChunk,
  ROWS_CHUNK_BYTES,
  rowsMemoryBytes,
  rowsTooLarge,
  type SqlValue,
} from '@quorumlite/wire'
import type { Row, Rows } from '../api/result.ts'
import type { ResultMeter } from '../gateway-hooks.ts'
import { formatRows, type RowFormat, toRows } from './decode-result.ts'

export interface QueryFormat extends RowFormat {
  /** The maximum size of all encoded rows. */
  readonly bytesMax: number
}

/** Chunks are decoded on arrival until their rows take this fraction of `bytesMax` in memory. */
const DECODED_EARLY_RATIO = 1 / 4

/**
 * Builds the result of a query from its chunks. The later chunks of a large result stay encoded
 * until it is complete, so that a result that turns out to be too large has taken little memory.
 */
export class RowAssembler {
  readonly #format: QueryFormat
  readonly #meter: ResultMeter | undefined
  #heldBytes = 0
  #columns: readonly string[] | undefined
  #rows: (Row | SqlValue[])[] = []
  #joiner: ChunkJoiner | undefined
  #bytes = 0
  #memoryBytes = 0
  readonly #encoded: RowsChunk[] = []
  #last: RowsChunk | undefined

  /** With a meter, the caller has to call `release`. */
  constructor(format: QueryFormat, meter?: ResultMeter) {
    this.#format = format
    this.#meter = meter
  }

  /**
   * Adds a chunk, and returns true if it is the last one.
   *
   * @throws QuorumliteError RESULT_TOO_LARGE, INTEGER_OUT_OF_RANGE, MALFORMED
   */
  add(received: RowsChunk): boolean {
    this.#columns ??= received.columns
    this.#bytes += received.cells.length
    const { bytesMax } = this.#format
    if (this.#bytes > bytesMax) throw rowsTooLarge(bytesMax)
    if (received.unfinished) this.#joiner ??= new ChunkJoiner()
    const chunk = this.#joiner ? this.#joiner.add(received) : received
    if (this.#meter)
      this.#hold(chunk ? decodedBytes(chunk.cells, chunk.rowCount) : received.cells.length)
    if (!chunk) return false
    // A gateway's meter has its own limit on memory.
    if (!this.#meter) {
      this.#memoryBytes += rowsMemoryBytes(chunk.cells, chunk.rowCount, this.#columns.length)
      checkRowsMemory(this.#memoryBytes, bytesMax)
    }
    if (this.#memoryBytes <= bytesMax * DECODED_EARLY_RATIO) this.#decode(chunk)
    else this.#encoded.push(chunk)
    if (chunk.last) this.#last = chunk
    return chunk.last
  }

  /**
   * Decodes one of the chunks that are still encoded, and returns whether any is left. Call it
   * after the last chunk, until it returns false.
   *
   * @throws QuorumliteError INTEGER_OUT_OF_RANGE, MALFORMED
   */
  decodeNext(): boolean {
    const chunk = this.#encoded.shift()
    if (chunk) this.#decode(chunk)
    return this.#encoded.length > 0
  }

  /** The log position that the rows reflect, if the node has reported one. */
  get position(): LogPosition | undefined {
    return this.#last?.position
  }

  finish(position: LogPosition): Rows<Row> {
    const { nodeId = 0, columnTypes } = this.#last ?? {}
    return toRows(this.#rows as Row[], {
      columns: this.#columns ?? [],
      columnTypes,
      position,
      nodeId,
    })
  }

  release(): void {
    this.#meter?.release(this.#heldBytes)
  }

  #decode(chunk: RowsChunk): void {
    const rows = formatRows(chunk, this.#columns!, this.#format)
    if (this.#rows.length === 0) this.#rows = rows
    else for (const row of rows) this.#rows.push(row)
  }

  #hold(bytes: number): void {
    this.#meter!.hold(bytes, this.#heldBytes + bytes)
    this.#heldBytes += bytes
  }
}

/** The maximum total size of the chunks over which one large row is split. */
const ROW_CHUNKS_BYTES_MAX = ROWS_CHUNK_BYTES + ROW_BYTES_MAX

/** Joins chunks that end within a row. */
export class ChunkJoiner {
  #parts: Uint8Array[] = []
  #bytes = 0

  /**
   * Returns a chunk of complete rows; undefined while the current row is incomplete.
   *
   * @throws QuorumliteError MALFORMED
   */
  add(chunk: RowsChunk): RowsChunk | undefined {
    if (!chunk.unfinished && this.#parts.length === 0) return chunk
    if (chunk.unfinished && chunk.last)
      throw malformed('the last result chunk ends in the middle of a row')
    this.#parts.push(chunk.cells)
    this.#bytes += chunk.cells.length
    if (this.#bytes > ROW_CHUNKS_BYTES_MAX) {
      throw malformed(`a result row exceeds ${ROW_CHUNKS_BYTES_MAX} bytes`)
    }
    if (chunk.unfinished) return undefined
    const cells = Buffer.concat(this.#parts)
    this.#parts = []
    this.#bytes = 0
    return { ...chunk, cells }
  }
}
