// Runs the statements of a request in an SQL session. Both protocols send lists of statements
// (steps), each of which may depend on the outcome of earlier ones. The model is Hrana's batch; a
// script and a request of rqlite are special cases of it.

import {
  mayBeCommitted,
  NO_RESULT,
  type ParsedSql,
  type SessionStatement,
} from '@quorumlite/client/internal'
import { BATCH_STATEMENTS_MAX, firstWord, QuorumliteError, replacesTable } from '@quorumlite/wire'
import { gone, type Steps } from '../exchange/exchange.ts'
import { endsClient, HttpError, type SqlError } from '../exchange/http-error.ts'
import { ResultRefusal } from '../auth/token-client.ts'
import type { GatewaySession } from './gateway-session.ts'
import { prepareTexts, STEP_CHARS } from './parse-in-steps.ts'
import type { RequestScope, SqlResult } from './request-scope.ts'

export type Condition =
  | { readonly type: 'ok' | 'error'; readonly step: number }
  | { readonly type: 'not'; readonly cond: Condition }
  | { readonly type: 'and' | 'or'; readonly conds: readonly Condition[] }
  | { readonly type: 'is_autocommit' }

export interface Step extends SessionStatement {
  /** The step runs only if this condition holds. A step without a condition always runs. */
  readonly condition?: Condition | null | undefined
  readonly wantsRows: boolean
  /** If set, the step fails with this error instead of running. */
  refusal?: SqlError | undefined
  /** The script that the step is a part of. */
  readonly script?: string
}

/** The result or the error of a step. Undefined for a step that was skipped. */
export type Outcome =
  | { readonly result: SqlResult; readonly error?: undefined }
  | { readonly result?: undefined; readonly error: SqlError }
  | undefined

/** Turns a script into steps. Each runs only if the one before has succeeded. */
export function* toScriptSteps(sql: string, scope: RequestScope): Steps<Step[]> {
  const all = yield* scope.parseScript(sql)
  const statements = all.length > BATCH_STATEMENTS_MAX - 2 ? yield* joinWrites(all, scope) : all
  return statements.map((parsed, i) => ({
    parsed,
    condition: i > 0 ? { type: 'ok', step: i - 1 } : undefined,
    wantsRows: false,
    script: sql,
  }))
}

/**
 * Joins consecutive writes between BEGIN and COMMIT into scripts, so that a dump of any length fits
 * into one batch. The last write of each series stays by itself, since its result gives the session
 * the values of changes() and last_insert_rowid().
 */
function* joinWrites(statements: readonly ParsedSql[], scope: RequestScope): Steps<ParsedSql[]> {
  const joins = (parsed: ParsedSql | undefined): boolean =>
    parsed?.kind === 'write' &&
    (parsed.verb ?? 'drop') === 'drop' &&
    parsed.sql.length < JOINED_CHARS
  const joined: ParsedSql[] = []
  let sql = ''
  let isInBlock = false
  for (const [i, parsed] of statements.entries()) {
    if (parsed.kind === 'begin') isInBlock = true
    else if (parsed.kind === 'commit' || parsed.kind === 'rollback') isInBlock = false
    const isJoined = isInBlock && joins(parsed) && joins(statements[i + 1])
    // The line break ends a comment at the end of the statement.
    if (isJoined) sql += `${parsed.sql}\n;`
    if (sql !== '' && (!isJoined || sql.length >= JOINED_CHARS)) {
      scope.exchange.hold(sql.length)
      joined.push({ sql, kind: 'script' })
      sql = ''
      yield
    }
    if (!isJoined) joined.push(parsed)
  }
  return joined
}

const JOINED_CHARS = 32 * 1024
/** Writes outside a transaction begin to share commits after this many have succeeded in a row. */
const SERIES_MIN = 16
const SERIES_CHARS = 1024 * 1024
const CHANGES_ROWS = /^(insert|replace|update|delete)$/
/** The kinds of statements that `Database.batch` can run. */
const BLOCK_KINDS = new Set<ParsedSql['kind']>(['read', 'write', 'script', 'setting'])
/**
 * An SQL text is in memory this many times while it is sent: the driver encodes it, joins it with
 * others, and sends a copy.
 */
const TEXT_COPIES = 3

/** Runs one list of steps in a session. */
export class StepRunner {
  /** The outcomes of the steps that have run so far, by the index of the step. */
  readonly outcomes: Outcome[] = []
  readonly #steps: readonly Step[]
  readonly #session: GatewaySession
  readonly #scope: RequestScope
  /** The number of steps that have succeeded since the last failure of a step or a series. */
  #successes = 0

  constructor(steps: readonly Step[], session: GatewaySession, scope: RequestScope) {
    this.#steps = steps
    this.#session = session
    this.#scope = scope
  }

  /**
   * Runs the steps before the index `end`, and the rest of a transaction that begins among them.
   *
   * @throws QuorumliteError if a write has failed but may be committed, because later steps would
   * take the failure for a rollback. Also if the client has gone, or its token is no longer valid
   */
  async run(end: number = this.#steps.length): Promise<void> {
    const { exchange, signal } = this.#scope
    for (let i = this.outcomes.length; i < end; i = this.outcomes.length) {
      if (exchange.isDue) await exchange.nextQuantum()
      if (signal.aborted) throw gone()
      const step = this.#steps[i]!
      if (!this.holds(step.condition)) this.outcomes.push(undefined)
      else if (step.refusal) this.outcomes.push({ error: step.refusal })
      else if (step.parsed.kind === 'begin' && this.#session.isAutocommit) await this.#begin(i)
      else if (isProbe(step)) this.#succeed({ ...NO_RESULT, columns: ['1'] })
      else if (this.#endsRebuild(i, end)) await this.#runTogether([step, this.#steps[i + 1]!])
      else if (this.#successes >= SERIES_MIN && (await this.#runSeries(i, end))) continue
      else await this.#record(this.#sending([step], () => this.#session.run(step, this.#scope)))
    }
  }

  holds(condition: Step['condition']): boolean {
    if (!condition) return true
    switch (condition.type) {
      case 'ok':
        return this.outcomes[condition.step]?.result !== undefined
      case 'error':
        return this.outcomes[condition.step]?.error !== undefined
      case 'not':
        return !this.holds(condition.cond)
      case 'and':
        return condition.conds.every((each) => this.holds(each))
      case 'or':
        return condition.conds.some((each) => this.holds(each))
      case 'is_autocommit':
        return this.#session.isAutocommit
    }
  }

  /** Whether the step at `index` drops a table, which would leave orphans until the next step. */
  #endsRebuild(index: number, end: number): boolean {
    const [{ parsed }, next] = [this.#steps[index]!, this.#steps[index + 1]]
    if (parsed.verb !== 'drop' || index + 1 >= end || !next || next.refusal) return false
    if (!this.#session.isAutocommit || !this.#session.hasForeignKeys) return false
    const isDue = !next.condition || followsSuccess(next.condition, index)
    return isDue && next.parsed.kind === 'write' && replacesTable(parsed.sql, next.parsed.sql)
  }

  /** Runs steps as one transaction. If that fails, the first step gets the error. */
  async #runTogether(steps: readonly Step[]): Promise<void> {
    await this.#sending(steps, () => this.#session.runBlock(steps, 'commit', this.#scope)).then(
      (results) => results.forEach((result) => this.#succeed(result)),
      (error: unknown) => this.#fail(toSqlError(error)),
    )
  }

  /**
   * Runs consecutive writes outside a transaction as one batch, so that a dump without BEGIN does not
   * take a round trip for each row. Returns false if the step at `index` has to run by itself.
   *
   * A batch that fails has changed nothing, and its steps then run one by one. A batch is no longer
   * than the successes before it, so failures can at most double the work.
   */
  async #runSeries(index: number, end: number): Promise<boolean> {
    if (!this.#session.isAutocommit) return false
    const last = Math.min(end, index + Math.min(this.#successes, BATCH_STATEMENTS_MAX - 2))
    const series: Step[] = []
    for (let i = index, chars = 0; i < last; i++) {
      const step = this.#steps[i]!
      const { parsed, condition, refusal } = step
      const isDue = i === index || !condition || followsSuccess(condition, i - 1)
      chars += parsed.sql.length
      if (!isDue || refusal || chars > SERIES_CHARS || !mayShareCommit(parsed)) break
      series.push(step)
    }
    if (series.length < 2) return false
    const texts = series.map(({ parsed }) => parsed.sql)
    if (!(await this.#session.mayShareCommit(texts, this.#scope))) {
      this.#successes = 0
      return false
    }
    let results: SqlResult[]
    try {
      results = await this.#sending(series, () =>
        this.#session.runBlock(series, 'commit', this.#scope),
      )
    } catch (error) {
      if (mayBeCommitted(toSqlError(error)) || endsClient(error)) throw error
      this.#successes = 0
      return false
    }
    for (const result of results) this.#succeed(result)
    return true
  }

  /**
   * Runs the BEGIN at `index`. If all statements of the transaction are in this list, they can run
   * more cheaply than one by one: as a read-only transaction, or as a single batch.
   */
  async #begin(index: number): Promise<void> {
    const begin = this.#steps[index]!
    const block = this.#blockAfter(index)
    const isReadOnly = begin.parsed.kind === 'begin' && begin.parsed.mode === 'readOnly'
    if (!block || isReadOnly) return this.#record(this.#session.run(begin, this.#scope))
    const beginAs = (mode: 'readOnly' | 'long'): Promise<void> =>
      this.#record(this.#session.begin(mode, this.#scope).then(() => NO_RESULT))
    if (block.every(({ parsed }) => parsed.kind === 'read')) return beginAs('readOnly')
    if (block.some(({ parsed }) => parsed.kind === 'alterColumn')) return beginAs('long')
    const fits =
      block.length <= BATCH_STATEMENTS_MAX - 2 &&
      block.every(({ parsed }) => BLOCK_KINDS.has(parsed.kind))
    return fits ? this.#runBlock(block) : this.#record(this.#session.run(begin, this.#scope))
  }

  /**
   * Returns the steps between the BEGIN at `index` and its COMMIT, provided that each of them and
   * the COMMIT run exactly when the step before has succeeded. Otherwise returns undefined.
   */
  #blockAfter(index: number): Step[] | undefined {
    for (let i = index + 1; i < this.#steps.length; i++) {
      const { parsed, condition, refusal } = this.#steps[i]!
      const isChained = !refusal && followsSuccess(condition, i - 1)
      if (!isChained || parsed.kind === 'rollback' || parsed.kind === 'begin') break
      if (parsed.kind === 'commit') return this.#steps.slice(index + 1, i)
    }
    return undefined
  }

  async #runBlock(block: readonly Step[]): Promise<void> {
    let results: SqlResult[]
    try {
      results = await this.#sending(block, () =>
        this.#session.runBlock(block, 'commit', this.#scope),
      )
    } catch (error) {
      return this.#onBlockFailure(block, toSqlError(error))
    }
    for (const result of [NO_RESULT, ...results, NO_RESULT]) this.#succeed(result)
  }

  /**
   * Reports the error of a batch at the step at which SQLite would report it. An error of the
   * cluster is reported at BEGIN.
   */
  async #onBlockFailure(block: readonly Step[], error: SqlError): Promise<void> {
    const { statementIndex, sqliteCode } = error instanceof QuorumliteError ? error.details : {}
    const index = statementIndex ?? (sqliteCode === undefined ? undefined : block.length)
    if (index === undefined || mayBeCommitted(error)) {
      this.#session.fail(error, 'request')
      return this.#fail(error)
    }
    // A batch that fails returns no results. To get the results of the steps before the error, they
    // run again and are rolled back.
    const before = block.slice(0, index)
    const results = before.some(({ wantsRows }) => wantsRows)
      ? await this.#sending(before, () =>
          this.#session.runBlock(before, 'rollback', this.#scope),
        ).catch(() => [])
      : []
    this.#succeed(NO_RESULT)
    for (const i of before.keys()) this.#succeed(results[i] ?? NO_RESULT)
    if (index === block.length) this.#session.failCommit(error)
    else this.#session.fail(error)
    this.#fail(error)
  }

  /**
   * Charges the memory of long SQL texts while they are sent. The charge for the request body does
   * not cover them, since a stored text can be used any number of times.
   */
  #sending<T>(steps: readonly Step[], send: () => Promise<T>): Promise<T> {
    return charsOf(steps) <= STEP_CHARS ? send() : this.#sendingLong(steps, send)
  }

  async #sendingLong<T>(steps: readonly Step[], send: () => Promise<T>): Promise<T> {
    const { exchange } = this.#scope
    const bytes = charsOf(steps) * TEXT_COPIES
    exchange.hold(bytes)
    try {
      await exchange.run(
        prepareTexts(
          steps.map(({ parsed }) => parsed),
          exchange,
        ),
      )
      return await send()
    } finally {
      exchange.release(bytes)
    }
  }

  #record(running: Promise<SqlResult>): Promise<void> {
    return running.then(
      (result) => this.#succeed(result),
      (error: unknown) => this.#fail(toSqlError(error)),
    )
  }

  #succeed(result: SqlResult): void {
    const { wantsRows } = this.#steps[this.outcomes.length]!
    const kept = wantsRows || result.rows.length === 0 ? result : { ...result, rows: [] }
    this.#scope.keep(kept)
    this.outcomes.push({ result: kept })
    this.#successes++
  }

  #fail(error: SqlError): void {
    if (mayBeCommitted(error) || endsClient(error)) throw error
    // The statement has run, but its result was refused. The transaction fails, so that a COMMIT
    // cannot keep a change that the client believes to have failed.
    if (error instanceof ResultRefusal && this.#session.holdsWriteLock) this.#session.fail(error)
    this.outcomes.push({ error: this.#scope.keepError(error) })
    this.#successes = 0
  }
}

/** A batch that fails changes what the session knows of changes(), so a call of it runs by itself. */
function mayShareCommit({ sql, kind }: ParsedSql): boolean {
  return kind === 'write' && CHANGES_ROWS.test(firstWord(sql)) && !/changes\s*\(/i.test(sql)
}

function charsOf(steps: readonly Step[]): number {
  return steps.reduce((sum, { parsed }) => sum + parsed.sql.length, 0)
}

/**
 * Whether the step is the `SELECT 1` that Turso's client appends to each statement, only to learn
 * whether the session is in autocommit mode. The gateway answers it without the cluster.
 */
export function isProbe({ parsed, wantsRows, condition }: Step): boolean {
  return !wantsRows && condition?.type === 'is_autocommit' && parsed.sql === 'SELECT 1'
}

/**
 * Returns `error` if it is a QuorumliteError or an HttpError. Anything else is a bug, and is thrown
 * again.
 */
export function toSqlError(error: unknown): SqlError {
  if (error instanceof QuorumliteError || error instanceof HttpError) return error
  throw error
}

function followsSuccess(condition: Step['condition'], previous: number): boolean {
  if (condition?.type === 'ok') return condition.step === previous
  if (condition?.type !== 'and') return false
  const others = condition.conds.filter(
    (each) => each.type !== 'not' || each.cond.type !== 'is_autocommit',
  )
  return others.length === 1 && followsSuccess(others[0], previous)
}
