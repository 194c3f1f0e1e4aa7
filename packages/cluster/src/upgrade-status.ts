import { FIRST_CLUSTER_VERSION, type Member, type NodeStatus } from '@quorumlite/wire'

interface Node {
  readonly member: Member
  readonly status?: NodeStatus
}

/** The highest version that any node has applied. */
export function clusterVersionOf(nodes: readonly Node[]): number {
  return highest(nodes, 'current')
}

/** Nodes that are too old for the cluster version, or that keep it from rising. */
export function upgradeProblems(nodes: readonly Node[], leader: NodeStatus | undefined): string[] {
  const version = clusterVersionOf(nodes)
  const isUpgrading = highest(nodes, 'supported') > version
  return nodes.flatMap((node) => {
    const { nodeId } = node.member
    if (node.status && node.status.clusterVersion.supported < version) {
      return [`node ${nodeId} is too old for cluster version ${version}: upgrade it`]
    }
    const reason = isUpgrading && whyHeldBack(node, version, leader)
    return reason ? [`node ${nodeId} holds the cluster version at ${version}: ${reason}`] : []
  })
}

function whyHeldBack(
  { status }: Node,
  version: number,
  leader: NodeStatus | undefined,
): string | undefined {
  if (!status) return 'start it with the new release, or remove it'
  const { supported, accepted } = status.clusterVersion
  if (supported <= version) return 'it runs an older release'
  if (accepted <= version) return `its limit clusterVersionMax is ${accepted}`
  const peer = leader?.peers.find(({ nodeId }) => nodeId === status.nodeId)
  return peer?.connected === false ? 'it has no connection to the leader' : undefined
}

function highest(nodes: readonly Node[], which: 'current' | 'supported'): number {
  return Math.max(
    FIRST_CLUSTER_VERSION,
    ...nodes.map(({ status }) => status?.clusterVersion[which] ?? 0),
  )
}
