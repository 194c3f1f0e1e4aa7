import { QuorumliteError } from '@quorumlite/wire'
import type { ExecuteResult } from '../api/result.ts'
import { WriteError } from '../api/write-error.ts'
import {
  afterWrite,
  decodeInSteps,
  decodeStatementResult,
  needsSteps,
  type RowFormat,
} from '../encoding/decode-result.ts'
import type { ExecutedWrite } from './exactly-once-requests.ts'

/**
 * Decodes the results of a committed write. If that fails, the error states that the write was
 * executed.
 */
export function decodeWriteResults(
  { results, position }: ExecutedWrite,
  count: number,
  given: RowFormat,
): ExecuteResult[] | Promise<ExecuteResult[]> {
  const format = { values: given.values, integers: afterWrite(given.integers), meter: given.meter }
  try {
    if (results.length !== count) {
      const message = `wrong number of statement results: expected ${count}, got ${results.length}`
      throw new QuorumliteError('MALFORMED', message)
    }
    const { meter } = format
    if (meter && needsSteps(results))
      return decodeInSteps(results, position, format, meter).catch(throwExecuted)
    return results.map((result) => decodeStatementResult(result, position, format))
  } catch (error) {
    return throwExecuted(error)
  }
}

function throwExecuted(cause: unknown): never {
  const { message } = cause as Error
  const text = `the write was committed, but its result could not be returned: ${message}`
  // For example, there was no memory for the rows.
  if (!(cause instanceof QuorumliteError))
    throw new WriteError('RESULT_NOT_KEPT', 'executed', text, { cause })
  const { code, hint } = cause
  // These are the refusals of a gateway's meter.
  if (code === 'RESULT_TOO_LARGE' || code === 'TOO_MANY_REQUESTS')
    throw new WriteError('RESULT_NOT_KEPT', 'executed', text, { cause })
  throw new WriteError(code, 'executed', text, { cause, hint })
}
