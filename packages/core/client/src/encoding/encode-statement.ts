import {
  encodeParameters,
  INLINE_PARAMETERS_BYTES_MAX,
  NO_PARAMETERS,
  numbersToBind,
  QuorumliteError,
  RESULT_BYTES_MAX,
  SQL_TEXT_BYTES_MAX,
  type SqlParameters,
  type Statement,
  limitExceeded,
} from '@quorumlite/wire'
import { STATEMENT_OBJECT } from '../api/calls.ts'
import type { StatementInput } from '../api/sql-template.ts'
import { checkCounters } from '../sql-text/check-counters.ts'

/**
 * Like `encodeStatement`, but for a query. The parameters of a query are never uploaded separately,
 * so they must fit into its request.
 */
export function encodeQuery(
  input: StatementInput,
  params?: SqlParameters,
  columnTypes?: boolean,
): Statement {
  const statement = encodeStatement(input, params, columnTypes, checkQueryBytes)
  checkCounters([statement])
  return statement
}

function checkQueryBytes(bytes: number): void {
  if (bytes <= INLINE_PARAMETERS_BYTES_MAX) return
  throw limitExceeded(
    'INVALID_ARGUMENT',
    'queryParameterBytesMax',
    `the query parameters total ${bytes} bytes, exceeding the maximum of ${INLINE_PARAMETERS_BYTES_MAX}`,
    { hint: 'Insert the values into a table first, and have the query read them from that table.' },
  )
}

/**
 * Encodes the parameters as value cells, which SQLite reads on the leader.
 *
 * @throws QuorumliteError INVALID_PARAMETER, INTEGER_OUT_OF_RANGE, INVALID_ARGUMENT
 */
export function encodeStatement(
  input: StatementInput,
  params?: SqlParameters,
  columnTypes?: boolean,
  checkBytes?: (bytes: number) => void,
): Statement {
  if (typeof input !== 'string' && (typeof input !== 'object' || input === null)) {
    throw new QuorumliteError(
      'INVALID_ARGUMENT',
      `invalid SQL statement: expected a string, got ${typeof input}`,
    )
  }
  const sql = typeof input === 'string' ? input : input.sql
  if (typeof sql !== 'string') {
    throw new QuorumliteError(
      'INVALID_ARGUMENT',
      `invalid SQL statement: expected a string, got ${typeof sql}`,
    )
  }
  const given = parametersOf(input, params)
  if (Buffer.byteLength(sql) > SQL_TEXT_BYTES_MAX) {
    const message = `the SQL text exceeds ${SQL_TEXT_BYTES_MAX} bytes`
    throw limitExceeded('INVALID_ARGUMENT', 'sqlTextBytesMax', message)
  }
  const parameters =
    given === undefined
      ? NO_PARAMETERS
      : encodeParameters(given, checkBytes, numbersToBind(sql, given))
  return columnTypes === true ? { sql, parameters, columnTypes } : { sql, parameters }
}

/**
 * Checks a statement object, and returns either its parameters or those of the call.
 *
 * @throws QuorumliteError INVALID_PARAMETER if both have some; OptionError
 */
export function parametersOf(
  input: StatementInput,
  params: SqlParameters | undefined,
): SqlParameters | undefined {
  if (typeof input === 'string') return params
  STATEMENT_OBJECT.check('a statement object', input)
  const own = input.params
  if (params === undefined) return own
  if (!own || own === params || Object.keys(own).length === 0) return params
  const message = 'the statement has its own parameters, so the call cannot have others'
  const hint = 'To pass options, use `undefined` as the second argument.'
  throw new QuorumliteError('INVALID_PARAMETER', message, { hint })
}

/**
 * Adds the size limit for returned rows to a statement of a transaction, or to the first statement
 * of a write. The node checks the limit, because it can still roll back.
 */
export function withRowsLimit(
  { sql, parameters, columnTypes = false, describe = false }: Statement,
  bytesMax: number,
): Statement {
  const rowsBytesMax = Math.floor(Math.min(bytesMax, RESULT_BYTES_MAX))
  // The fields are listed because a spread would give each object its own hidden class in V8, which
  // costs a sixth of the driver's time.
  return { sql, parameters, columnTypes, describe, rowsBytesMax }
}
