import * as v from 'valibot'
import { MEMBER_TIMEOUT_MS } from '../any-status.ts'
import { Count, described, endpoint } from './define-endpoint.ts'

const Text = v.nullable(v.string())

export const ActivityList = v.object({
  activities: v.array(
    v.object({
      id: v.string(),
      nodeId: Count,
      kind: described(
        v.string(),
        'One of client, transaction, write, query, import, export, commits or pages.',
      ),
      state: described(v.string(), 'One of running, waiting or idle.'),
      waitsFor: described(
        Text,
        'One of writer (the write lock), thread, leader, majority or client.',
      ),
      blockedBy: described(Text, 'The ID of the activity that is blocking this one.'),
      database: Text,
      principal: v.string(),
      address: v.string(),
      ageMs: v.number(),
      sql: described(Text, 'The SQL text, truncated and with literals replaced by ?.'),
      migration: described(Text, 'The name of the migration that a write applies.'),
      phase: described(
        Text,
        'For a long write, one of executing, checking, replicating, catching up or committing.',
      ),
      statementNumber: described(
        v.nullable(Count),
        'The running statement of a long write, from 1 to statementCount.',
      ),
      statementCount: v.nullable(Count),
      scanPercent: described(v.nullable(Count), 'How much of a table that statement has scanned.'),
      bytesWritten: described(v.nullable(Count), 'What a long write has written to disk so far.'),
      progress: described(
        v.nullable(v.number()),
        'The replication progress of a large commit, from 0 to 1.',
      ),
    }),
  ),
  omitted: described(
    Count,
    'The number of entries that are not listed. Each node lists at most 1,000.',
  ),
  unanswered: described(
    v.array(Count),
    'The IDs of the members that did not report their activity.',
  ),
})

export const ACTIVITY_ENDPOINTS = [
  endpoint(
    {
      method: 'GET',
      path: '/activity',
      operationId: 'listActivity',
      summary: 'List statements and transactions, oldest first, followed by clients',
      needs:
        "a valid token to see your own activity, the `admin` role on a database to see that database's activity, or the `read` role on all databases to see all activity",
      isOfCluster: true,
      result: ActivityList,
    },
    async ({ cluster, signal }) => {
      const list = await cluster.activity({ signal, timeoutMs: MEMBER_TIMEOUT_MS })
      const activities = list.activities.map((activity) => {
        const { id, nodeId, kind, state, principal, address, ageMs, progress } = activity
        const { waitsFor = null, blockedBy = null, database = null, sql = null } = activity
        const always = { id, nodeId, kind, state, principal, address, ageMs }
        const share = progress ? progress.pagesDone / progress.pagesTotal : null
        const { migration = null, phase = null, bytesWritten = null } = activity
        const { statementNumber = null, statementCount = null, scanPercent = null } = activity
        const long = {
          migration,
          phase,
          statementNumber,
          statementCount,
          scanPercent,
          bytesWritten,
        }
        return { ...always, waitsFor, blockedBy, database, sql, ...long, progress: share }
      })
      const unanswered = list.unanswered.map(({ nodeId }) => nodeId)
      return { activities, omitted: list.omitted, unanswered }
    },
  ),
  endpoint(
    {
      method: 'DELETE',
      path: '/activity/:id',
      operationId: 'cancelActivity',
      summary: 'Cancel a statement or transaction, or disconnect a client',
      needs:
        "a valid token to cancel your own activity, or the `admin` role on a database to cancel that database's activity",
      isOfCluster: true,
      result: v.object({
        outcome: described(
          v.picklist(['cancelled', 'finished', 'pending']),
          '`finished` means that the activity ended before it could be canceled. `pending` means that it did not stop within one second.',
        ),
      }),
    },
    async ({ cluster, param, timeLimit }) => ({
      outcome: await cluster.cancel(param('id'), timeLimit),
    }),
  ),
]
