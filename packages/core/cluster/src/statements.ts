// Implements `cluster.statements()` and `cluster.resetStatements()`. Each node keeps the statistics
// of what it has run, and the caller adds them up.

import type { Client } from '@quorumlite/client'
import { nodeRequestsOf } from '@quorumlite/client/internal'
import {
  addTotals,
  byFigure,
  checkDatabaseName,
  checkOptions,
  LISTED_STATEMENTS_MAX,
  noTotals,
  QuorumliteError,
  rule,
  STATEMENT_ORDERS,
  type StatementOrder,
  type StatementRecord,
  type StatementTotals,
} from '@quorumlite/wire'
import type { ClusterActivity } from './activity.ts'
import { askMembers, MEMBER_TIMEOUT_MS, type MemberAnswer } from './ask-members.ts'

export interface ResetStatementsOptions {
  /** Restricts the call to one database. Default: all databases. */
  readonly database?: string | undefined
  /** The timeout for each member. Default: 2000 ms. */
  readonly timeoutMs?: number | undefined
  readonly signal?: AbortSignal | undefined
}

export interface StatementsOptions extends ResetStatementsOptions {
  /** The figure to sort by, highest first. `lock` is `writeLockMs`. Default: `total`. */
  readonly sort?: StatementOrder | undefined
  /** The number of statements to return, up to 1,000. Default: 50. */
  readonly limit?: number | undefined
  /** Whether to compute the query plans. Default: true. */
  readonly plans?: boolean | undefined
}

/** The statistics of a normalized statement in one database, added up over all members. */
export interface StatementStatistics extends Readonly<StatementTotals> {
  readonly database: string
  /** The SQL text without comments, and with `?` for each literal. */
  readonly sql: string
  readonly meanMs: number
  /** The output of EXPLAIN QUERY PLAN on the current schema. Empty if it is not available. */
  readonly plan: readonly string[]
}

/** The result of `cluster.statements()`. */
export interface ClusterStatements {
  readonly statements: readonly StatementStatistics[]
  /** The earliest time at which a member began counting, in milliseconds since 1970. */
  readonly sinceMs: number
  /** The members that did not respond or run an older release. Their statements are not included. */
  readonly unanswered: ClusterActivity['unanswered']
}

interface Sum extends StatementTotals {
  /** The node on which the statement has run most often, which is asked for its plan. */
  source: { readonly nodeId: number; readonly record: StatementRecord }
  plan: readonly string[]
}

const RESET_FIELDS = { database: rule.text, timeoutMs: rule.number(1), signal: rule.signal }
const RESET_RULE = rule.object<ResetStatementsOptions>(RESET_FIELDS)
const LIST_RULE = rule.object<StatementsOptions>({
  ...RESET_FIELDS,
  sort: rule.oneOf(...STATEMENT_ORDERS),
  limit: rule.integer(1, LISTED_STATEMENTS_MAX),
  plans: rule.boolean,
})

export async function collectStatements(
  client: Client,
  options: StatementsOptions,
): Promise<ClusterStatements> {
  checkOptions(options, LIST_RULE)
  const { sort = 'total', limit = 50, plans = true } = options
  const body = { kind: 'statements', value: { database: databaseOf(options), sort } } as const
  const { lists, unanswered } = separate(
    await askMembers(client, (nodeId) =>
      nodeRequestsOf(client).requestNode(nodeId, body, 'statements', toCall(options)),
    ),
  )
  const sums = new Map<string, Sum>()
  for (const { nodeId, value } of lists) {
    for (const record of value.records) {
      const key = `${record.database} ${record.sql}`
      const sum = sums.get(key) ?? { ...noTotals(), source: { nodeId, record }, plan: [] }
      if (record.calls > sum.source.record.calls) sum.source = { nodeId, record }
      addTotals(sum, record)
      sums.set(key, sum)
    }
  }
  const listed = [...sums.values()]
    .filter(({ calls }) => calls > 0)
    .sort(byFigure(sort))
    .slice(0, limit)
  if (plans) await addPlans(client, listed, options)
  const statements = listed.map(({ source: { record }, ...sum }) => {
    return { database: record.database, sql: record.sql, meanMs: sum.totalMs / sum.calls, ...sum }
  })
  return { statements, sinceMs: Math.min(...lists.map(({ value }) => value.sinceMs)), unanswered }
}

export async function resetStatements(
  client: Client,
  options: ResetStatementsOptions,
): Promise<Pick<ClusterStatements, 'unanswered'>> {
  checkOptions(options, RESET_RULE)
  const body = { kind: 'resetStatements', value: { database: databaseOf(options) } } as const
  const answers = await askMembers(client, (nodeId) =>
    nodeRequestsOf(client).requestNode(nodeId, body, 'done', toCall(options)),
  )
  return { unanswered: separate(answers).unanswered }
}

async function addPlans(client: Client, sums: Sum[], options: StatementsOptions): Promise<void> {
  await askMembers(client, async (nodeId) => {
    const own = sums.filter(({ source }) => source.nodeId === nodeId)
    if (own.length === 0) return
    const value = { ids: own.map(({ source }) => source.record.id) }
    const body = { kind: 'explainStatements', value } as const
    const requests = nodeRequestsOf(client)
    const { plans } = await requests.requestNode(nodeId, body, 'statementPlans', toCall(options))
    for (const [i, sum] of own.entries()) sum.plan = plans[i]?.steps ?? []
  })
}

/** @throws the error of a member if none has answered */
function separate<Value>(answers: readonly MemberAnswer<Value>[]) {
  const lists = answers.flatMap((answer) => ('value' in answer ? [answer] : []))
  const unanswered = answers.flatMap((answer) => ('error' in answer ? [answer] : []))
  if (lists.length > 0) return { lists, unanswered }
  const { error } =
    unanswered.find((it) => it.error.code === 'DATABASE_NOT_FOUND') ?? unanswered[0] ?? {}
  throw error ?? new QuorumliteError('UNAVAILABLE', 'no cluster member is known')
}

function databaseOf({ database }: ResetStatementsOptions): string {
  if (database !== undefined) checkDatabaseName(database)
  return database ?? ''
}

function toCall({ timeoutMs = MEMBER_TIMEOUT_MS, signal }: ResetStatementsOptions) {
  return { timeoutMs, ...(signal && { signal }) }
}
