import { nodeRequestsOf, type Client, type OperationOptions } from '@quorumlite/client'
import {
  QuorumliteError,
  type ActivityKind,
  type ActivityRecord,
  type ActivityState,
  type ActivityWait,
  type CancelOutcome,
} from '@quorumlite/wire'
import { askMembers } from './ask-members.ts'

/** A client of one node, or one of its transactions or statements. */
export interface Activity {
  /** For `cancel`. */
  readonly id: string
  readonly nodeId: number
  readonly kind: ActivityKind
  readonly state: ActivityState
  readonly waitsFor?: ActivityWait
  /** The id of the transaction or statement that it waits for. */
  readonly blockedBy?: string
  /** The id of its client, and of the transaction that a statement is part of. */
  readonly client: string
  readonly transaction?: string
  /** Absent for a client, and for a stream of all databases. */
  readonly database?: string
  /** `(secret)` for a holder of the cluster secret. */
  readonly principal: string
  readonly tokenId?: string
  /** `host:port`, with ` via node N` if a node relays the client; or `(in process)`. */
  readonly address: string
  /** Since it has arrived at the node, including waits. */
  readonly ageMs: number
  /** With `?` for each literal, and shortened. Of a transaction: its last statement. */
  readonly sql?: string
  /** While a large commit is replicated: the pages of 4 KiB that a majority has stored, and all of them. */
  readonly progress?: { readonly pagesDone: number; readonly pagesTotal: number }
}

export interface ClusterActivity {
  /** Statements and transactions, the oldest first; then clients. */
  readonly activities: readonly Activity[]
  /** A node lists its first 1,000, and counts the others. */
  readonly omitted: number
  /** Members whose activity is missing. One that runs release 0.2 has UPGRADE_REQUIRED. */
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
  // An empty list would say that nothing runs.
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

/** @throws QuorumliteError INVALID_ARGUMENT if this is not the id of an activity */
export function nodeOfActivity(id: string): number {
  const match = typeof id === 'string' ? /^([1-9]\d{0,14})\.[\w.]{1,64}$/.exec(id) : null
  if (match) return Number(match[1])
  const message = "the id of an activity is like '2.481733.17', as `quorumlite activity` lists it"
  throw new QuorumliteError('INVALID_ARGUMENT', message)
}

/** Empty texts are left out. */
function toActivity(
  nodeId: number,
  { id, pagesDone = 0, pagesTotal, ...record }: ActivityRecord,
): Activity {
  const fields = Object.entries(record).filter(([, value]) => value !== '')
  const progress = pagesTotal && { progress: { pagesDone, pagesTotal } }
  return { id, nodeId, ...Object.fromEntries(fields), ...progress } as Activity
}
