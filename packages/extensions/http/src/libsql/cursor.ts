import { MENTIONS_COUNTER, NO_RESULT } from '@quorumlite/client/internal'
import { endsClient, type SqlError } from '../exchange/http-error.ts'
import { encodeRows, measureRows, type Pieces, type RowSyntax } from '../json/encode-rows.ts'
import { joined } from '../routing/respond.ts'
import type { GatewaySession } from '../sql/gateway-session.ts'
import { prepareTexts } from '../sql/parse-in-steps.ts'
import type { RequestScope, SqlResult } from '../sql/request-scope.ts'
import { isProbe, type Outcome, type Step, StepRunner, toSqlError } from '../sql/step-runner.ts'
import { encodeChanges, encodeColumns, encodeError, ROW_SYNTAX } from './encode.ts'

/**
 * The last line of a cursor in Turso's protocol. It lets a client tell the end of the results from
 * a lost connection.
 */
export const CURSOR_END = '{"type":"replication_index","replication_index":null}\n'
/** A node may send this many chunks of rows ahead of the reader. A chunk has up to 256 KiB. */
const CHUNKS_AHEAD = 2
/** Each HTTP chunk costs both sides a system call, so the chunks of a stream are longer than others. */
const STREAMED_CHARS = 64 * 1024
const LINE_SYNTAX: RowSyntax = {
  ...ROW_SYNTAX,
  open: '{"type":"row","row":[',
  close: ']}\n',
  separator: '',
}

/**
 * Runs a batch for Hrana's `/v3/cursor`, whose response is lines of JSON. The first line has the
 * baton, which depends on the session's state after the batch. So all steps that can change that
 * state run first. The queries after them are streamed, in bounded memory.
 */
export class Cursor {
  readonly #steps: readonly Step[]
  readonly #session: GatewaySession
  readonly #scope: RequestScope
  readonly #runner: StepRunner
  /** The error that has ended the batch early. */
  #error: SqlError | undefined
  #failure: Outcome

  constructor(steps: readonly Step[], session: GatewaySession, scope: RequestScope) {
    this.#steps = steps
    this.#session = session
    this.#scope = scope
    this.#runner = new StepRunner(steps, session, scope)
  }

  /**
   * Runs the steps that are not streamed.
   *
   * @throws QuorumliteError if the token is no longer valid
   */
  async start(): Promise<void> {
    // A query of last_insert_rowid() or changes() needs the session, so it is not streamed.
    const last = this.#steps.findLastIndex(
      ({ parsed, refusal }) =>
        parsed.kind !== 'read' || refusal || MENTIONS_COUNTER.test(parsed.sql),
    )
    try {
      await this.#runner.run(last + 1)
      if (!this.#session.isAutocommit) await this.#runner.run()
    } catch (error) {
      this.#error = this.#toReported(error)
    }
  }

  /** The error of the first step, if `start` has run that step. */
  get firstError(): SqlError | undefined {
    return this.#runner.outcomes[0]?.error
  }

  /**
   * Yields the lines for the steps that have run, and then streams the remaining queries.
   *
   * @throws QuorumliteError if the token is no longer valid
   */
  async *lines(): AsyncGenerator<string, void> {
    const { outcomes } = this.#runner
    const { exchange } = this.#scope
    yield* joined(encodeOutcomes(outcomes))
    if (this.#error) return yield `{"type":"error","error":${encodeError(this.#error)}}\n`
    for (let index = outcomes.length; index < this.#steps.length; index++) {
      if (exchange.isDue) await exchange.nextQuantum()
      const step = this.#steps[index]!
      if (!this.#runner.holds(step.condition)) outcomes.push(undefined)
      else if (!isProbe(step)) outcomes.push(yield* this.#stream(step, index))
      else {
        outcomes.push({ result: { ...NO_RESULT, columns: ['1'] } })
        yield* encodeOutcome(index, outcomes[index])
      }
    }
    yield CURSOR_END
  }

  async *#stream(step: Step, index: number): AsyncGenerator<string, Outcome> {
    const { exchange, signal } = this.#scope
    let heldBytes = 0
    const holdOnly = (bytes: number): void => {
      exchange.release(heldBytes)
      heldBytes = 0
      // The SQL text is charged too, because the driver keeps a copy of it.
      exchange.hold(bytes + step.parsed.sql.length)
      heldBytes = bytes + step.parsed.sql.length
    }
    try {
      holdOnly(0)
      await exchange.run(prepareTexts([step.parsed], exchange))
      const options = { signal, window: CHUNKS_AHEAD }
      await using rows = await this.#session.stream(step.parsed.sql, step.params, options)
      yield encodeBegin(index, await rows.head())
      for await (const batch of rows.batches()) {
        holdOnly(measureRows(batch).memoryBytes)
        if (exchange.isDue) await exchange.nextQuantum()
        if (step.wantsRows) yield* joined(encodeRows(batch, LINE_SYNTAX), STREAMED_CHARS)
      }
      yield encodeEnd(NO_RESULT)
      return { result: NO_RESULT }
    } catch (cause) {
      const error = this.#toReported(cause)
      yield* encodeOutcome(index, { error })
      // Later conditions only ask whether a step has failed, so all failed steps share one outcome.
      return (this.#failure ??= { error })
    } finally {
      exchange.release(heldBytes)
    }
  }

  #toReported(error: unknown): SqlError {
    if (endsClient(error) && !this.#scope.hasWritten) throw error
    return toSqlError(error)
  }
}

function* encodeOutcomes(outcomes: readonly Outcome[]): Pieces {
  for (const [step, outcome] of outcomes.entries()) yield* encodeOutcome(step, outcome)
}

function* encodeOutcome(step: number, outcome: Outcome): Pieces {
  if (!outcome) return
  const { result, error } = outcome
  if (error) return yield `{"type":"step_error","step":${step},"error":${encodeError(error)}}\n`
  yield encodeBegin(step, result)
  if (result.rows.length > 0) yield* encodeRows(result.rows, LINE_SYNTAX)
  yield encodeEnd(result)
}

function encodeBegin(step: number, head: Pick<SqlResult, 'columns' | 'columnTypes'>): string {
  return `{"type":"step_begin","step":${step},"cols":${encodeColumns(head.columns, head.columnTypes)}}\n`
}

function encodeEnd(result: SqlResult): string {
  return `{"type":"step_end",${encodeChanges(result)}}\n`
}
