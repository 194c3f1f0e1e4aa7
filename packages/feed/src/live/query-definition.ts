import { createHash } from 'node:crypto'
import { isUint8Array } from 'node:util/types'
import {
  type AttachOptions,
  checkCallOptions,
  type Database,
  encodeQuery,
  originOf,
  type QueryOptions,
  type SqlStatement,
  type StatementInput,
} from '@quorumlite/client'
import {
  checkDatabaseName,
  checkOption,
  rule,
  type SqlParameter,
  type SqlParameters,
} from '@quorumlite/wire'

/** A live query, checked and independent of the objects of its caller. */
export interface QueryDefinition {
  readonly db: Database
  readonly statement: SqlStatement
  readonly options: Pick<QueryOptions, (typeof RUN_OPTIONS)[number]> & AttachOptions
  readonly maxStalenessMs: number
  /** The same for all queries of a client that can share their runs. */
  readonly key: string
}

const RUN_OPTIONS = ['readFrom', 'timeoutMs', 'rowsBytesMax', 'integers', 'columnTypes'] as const
/** Without commits, a node confirms once a second that there are none. */
const STALENESS_RULE = rule.number(3_000)

/** @throws QuorumliteError INVALID_ARGUMENT, INVALID_NAME, PARAMETER_TYPE */
export function defineQuery(
  db: Database,
  input: StatementInput,
  params: SqlParameters | undefined,
  given: QueryOptions,
): QueryDefinition {
  originOf(db)
  checkCallOptions(given)
  checkOption('maxStalenessMs', given.maxStalenessMs, STALENESS_RULE)
  checkOption('consistency', given.consistency, rule.oneOf('linearizable'))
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
