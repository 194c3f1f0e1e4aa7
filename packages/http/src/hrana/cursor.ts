import type { Database } from '@quorumlite/client'
import { endsClient } from '../authenticate.ts'
import { NO_RESULT, type RequestScope, type SqlResult } from '../sql/request-scope.ts'
import { ROW_OPTIONS, type SqlError, type SqlSession } from '../sql/sql-session.ts'
import { isProbe, type Outcome, type Step, StepRunner, toSqlError } from '../sql/step-runner.ts'
import { encodeChanges, encodeColumns, encodeError, encodeRow } from './encode.ts'

/** Turso's protocol ends a cursor with it, so that a client can tell the end from a lost connection. */
const END = '{"type":"replication_index","replication_index":null}\n'

/**
 * A batch whose results are lines of JSON. The first line has the baton, which depends on the state
 * after the batch. So all steps that can change that state run first. The queries after them are
 * streamed, in bounded memory.
 */
export class Cursor {
  readonly #steps: readonly Step[]
  readonly #session: SqlSession
  readonly #scope: RequestScope
  readonly #runner: StepRunner
  /** Has ended the batch early. */
  #error: SqlError | undefined

  constructor(steps: readonly Step[], session: SqlSession, scope: RequestScope) {
    this.#steps = steps
    this.#session = session
    this.#scope = scope
    this.#runner = new StepRunner(steps, session, scope)
  }

  /** Runs the steps that are not streamed. @throws QuorumliteError if the token has ended */
  async start(): Promise<void> {
    const last = this.#steps.findLastIndex(
      ({ parsed, refusal }) => parsed.kind !== 'read' || refusal,
    )
    try {
      await this.#runner.run(last + 1)
      if (!this.#session.isAutocommit) await this.#runner.run()
    } catch (error) {
      this.#error = this.#toReported(error)
    }
  }

  /** @throws as `start` */
  async *lines(): AsyncGenerator<string, void> {
    const { outcomes } = this.#runner
    for (const [step, outcome] of outcomes.entries()) yield encodeOutcome(step, outcome)
    if (this.#error) return yield `{"type":"error","error":${encodeError(this.#error)}}\n`
    const database = await this.#session.openDatabase()
    for (let index = outcomes.length; index < this.#steps.length; index++) {
      const step = this.#steps[index]!
      if (!this.#runner.holds(step.condition)) outcomes.push(undefined)
      else if (!isProbe(step)) outcomes.push(yield* this.#stream(database, step, index))
      else {
        outcomes.push({ result: { ...NO_RESULT, columns: ['1'] } })
        yield encodeOutcome(index, outcomes[index])
      }
    }
    yield END
  }

  async *#stream(database: Database, step: Step, index: number): AsyncGenerator<string, Outcome> {
    try {
      const options = { ...ROW_OPTIONS, signal: this.#scope.signal }
      await using rows = database.stream(step.parsed.sql, step.params, options)
      yield encodeBegin(index, await rows.head())
      for await (const batch of rows.batches()) if (step.wantsRows) yield encodeRows(batch)
      yield encodeEnd(NO_RESULT)
      return { result: NO_RESULT }
    } catch (cause) {
      const error = this.#toReported(cause)
      yield encodeOutcome(index, { error })
      return { error }
    }
  }

  #toReported(error: unknown): SqlError {
    if (endsClient(error) && !this.#scope.hasWritten) throw error
    return toSqlError(error)
  }
}

function encodeOutcome(step: number, outcome: Outcome): string {
  if (!outcome) return ''
  const { result, error } = outcome
  if (error) return `{"type":"step_error","step":${step},"error":${encodeError(error)}}\n`
  return encodeBegin(step, result) + encodeRows(result.rows) + encodeEnd(result)
}

function encodeBegin(step: number, head: Pick<SqlResult, 'columns' | 'columnTypes'>): string {
  return `{"type":"step_begin","step":${step},"cols":${encodeColumns(head.columns, head.columnTypes)}}\n`
}

function encodeRows(rows: SqlResult['rows']): string {
  return rows.map((row) => `{"type":"row","row":${encodeRow(row)}}\n`).join('')
}

function encodeEnd(result: SqlResult): string {
  return `{"type":"step_end",${encodeChanges(result)}}\n`
}
