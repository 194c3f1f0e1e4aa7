// Implements `cluster.activity()` and `cluster.cancel()`, which list and end the clients,
// transactions and statements of all members.

import type { Client, OperationOptions } from '@quorumlite/client'
import { nodeRequestsOf } from '@quorumlite/client/internal'
import {
  QuorumliteError,
  type ActivityKind,
  type ActivityRecord,
  type ActivityState,
  type ActivityWait,
  type CancelOutcome,
  type WritePhase,
} from '@quorumlite/wire'
import { askMembers } from './ask-members.ts'

/** A client, transaction or statement on a node. */
export interface Activity {
  /** The ID to pass to `cluster.cancel()`. */
  readonly id: string
  readonly nodeId: number
  readonly kind: ActivityKind
  readonly state: ActivityState
  readonly waitsFor?: ActivityWait
  /** The ID of the transaction or statement that is blocking this activity. */
  readonly blockedBy?: string
  /** The ID of the client that this activity belongs to. */
  readonly client: string
  /** For a statement in a transaction: the ID of that transaction. */
  readonly transaction?: string
  /** The name of the database. Absent for a client, and for a stream of all databases. */
  readonly database?: string
  /** The principal of the client, or `(secret)` if the client has the cluster secret. */
  readonly principal: string
  readonly tokenId?: string
  /**
   * The client's address as `host:port`, followed by ` via node N` if a node relays the client. It
   * is `(in process)` for the client inside the node's own process.
   */
  readonly address: string
  /** The time since the activity arrived at the node, including waits. */
  readonly ageMs: number
  /**
   * The truncated SQL text, with each literal replaced by `?`. For a transaction, this is its most
   * recent statement. For a long write, it is the running statement.
   */
  readonly sql?: string
  /** The name of the migration, if the write comes from `migrate`. */
  readonly migration?: string
  /** What a long write is doing. */
  readonly phase?: WritePhase
  /** While a long write is `executing`: its running statement, from 1, in its migration or batch. */
  readonly statementNumber?: number
  readonly statementCount?: number
  /** While a long write scans a table or an index: how much of it has been read, from 1 to 100. */
  readonly scanPercent?: number
  /** The bytes of changed pages, journals and sorts that a long write has written to disk so far. */
  readonly bytesWritten?: number
  /**
   * Present while a large commit is being replicated: the number of 4 KiB pages stored by a
   * majority so far, and the total.
   */
  readonly progress?: { readonly pagesDone: number; readonly pagesTotal: number }
}

/** The result of `cluster.activity()`. */
export interface ClusterActivity {
  /** The statements and transactions, oldest first, followed by the clients. */
  readonly activities: readonly Activity[]
  /** The number of activities that are not listed, because each node lists at most 1,000. */
  readonly omitted: number
  /** The members that did not respond. Their activity is not included. */
  readonly unanswered: readonly {
    readonly nodeId: number
    readonly name: string
    readonly error: QuorumliteError
  }[]
}

export async function collectActivity(
  client: Client,
  options: OperationOptions,
): Promise<ClusterActivity> {
  const answers = await askMembers(client, (nodeId) =>
    nodeRequestsOf(client).requestNode(
      nodeId,
      { kind: 'activity', value: {} },
      'activity',
      options,
    ),
  )
  const lists = answers.flatMap((answer) => ('value' in answer ? [answer] : []))
  const unanswered = answers.flatMap((answer) => ('error' in answer ? [answer] : []))
  // If no member answered, the call fails. An empty list would wrongly suggest that nothing runs.
  if (lists.length === 0 && unanswered[0]) throw unanswered[0].error
  const activities = lists
    .flatMap(({ nodeId, value }) => value.records.map((record) => toActivity(nodeId, record)))
    .sort((a, b) => Number(a.kind === 'client') - Number(b.kind === 'client') || b.ageMs - a.ageMs)
  const omitted = lists.reduce((sum, { value }) => sum + value.omitted, 0)
  return { activities, omitted, unanswered }
}

export async function cancelActivity(
  client: Client,
  id: string,
  options?: OperationOptions,
): Promise<CancelOutcome> {
  const body = { kind: 'cancelActivity', value: { id } } as const
  const nodeId = nodeOfActivity(id)
  const { outcome } = await nodeRequestsOf(client).requestNode(
    nodeId,
    body,
    'cancelOutcome',
    options,
  )
  return outcome as CancelOutcome
}

/**
 * Returns the ID of the node that an activity runs on, which is the first part of its id.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if this is not the ID of an activity
 */
export function nodeOfActivity(id: string): number {
  const match = typeof id === 'string' ? /^([1-9]\d{0,14})\.[\w.]{1,64}$/.exec(id) : null
  if (match) return Number(match[1])
  const message =
    "invalid activity ID: expected an ID such as '2.481733.17', as listed by `quorumlite activity`"
  throw new QuorumliteError('INVALID_ARGUMENT', message)
}

/** Converts a record from the wire. Fields that are empty strings are left out. */
function toActivity(
  nodeId: number,
  { id, pagesDone = 0, pagesTotal, ...record }: ActivityRecord,
): Activity {
  const fields = Object.entries(record).filter(([, value]) => value !== '')
  const progress = pagesTotal && { progress: { pagesDone, pagesTotal } }
  return { id, nodeId, ...Object.fromEntries(fields), ...progress } as Activity
}
