import { createHash } from 'node:crypto'
import { isUint8Array } from 'node:util/types'
import type {
  AttachOptions,
  Database,
  QueryOptions,
  SqlStatement,
  StatementInput,
} from '@quorumlite/client'
import {
  CallRules,
  encodeQuery,
  IGNORED_BY_STREAMS,
  originOf,
  QUERY_RULES,
} from '@quorumlite/client/internal'
import { checkDatabaseName, rule, type SqlParameter, type SqlParameters } from '@quorumlite/wire'

/**
 * The validated arguments of a live query. They are copies, so later changes by the caller have no
 * effect.
 */
export interface QueryDefinition {
  readonly db: Database
  readonly statement: SqlStatement
  readonly options: Pick<QueryOptions, (typeof RUN_OPTIONS)[number]> & AttachOptions
  readonly maxStalenessMs: number
  /** A hash that is equal for all queries of a client that can share their runs. */
  readonly key: string
}

const RUN_OPTIONS = ['readFrom', 'timeoutMs', 'rowsBytesMax', 'integers', 'columnTypes'] as const
/**
 * The lower limit of `maxStalenessMs` leaves room for several confirmations, which an idle node
 * sends only once a second.
 */
const STALENESS_RULE = rule.number(3_000)

const { position: _position, ...LIVE_RULES } = QUERY_RULES
const LIVE_QUERY = new CallRules<Omit<QueryOptions, 'position'>>(
  { ...LIVE_RULES, maxStalenessMs: STALENESS_RULE, consistency: rule.oneOf('linearizable') },
  IGNORED_BY_STREAMS,
)

/** @throws QuorumliteError INVALID_ARGUMENT, INVALID_PARAMETER */
export function defineQuery(
  db: Database,
  input: StatementInput,
  params: SqlParameters | undefined,
  given: QueryOptions,
): QueryDefinition {
  originOf(db)
  LIVE_QUERY.check('liveQuery()', given)
  const { sql, parameters } = encodeQuery(input, params)
  const { attach, maxStalenessMs = Infinity } = given
  for (const name of Object.values(attach ?? {})) checkDatabaseName(name)
  const options = {
    ...Object.fromEntries(RUN_OPTIONS.map((name) => [name, given[name]])),
    ...(attach && { attach: { ...attach } }),
  }
  const key = createHash('sha256')
    .update(JSON.stringify([db.name, sql, parameters.names, options, maxStalenessMs]))
    .update(parameters.cells)
    .digest('base64')
  const values = params ?? (typeof input === 'string' ? undefined : input.params) ?? []
  return { db, statement: { sql, params: copyParameters(values) }, options, maxStalenessMs, key }
}

function copyParameters(params: SqlParameters): SqlParameters {
  const copy = (it: SqlParameter): SqlParameter => (isUint8Array(it) ? new Uint8Array(it) : it)
  if (Array.isArray(params)) return params.map(copy)
  return Object.fromEntries(Object.entries(params).map(([name, it]) => [name, copy(it)]))
}
