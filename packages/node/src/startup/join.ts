import type { NodeIdentity, NodeStorage } from '@quorumlite/storage'
import { QuorumliteError, type Member } from '@quorumlite/wire'
import { callLeader, pause, type LeaderCaller } from './leader-call.ts'

const JOIN_TIMEOUT_MS = 30_000
const ANNOUNCEMENT_TIMEOUT_MS = 10 * 60_000
/** Short, because the leader may change meanwhile, also to this node. */
const ATTEMPT_TIMEOUT_MS = 2_000
const ATTEMPT_PAUSE_MS = 250

/** Joins the cluster of the members at `addresses` as a learner. The data directory of this node must be empty. */
export async function joinCluster(
  caller: LeaderCaller,
  storage: NodeStorage,
  addresses: readonly string[],
  self: Omit<Member, 'nodeId'>,
): Promise<NodeIdentity> {
  const answer = await callLeader(caller, addresses, toRequest(self), JOIN_TIMEOUT_MS)
  if (answer.kind !== 'joined') {
    throw new QuorumliteError('MALFORMED', `'${answer.kind}' in answer to a join request`)
  }
  const { nodeId, clusterId, members } = answer.value
  const identity: NodeIdentity = {
    nodeId,
    clusterId: Buffer.from(clusterId).toString('hex'),
    peerId: self.peerId,
    members,
  }
  await storage.writeIdentity(identity)
  return identity
}

/**
 * Tells the cluster that the addresses of this node have changed. `joinHere` is tried first, since this node may be the leader: then
 * it cannot call itself, and the others may only know its old address.
 */
export async function announceAddresses(
  caller: LeaderCaller,
  others: readonly string[],
  self: Omit<Member, 'nodeId'>,
  joinHere: () => Promise<unknown>,
): Promise<void> {
  const { clock } = caller
  const deadlineMs = clock.nowMs() + ANNOUNCEMENT_TIMEOUT_MS
  for (;;) {
    const isDone = await joinHere()
      .catch(() => callLeader(caller, others, toRequest(self), ATTEMPT_TIMEOUT_MS))
      .then(
        () => true,
        (cause: unknown) => {
          if (clock.nowMs() >= deadlineMs) throw cause
          return false
        },
      )
    if (isDone) return
    await pause(clock, ATTEMPT_PAUSE_MS)
  }
}

function toRequest({ storageId, addresses, name, staysLearner }: Omit<Member, 'nodeId'>) {
  return { kind: 'join', value: { storageId, addresses, name, staysLearner } } as const
}
