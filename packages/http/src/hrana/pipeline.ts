import { firstWord } from '@quorumlite/wire'
import { endsClient } from '../authenticate.ts'
import { badRequest } from '../http-error.ts'
import type { ParsedSql } from '../sql/parse-sql.ts'
import type { RequestScope } from '../sql/request-scope.ts'
import type { SqlError } from '../sql/sql-session.ts'
import {
  type Outcome,
  refuseUnusedOff,
  type Step,
  StepRunner,
  toSqlError,
} from '../sql/step-runner.ts'
import { encodeColumns, encodeError, encodeResult } from './encode.ts'
import type { StreamRequest } from './messages.ts'
import { refusalOf, type Stream } from './stream.ts'

/** A request whose stored texts are looked up. */
type Planned =
  | { readonly type: 'execute' | 'batch' | 'sequence'; readonly steps: Step[] }
  | { readonly type: 'describe'; readonly parsed: ParsedSql }
  | { readonly type: 'store_sql' | 'close_sql' | 'close' | 'get_autocommit' }
  | { readonly type: 'error'; readonly error: SqlError }

/** The requests of one body. They run in order, and one that fails does not stop the others. */
export class Pipeline {
  readonly closesStream: boolean
  /** All statements, in order. */
  readonly steps: readonly Step[]
  readonly #stream: Stream
  readonly #requests: readonly Planned[]

  /** Stores and looks up all texts first, so that a statement can be judged by those after it. @throws HttpError 400, 413, 429 */
  constructor(requests: readonly StreamRequest[], stream: Stream, scope: RequestScope) {
    const close = requests.findIndex(({ type }) => type === 'close')
    if (close >= 0 && close < requests.length - 1)
      throw badRequest('close has to be the last request')
    this.closesStream = close >= 0
    scope.countStatements(requests.length)
    this.#stream = stream
    this.#requests = requests.map((request) => {
      try {
        return this.#plan(request, scope)
      } catch (error) {
        return { type: 'error', error: toSqlError(error) }
      }
    })
    this.steps = this.#requests.flatMap((request) => ('steps' in request ? request.steps : []))
    if (this.closesStream) refuseUnusedOff(this.steps)
  }

  /** Returns the results as a JSON array. @throws QuorumliteError if the token has ended */
  async run(scope: RequestScope): Promise<string> {
    const results: string[] = []
    for (const request of this.#requests) {
      try {
        const result = await this.#run(request, scope)
        results.push(`{"type":"ok","response":{"type":"${request.type}"${result}}}`)
      } catch (error) {
        if (endsClient(error) && !scope.hasWritten) throw error
        results.push(`{"type":"error","error":${encodeError(toSqlError(error))}}`)
      }
    }
    return `[${results.join()}]`
  }

  #plan(request: StreamRequest, scope: RequestScope): Planned {
    const stream = this.#stream
    switch (request.type) {
      case 'execute':
        return { type: 'execute', steps: [stream.toStep(request.stmt)] }
      case 'batch':
        return { type: 'batch', steps: stream.toSteps(request.batch, scope) }
      case 'sequence':
        return { type: 'sequence', steps: stream.toScript(request, scope) }
      case 'describe':
        return { type: 'describe', parsed: stream.resolve(request) }
      case 'store_sql':
        stream.store(request.sql_id, request.sql)
        return { type: 'store_sql' }
      case 'close_sql':
        stream.forget(request.sql_id)
        return request
      default:
        return { type: request.type }
    }
  }

  /** Returns the fields of the response after its type. */
  async #run(request: Planned, scope: RequestScope): Promise<string> {
    const { session } = this.#stream
    if (request.type === 'error') throw request.error
    if (request.type === 'get_autocommit') return `,"is_autocommit":${session.isAutocommit}`
    if (request.type === 'describe')
      return `,"result":${await this.#describe(request.parsed, scope)}`
    if (!('steps' in request)) return ''
    const runner = new StepRunner(request.steps, session, scope)
    await runner.run()
    const { outcomes } = runner
    if (request.type === 'batch') return `,"result":${encodeOutcomes(outcomes)}`
    for (const outcome of outcomes) if (outcome?.error) throw outcome.error
    return request.type === 'execute' ? `,"result":${encodeResult(outcomes[0]!.result!)}` : ''
  }

  async #describe(parsed: ParsedSql, scope: RequestScope): Promise<string> {
    const refusal = refusalOf(parsed)
    if (refusal) throw refusal
    scope.bytesLeft()
    const { columns, parameters, readOnly } = await this.#stream.session.describe(parsed, scope)
    const names = columns.map(({ name }) => name)
    const columnTypes = columns.map(({ type }) => type)
    scope.keep({ columns: names, columnTypes, rows: [parameters] })
    const cols = encodeColumns(names, columnTypes)
    const params = JSON.stringify(parameters.map((name) => ({ name })))
    const isExplain = firstWord(parsed.sql) === 'explain'
    return `{"params":${params},"cols":${cols},"is_explain":${isExplain},"is_readonly":${readOnly}}`
  }
}

function encodeOutcomes(outcomes: readonly Outcome[]): string {
  const results = outcomes.map((outcome) =>
    outcome?.result ? encodeResult(outcome.result) : 'null',
  )
  const errors = outcomes.map((outcome) => (outcome?.error ? encodeError(outcome.error) : 'null'))
  return `{"step_results":[${results.join()}],"step_errors":[${errors.join()}]}`
}
