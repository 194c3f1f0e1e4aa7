import {
  encodeParameters,
  INLINE_PARAMETERS_BYTES_MAX,
  NO_PARAMETERS,
  QuorumliteError,
  RESULT_BYTES_MAX,
  SQL_TEXT_BYTES_MAX,
  type SqlParameters,
  type Statement,
  limitExceeded,
} from '@quorumlite/wire'
import type { StatementInput } from '../api/statement.ts'
import { checkCounters } from '../scripts/check-counters.ts'

/** As `encodeStatement`, for a query. Its parameters are never uploaded, so that their size is limited. */
export function encodeQuery(
  input: StatementInput,
  params?: SqlParameters,
  columnTypes?: boolean,
): Statement {
  const statement = encodeStatement(input, params, columnTypes)
  checkCounters([statement])
  const bytes = statement.parameters.cells.length
  if (bytes > INLINE_PARAMETERS_BYTES_MAX) {
    throw limitExceeded(
      'INVALID_ARGUMENT',
      'queryParameterBytesMax',
      `the parameters of the query take ${bytes} bytes, more than ${INLINE_PARAMETERS_BYTES_MAX}`,
      { hint: 'Write them to a table first, and read them from there.' },
    )
  }
  return statement
}

/**
 * Encodes the parameters as value cells, which SQLite reads on the leader.
 *
 * @throws QuorumliteError PARAMETER_TYPE, INTEGER_OUT_OF_RANGE, INVALID_ARGUMENT
 */
export function encodeStatement(
  input: StatementInput,
  params?: SqlParameters,
  columnTypes?: boolean,
): Statement {
  if (typeof input !== 'string' && (typeof input !== 'object' || input === null)) {
    throw new QuorumliteError('INVALID_ARGUMENT', `a statement is a string, not ${typeof input}`)
  }
  const { sql, params: ownParams } = typeof input === 'string' ? { sql: input } : input
  const given = params === undefined ? ownParams : params
  if (typeof sql !== 'string') {
    throw new QuorumliteError('INVALID_ARGUMENT', `a statement is a string, not ${typeof sql}`)
  }
  if (Buffer.byteLength(sql) > SQL_TEXT_BYTES_MAX) {
    const message = `a statement has more than ${SQL_TEXT_BYTES_MAX} bytes of text`
    throw limitExceeded('INVALID_ARGUMENT', 'sqlTextBytesMax', message)
  }
  const parameters = given === undefined ? NO_PARAMETERS : encodeParameters(given)
  return columnTypes === true ? { sql, parameters, columnTypes } : { sql, parameters }
}

/** For a step or the first statement of a write. The node checks the limit, because it can still roll back. */
export function withRowsLimit(
  { sql, parameters, columnTypes = false, describe = false }: Statement,
  bytesMax: number,
): Statement {
  const rowsBytesMax = Math.floor(Math.min(bytesMax, RESULT_BYTES_MAX))
  // A spread would give each object a shape of its own, which took a sixth of the driver's time.
  return { sql, parameters, columnTypes, describe, rowsBytesMax }
}
