// What a node does before an orderly stop.

import { sleep } from '@quorumlite/runtime'
import { errorToFailure, failureToError, QuorumliteError } from '@quorumlite/wire'
import type { ResolvedStopOptions } from '../api/stop-options.ts'
import { notLeader } from '../replica/raft/not-leader.ts'
import type { PeerNetwork } from '../replica/raft/peer-network.ts'
import { requestPeer } from '../replica/raft/peer-request.ts'
import type { Replica } from '../replica/replica.ts'
import type { StreamListener } from '../server/stream-listener.ts'

const POLL_MS = 10
const RETRY_MS = 100
/**
 * A former leader keeps running for this time while its successor begins. It redirects clients, and
 * counts towards the majority of the first commits. If both nodes share a machine, its shutdown
 * would also take processor time while all writes are waiting.
 */
const HANDOVER_MS = 100
/** How long clients get to read their last responses. */
const FLUSH_MS = 1_000

/**
 * Hands over the leadership, lets clients finish their work, and with `leave` removes the node from
 * the cluster. Returns early if the replica fails.
 *
 * @throws QuorumliteError only with `leave`, if the node may still be a member
 */
export async function stopGracefully(
  replica: Replica,
  listener: StreamListener,
  network: PeerNetwork,
  { drainMs, leave, leaveTimeoutMs }: ResolvedStopOptions,
): Promise<void> {
  // The waits below use timers of the replica, which never fire once it is closed. So each wait is
  // raced with this promise.
  const closed = new Promise<QuorumliteError>((resolve) => replica.beforeClose(resolve))
  const failure = await Promise.race([closed, drainClients(replica, listener, drainMs)])
  if (!leave) {
    // After a checkpoint, the next start has no log to replay. It is not awaited here, because
    // stopping the replica waits for it.
    if (!failure && drainMs > 0 && !replica.stalls.stall) void replica.checkpoint()
    return
  }
  const cause =
    failure ?? (await Promise.race([closed, leaveCluster(replica, network, leaveTimeoutMs)]))
  if (!cause) return
  throw new QuorumliteError(cause.code, `the node may still be a member: ${cause.message}`, {
    cause,
    hint: `Keep its directory until 'quorumlite remove ${replica.nodeId}' has succeeded.`,
  })
}

/** Implements `Node.endRemoteWrites`. Ends early if the replica fails. */
export async function endRemoteWrites(
  replica: Replica,
  listener: StreamListener,
  drainMs: number,
): Promise<void> {
  const { state, writes, clock } = replica
  if (state.confState.voters.length > 1) return
  listener.refuseRemoteWork()
  const deadlineMs = clock.nowMs() + drainMs
  const wait = async (): Promise<void> => {
    while ((writes.isBusy || listener.transactions.count > 0) && clock.nowMs() < deadlineMs)
      await sleep(clock, POLL_MS)
  }
  await Promise.race([new Promise((resolve) => replica.beforeClose(resolve)), wait()])
}

async function drainClients(
  { raft, leadership, writes, clock }: Replica,
  listener: StreamListener,
  drainMs: number,
): Promise<undefined> {
  const deadlineMs = clock.nowMs() + drainMs
  const wasLeader = raft.role === 'leader'
  await leadership.transfers.resign(drainMs)
  listener.refuseNewWork()
  if (wasLeader && raft.role !== 'leader') await sleep(clock, Math.min(HANDOVER_MS, drainMs))
  while ((writes.isBusy || !listener.isIdle) && clock.nowMs() < deadlineMs)
    await sleep(clock, POLL_MS)
  // Another node that stops may have made this one the leader meanwhile.
  await leadership.transfers.resign(0)
  await Promise.race([listener.flush(), sleep(clock, FLUSH_MS)])
}

/**
 * Has this node removed from the cluster, with retries until `timeoutMs`. Returns undefined on
 * success, and otherwise the last error.
 */
async function leaveCluster(
  replica: Replica,
  network: PeerNetwork,
  timeoutMs: number,
): Promise<QuorumliteError | undefined> {
  const { nodeId, raft, state, clock } = replica
  const { changes, decommission } = replica.membership
  if (replica.members.all().every((member) => member.nodeId === nodeId)) {
    return new QuorumliteError('INVALID_ARGUMENT', 'the last node cannot leave its cluster')
  }
  decommission.expectRemoval()
  const deadlineMs = clock.nowMs() + timeoutMs
  const value = { nodeId, force: false }
  while (!decommission.isComplete) {
    // This node already refuses new work, so as the leader it would refuse all writes of the
    // cluster.
    await replica.leadership.transfers.resign(0)
    try {
      if (raft.leader === 0) throw notLeader(raft, state)
      if (raft.leader === nodeId) await changes.remove(value)
      else await requestPeer({ network, clock }, raft.leader, { kind: 'removeNode', value })
      return undefined
    } catch (cause) {
      const error = failureToError(errorToFailure(cause))
      if (error.code === 'LOWER_AVAILABILITY' || clock.nowMs() >= deadlineMs) return error
    }
    await sleep(clock, RETRY_MS)
  }
  return undefined
}
