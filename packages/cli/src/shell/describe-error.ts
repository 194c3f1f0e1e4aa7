import { WriteError } from '@quorumlite/client'
import { hintToLoad, libsqlHint, QuorumliteError, shortenMessage } from '@quorumlite/wire'
import { ImportRefusal } from './import-command.ts'

/** The hints of these codes only repeat the message. */
const CODES_WITHOUT_HINT: ReadonlySet<string> = new Set([
  'SQL_ERROR',
  'ABORTED',
  'CLOSED',
  'INVALID_ARGUMENT',
])

/**
 * Formats an error for the shell: its message, its position in the statement, the outcome of a
 * write, and a hint. In a script, `place` names the line.
 */
export function describeError(error: unknown, statement?: string, place?: string): string {
  if (!(error instanceof QuorumliteError)) {
    return `error: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`
  }
  const { code, message, hint, details } = error
  const text = error instanceof ImportRefusal ? message : shortenMessage(message)
  const lines = [`error: ${text} (${code})${place ? ` ${place}` : ''}`]
  if (statement !== undefined && details.sqlOffset !== undefined) {
    lines.push(...pointAt(statement, details.sqlOffset))
  }
  if (error instanceof WriteError) lines.push(`  ${OUTCOMES[error.outcome]}`)
  if (!CODES_WITHOUT_HINT.has(code)) lines.push(`  ${hint}`)
  const remedy = libsqlHint(message) ?? (place && statement && hintToLoad(message))
  if (remedy) lines.push(`  ${remedy}`)
  return lines.join('\n')
}

const OUTCOMES = {
  executed: 'The statement was executed.',
  'not-executed': 'The statement was not executed, and never will be.',
  unknown: 'It is not known whether the statement was executed. Check before you run it again.',
} as const

/** The line of the statement that contains this byte, and a mark below it. */
function pointAt(statement: string, byteOffset: number): string[] {
  const before = Buffer.from(statement).subarray(0, byteOffset).toString()
  const lineStart = before.lastIndexOf('\n') + 1
  const lineEnd = statement.indexOf('\n', before.length)
  const line = statement.slice(lineStart, lineEnd < 0 ? undefined : lineEnd)
  const column = before.length - lineStart
  // If the line is long, only the part around the mark is shown.
  const from = Math.max(0, column - 40)
  const shown = line.slice(from, from + 78).replaceAll('\t', ' ')
  return [`  ${shown}`, `  ${' '.repeat(column - from)}^`]
}
