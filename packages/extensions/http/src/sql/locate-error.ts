import { hintToLoad, QuorumliteError, shortenMessage, splitStatements } from '@quorumlite/wire'
import type { Steps } from '../exchange/exchange.ts'
import type { SqlError } from '../exchange/http-error.ts'
import { sqliteCodeOf } from './error-text.ts'
import { splitInPieces } from './parse-in-steps.ts'
import type { Outcome, Step } from './step-runner.ts'

/**
 * Returns the first error of the steps from `toScriptSteps`. Its message names the line, unless
 * that is the first one, and points to `quorumlite load` if that can run the script.
 */
export function* locateError(
  steps: readonly Step[],
  outcomes: readonly Outcome[],
): Steps<SqlError | undefined> {
  const index = outcomes.findIndex((outcome) => outcome?.error)
  const cause = outcomes[index]?.error
  const script = steps[0]?.script
  if (!(cause instanceof QuorumliteError) || script === undefined) return cause
  if (sqliteCodeOf(cause) === undefined && cause.code !== 'STATEMENT_REFUSED') return cause
  // A step may consist of several statements.
  let [first, end] = [0, 0]
  for (const { parsed } of steps.slice(0, index + 1)) {
    first = end
    end += parsed.kind === 'script' ? splitStatements(parsed.sql).length : 1
    yield
  }
  let [count, from, to] = [0, 1, 1]
  for (const statements of splitInPieces(script)) {
    from = statements[first - count]?.line ?? from
    to = statements[end - 1 - count]?.line ?? to
    if ((count += statements.length) >= end) break
    yield
  }
  const place = to === 1 ? '' : from === to ? ` (line ${to})` : ` (lines ${from} to ${to})`
  const remedy = steps.length > 1 && hintToLoad(cause.message)
  const message = `${shortenMessage(cause.message)}${place}${remedy ? `. ${remedy}` : ''}`
  const { code, hint, details } = cause
  return new QuorumliteError(code, message, { cause, hint, details })
}
