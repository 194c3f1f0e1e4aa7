import type { ParsedSql } from '@quorumlite/client/internal'
import { inSqliteOrder, PARAMETERS_MAX } from '@quorumlite/wire'
import type { Steps } from '../exchange/exchange.ts'
import { HttpError } from '../exchange/http-error.ts'
import { keyBytes } from '../json/parse-json.ts'
import type { GatewaySession } from '../sql/gateway-session.ts'
import { parseSqlInSteps } from '../sql/parse-in-steps.ts'
import type { RequestScope } from '../sql/request-scope.ts'
import { type Condition, type Step, toScriptSteps } from '../sql/step-runner.ts'
import type { Batch, SqlReference, Stmt } from './messages.ts'

/** The estimated memory of a session with its timers, or with a transaction of the driver. */
const STREAM_BYTES = 16 * 1024
const TEXT_BYTES = 128

/** The SQL texts that a client has stored: for one stream over HTTP, or for a whole WebSocket. */
export class StoredSql {
  /** The estimated memory of all texts. */
  bytes = 0
  readonly #texts = new Map<number, ParsedSql>()

  get(id: number): ParsedSql | undefined {
    return this.#texts.get(id)
  }

  *store(id: number, sql: string): Steps<void> {
    if (this.#texts.has(id)) throw invalid('SQL_STORE_EXISTS', `sql_id ${id} is already in use`)
    // The parsed statement may be a short slice of `sql`, which would keep the whole text in
    // memory. In that case a copy is stored.
    const parsed = yield* parseSqlInSteps(sql)
    const own = parsed.sql === sql ? parsed : (structuredClone(parsed) as ParsedSql)
    this.#texts.set(id, own)
    this.bytes += bytesOf(own)
  }

  forget(id: number): void {
    const parsed = this.#texts.get(id)
    if (parsed) this.bytes -= bytesOf(parsed)
    this.#texts.delete(id)
  }
}

/**
 * A stream of Hrana: an SQL session, and the SQL texts that its client has stored. All methods
 * throw HttpError.
 */
export class Stream {
  /** A WebSocket replaces it when its client changes tokens. */
  session: GatewaySession
  readonly stored: StoredSql = new StoredSql()
  /** The texts to which statements refer: those of this stream, or those of its WebSocket. */
  readonly #texts: StoredSql
  /**
   * Set if this stream replaces one that was lost together with its stored texts. Statements then
   * fail with this error.
   */
  readonly #loss: HttpError | undefined
  #savepointBytes = 0

  constructor(session: GatewaySession, loss?: HttpError, shared?: StoredSql) {
    this.#texts = shared ?? this.stored
    this.session = session
    this.#loss = loss
    // The lost stream may have been committed by a request whose response did not arrive.
    if (loss) session.fail(loss, 'rollback', true)
  }

  get hasStoredSql(): boolean {
    return this.stored.bytes > 0
  }

  /**
   * Returns the most memory that the stream can keep after these steps, or 0 if it will have no
   * state to keep.
   */
  prepare(steps: readonly Step[]): number {
    if (this.session.isAutocommit) this.#savepointBytes = 0
    let begins = false
    for (const { parsed } of steps) {
      if (parsed.kind === 'savepoint') this.#savepointBytes += 2 * parsed.name.length + 32
      begins ||= parsed.kind === 'begin' || parsed.kind === 'savepoint'
    }
    const mayWait = begins || this.hasStoredSql || (!this.session.isAutocommit && !this.#loss)
    return mayWait ? STREAM_BYTES + this.stored.bytes + this.#savepointBytes : 0
  }

  *toStep(stmt: Stmt, scope: RequestScope, condition?: Condition | null): Steps<Step> {
    const parsed = yield* this.resolve(stmt)
    const { args, named_args: named } = stmt
    if (named && named.length > PARAMETERS_MAX)
      throw invalid('ARGS_INVALID', `a statement cannot have more than ${PARAMETERS_MAX} arguments`)
    if (named?.length) scope.exchange.hold(named.reduce((sum, { name }) => sum + keyBytes(name), 0))
    const params = named?.length
      ? Object.fromEntries(named.map(({ name, value }) => [name, value]))
      : args
        ? inSqliteOrder(args)
        : undefined
    const problem =
      args?.length && named?.length
        ? invalid('ARGS_BOTH_POSITIONAL_AND_NAMED', 'cannot mix positional and named arguments')
        : refusalOf(parsed)
    const refusal = problem && scope.keepError(problem)
    return { parsed, params, condition, wantsRows: stmt.want_rows ?? true, refusal }
  }

  *toSteps({ steps }: Batch, scope: RequestScope): Steps<Step[]> {
    scope.countStatements(steps.length)
    const planned: Step[] = []
    for (const [index, { stmt, condition }] of steps.entries()) {
      if (condition && !refersBefore(condition, index))
        throw invalid(
          'BATCH_COND_BAD_STEP',
          `the condition for batch step ${index} can refer only to earlier steps`,
        )
      planned.push(yield* this.toStep(stmt, scope, condition))
      yield
    }
    return planned
  }

  *toScript(reference: SqlReference, scope: RequestScope): Steps<Step[]> {
    const { sql, sql_id: id } = reference
    const isGiven = typeof sql === 'string' && typeof id !== 'number'
    if (isGiven) return yield* toScriptSteps(sql, scope)
    const stored = yield* this.resolve(reference)
    // Each use of a stored script makes its own copies of the statements, so it is charged again.
    scope.exchange.hold(stored.sql.length)
    return yield* toScriptSteps(stored.sql, scope)
  }

  *resolve({ sql, sql_id: id }: SqlReference): Steps<ParsedSql> {
    if ((typeof sql === 'string') === (typeof id === 'number'))
      throw invalid('MALFORMED', 'exactly one of sql and sql_id is required')
    if (typeof sql === 'string') return yield* parseSqlInSteps(sql)
    const parsed = this.#texts.get(id!)
    if (!parsed)
      throw this.#loss ?? invalid('SQL_NOT_FOUND', `no stored SQL found for sql_id ${id}`)
    return parsed
  }
}

function bytesOf({ sql }: ParsedSql): number {
  return TEXT_BYTES + 2 * sql.length
}

/** Returns the error for an SQL text that is not exactly one statement. */
export function refusalOf({ kind }: ParsedSql): HttpError | undefined {
  if (kind === 'empty')
    return invalid('SQL_NO_STATEMENT', 'the SQL text does not contain a statement')
  if (kind !== 'script') return undefined
  const message = 'the SQL text contains more than one statement'
  return new HttpError(400, 'SQL_MANY_STATEMENTS', message, 'Use a batch or executeMultiple().')
}

function refersBefore(condition: Condition, index: number): boolean {
  if ('step' in condition) return condition.step < index
  if ('cond' in condition) return refersBefore(condition.cond, index)
  return !('conds' in condition) || condition.conds.every((each) => refersBefore(each, index))
}

function invalid(code: string, message: string): HttpError {
  return new HttpError(400, code, message)
}
