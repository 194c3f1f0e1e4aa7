// rqlite's endpoints for SQL: `/db/execute`, `/db/query` and `/db/request`. Each HTTP request runs
// in an SQL session of its own.

import type { AttachOptions, ReadOptions } from '@quorumlite/client'
import {
  mayBeCommitted,
  type ParsedSql,
  parseSql,
  type SessionStatement,
} from '@quorumlite/client/internal'
import { systemClock } from '@quorumlite/runtime'
import { checkAttachments, QuorumliteError } from '@quorumlite/wire'
import {
  authorizedDatabase,
  type GatewayContext,
  type RequestContext,
} from '../routing/route-context.ts'
import type { Steps } from '../exchange/exchange.ts'
import { badRequest, describeError, endsClient, type SqlError } from '../exchange/http-error.ts'
import type { Pieces } from '../json/encode-rows.ts'
import { joined, respondPieces } from '../routing/respond.ts'
import { codeOf } from '../sql/error-text.ts'
import { GatewaySession } from '../sql/gateway-session.ts'
import { parseSqlInSteps } from '../sql/parse-in-steps.ts'
import { RequestScope } from '../sql/request-scope.ts'
import { type Outcome, type Step, StepRunner, toSqlError } from '../sql/step-runner.ts'
import { encodeChanges, encodeError, encodeResult, errorText, type ResultFormat } from './encode.ts'
import { parseStatements } from './parse-statements.ts'
import { isSet } from '../routing/check-query.ts'
import { allowQuotedValues, mayHaveQuotedValues } from './quoted-values.ts'
import { limitMs } from './query-parameters.ts'

export type Endpoint = 'execute' | 'query' | 'request'

export interface RunOutcome {
  readonly outcomes: Outcome[]
  /** The error of the request as a whole, as opposed to that of one statement. */
  readonly error: SqlError | undefined
}

/** The work for one statement is too little to check the clock after each. */
const STATEMENTS_PER_STEP = 64
const BEGIN = parseSql('BEGIN')
const COMMIT = parseSql('COMMIT')
/**
 * rqlite's read consistency levels. `none` gives a stale read, and all others a linearizable one.
 */
const LEVELS = ['none', 'weak', 'strong', 'linearizable', 'auto']

export async function answerStatements(
  c: RequestContext,
  context: GatewayContext,
  endpoint: Endpoint,
): Promise<Response> {
  const startMs = systemClock.nowMs()
  const requestedMs = limitMs(c, 'timeout', 'db_timeout', 'linearizable_timeout')
  const timeoutMs = requestedMs && Math.min(requestedMs, context.limits.timeoutMs)
  const reads = {
    ...toReadOptions(c),
    ...toAttachOptions(c.req.queries('attach'), endpoint),
    // A read-only transaction takes its timeout from these options.
    ...(timeoutMs && { timeoutMs }),
  }
  // `atomic` is the name in older releases of rqlite, which `rqlite-js` still offers.
  const isAtomic = isSet(c, 'transaction') || isSet(c, 'atomic')
  const format = {
    associative: isSet(c, 'associative'),
    blobArray: isSet(c, 'blob_array'),
    errors: c.req.query('errors')?.toLowerCase(),
  }
  // All flags are read first, so that an invalid one fails the request before anything is written.
  const wants = {
    timings: isSet(c, 'timings'),
    sequenceNumber: isSet(c, 'queue'),
    index: isSet(c, 'raft_index'),
    indentation: isSet(c, 'pretty'),
  }
  const database = await authorizedDatabase(c, context, endpoint === 'execute' ? 'write' : 'read')
  const scope = new RequestScope(c.env.exchange, context.limits, reads, timeoutMs)
  const steps = await scope.exchange.run(toSteps(await readStatements(c, scope), endpoint, scope))
  const session = new GatewaySession(c.var.client, database)
  const { outcomes, error } = await (isAtomic
    ? runTransaction(steps, session, scope, endpoint === 'query')
    : runSteps(steps, session, scope))
  throwIfNothingRan(outcomes[0]?.error ?? error, scope)
  const index = c.var.client.position?.index ?? 0
  const fields = [
    error ? `,"error":${JSON.stringify(errorText(error))},"code":"${codeOf(error)}"` : '',
    wants.timings ? `,"time":${(systemClock.nowMs() - startMs) / 1000}` : '',
    wants.sequenceNumber ? `,"sequence_number":${index}` : '',
    wants.index ? `,"raft_index":${index}` : '',
  ]
  const json = encodeResponse(steps, outcomes, format, fields.join(''))
  // Clients take an error in a response with status 200 to mean that the statement had no effect.
  // So a write that may be committed gets 409.
  return respondPieces(
    c,
    wants.indentation ? indent(json) : json,
    mayBeCommitted(error) ? 409 : 200,
  )
}

function* toSteps(
  statements: readonly SessionStatement[],
  endpoint: Endpoint,
  scope: RequestScope,
): Steps<Step[]> {
  const steps: Step[] = []
  for (const { parsed: given, params } of statements) {
    if (given.kind === 'empty') continue
    const parsed = mayHaveQuotedValues(given) ? yield* allowQuotedValues(given) : given
    const problem = endpoint === 'query' ? refusalOfQuery(parsed) : undefined
    // As in rqlite, `/db/execute` sends the rows of RETURNING, but not the rows of a query.
    const wantsRows = endpoint !== 'execute' || parsed.kind !== 'read'
    steps.push({ parsed, params, wantsRows, refusal: problem && scope.keepError(problem) })
    if (steps.length % STATEMENTS_PER_STEP === 0) yield
  }
  return steps
}

/** Encodes the body of the response. `fields` is the JSON text of the fields after `results`. */
function* encodeResponse(
  steps: readonly Step[],
  outcomes: readonly Outcome[],
  format: ResultFormat,
  fields: string,
): Pieces {
  yield '{"results":['
  let separator = ''
  for (const [i, outcome] of outcomes.entries()) {
    if (!outcome) continue
    const { result, error } = outcome
    if (error) yield separator + encodeError(error, format)
    else if (!steps[i]!.wantsRows) yield `${separator}{}`
    else if (result.columns.length === 0) yield separator + encodeChanges(result, format)
    else {
      yield separator
      yield* encodeResult(result, format)
    }
    separator = ','
  }
  yield `]${fields}}`
}

/**
 * Runs the steps and then closes their session. A transaction that they leave open is rolled back.
 */
export async function runSteps(
  steps: readonly Step[],
  session: GatewaySession,
  scope: RequestScope,
): Promise<RunOutcome> {
  const runner = new StepRunner(steps, session, scope)
  const { outcomes } = runner
  try {
    await runner.run()
    if (session.isAutocommit) await session.end()
    if (session.isAutocommit || outcomes.findLast(Boolean)?.error)
      return { outcomes, error: undefined }
    const message = 'the transaction was rolled back because the request ended without a COMMIT'
    return failLast(
      outcomes,
      new QuorumliteError('TRANSACTION_ROLLED_BACK', message, {
        hint: 'Add ?transaction to the URL to run all statements in one transaction.',
      }),
    )
  } catch (error) {
    return { outcomes, error: toSqlError(error) }
  } finally {
    session.close()
  }
}

/**
 * Throws an error that concerns the token, the database or the cluster, so that it gets its own
 * HTTP status. It does so only if the request has written nothing, so that a retry is harmless.
 */
export function throwIfNothingRan(error: SqlError | undefined, scope: RequestScope): void {
  if (!error || scope.hasWritten) return
  if (endsClient(error) || describeError(error).status > 400) throw error
}

async function runTransaction(
  statements: readonly Step[],
  session: GatewaySession,
  scope: RequestScope,
  isQuery: boolean,
): Promise<RunOutcome> {
  const control = (parsed: ParsedSql): Step => ({ parsed, wantsRows: false })
  const begin = control(isQuery ? { sql: BEGIN.sql, kind: 'begin', mode: 'readOnly' } : BEGIN)
  const steps = await scope.exchange.run(chain(begin, statements, control(COMMIT)))
  const { outcomes: all, error } = await runSteps(steps, session, scope)
  const outcomes = all.slice(1, statements.length + 1)
  if (error) return { outcomes: [], error }
  if (all[0]?.error) return failLast([undefined], all[0].error)
  const ofCommit = all[statements.length + 1]?.error
  return ofCommit ? failLast(outcomes, ofCommit) : { outcomes, error: undefined }
}

/**
 * Puts the statements between BEGIN and COMMIT, and lets each step run only if the one before it
 * has succeeded.
 */
function* chain(begin: Step, statements: readonly Step[], commit: Step): Steps<Step[]> {
  const steps = [begin]
  let ending: QuorumliteError | undefined
  for (const step of [...statements, commit]) {
    const { parsed, params, wantsRows } = step
    // Statements after a COMMIT or ROLLBACK would run outside the transaction.
    const ends = step !== commit && (parsed.kind === 'commit' || parsed.kind === 'rollback')
    const refusal = ends ? (ending ??= endsTransaction()) : step.refusal
    const condition = { type: 'ok', step: steps.length - 1 } as const
    steps.push({ parsed, params, wantsRows, refusal, condition })
    if (steps.length % STATEMENTS_PER_STEP === 0) yield
  }
  return steps
}

function endsTransaction(): QuorumliteError {
  const message = 'COMMIT and ROLLBACK are not allowed in a request that uses ?transaction'
  return new QuorumliteError('STATEMENT_REFUSED', message, { hint: '' })
}

/**
 * Reports `error` both as the last result and as the error of the request, because some clients
 * read only the one, and some only the other.
 */
function failLast(outcomes: readonly Outcome[], error: SqlError): RunOutcome {
  return { outcomes: [...outcomes.slice(0, -1), { error }], error }
}

async function readStatements(c: RequestContext, scope: RequestScope): Promise<SessionStatement[]> {
  if (c.req.method !== 'POST') {
    const sql = c.req.query('q')
    if (!sql)
      throw badRequest(
        'missing query parameter q',
        'Pass the SQL in the URL, for example /db/query?q=SELECT+1.',
      )
    return [{ parsed: await scope.exchange.run(parseSqlInSteps(sql)) }]
  }
  const text = await c.var.body.text()
  const isPlain = c.req.header('content-type')?.startsWith('text/plain') && !/^\s*\[/.test(text)
  if (isPlain) return [{ parsed: await scope.exchange.run(parseSqlInSteps(text)) }]
  return scope.exchange.run(parseStatements(text, scope, c.req.query('hex_strings')))
}

function refusalOfQuery({ kind }: ParsedSql): QuorumliteError | undefined {
  if (kind === 'read' || kind === 'setting') return undefined
  const message =
    kind === 'script'
      ? 'a query must be a single statement'
      : 'attempt to change database via query operation'
  return new QuorumliteError('SQL_ERROR', message, { details: { sqliteCode: 8 } })
}

function toReadOptions(c: RequestContext): ReadOptions {
  const name = c.req.query('level')?.toLowerCase()
  if (name && !LEVELS.includes(name))
    throw badRequest(`invalid level: expected one of ${LEVELS.join(', ')}`)
  const maxStalenessMs = limitMs(c, 'freshness')
  // A strict limit also bounds the age of the data, which only a linearizable read does here.
  if (name !== 'none' || isSet(c, 'freshness_strict')) return {}
  return { consistency: 'stale', readFrom: 'any', ...(maxStalenessMs && { maxStalenessMs }) }
}

/**
 * Parses the query parameter `attach=ALIAS:DATABASE`, which is given once for each database. It is
 * our extension of rqlite's API.
 */
function toAttachOptions(values: readonly string[] | undefined, endpoint: Endpoint): AttachOptions {
  if (!values) return {}
  if (endpoint !== 'query')
    throw badRequest(
      'the attach parameter is supported only for reads',
      'Send the request to /db/query.',
    )
  const attachments = values.map((value) => {
    const [alias = '', database, ...rest] = value.split(':')
    if (database === undefined || rest.length > 0)
      throw badRequest('invalid attach parameter: expected ALIAS:DATABASE')
    return { alias, database }
  })
  checkAttachments(attachments)
  const attach = Object.fromEntries(attachments.map(({ alias, database }) => [alias, database]))
  return { attach }
}

/** Indents JSON for `?pretty`. It works on the text, because parsing would round large integers. */
function* indent(json: Pieces): Pieces {
  let depth = 0
  let isInString = false
  const newLine = (): string => `\n${'    '.repeat(depth)}`
  const replace = (token: string): string => {
    if (token === '"') isInString = !isInString
    if (isInString || token === '"' || token.length === 2) return token
    if (token === ':') return ': '
    depth += '[{'.includes(token) ? 1 : ']}'.includes(token) ? -1 : 0
    return ']}'.includes(token) ? newLine() + token : token + newLine()
  }
  // No piece ends within an escape sequence, so each piece can be scanned separately.
  for (const text of joined(json)) yield text.replaceAll(/\\.|"|\[\]|\{\}|[[\]{},:]/g, replace)
  yield '\n'
}
