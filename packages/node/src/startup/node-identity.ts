import type { NodeIdentity, NodeStorage } from '@quorumlite/storage'
import type { HandshakeSide } from '@quorumlite/transport'
import { QuorumliteError, type Member } from '@quorumlite/wire'
import type { ResolvedNodeOptions } from '../api/options.ts'
import type { Replica } from '../replica/replica.ts'
import type { StateMachine } from '../replica/state-machine/state-machine.ts'
import { bootstrapCluster } from './bootstrap.ts'
import { KEY_FILE } from './data-directory.ts'
import { announceAddresses, joinCluster } from './join.ts'
import type { LeaderCaller } from './leader-call.ts'
import type { PlatformResources } from './platform.ts'

/** @throws QuorumliteError NOT_A_MEMBER if the directory is empty, and the options neither begin nor join a cluster */
export function assertCanStart(options: ResolvedNodeOptions, storage: NodeStorage): void {
  if (storage.identity || options.bootstrap || options.join.length > 0) return
  throw new QuorumliteError(
    'NOT_A_MEMBER',
    `the directory ${options.dataDir} belongs to no cluster yet`,
    { hint: 'Begin a new cluster with bootstrap, or give addresses of one to join.' },
  )
}

/** Returns the identity in the data directory. An empty directory gets one: this node begins or joins a cluster. */
export async function establishIdentity(resources: PlatformResources): Promise<NodeIdentity> {
  const { storage, transport, options, platform } = resources
  const known = storage.identity
  if (known) {
    if (known.peerId === transport.peerId) return known
    throw new QuorumliteError(
      'WRONG_PEER',
      `the directory belongs to ${known.peerId}, but its key is that of ${transport.peerId}`,
      { hint: `Put the key file ${KEY_FILE} of this node back.` },
    )
  }
  const self = toMember(resources)
  if (options.bootstrap) return bootstrapCluster(storage, platform.random, self)
  const side = { clusterId: new Uint8Array(0), nodeId: 0, storageId: '' }
  return joinCluster(callerOf(resources, side), storage, options.join, self)
}

/** This node, as other nodes and clients see it. */
export function toHandshakeSide(
  { storageId }: NodeStorage,
  { clusterId, nodeId }: NodeIdentity,
): HandshakeSide {
  return { clusterId: new Uint8Array(Buffer.from(clusterId, 'hex')), nodeId, storageId }
}

/** Stores the members, so that this node can dial them before it has replayed the log. */
export async function storeMembers(storage: NodeStorage, { members }: StateMachine): Promise<void> {
  const { identity } = storage
  const list = members.all()
  if (!identity || list.length === 0) return
  if (JSON.stringify(identity.members) === JSON.stringify(list)) return
  // A failed write fails the storage, and the next tick of the replica ends the node.
  await storage.writeIdentity({ ...identity, members: list }).catch(() => undefined)
}

/** Tells the cluster if the addresses of this node have changed. Runs in the background. */
export async function updateAddresses(
  resources: PlatformResources,
  identity: NodeIdentity,
  { membership }: Replica,
): Promise<void> {
  const { storage, transport } = resources
  const { nodeId, members } = identity
  const recorded = members.find((member) => member.nodeId === nodeId)
  if (!recorded || recorded.addresses.join() === transport.addresses.join()) return
  // Calls under its own id: if this node was removed meanwhile, it must not join again as a new one.
  const caller = callerOf(resources, toHandshakeSide(storage, identity))
  const others = members.flatMap((member) => (member.nodeId === nodeId ? [] : member.addresses))
  const self = toMember(resources)
  // If it fails, the node remains a member, and others connect when it dials them.
  await announceAddresses(caller, others, self, () => membership.join(self)).catch(() => undefined)
}

function toMember({ storage, transport, options }: PlatformResources): Omit<Member, 'nodeId'> {
  return {
    peerId: transport.peerId,
    storageId: storage.storageId,
    addresses: [...transport.addresses],
    name: options.name,
    staysLearner: options.role === 'learner',
  }
}

function callerOf(
  { transport, clock, platform, key }: PlatformResources,
  side: HandshakeSide,
): LeaderCaller {
  return { transport, clock, random: platform.random, key, side }
}
