import {
  type EncodedParameters,
  numbersToBind,
  ParameterRows,
  QuorumliteError,
  type SqlParameter,
  type SqlParameters,
} from '@quorumlite/wire'
import type { RowSource } from '../api/sql-template.ts'
import { BULK_CHUNK_BYTES } from '../limits.ts'

export interface RowChunk {
  readonly parameters: EncodedParameters
  /** The chunk has the rows of the source from index `start` up to, but not including, `end`. */
  readonly start: number
  readonly end: number
}

/**
 * Encodes rows of parameters in chunks. Each row is encoded when it is read, so a source may reuse
 * its arrays.
 *
 * @param checkBytes throws if a chunk would be too large, before a row is copied
 * @throws QuorumliteError INVALID_ARGUMENT, INVALID_PARAMETER, INTEGER_OUT_OF_RANGE
 */
export async function* rowChunks(
  sql: string,
  rows: RowSource,
  rowsMax: number,
  checkBytes: (bytes: number) => void,
): AsyncGenerator<RowChunk> {
  const encoder = new ChunkEncoder(sql, rowsMax, checkBytes)
  const isObject = typeof rows === 'object' && rows !== null
  // `for await` could read synchronous iterables too, but the promise that it creates for each row
  // takes longer than encoding the row.
  if (isObject && Symbol.iterator in rows) {
    for (const row of rows) if (encoder.add(row)) yield* encoder.flush()
  } else if (isObject && Symbol.asyncIterator in rows) {
    for await (const row of rows) if (encoder.add(row)) yield* encoder.flush()
  } else {
    throw new QuorumliteError('INVALID_ARGUMENT', 'the rows must be an array or another iterable')
  }
  yield* encoder.flush()
}

/** Returns a copy of `error` that names the index of the failed row in the source. */
export function rowError(error: QuorumliteError, rowIndex: number): QuorumliteError {
  const { code, message, retryable } = error
  const { statementIndex: _, ...details } = error.details
  const hint = code === 'INTERRUPTED' ? 'Lower `chunkRows`, or optimize the statement.' : error.hint
  const options = { hint, retryable, details: { ...details, rowIndex } }
  return new QuorumliteError(code, `${message} (in the row at index ${rowIndex})`, options)
}

class ChunkEncoder {
  readonly #sql: string
  readonly #rowsMax: number
  readonly #checkBytes: (bytes: number) => void
  /**
   * The parameter names of the first row, which all rows must have; empty if that row is an array.
   */
  #names: readonly string[] | undefined
  #rows: ParameterRows | undefined
  #start = 0
  #end = 0

  constructor(sql: string, rowsMax: number, checkBytes: (bytes: number) => void) {
    this.#sql = sql
    this.#checkBytes = checkBytes
    this.#rowsMax = rowsMax
  }

  /** Encodes a row, and returns whether the chunk is now full. */
  add(row: SqlParameters): boolean {
    try {
      if (typeof row !== 'object' || row === null) {
        const hint = 'To pass a single value, wrap it in an array.'
        throw new QuorumliteError('INVALID_PARAMETER', 'each row must be an array or an object', {
          hint,
        })
      }
      this.#names ??= Array.isArray(row) ? [] : Object.keys(row)
      const values = valuesOf(row, this.#names)
      this.#rows ??= new ParameterRows(this.#names, numbersToBind(this.#sql, row))
      this.#rows.add(values, this.#checkBytes)
    } catch (error) {
      throw error instanceof QuorumliteError ? rowError(error, this.#end) : error
    }
    this.#end++
    return this.#end - this.#start >= this.#rowsMax || this.#rows.bytes >= BULK_CHUNK_BYTES
  }

  /** Ends the chunk, and returns it unless it is empty. */
  flush(): RowChunk[] {
    if (!this.#rows) return []
    const chunk = { parameters: this.#rows.finish(), start: this.#start, end: this.#end }
    this.#rows = undefined
    this.#start = this.#end
    return [chunk]
  }
}

function valuesOf(row: SqlParameters, names: readonly string[]): readonly SqlParameter[] {
  if (Array.isArray(row)) {
    if (names.length === 0) return row as SqlParameter[]
  } else if (Object.keys(row).length === names.length) {
    // If the row lacks one of the names, that value is undefined, which the encoder refuses.
    return names.map((name) => (row as Record<string, SqlParameter>)[name]!)
  }
  throw new QuorumliteError(
    'INVALID_PARAMETER',
    'each row must have the same parameter names as the first row',
  )
}
