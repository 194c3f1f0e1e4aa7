import type { ClientRequestBody, LogPosition } from '@quorumlite/wire'
import type { BeginOptions } from '../api/options.ts'
import type { ConnectionPool } from '../connections/connection-pool.ts'
import type { MajorityWatch } from '../connections/majority-watch.ts'
import type { NodeConnection } from '../connections/node-connection.ts'
import type { Router } from '../connections/request-router.ts'
import { toAttachments } from '../reads/attachments.ts'
import type { ReadRequests, ReadRequirement } from '../reads/read-requests.ts'
import type { Deadline } from '../timing/deadline.ts'
import type { ExactlyOnceRequests } from '../writes/exactly-once-requests.ts'
import type { WriteSessions } from '../writes/write-sessions.ts'
import { type NodeTransaction, releaseKeys, rollBack } from './transaction-sites.ts'
import type { WriteLockQueues } from './write-lock-queue.ts'

type BeginRequest = Extract<ClientRequestBody, { kind: 'begin' }>['value']
export type BeginMode = Omit<BeginRequest, keyof ReadRequirement>

const OPTIONAL_CACHE_PROTOCOL = 8

/** What the transactions of a client need to reach one cluster. */
export interface ClusterAccess {
  readonly router: Router
  readonly pool: ConnectionPool
  readonly reads: ReadRequests
  /**
   * The sessions for COMMITs. They are separate from those of other writes, which may be waiting
   * for this transaction and would then delay its COMMIT.
   */
  readonly commitSessions: WriteSessions
  readonly commits: ExactlyOnceRequests
  readonly majority: MajorityWatch
}

/** How one BEGIN is sent. */
export interface BeginAttempt {
  readonly mode: BeginMode
  readonly deadline: Deadline
  /** Set for a transaction that has lost the write lock. All other BEGINs wait for those. */
  readonly isReplay?: boolean
  /** Set if the transaction has begun elsewhere. Its caller may not be waiting for this BEGIN. */
  readonly isMove?: true
}

/** Begins a transaction on the leader, or a read-only one on the node that `options` choose. */
export async function beginOnNode(
  cluster: ClusterAccess,
  attempt: BeginAttempt,
  options: BeginOptions,
  queues: WriteLockQueues,
): Promise<NodeTransaction> {
  const { router, reads, commitSessions, majority } = cluster
  const { mode, deadline, isReplay } = attempt
  const { readOnly } = mode
  const attach = toAttachments(options)
  const request = Object.assign({}, mode, reads.requirement(options), attach && { attach })
  if (deadline.isSheddable) Object.assign(request, { sheddable: true })
  if (!readOnly || options.consistency !== 'stale') deadline.endWith(majority.calls)
  const send = (to: NodeConnection): Promise<NodeTransaction> =>
    sendBegin(cluster, to, request, attempt)
  if (readOnly) return reads.tryNodes(options.readFrom, deadline, send)
  // The session for COMMIT is opened before BEGIN, so that COMMIT need not wait for one while the
  // transaction blocks other writers.
  await commitSessions.prepare(deadline)
  const afterReplays = (leader?: NodeConnection): Promise<unknown> | undefined =>
    isReplay ? undefined : queues.find(mode.database)?.afterReplays(leader)
  return router.withLeader(deadline, async (to) => {
    for (let replays = afterReplays(to); ;) {
      if (replays) await deadline.race(replays)
      const node = await send(to)
      // Transactions may have lost the write lock while this one was waiting for it.
      replays = afterReplays()
      if (!replays) return node
      if (node.begun.transaction === 0) releaseKeys(to, node.begun)
      else rollBack(node)
    }
  })
}

/**
 * BEGIN commits nothing, so it can be sent again. If the answer
 * arrives after the deadline, the transaction is rolled back.
 */
async function sendBegin(
  { reads, pool, commits, majority }: ClusterAccess,
  connection: NodeConnection,
  request: BeginRequest,
  { deadline, isMove }: BeginAttempt,
): Promise<NodeTransaction> {
  // The error is thrown only once, so it is left to a call that has a caller.
  if (!isMove) reads.throwIfTimelineChanged()
  // An older node would refuse the request of a client that may not use a cache.
  const isRefused = request.cache?.isOptional && connection.protocol < OPTIONAL_CACHE_PROTOCOL
  const value = isRefused ? { ...request, cache: undefined } : request
  const begun = await connection.request({ kind: 'begin', value }, 'begun', deadline, {
    onLate: (late) => {
      if (late.kind !== 'begun') return
      const { transaction } = late.value
      if (transaction === 0) releaseKeys(connection, late.value)
      else connection.send({ kind: 'rollback', value: { transaction } })
    },
  })
  const observe = (position: LogPosition | undefined): void => void reads.observe(position)
  const { nodeId, grant } = begun
  const position = reads.observe(begun.position)
  const ownSequence = { value: grant?.sequence ?? 0 }
  return {
    connection,
    begun,
    position,
    nodeId,
    ownSequence,
    pool,
    commits,
    majority,
    observe,
  }
}
