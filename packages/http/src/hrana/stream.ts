import { HttpError } from '../http-error.ts'
import { type ParsedSql, parseSql } from '../sql/parse-sql.ts'
import type { RequestScope } from '../sql/request-scope.ts'
import type { SqlSession } from '../sql/sql-session.ts'
import { type Condition, type Step, toScriptSteps } from '../sql/step-runner.ts'
import type { Batch, SqlReference, Stmt } from './messages.ts'

/** `@libsql/client` stores up to 30 texts of less than 5000 characters. */
const STORED_TEXTS_MAX = 128
const STORED_CHARS_MAX = 256 * 1024

/** A session with the SQL texts that its client has stored. All methods throw HttpError. */
export class Stream {
  readonly session: SqlSession
  readonly #stored = new Map<number, ParsedSql>()
  /** Set if it replaces a stream that is lost, with its stored texts. */
  readonly #loss: HttpError | undefined
  #storedChars = 0
  /** Of stored texts, in this request: a small body can refer to a large text very often. */
  #charsLeft = 0

  constructor(session: SqlSession, loss?: HttpError) {
    this.session = session
    this.#loss = loss
    if (loss) session.fail(loss)
  }

  get hasStoredSql(): boolean {
    return this.#stored.size > 0
  }

  startRequest(bodyBytesMax: number): void {
    this.#charsLeft = 4 * bodyBytesMax
  }

  store(id: number, sql: string): void {
    if (this.#stored.has(id)) throw invalid('SQL_STORE_EXISTS', `SQL text ${id} is stored already`)
    if (
      this.#stored.size >= STORED_TEXTS_MAX ||
      this.#storedChars + sql.length > STORED_CHARS_MAX
    ) {
      const message = `a stream stores at most ${STORED_TEXTS_MAX} SQL texts, with ${STORED_CHARS_MAX} characters in all`
      throw invalid('SQL_STORE_TOO_MANY', message)
    }
    this.#stored.set(id, parseSql(sql))
    this.#storedChars += sql.length
  }

  forget(id: number): void {
    this.#storedChars -= this.#stored.get(id)?.sql.length ?? 0
    this.#stored.delete(id)
  }

  toStep(stmt: Stmt, condition?: Condition | null): Step {
    const parsed = this.resolve(stmt)
    const { args, named_args: named } = stmt
    const params = named?.length
      ? Object.fromEntries(named.map(({ name, value }) => [name, value]))
      : (args ?? undefined)
    const refusal =
      args?.length && named?.length
        ? invalid('ARGS_BOTH_POSITIONAL_AND_NAMED', 'give the arguments by position or by name')
        : refusalOf(parsed)
    return { parsed, params, condition, wantsRows: stmt.want_rows ?? true, refusal }
  }

  toSteps({ steps }: Batch, scope: RequestScope): Step[] {
    scope.countStatements(steps.length)
    return steps.map(({ stmt, condition }, index) => {
      if (condition && !refersBefore(condition, index))
        throw invalid('BATCH_COND_BAD_STEP', `the condition of step ${index} names no earlier step`)
      return this.toStep(stmt, condition)
    })
  }

  toScript(reference: SqlReference, scope: RequestScope): Step[] {
    const { sql, sql_id: id } = reference
    return toScriptSteps(
      typeof sql === 'string' && typeof id !== 'number' ? sql : this.resolve(reference).sql,
      scope,
    )
  }

  resolve({ sql, sql_id: id }: SqlReference): ParsedSql {
    if ((typeof sql === 'string') === (typeof id === 'number'))
      throw invalid('MALFORMED', 'give either sql or sql_id')
    if (typeof sql === 'string') return parseSql(sql)
    const parsed = this.#stored.get(id!)
    if (!parsed) throw this.#loss ?? invalid('SQL_NOT_FOUND', `SQL text ${id} is not stored`)
    this.#charsLeft -= parsed.sql.length
    if (this.#charsLeft >= 0) return parsed
    throw invalid('FRAME_TOO_LARGE', 'the request uses too much stored SQL (limit bodyBytesMax)')
  }
}

/** For a text that is not one statement. */
export function refusalOf({ kind }: ParsedSql): HttpError | undefined {
  if (kind === 'empty') return invalid('SQL_NO_STATEMENT', 'the SQL text contains no statement')
  if (kind !== 'script') return undefined
  const message = 'the SQL text contains more than one statement'
  return new HttpError(400, 'SQL_MANY_STATEMENTS', message, 'Use a batch, or executeMultiple().')
}

function refersBefore(condition: Condition, index: number): boolean {
  if ('step' in condition) return condition.step < index
  if ('cond' in condition) return refersBefore(condition.cond, index)
  return !('conds' in condition) || condition.conds.every((each) => refersBefore(each, index))
}

function invalid(code: string, message: string): HttpError {
  return new HttpError(400, code, message)
}
