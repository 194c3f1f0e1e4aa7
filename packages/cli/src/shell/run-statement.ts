import { MENTIONS_COUNTER, type ParsedSql, type RunResult } from '@quorumlite/client/internal'
import { QuorumliteError, type SqlValue } from '@quorumlite/wire'
import { integersFor } from '../rendering/output-modes.ts'
import type { Session } from './session.ts'
import type { ShellOutput } from './shell-output.ts'

export interface RunOptions {
  readonly session: Session
  readonly output: ShellOutput
  readonly signal: AbortSignal
  /** Prints a line with the effect of the statement and the node that answered. */
  readonly printsSummary: boolean
}

interface Summary {
  /** For example `3 rows`. */
  readonly effect: string
  /** The node that answered, and the log index that it has read or written. */
  readonly source: string
}

/** Executes a statement and prints its result. @throws QuorumliteError */
export async function runStatement(parsed: ParsedSql, options: RunOptions): Promise<void> {
  const { session, output, printsSummary } = options
  const startedMs = performance.now()
  const { effect, source } = await run(parsed, options)
  const time = session.timer ? `${Math.round(performance.now() - startedMs)} ms` : ''
  const parts = printsSummary ? [effect, time, source] : [time]
  const summary = parts.filter((part) => part !== '').join(', ')
  if (summary !== '') await output.line(`-- ${summary}`)
}

async function run(parsed: ParsedSql, options: RunOptions): Promise<Summary> {
  const { session, output } = options
  const { sql } = session
  // A stream does not get the session's values of last_insert_rowid() and changes().
  const isStreamed = parsed.kind === 'read' && !MENTIONS_COUNTER.test(parsed.sql)
  if (isStreamed && session.transactionState === 'none') return read(parsed.sql, options)
  const wasOpen = sql.transaction !== undefined
  const result = await runInSession(parsed, options)
  await output.rows(session.mode, result.columns, [result.rows])
  if (parsed.kind === 'rollback') return { effect: 'ROLLBACK', source: '' }
  if (wasOpen && sql.transaction)
    return { effect: describeEffect(parsed, result), source: 'in the transaction' }
  if (wasOpen) return { effect: 'COMMIT', source: '' }
  if (sql.transaction) return { effect: `BEGIN: ${describeBegin(parsed, session)}`, source: '' }
  if (parsed.kind === 'setting') return { effect: `${parsed.name} set`, source: 'in this shell' }
  const node = session.leaderId === undefined ? '' : `node ${session.leaderId} `
  const source = result.position ? `${node}at index ${result.position.index}` : ''
  return { effect: describeEffect(parsed, result), source }
}

/**
 * A person sees each error before the next statement, and a script ends at its first one. So BEGIN
 * ends a lost transaction here, where a program would have to send ROLLBACK.
 */
async function runInSession(
  parsed: ParsedSql,
  { session, signal }: RunOptions,
): Promise<RunResult<SqlValue[]>> {
  const { sql, consistency, attach } = session
  if (sql.failure && parsed.kind === 'begin') sql.close()
  const { failure } = sql
  try {
    return await sql.run({ parsed }, { signal, readOptions: { consistency, attach } })
  } catch (error) {
    if (error !== failure || !sql.failure || !(error instanceof QuorumliteError)) throw error
    throw new QuorumliteError(error.code, `the statement was not executed: ${error.message}`, {
      cause: error,
      hint: 'Enter ROLLBACK to continue without the transaction, or BEGIN to start another one.',
    })
  }
}

/** Prints the rows of a read outside a transaction while they arrive. */
async function read(text: string, options: RunOptions): Promise<Summary> {
  const { session, output, signal } = options
  const { consistency, attach } = session
  const integers = integersFor(session.mode)
  await using stream = await session.sql.stream(text, [], { consistency, attach, integers, signal })
  const { columns, nodeId, position } = await stream.head()
  const count = await output.rows(session.mode, columns, stream.batches(), integers)
  return {
    effect: counted(count, 'row'),
    source: `node ${nodeId} at index ${position.index} (${consistency})`,
  }
}

function describeBegin(parsed: ParsedSql, { sql }: Session): string {
  if (!sql.holdsWriteLock) return 'reads from one snapshot until COMMIT or ROLLBACK'
  if (parsed.kind !== 'begin') return 'other writers wait until RELEASE, COMMIT or ROLLBACK'
  if (parsed.mode === 'concurrent') return 'other writers are not blocked and may cause a conflict'
  return 'other writers wait until COMMIT or ROLLBACK'
}

function describeEffect(
  { kind }: ParsedSql,
  { changes, columns, rows }: RunResult<unknown>,
): string {
  if (kind === 'read') return counted(rows.length, 'row')
  const changed = `${counted(changes, 'row')} changed`
  return columns.length > 0 ? `${counted(rows.length, 'row')}, ${changed}` : changed
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}
