import { namesInSqliteOrder, type ParsedSql } from '@quorumlite/client/internal'
import { firstWord } from '@quorumlite/wire'
import { gone, type Steps } from '../exchange/exchange.ts'
import { badRequest, endsClient, HttpError, type SqlError } from '../exchange/http-error.ts'
import type { Pieces } from '../json/encode-rows.ts'
import { locateError } from '../sql/locate-error.ts'
import type { RequestScope, SqlResult } from '../sql/request-scope.ts'
import { type Outcome, type Step, StepRunner, toSqlError } from '../sql/step-runner.ts'
import { encodeColumns, encodeError, encodeResult } from './encode.ts'
import type { StreamRequest } from './messages.ts'
import { refusalOf, type Stream } from './stream.ts'

/**
 * A request of a pipeline, after its SQL is parsed and its references to stored SQL are resolved.
 */
type Planned =
  | { readonly type: 'execute' | 'batch' | 'sequence'; readonly steps: Step[] }
  | { readonly type: 'describe'; readonly parsed: ParsedSql }
  | { readonly type: 'store_sql' | 'close_sql' | 'close' | 'get_autocommit' }
  | { readonly type: 'error'; readonly error: SqlError }

/**
 * The answer to a request that has succeeded. If `fields` is a string, it is the JSON text that follows `type` in
 * the response.
 */
export interface Success {
  readonly type: string
  readonly fields: string | SqlResult | readonly Outcome[]
}

export type Answer = Success | { readonly error: SqlError }

/**
 * The requests in one body of Hrana's `/pipeline`. They run in order, and one that fails does not
 * stop the others.
 */
export class Pipeline {
  readonly closesStream: boolean
  /** All statements, in order. */
  readonly steps: Step[] = []
  readonly #stream: Stream
  readonly #requests: Planned[] = []
  readonly #answers: Answer[] = [];

  /**
   * Stores and resolves the SQL texts of all requests before any of them runs.
   *
   * @throws HttpError 400, and the errors of `Exchange.hold`
   */
  static *plan(
    requests: readonly StreamRequest[],
    stream: Stream,
    scope: RequestScope,
  ): Steps<Pipeline> {
    const close = requests.findIndex(({ type }) => type === 'close')
    if (close >= 0 && close < requests.length - 1)
      throw badRequest('close must be the last request in a pipeline')
    scope.countStatements(requests.length)
    const pipeline = new Pipeline(stream, close >= 0)
    for (const request of requests) {
      let planned: Planned
      try {
        planned = yield* pipeline.#plan(request, scope)
      } catch (error) {
        // Nothing has run yet, so a lack of memory fails the whole HTTP request, not only this
        // entry.
        if (!(error instanceof HttpError) || error.status !== 400) throw error
        planned = { type: 'error', error: scope.keepError(error) }
      }
      pipeline.#requests.push(planned)
      if ('steps' in planned) for (const step of planned.steps) pipeline.steps.push(step)
      yield
    }
    return pipeline
  }

  private constructor(stream: Stream, closesStream: boolean) {
    this.#stream = stream
    this.closesStream = closesStream
  }

  /** @throws QuorumliteError if the token is no longer valid, or the client has gone */
  async run(scope: RequestScope): Promise<void> {
    const { exchange, signal } = scope
    for (const request of this.#requests) {
      if (exchange.isDue) await exchange.nextQuantum()
      if (signal.aborted) throw gone()
      try {
        this.#answers.push({ type: request.type, fields: await this.#run(request, scope) })
      } catch (error) {
        if (endsClient(error) && !scope.hasWritten) throw error
        this.#answers.push({ error: scope.keepError(toSqlError(error)) })
      }
    }
    if (!this.closesStream) return
    const { session } = this.#stream
    // The `libsql` packages close their stream after a write, and keep its state for the next one.
    const isContinued = this.#requests.at(-2)?.type === 'get_autocommit'
    await session.end(isContinued).catch((error: unknown) => {
      if (!scope.hasWritten) throw error
      // Clients ignore the answer to `close`, so the error replaces that of an unused pragma.
      const isUnused = session.memory.hasUnusedOff
      const last = this.#requests.findLastIndex((request) => !isUnused || 'steps' in request)
      this.#answers[last] = { error: scope.keepError(toSqlError(error)) }
    })
  }

  /** The answer to the first request, after `run`. Hrana 1 and WebSockets send one at a time. */
  get firstAnswer(): Answer {
    return this.#answers[0]!
  }

  /** The error of the first statement, after `run`. */
  get firstError(): SqlError | undefined {
    for (const answer of this.#answers) {
      if ('error' in answer) return answer.error
      const { fields } = answer
      if (typeof fields !== 'string') return 'rows' in fields ? undefined : fields[0]?.error
    }
    return undefined
  }

  /** Encodes the response, after `run`. `head` is the JSON text of the fields before `results`. */
  *encode(head: string): Pieces {
    yield `{${head},"results":[`
    for (const [i, answer] of this.#answers.entries()) {
      const comma = i > 0 ? ',' : ''
      if ('error' in answer) {
        yield `${comma}{"type":"error","error":${encodeError(answer.error)}}`
        continue
      }
      yield* encodeResponse(answer, `${comma}{"type":"ok","response":`, '}')
    }
    yield ']}'
  }

  *#plan(request: StreamRequest, scope: RequestScope): Steps<Planned> {
    const stream = this.#stream
    switch (request.type) {
      case 'execute':
        return { type: 'execute', steps: [yield* stream.toStep(request.stmt, scope)] }
      case 'batch':
        return { type: 'batch', steps: yield* stream.toSteps(request.batch, scope) }
      case 'sequence':
        return { type: 'sequence', steps: yield* stream.toScript(request, scope) }
      case 'describe': {
        // The `libsql` package asks to describe a whole script, but then sends only its first
        // statement.
        const parsed = yield* stream.resolve(request)
        if (parsed.kind !== 'script') return { type: 'describe', parsed }
        scope.exchange.hold(parsed.sql.length)
        return { type: 'describe', parsed: (yield* scope.parseScript(parsed.sql))[0]! }
      }
      case 'store_sql':
        yield* stream.stored.store(request.sql_id, request.sql)
        return { type: 'store_sql' }
      case 'close_sql':
        stream.stored.forget(request.sql_id)
        return request
      default:
        return { type: request.type }
    }
  }

  async #run(request: Planned, scope: RequestScope): Promise<string | SqlResult | Outcome[]> {
    const { session } = this.#stream
    if (request.type === 'error') throw request.error
    if (request.type === 'get_autocommit') return `,"is_autocommit":${session.isAutocommit}`
    if (request.type === 'describe')
      return `,"result":${await this.#describe(request.parsed, scope)}`
    if (!('steps' in request)) return ''
    const runner = new StepRunner(request.steps, session, scope)
    await runner.run()
    const { outcomes } = runner
    if (request.type === 'batch') return outcomes
    if (outcomes.some((outcome) => outcome?.error))
      throw (await scope.exchange.run(locateError(request.steps, outcomes)))!
    return request.type === 'execute' ? outcomes[0]!.result! : ''
  }

  async #describe(parsed: ParsedSql, scope: RequestScope): Promise<string> {
    const refusal = refusalOf(parsed)
    if (refusal) throw refusal
    scope.bytesLeft()
    // The driver has a copy of the text while it waits.
    scope.exchange.hold(parsed.sql.length)
    const { columns, parameters, readOnly } = await this.#stream.session
      .describe(parsed, scope)
      .finally(() => scope.exchange.release(parsed.sql.length))
    const names = columns.map(({ name }) => name)
    const columnTypes = columns.map(({ type }) => type)
    scope.keep({ columns: names, columnTypes, rows: [[...parameters]] })
    const cols = encodeColumns(names, columnTypes)
    const params = JSON.stringify(namesInSqliteOrder(parameters).map((name) => ({ name })))
    const isExplain = firstWord(parsed.sql) === 'explain'
    return `{"params":${params},"cols":${cols},"is_explain":${isExplain},"is_readonly":${readOnly}}`
  }
}

/** Encodes the object `{ type, ... }` of a response, between the texts `before` and `after`. */
export function* encodeResponse({ type, fields }: Success, before: string, after: string): Pieces {
  if (typeof fields === 'string') return yield `${before}{"type":"${type}"${fields}}${after}`
  yield `${before}{"type":"${type}","result":`
  yield* 'rows' in fields ? encodeResult(fields) : encodeOutcomes(fields)
  yield `}${after}`
}

function* encodeOutcomes(outcomes: readonly Outcome[]): Pieces {
  yield '{"step_results":['
  for (const [i, outcome] of outcomes.entries()) {
    if (i > 0) yield ','
    if (outcome?.result) yield* encodeResult(outcome.result)
    else yield 'null'
  }
  yield '],"step_errors":['
  for (const [i, outcome] of outcomes.entries())
    yield (i > 0 ? ',' : '') + (outcome?.error ? encodeError(outcome.error) : 'null')
  yield ']}'
}
