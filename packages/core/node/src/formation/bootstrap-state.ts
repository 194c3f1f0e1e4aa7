// Builds what the initial members of a new cluster store: their identities, and the first checkpoint.

import type { Random } from '@quorumlite/runtime'
import type { NodeIdentity, NodeStorage } from '@quorumlite/storage'
import { formatsOf, type Member } from '@quorumlite/wire'
import { chooseSpread } from '../replica/membership/role-assignment.ts'
import { voterTargetFor } from '../replica/membership/role-settings.ts'
import { loadOldRules } from '../replica/old-formats/load-old-formats.ts'
import { BOOTSTRAP_TERM } from '../replica/replica.ts'
import { isSameNode, type JoiningNode } from '../replica/state-machine/member-table.ts'
import { StateMachine } from '../replica/state-machine/state-machine.ts'

export const CLUSTER_ID_BYTES = 16

/** Determines the first checkpoint of a cluster, which is the same on all initial members. */
export interface BootstrapState {
  /** The id of the cluster, in hexadecimal. */
  readonly clusterId: string
  readonly founders: readonly Member[]
  /** The highest cluster version that all initial members accept. */
  readonly foundingVersion: number
}

export function createBootstrapState(
  nodes: readonly JoiningNode[],
  foundingVersion: number,
  random: Random,
): BootstrapState {
  return {
    clusterId: Buffer.from(random.bytes(CLUSTER_ID_BYTES)).toString('hex'),
    founders: nodes.map((node, i) => ({
      ...node,
      nodeId: i + 1,
      provisional: false,
      ...(node.staysSpare && { spare: true }),
    })),
    foundingVersion,
  }
}

/**
 * Returns the identity that an initial member stores. `self` has to be one of the initial members.
 *
 * @throws as `formatsOf`
 */
export function toInitialMemberIdentity(
  { clusterId, founders, foundingVersion }: BootstrapState,
  self: JoiningNode,
): NodeIdentity {
  // This throws if the initial members have a cluster version that this release cannot write.
  formatsOf(foundingVersion)
  const { nodeId, peerId } = founders.find((member) => isSameNode(member, self))!
  return { nodeId, clusterId, peerId, members: founders, founders, foundingVersion }
}

/**
 * Writes the checkpoint at index 1, with the first configuration, if this node is an initial member and
 * lacks it. The identity has to be written first: otherwise a crash could leave the checkpoint of
 * one cluster in a directory that then joins another.
 */
export async function ensureFirstCheckpoint(
  storage: NodeStorage,
  { clusterId, founders, foundingVersion }: NodeIdentity,
): Promise<void> {
  const stored = storage.replica
  if (!founders || stored.checkpoint) return
  const id = new Uint8Array(Buffer.from(clusterId, 'hex'))
  // The first timeline has the id of the cluster.
  const state = new StateMachine(id, id)
  // Directories at cluster version 1 may lack the field.
  state.clusterVersion = foundingVersion ?? 1
  await loadOldRules(state.clusterVersion)
  for (const member of founders) state.members.put(member)
  state.members.voterTarget = voterTargetFor(founders.length)
  const candidates = founders.filter(({ staysLearner }) => !staysLearner)
  const voters = chooseSpread(candidates, state.members.voterTarget).map(({ nodeId }) => nodeId)
  const learners = founders.flatMap(({ nodeId }) => (voters.includes(nodeId) ? [] : [nodeId]))
  const term = BOOTSTRAP_TERM
  state.confState = { ...state.confState, voters, learners }
  state.appliedIndex = 1
  state.appliedTerm = term
  const checkpoint = { index: 1, term, confState: state.confState, state: state.encode() }
  const staging = await stored.beginInstall()
  await staging.finish(checkpoint, { term, vote: 0, commit: 1 })
}
