// Converts the encoded results that nodes send into the rows and result objects of the public API.

import { isUint8Array } from 'node:util/types'
import {
  decodeCell,
  decodedBytes,
  decodeDescription,
  decodeRows,
  failureToError,
  fromTableList,
  type IntegerMode,
  type LogPosition,
  malformed,
  numberOfParameter,
  PARAMETERS_MAX,
  QuorumliteError,
  type RecordedResult,
  sliceRows,
  type SqlValue,
  type StatementResult,
} from '@quorumlite/wire'
import type {
  ColumnTypes,
  ExecuteResult,
  Row,
  Rows,
  StatementDescription,
  WriteOutcome,
} from '../api/result.ts'
import type { ResultMeter } from '../gateway-hooks.ts'

export interface RowFormat {
  /** Whether rows are arrays of values instead of objects. */
  readonly values: boolean
  readonly integers: IntegerMode
  /** Set in a gateway, which decodes large results with `decodeInSteps`. */
  readonly meter?: ResultMeter | undefined
}

/**
 * Decodes rows to objects, or to arrays of values. The result does not refer to the encoded bytes.
 * If the statement has changed rows, it is too late to fail, so large integers become bigints.
 */
export function formatRows(
  {
    cells,
    rowCount,
    changes,
  }: { readonly cells: Uint8Array; readonly rowCount: number; readonly changes?: number },
  columns: readonly string[],
  { values, integers }: RowFormat,
): (Row | SqlValue[])[] {
  const rows = decodeRows(cells, rowCount, columns, changes ? afterWrite(integers) : integers)
  for (const row of rows) copyBlobs(row)
  return values ? rows : rows.map((row) => toRow(columns, row))
}

/** Returns the mode for the rows of a write that has run already. It accepts every integer. */
export function afterWrite(integers: IntegerMode): IntegerMode {
  return integers === 'number' ? 'mixed' : integers
}

/**
 * Adds columns, their types, position and node ID to the array, as properties that are not
 * enumerable.
 */
export function toRows<T>(
  rows: T[],
  properties: {
    columns: readonly string[]
    columnTypes: readonly string[] | undefined
    position: LogPosition
    nodeId: number
  },
): Rows<T> {
  // One call of `defineProperties` would take twice as long as these calls, which would cost a
  // tenth of the client's time for a short query.
  Object.defineProperty(rows, 'columns', { value: properties.columns })
  if (properties.columnTypes) {
    Object.defineProperty(rows, 'columnTypes', { value: toColumnTypes(properties.columnTypes) })
  }
  Object.defineProperty(rows, 'position', { value: properties.position })
  return Object.defineProperty(rows, 'nodeId', { value: properties.nodeId }) as Rows<T>
}

export function decodeStatementResult(
  result: StatementResult,
  position: LogPosition,
  format: RowFormat,
): ExecuteResult {
  const { columns, columnTypes, changes } = result
  const decoded = {
    changes,
    lastInsertRowid: decodeRowid(result.lastInsertRowid),
    rows: formatRows(result, columns, format) as Row[],
    columns,
    position,
  }
  return columnTypes ? { ...decoded, columnTypes: toColumnTypes(columnTypes) } : decoded
}

/** This many values or results take less than a millisecond to decode. */
const VALUES_PER_STEP = 2048
const ROWLESS_RESULTS_PER_STEP = 256
const NO_ROWS = { cells: new Uint8Array(0), rowCount: 0 }

/** Whether a gateway has to decode these results with `decodeInSteps`. */
export function needsSteps(results: readonly StatementResult[]): boolean {
  let values = results.length
  for (const { cells } of results) values += cells.length / 4
  return values > VALUES_PER_STEP
}

/**
 * Like `decodeStatementResult` for each result, but in pieces that the meter admits one by one.
 *
 * @throws also the error of the meter
 */
export async function decodeInSteps(
  results: readonly StatementResult[],
  position: LogPosition,
  format: RowFormat,
  meter: ResultMeter,
): Promise<ExecuteResult[]> {
  const decoded: ExecuteResult[] = []
  let heldBytes = 0
  try {
    for (const [i, result] of results.entries()) {
      if (result.columns.length === 0 && i % ROWLESS_RESULTS_PER_STEP > 0) {
        decoded.push(decodeStatementResult(result, position, format))
        continue
      }
      const rows: Row[] = []
      for (const slice of sliceRows(result, result.columns.length, VALUES_PER_STEP)) {
        const quantum = meter.awaitQuantum()
        if (quantum) await quantum
        const bytes = decodedBytes(slice.cells, slice.rowCount)
        meter.hold(bytes, heldBytes + bytes)
        heldBytes += bytes
        rows.push(...(formatRows(slice, result.columns, format) as Row[]))
      }
      decoded.push({ ...decodeStatementResult({ ...result, ...NO_ROWS }, position, format), rows })
    }
    return decoded
  } finally {
    meter.release(heldBytes)
  }
}

export function toColumnTypes(types: readonly string[]): ColumnTypes {
  return types.map((type) => type || null)
}

/** Decodes the only value of the result of `describe`. @throws QuorumliteError MALFORMED */
export function toDescription(
  value: SqlValue | undefined,
  hasTables: boolean = false,
): StatementDescription {
  if (!isUint8Array(value)) throw malformed('the response is missing the statement description')
  const { columns, parameters, readOnly, tables } = decodeDescription(value)
  return {
    columns: columns.map(({ name, type, table, column }) => ({
      name,
      type: type || null,
      table: table || null,
      column: column || null,
    })),
    parameters: inArrayOrder(parameters.map((name) => name || null)),
    readOnly,
    ...(hasTables && { tables: tables === undefined ? null : fromTableList(tables) }),
  }
}

type ParameterNames = StatementDescription['parameters']

const sqliteOrders = new WeakMap<ParameterNames, ParameterNames>()

/** Returns the `parameters` of a description in SQLite's order, which libSQL's protocol uses. */
export function namesInSqliteOrder(names: ParameterNames): ParameterNames {
  return sqliteOrders.get(names) ?? names
}

/** Moves each `$N` to the position of its value, if an array can bind the statement. */
function inArrayOrder(names: ParameterNames): ParameterNames {
  const ordered: (string | null)[] = []
  for (const name of names) {
    const number = numberOfParameter(name ?? '')
    if (number === undefined || number > PARAMETERS_MAX) return names
    ordered[number - 1] ??= name
  }
  const filled = Array.from(ordered, (name) => name ?? null)
  sqliteOrders.set(filled, names)
  return filled
}

/**
 * Converts a recorded result to the outcome that callers get. Large integers always become bigints
 * here, so that decoding an outcome never fails because of a value.
 */
export function toWriteOutcome(result: RecordedResult, position: LogPosition): WriteOutcome {
  switch (result.kind) {
    case 'notExecuted':
      return { kind: 'not-executed' }
    case 'resultNotKept':
      return { kind: 'executed', results: undefined }
    case 'failure':
      return { kind: 'failed', error: failureToError(result.value) }
    case 'ok': {
      const format: RowFormat = { values: false, integers: 'mixed' }
      const { results } = result.value
      return {
        kind: 'executed',
        results: results.map((one) => decodeStatementResult(one, position, format)),
      }
    }
  }
}

function decodeRowid(cell: Uint8Array): number | bigint | undefined {
  const rowid = decodeCell(cell, 'mixed')
  if (rowid === undefined || typeof rowid === 'number' || typeof rowid === 'bigint') return rowid
  throw new QuorumliteError(
    'MALFORMED',
    `invalid rowid in the response: expected an integer, got ${typeof rowid}`,
  )
}

function copyBlobs(row: SqlValue[]): void {
  for (let i = 0; i < row.length; i++) {
    const value = row[i]
    if (isUint8Array(value)) row[i] = value.slice()
  }
}

/** A row by column name. If two columns have the same name, the value of the last one is used. */
export function toRow(columns: readonly string[], values: readonly SqlValue[]): Row {
  const row: Row = {}
  for (let i = 0; i < columns.length; i++) {
    const column = columns[i]!
    if (column === '__proto__') define(row, column, values[i]!)
    else row[column] = values[i]!
  }
  return row
}

/**
 * Adds a column to a row without an assignment, because assigning to `__proto__` would change the
 * object's prototype.
 */
function define(row: Row, column: string, value: SqlValue): void {
  Object.defineProperty(row, column, {
    value,
    enumerable: true,
    writable: true,
    configurable: true,
  })
}
