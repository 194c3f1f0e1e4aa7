import { LISTED_STATEMENTS_MAX, STATEMENT_ORDERS } from '@quorumlite/wire'
import * as v from 'valibot'
import { Count, described, endpoint, Time, toTime } from './define-endpoint.ts'

const Unanswered = described(
  v.array(Count),
  'The IDs of the members that did not respond, or that run a release without statistics.',
)

export const StatementList = v.object({
  statements: v.array(
    v.object({
      database: v.string(),
      sql: described(v.string(), 'The SQL text, with literals replaced by ?.'),
      calls: Count,
      totalMs: v.number(),
      meanMs: v.number(),
      maxMs: v.number(),
      rows: described(Count, 'The number of rows returned, or inserted, updated or deleted.'),
      errors: Count,
      writeLockMs: described(v.number(), 'The time spent holding the write lock.'),
      plan: v.array(v.string()),
    }),
  ),
  since: Time,
  unanswered: Unanswered,
})

const Database = described(v.optional(v.string()), 'Restricts the request to one database.')

export const STATEMENT_ENDPOINTS = [
  endpoint(
    {
      method: 'GET',
      path: '/statements',
      operationId: 'listStatements',
      summary: 'List statistics and query plans for each normalized statement, from all members',
      needs:
        "the `admin` role on a database to see that database's statements, or the `read` role on all databases",
      isOfCluster: true,
      query: v.object({
        database: Database,
        sort: described(
          v.optional(v.picklist(STATEMENT_ORDERS)),
          'The figure to sort by, highest first. Defaults to `total`.',
        ),
        limit: described(
          v.optional(v.pipe(v.string(), v.digits())),
          `The number of statements, up to ${LISTED_STATEMENTS_MAX}. Defaults to 50.`,
        ),
      }),
      result: StatementList,
    },
    async ({ cluster, signal, query: { database, sort, limit } }) => {
      const options = { database, sort, limit: limit ? Number(limit) : undefined, signal }
      const { statements, sinceMs, unanswered } = await cluster.statements(options)
      return {
        statements: statements.map((statement) => ({ ...statement, plan: [...statement.plan] })),
        since: toTime(sinceMs),
        unanswered: unanswered.map(({ nodeId }) => nodeId),
      }
    },
  ),
  endpoint(
    {
      method: 'DELETE',
      path: '/statements',
      operationId: 'resetStatements',
      summary: 'Discard the statement statistics and slow statements on all members',
      needs: 'the `admin` role on the database, or without one on all databases',
      isOfCluster: true,
      query: v.object({ database: Database }),
      result: v.object({ unanswered: Unanswered }),
    },
    async ({ cluster, query: { database } }) => {
      const { unanswered } = await cluster.resetStatements({ database })
      return { unanswered: unanswered.map(({ nodeId }) => nodeId) }
    },
  ),
]
