import {
  COLUMNS_MAX,
  encodeIntegerCell,
  encodeRecordedResult,
  encodeStatementResult,
  limitExceeded,
  type Failure,
  type StatementResult,
  type QuorumliteError,
} from '@quorumlite/wire'

const NO_BYTES = new Uint8Array(0)

/**
 * Counts the bytes of a result, so that a result that is too large is refused before the commit.
 */
export class ResultBudget {
  readonly #bytesMax: number
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get bytesLeft(): number {
    return this.#bytesMax - this.#bytes
  }

  /** @throws QuorumliteError RESULT_TOO_LARGE */
  consume(bytes: number): void {
    this.#bytes += bytes
    if (this.#bytes > this.#bytesMax) throw this.exceeded()
  }

  exceeded(): QuorumliteError {
    const message = `the result is larger than ${this.#bytesMax} bytes`
    return limitExceeded('RESULT_TOO_LARGE', 'resultBytesMax', message)
  }
}

/** False if the names and types of the columns take too much of a frame: every chunk of rows repeats them. */
export function areNamesShort(columns: readonly string[], types?: readonly string[]): boolean {
  let units = 0
  for (const column of columns) units += column.length
  if (types) for (const type of types) units += type.length
  return units <= COLUMNS_MAX * 1024
}

export function namesTooLong(): QuorumliteError {
  const message = 'the names of the columns are too long together'
  return limitExceeded('RESULT_TOO_LARGE', 'columnNamesBytesMax', message)
}

/** @throws QuorumliteError RESULT_TOO_LARGE */
export function encodeOk(results: readonly StatementResult[], bytesMax: number): Uint8Array {
  const encoded = encodeRecordedResult({ kind: 'ok', value: { results } })
  if (encoded.length > bytesMax) throw new ResultBudget(bytesMax).exceeded()
  return encoded
}

export function encodeFailed(failure: Failure): Uint8Array {
  return encodeRecordedResult({ kind: 'failure', value: failure })
}

/** @throws QuorumliteError RESULT_TOO_LARGE */
export function encodeStepped(result: StatementResult, bytesMax: number): Uint8Array {
  const encoded = encodeStatementResult(result)
  if (encoded.length > bytesMax) throw new ResultBudget(bytesMax).exceeded()
  // The encoder returns a view of a pooled buffer. Sending it to another thread would copy the
  // whole pool.
  return encoded.slice()
}

/** An empty cell if nothing was inserted: SQLite begins each request with 0. */
export function rowidCell(rowid: number | bigint): Uint8Array {
  return rowid === 0 ? NO_BYTES : encodeIntegerCell(rowid)
}

export const EMPTY_RESULT: StatementResult = {
  changes: 0,
  lastInsertRowid: NO_BYTES,
  columns: [],
  rowCount: 0,
  cells: NO_BYTES,
}

/** Copying a smaller buffer to another thread costs less than transferring it. */
const TRANSFER_BYTES_MIN = 16 * 1024

/** The buffers that are worth transferring. Each of `all` must be the only view of its buffer. */
export function transferable(...all: readonly Uint8Array[]): ArrayBuffer[] {
  const buffers: ArrayBuffer[] = []
  for (const bytes of all) {
    // Checked first, because reading `buffer` of a small array allocates one.
    if (bytes.length < TRANSFER_BYTES_MIN) continue
    const { buffer } = bytes
    if (buffer instanceof ArrayBuffer) buffers.push(buffer)
  }
  return buffers
}
