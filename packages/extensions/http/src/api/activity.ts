import * as v from 'valibot'
import { MEMBER_TIMEOUT_MS } from './any-status.ts'
import { Count, described, endpoint } from './define-endpoint.ts'

const Text = v.nullable(v.string())

export const ActivityList = v.object({
  activities: v.array(
    v.object({
      id: v.string(),
      nodeId: Count,
      kind: described(
        v.string(),
        'client, transaction, write, query, import, export, commits or pages.',
      ),
      state: described(v.string(), 'running, waiting or idle.'),
      waitsFor: described(Text, 'writer, thread, leader, majority or client.'),
      blockedBy: described(Text, 'The id of what it waits for.'),
      database: Text,
      principal: v.string(),
      address: v.string(),
      ageMs: v.number(),
      sql: described(Text, 'With ? for each literal, and shortened.'),
      progress: described(
        v.nullable(v.number()),
        'From 0 to 1, while a large commit is replicated.',
      ),
    }),
  ),
  omitted: described(Count, 'A node lists 1,000 entries, and counts the others.'),
  unanswered: described(v.array(Count), 'The ids of the members whose activity is missing.'),
})

export const ACTIVITY_ENDPOINTS = [
  endpoint(
    {
      method: 'GET',
      path: '/activity',
      operationId: 'listActivity',
      summary: 'Statements and transactions, the oldest first; then clients',
      needs: 'any token for its own; `admin` for those of a database; `read` for all databases',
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
        return { ...always, waitsFor, blockedBy, database, sql, progress: share }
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
      summary: 'Cancels a statement, a transaction or a client',
      needs: 'any token for its own; `admin` for those of a database',
      isOfCluster: true,
      result: v.object({
        outcome: described(
          v.picklist(['cancelled', 'finished', 'pending']),
          'finished: it has ended by itself first. pending: it has not ended within a second.',
        ),
      }),
    },
    async ({ cluster, param, timeLimit }) => ({
      outcome: await cluster.cancel(param('id'), timeLimit),
    }),
  ),
]
