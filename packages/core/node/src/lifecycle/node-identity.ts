import type { NodeIdentity, NodeStorage } from '@quorumlite/storage'
import { toHostPort, type HandshakeSide } from '@quorumlite/transport'
import { type Member, QuorumliteError, toRoleFields } from '@quorumlite/wire'
import { type ResolvedNodeOptions, FIRST_KEY_GENERATION, KEY_FILE } from '../api/options.ts'
import { assertNoOtherCluster } from '../formation/recovered-start.ts'
import {
  formCluster,
  waitToBootstrapAlone,
  type FormationOptions,
} from '../formation/form-cluster.ts'
import {
  createBootstrapState,
  ensureFirstCheckpoint,
  toInitialMemberIdentity,
} from '../formation/bootstrap-state.ts'
import { formerAddressesToAsk, type Place } from '../formation/node-place.ts'
import { TimelineEndError, wasRemoved } from '../formation/store-end-reason.ts'
import { awaitsFirstStart } from '../formation/timeline-state.ts'
import { expired } from '../replica/membership/decommission.ts'

/**
 * Checks that a node may start from this data directory with these options.
 *
 * @throws QuorumliteError NOT_A_MEMBER, INVALID_ARGUMENT if the options do not fit the content of
 *   the directory; TIMELINE_CHANGED, WRONG_TIMELINE if the node has stopped for another timeline
 */
export function assertCanStart(
  { dataDir, bootstrap, peers }: ResolvedNodeOptions,
  { identity }: NodeStorage,
): void {
  // `openNode` quarantines the data after this error, and starts the node again.
  if (identity?.end?.mayRejoin) throw expired()
  // A removed node may start, because the other voters may still need its vote: see `Decommission`.
  if (identity?.end && !wasRemoved(identity)) throw new TimelineEndError(identity.end)
  if (!identity && !bootstrap && peers.length === 0) {
    throw new QuorumliteError(
      'NOT_A_MEMBER',
      `data directory ${dataDir} does not belong to a cluster yet`,
      {
        hint: "List the cluster's nodes in peers, or set bootstrap to create a single-node cluster.",
      },
    )
  }
  if (identity && bootstrap && identity.members.length > 1) {
    throw new QuorumliteError(
      'INVALID_ARGUMENT',
      `option bootstrap is only for single-node clusters, but the cluster in ${dataDir} has ${identity.members.length} nodes`,
      {
        hint: 'Set peers instead. With bootstrap, this node would create a second cluster if it lost its disk.',
      },
    )
  }
}

/**
 * Returns the identity that is stored in the data directory. If the directory is empty, the node
 * first bootstraps or joins a cluster, which gives it an identity.
 */
export async function establishIdentity(
  formation: FormationOptions,
  { bootstrap, keyGeneration }: ResolvedNodeOptions,
  place: Place,
): Promise<NodeIdentity> {
  const { storage, caller, discovery } = formation
  const { peerId } = caller.transport
  const isNew = !storage.identity
  const identity = storage.identity ?? (await (bootstrap ? bootstrapAlone : formCluster)(formation))
  if (identity.peerId !== peerId) {
    throw new QuorumliteError(
      'WRONG_PEER',
      `node key mismatch: the data directory belongs to peer ${identity.peerId}, but the key file belongs to peer ${peerId}`,
      { hint: `Restore this node's original ${KEY_FILE} file.` },
    )
  }
  // The key of a new node gets the given generation. Otherwise the next start would rotate it.
  if (isNew && keyGeneration > FIRST_KEY_GENERATION)
    await storage.writeIdentity({ ...identity, keyGeneration })
  await ensureFirstCheckpoint(storage, identity)
  if (awaitsFirstStart(storage))
    await assertNoOtherCluster(discovery, storage, formerAddressesToAsk(identity, place))
  return identity
}

/** Returns how this node describes itself in handshakes with other nodes and clients. */
export function toHandshakeSide(
  { storageId }: NodeStorage,
  { clusterId, nodeId, timeline, forks }: NodeIdentity,
): HandshakeSide {
  return {
    clusterId: new Uint8Array(Buffer.from(clusterId, 'hex')),
    nodeId,
    storageId,
    timeline,
    forks,
  }
}

/**
 * Stores the members in the node's identity, because a starting node needs them before it has
 * replayed its log.
 */
export async function storeMembers(
  storage: NodeStorage,
  members: readonly Member[],
): Promise<void> {
  const { identity } = storage
  if (!identity || members.length === 0) return
  if (JSON.stringify(identity.members) === JSON.stringify(members)) return
  // A failed write fails the storage, and the next tick of the replica ends the node.
  await storage.updateIdentity({ members }).catch(() => undefined)
}

/**
 * Replaces port 0 by the port that was chosen at an earlier start, where other nodes and clients
 * expect this node.
 */
export function withRecordedPort(listen: readonly string[], { identity }: NodeStorage): string[] {
  const recorded = identity?.members.find(({ nodeId }) => nodeId === identity.nodeId)
  const port = toHostPort(recorded?.addresses[0] ?? '')?.port ?? 0
  return listen.map((address) => address.replace(/\/tcp\/0$/, `/tcp/${port}`))
}

async function bootstrapAlone(formation: FormationOptions): Promise<NodeIdentity> {
  const { discovery, storage, caller } = formation
  await waitToBootstrapAlone(formation)
  const self = { ...discovery.self, ...toRoleFields(undefined) }
  const bootstrapState = createBootstrapState([self], discovery.foundingVersion, caller.random)
  const identity = toInitialMemberIdentity(bootstrapState, self)
  await storage.writeIdentity(identity)
  return identity
}
