import { formatAddress } from '@quorumlite/transport'
import { QuorumliteError, timelineNumber, type Timeline, type TimelineFork } from '@quorumlite/wire'
import { isSameNode, type JoiningNode } from '../replica/state-machine/member-table.ts'
import type { FoundNode, Survey } from './discovery.ts'
import type { BootstrapState } from './bootstrap-state.ts'
import { describeFailures } from './peer-call.ts'

export type FormationStep =
  | { readonly kind: 'bootstrap'; readonly nodes: readonly JoiningNode[]; readonly version: number }
  /** Another node has bootstrapped a cluster, and this node is one of its initial members. */
  | { readonly kind: 'adopt'; readonly bootstrapState: BootstrapState }
  | Join
  | Wait

export interface Join {
  readonly kind: 'join'
  readonly addresses: readonly string[]
  readonly timeline: Timeline
  readonly forks: readonly TimelineFork[] | undefined
}

export interface Wait {
  readonly kind: 'wait'
  readonly reason: string
  /** Whether all listed nodes have answered, each with an empty directory. */
  readonly isReady: boolean
}

/**
 * Decides what a node with an empty directory does after a survey. A pure function.
 *
 * @param size the number of initial members; 0 if it is not known
 * @throws QuorumliteError if all other addresses fail for a reason that waiting does not solve
 */
export function planFormation(
  survey: Survey,
  self: JoiningNode,
  size: number,
  joinOnly = false,
): FormationStep {
  const { failures } = survey
  const others = survey.nodes.filter((node) => !isSameNode(node.self, self))
  const members = others.filter(({ phase }) => phase === 'member')
  if (members.length > 0) return planEntry(withoutOldTimelines(members), self)

  const cause = failures[0]?.error
  if (cause && others.length === 0 && failures.every(({ error }) => !error.retryable)) {
    const message = `none of the addresses in peers is usable: ${describeFailures(failures)}`
    throw new QuorumliteError(cause.code, message, { cause, hint: cause.hint })
  }
  if (joinOnly) {
    const silent = cause ? ` (${describeFailures(failures)})` : ''
    return wait(
      `no existing cluster was found among the peers, and joinOnly prevents this node from bootstrapping one${silent}`,
    )
  }
  if (cause) return wait(`not all peers are reachable: ${describeFailures(failures)}`)
  if (others.length === survey.nodes.length) {
    return wait(
      'the peers have not formed a cluster yet, and no address in peers points to this node',
    )
  }
  if (size === 0)
    return wait('peers contains only one host name; set size to the expected number of nodes')
  const nodes = distinctNodes(survey)
  if (nodes.length < size) return wait(`peers resolves to only ${nodes.length} of ${size} nodes`)
  if (nodes.every(({ staysLearner }) => staysLearner))
    return wait('every node in peers has a fixed role, so none can become a voter')

  // A node that is not ready may have a longer list, with a member of a cluster.
  const unready = others.filter(({ phase }) => phase !== 'ready')
  if (unready.length > 0) {
    const reason = `some nodes cannot read their archive, or cannot reach all of their peers yet: ${addressesOf(unready)}`
    return wait(reason, true)
  }
  // The node with the lowest peer id bootstraps the cluster. Safety does not depend on this choice; it
  // only keeps bootstrap nodes from blocking each other.
  if (nodes.some(({ peerId }) => peerId < self.peerId))
    return wait('another node is bootstrapping the cluster', true)
  const version = Math.min(...survey.nodes.map(({ foundingVersion }) => foundingVersion))
  return { kind: 'bootstrap', nodes, version }
}

export function wait(reason: string, isReady = false): Wait {
  return { kind: 'wait', reason, isReady }
}

function planEntry(members: readonly FoundNode[], self: JoiningNode): FormationStep {
  const bootstrapState = members.find(({ founders }) =>
    founders.some((each) => isSameNode(each, self)),
  )
  if (bootstrapState) return { kind: 'adopt', bootstrapState }
  if (new Set(members.map(({ clusterId }) => clusterId)).size > 1) {
    return wait(
      `the nodes at ${addressesOf(members)} belong to different clusters with the same secret; list only one cluster's nodes in peers`,
    )
  }
  const { timeline } = members[0]!
  if (members.some((member) => member.timeline !== timeline)) {
    return wait(
      `the nodes at ${addressesOf(members)} were recovered separately; choose one timeline to keep, and run 'quorumlite recover --rejoin' on the other nodes`,
    )
  }
  const forks = members.find((member) => member.forks)?.forks
  return { kind: 'join', addresses: members.map(({ address }) => address), timeline, forks }
}

/**
 * Leaves out the members whose timeline a recovery has replaced. A member that has a leader is
 * kept: the recovery may be a mistake, and with a second member it would end the working cluster.
 */
function withoutOldTimelines(members: readonly FoundNode[]): FoundNode[] {
  const replaces = (a: FoundNode, b: FoundNode): boolean =>
    a.clusterId === b.clusterId &&
    !b.state?.hasLeader &&
    timelineNumber(a.timeline) > timelineNumber(b.timeline)
  return members.filter((member) => !members.some((other) => replaces(other, member)))
}

/** Returns each node of the survey once, since several addresses may lead to the same node. */
function distinctNodes({ nodes }: Survey): JoiningNode[] {
  return [...new Map(nodes.map(({ self }) => [self.peerId, self])).values()]
}

function addressesOf(nodes: readonly FoundNode[]): string {
  return nodes.map(({ address }) => formatAddress(address)).join(', ')
}
