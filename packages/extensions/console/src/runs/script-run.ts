import { GatewayError } from '../api/gateway-error.ts'
import type { LiveRows } from '../api/live-query.ts'
import { type SqlClient, StatementError } from '../api/sql-client.ts'
import { createCsvWriter } from '../sql/csv.ts'
import { hasUnusedOff, isRead, type ScriptStatement, verbOf } from '../sql/script.ts'
import { planScript, type ScriptPlan } from '../sql/script-plan.ts'
import type { Value } from '../values.ts'

const ROWS_MAX = 10_000
/** No more rows of a result are kept once its texts and blobs have this size. */
const BYTES_MAX = 64 << 20

const UNUSED_OFF = {
  code: 'STATEMENT_REFUSED',
  message:
    'PRAGMA foreign_keys = OFF would have no effect, because it applies only to this run and is not followed by a write.',
  hint: 'No statements were executed. Run the pragma together with the statements that depend on it.',
}

export interface Result {
  readonly statement: ScriptStatement
  readonly columns: readonly { readonly name: string }[]
  readonly rows: Value[][]
  /** Whether the statement returned more rows than `rows` holds. */
  isCut: boolean
  changes: number
}

export interface ScriptRun {
  readonly client: SqlClient
  readonly statements: readonly ScriptStatement[]
  /** The results of the statements that have succeeded. */
  readonly results: readonly Result[]
  readonly error: Error | undefined
  /** The statement that has failed. */
  readonly failed: ScriptStatement | undefined
  readonly isRolledBack: boolean
  /** The first statement that was undone because it shared a transaction with a temporary object. */
  readonly undoneFrom: number | undefined
  readonly isStopped: boolean
  readonly durationMs: number
}

/**
 * Runs statements until one fails, and keeps the first rows of each. It never rejects: an error is
 * part of the result.
 */
export async function runScript(
  client: SqlClient,
  statements: readonly ScriptStatement[],
  mayWrite: boolean,
  signal: AbortSignal,
): Promise<ScriptRun> {
  const beganMs = performance.now()
  const results: Result[] = []
  let current: Result | undefined
  let bytes = 0
  let error: Error | undefined
  let isRolledBack = false
  let plan: ScriptPlan | undefined
  // The request may be ended at the row limit only if all statements are reads. A write must run to
  // its end, and so must a script that may have opened a transaction.
  const mayStopEarly = statements.every(isRead)
  try {
    // The console has to refuse this pragma itself. The gateway cannot, because a cursor request
    // does not say that its stream ends with it.
    if (hasUnusedOff(statements)) throw new GatewayError(UNUSED_OFF)
    plan = planScript(statements, mayWrite)
    for await (const event of client.script(plan.steps, signal, !mayStopEarly)) {
      if (event.kind === 'rolled back') isRolledBack = true
      else if (event.kind === 'begin') {
        const columns = event.columns.map((name) => ({ name }))
        const statement = statements[plan.steps[event.index]!.index ?? -1]
        current = statement && {
          statement,
          columns,
          rows: [],
          isCut: false,
          changes: 0,
        }
        bytes = 0
      } else if (!current) continue
      else if (event.kind === 'end') results.push({ ...current, changes: event.changes })
      else if (current.rows.length < ROWS_MAX && bytes < BYTES_MAX) {
        current.rows.push(event.values)
        for (const value of event.values)
          bytes += (value as { length?: number } | null)?.length ?? 8
      } else {
        current.isCut = true
        if (!mayStopEarly || current.statement !== statements.at(-1)) continue
        results.push(current)
        break
      }
    }
  } catch (cause) {
    if (!signal.aborted) error = cause as Error
  }
  const step = error instanceof StatementError ? plan?.steps[error.index] : undefined
  const failed = statements[step?.index ?? -1]
  const wrapped = plan?.wrapped
  // A step without an index belongs to the added transaction.
  const isUndone =
    step &&
    wrapped &&
    (step.index === undefined || (step.index >= wrapped.first && step.index <= wrapped.last))
  return {
    client,
    statements,
    results,
    error,
    failed,
    isRolledBack: !isUndone && (isRolledBack || (!error && !signal.aborted && !!plan?.rollsBack)),
    undoneFrom: isUndone ? wrapped.first : undefined,
    isStopped: signal.aborted,
    durationMs: performance.now() - beganMs,
  }
}

/** Returns the statement that can run as a live query, if the script is a single query. */
export function liveStatementOf(
  statements: readonly ScriptStatement[],
): ScriptStatement | undefined {
  const [only, other] = statements
  return only && !other && isRead(only) && verbOf(only) !== 'explain' ? only : undefined
}

/** Returns the run of a single query, with its rows replaced by newer ones from the live query. */
export function withLiveRows(run: ScriptRun, { columns, rows }: LiveRows): ScriptRun {
  const result = {
    ...run.results[0]!,
    columns: columns.map((name) => ({ name })),
    rows: rows.slice(0, ROWS_MAX),
    isCut: rows.length > ROWS_MAX,
  }
  return { ...run, results: [result] }
}

export function toCsv({ columns, rows }: Result, isForSpreadsheet: boolean): Blob {
  const lines = [columns.map(({ name }) => name), ...rows]
  const csv = createCsvWriter(isForSpreadsheet)
  return new Blob(
    lines.map((line) => csv.line(line)),
    { type: 'text/csv' },
  )
}

/** Runs a query again, for all of its rows. */
export async function queryAsCsv(
  client: SqlClient,
  statement: ScriptStatement,
  isForSpreadsheet: boolean,
): Promise<Blob> {
  const csv = createCsvWriter(isForSpreadsheet)
  const parts: Blob[] = []
  const lines: string[] = []
  for await (const event of client.script([statement], new AbortController().signal)) {
    if (event.kind === 'begin') lines.push(csv.line(event.columns))
    if (event.kind === 'row') lines.push(csv.line(event.values))
    // The lines are moved into blobs, because a browser can keep blobs on disk, but not strings.
    if (lines.length === ROWS_MAX) parts.push(new Blob([lines.splice(0).join('')]))
  }
  return new Blob([...parts, lines.join('')], { type: 'text/csv' })
}
