// Combines the statuses that the members report into the result of `cluster.status()`. Each
// function that returns a list of sentences checks for one kind of problem.

import {
  type ArchiveStatus,
  type Member,
  type NodeStatus,
  type QuorumliteError,
  fixedRoleOf,
  roleOf,
  type FixedRole,
  type Role,
  type RoleChange,
  CLUSTER_VERSION_MIN,
  SLOW_PATHS,
} from '@quorumlite/wire'
import { awaitsFleet, fleetProblems } from './fleet.ts'
import { archiveProblems, archiveStatusOf } from './archive-status.ts'
import { assessFaultTolerance, type FaultTolerance } from './fault-tolerance.ts'
import { policyOf, type RolePolicy } from './role-policy-request.ts'

/** A member and its status, or an error if it did not respond. */
export interface NodeReport {
  readonly member: Member
  /** The member's role in the most recent configuration that any member has reported. */
  readonly role: Role
  /** Set if the member was given a fixed role, which the policy does not change. */
  readonly fixedRole?: FixedRole
  readonly voter: boolean
  readonly status?: NodeStatus
  readonly error?: QuorumliteError
}

/** The result of `cluster.status()`: the health of the cluster and the state of each member. */
export interface ClusterStatus {
  /**
   * True if there is exactly one leader, writes are not blocked by stalled nodes, and all nodes
   * have the same data.
   */
  readonly healthy: boolean
  /**
   * Human-readable problems for an operator to check, most severe first. Even a healthy cluster can
   * have problems, such as a voter that is down. A member that is down is not reported if it is a
   * non-voter with no dedicated address in `peers`, such as an instance left over from a previous
   * deployment.
   */
  readonly problems: readonly string[]
  readonly leaderId?: number
  /** The highest term that any node has reported. */
  readonly term: number
  /**
   * The format version that the cluster uses. It increases once all members run a release that
   * supports a higher version. See docs/guides/upgrades.md.
   */
  readonly clusterVersion: number
  /** All members, ordered by node ID. */
  readonly nodes: readonly NodeReport[]
  /** The failures that the cluster can currently tolerate. */
  readonly tolerates: FaultTolerance
  /** The role policy. Omitted if only spares respond, because they do not know the policy. */
  readonly policy?: RolePolicy
  /** The last 64 role changes and their reasons, oldest first. */
  readonly roleChanges: readonly RoleChange[]
  /**
   * The lag, errors and restorable range of the archive. Absent if there is no archive, or if the
   * caller's token has no role for all databases.
   */
  readonly archive?: ArchiveStatus
}

export type Answer =
  | { readonly member: Member; readonly status: NodeStatus }
  | { readonly member: Member; readonly error: QuorumliteError }

export function summarize(answers: readonly Answer[]): ClusterStatus {
  const statuses = answers.flatMap((answer) => ('status' in answer ? [answer.status] : []))
  const term = Math.max(0, ...statuses.map((status) => status.term))
  const known = latest(statuses)
  const nodes = answers
    .map((answer) => toReport(answer, known))
    .toSorted((a, b) => a.member.nodeId - b.member.nodeId)
  const leaders = statuses.filter((status) => status.role === 'leader' && status.term === term)
  const [leader] = leaders
  const conditions = nodes.map(({ member: { nodeId, failureDomain = '' }, status }) => ({
    nodeId,
    failureDomain,
    isUp: isUp(status, leader),
  }))
  const tolerates = assessFaultTolerance(
    conditions,
    known?.confState ?? { voters: [], votersOutgoing: [] },
  )
  const hasPolicy = known && nodes.some(({ role, status }) => status && role !== 'spare')
  const conflicts = [
    ...leadersInOneTerm(leaders, term),
    ...differentTimelines(statuses),
    ...new Set(statuses.flatMap((status) => status.conflicts ?? [])),
    ...differentChecksums(statuses),
  ]
  const archive = archiveStatusOf(statuses)
  const isStuck = statuses.some(({ stall }) => stall) && (!!leader?.stall || tolerates.nodes < 0)
  return {
    healthy: leader !== undefined && conflicts.length === 0 && !isStuck && !awaitsFleet(leader),
    problems: [
      ...conflicts,
      ...fleetProblems(leader ?? known),
      ...(leader ? [] : ['there is no leader: the cluster cannot accept writes']),
      ...blockedWrites(leader),
      ...failures(nodes, leader),
      ...joining(nodes, leader),
      ...outOfService(statuses),
      ...rolledBack(statuses, leader),
      ...archiveProblems(statuses, known?.confState.voters ?? []),
      ...differentSecrets(statuses),
      ...differentFunctions(statuses),
      ...shortOfSpace(statuses),
      ...shortOfMemory(statuses),
      ...upgradeProblems(nodes, leader),
      ...nearLimits(statuses),
      ...lowRedundancy(nodes, leader),
      ...unreplacedVoters(nodes, leader),
      ...criticalDomains(tolerates),
      ...unlistedMajority(leader),
      ...mostlySlowPaths(statuses),
      ...missingPageCache(leader),
      ...idleWriteLock(leader),
    ],
    ...(leader && { leaderId: leader.nodeId }),
    term,
    clusterVersion: clusterVersionOf(nodes),
    nodes,
    tolerates,
    ...(hasPolicy && { policy: policyOf(known) }),
    roleChanges: known?.roleChanges ?? [],
    ...(archive && { archive }),
  }
}

function toReport(answer: Answer, known: NodeStatus | undefined): NodeReport {
  // The client's record of the member predates the answers, so a reported record is preferred.
  const member =
    known?.members.find(({ nodeId }) => nodeId === answer.member.nodeId) ?? answer.member
  const role = roleOf(member, known?.confState.voters ?? [])
  const fixedRole = fixedRoleOf(member)
  return { ...answer, member, role, ...(fixedRole && { fixedRole }), voter: role === 'voter' }
}

/**
 * The status of the node with the highest applied index, which has the most recent configuration.
 */
function latest(statuses: readonly NodeStatus[]): NodeStatus | undefined {
  return statuses.reduce<NodeStatus | undefined>(
    (best, status) => (best && best.appliedIndex >= status.appliedIndex ? best : status),
    undefined,
  )
}

/**
 * Whether a node counts towards the majority. A node that answers this client may still be stalled,
 * or cut off from the other nodes.
 */
function isUp(status: NodeStatus | undefined, leader: NodeStatus | undefined): boolean {
  if (status?.failure !== '' || status.stall || status.isRolledBack) return false
  return !leader || status.leaderId !== 0
}

function isConnected(leader: NodeStatus | undefined, nodeId: number): boolean {
  return leader?.peers.some((peer) => peer.nodeId === nodeId && peer.connected) ?? false
}

function leadersInOneTerm(leaders: readonly NodeStatus[], term: number): string[] {
  if (leaders.length < 2) return []
  const ids = leaders.map(({ nodeId }) => nodeId).join(' and ')
  return [
    `split brain: nodes ${ids} each claim to be the leader in term ${term}, which should never happen`,
  ]
}

function differentTimelines(statuses: readonly NodeStatus[]): string[] {
  const known = latest(statuses)
  if (!known) return []
  return statuses.flatMap(({ nodeId, clusterId, timelineId }) => {
    if (!equal(clusterId, known.clusterId)) return [`node ${nodeId} belongs to another cluster`]
    // A joining node has no timeline until it has received its first snapshot.
    if (timelineId.byteLength === 0 || equal(timelineId, known.timelineId)) return []
    return [`node ${nodeId} is on a different timeline from node ${known.nodeId}`]
  })
}

/**
 * Reports nodes whose data differs. After the same number of commits, a database must have the same
 * checksum on all nodes, even if their applied indexes differ.
 */
function differentChecksums(statuses: readonly NodeStatus[]): string[] {
  const seen = new Map<string, { nodeId: number; checksum: string }>()
  const problems: string[] = []
  for (const { nodeId, databases } of statuses) {
    for (const { id, name, sequence, checksum } of databases) {
      const key = `${id}/${sequence}`
      const other = seen.get(key)
      if (!other) seen.set(key, { nodeId, checksum })
      else if (other.checksum !== checksum) {
        problems.push(
          `nodes ${other.nodeId} and ${nodeId} have different checksums for database '${name}' ` +
            `after commit ${sequence}: ${other.checksum} and ${checksum}`,
        )
      }
    }
  }
  return problems
}

function failures(nodes: readonly NodeReport[], leader: NodeStatus | undefined): string[] {
  return nodes.flatMap(({ member: { nodeId }, role, status, error }) => {
    // A spare refuses clients that use a token. That is no failure if the leader can reach it.
    if (error?.code === 'UNAVAILABLE' && role === 'spare' && isConnected(leader, nodeId)) return []
    if (error && leader?.departedMembers?.includes(nodeId)) return []
    if (error) return [`node ${nodeId} is not responding: ${error.message}`]
    if (status?.failure) return [`node ${nodeId} has failed: ${status.failure}`]
    if (status?.stall) return [`node ${nodeId} is stalled: ${status.stall}`]
    return role === 'voter' && !isUp(status, leader)
      ? [`node ${nodeId} has no contact with the leader`]
      : []
  })
}

/** Reports the standbys that the leader is going to make voters, and what they are waiting for. */
function joining(nodes: readonly NodeReport[], leader: NodeStatus | undefined): string[] {
  if (!leader) return []
  const { members, confState, peers, lastIndex } = leader
  const standbys = members.filter((member) => roleOf(member, confState.voters) === 'standby')
  return standbys.flatMap(({ nodeId, staysLearner, provisional }) => {
    const isAwaited = provisional || confState.voters.length < leader.voterTarget
    if (staysLearner || !isAwaited) return []
    const peer = peers.find((each) => each.nodeId === nodeId)
    const node = nodes.find(({ member }) => member.nodeId === nodeId)
    if (!node?.status && leader.departedMembers?.includes(nodeId)) return []
    const snapshot = node?.status?.receiving ?? peer?.snapshot
    const progress = snapshot
      ? `it has received ${snapshot.pagesDone} of ${snapshot.pagesTotal} pages`
      : peer?.connected
        ? `it has replicated ${peer.match} of ${lastIndex} log entries`
        : 'it is not connected to the leader'
    return [`node ${nodeId} is joining and is not a voter yet: ${progress}`]
  })
}

function outOfService(statuses: readonly NodeStatus[]): string[] {
  return statuses.flatMap(({ nodeId, integrity }) =>
    integrity.outOfService === ''
      ? []
      : [`node ${nodeId} is rejecting all requests: ${integrity.outOfService}`],
  )
}

function rolledBack(statuses: readonly NodeStatus[], leader: NodeStatus | undefined): string[] {
  const remedy = leader
    ? 'It is catching up from the leader'
    : "Start all other voters, or run 'quorumlite recover' if their disks are permanently lost"
  return statuses
    .filter(({ isRolledBack }) => isRolledBack)
    .map(
      ({ nodeId }) =>
        `the disk on node ${nodeId} was rolled back, so the node does not count toward a quorum. ${remedy}`,
    )
}

function differentSecrets(statuses: readonly NodeStatus[]): string[] {
  const all = new Set(statuses.flatMap(({ secretFingerprints }) => secretFingerprints))
  return statuses.flatMap(({ nodeId, secretFingerprints }) =>
    [...all]
      .filter((each) => !secretFingerprints.includes(each))
      .map(
        (each) =>
          `node ${nodeId} is missing the cluster secret with fingerprint ${each}, which other nodes have: a secret rotation is incomplete`,
      ),
  )
}

/** A node of a release without the `functions` option reports none, and has none. */
function differentFunctions(statuses: readonly NodeStatus[]): string[] {
  const all = new Set(statuses.flatMap(({ functions = [] }) => functions))
  const lacking = statuses.flatMap(({ nodeId, functions = [] }) => {
    const names = [...all].filter((name) => !functions.includes(name)).join(', ')
    if (names === '') return []
    return `node ${nodeId} is missing SQL functions that other nodes have (${names}): set the same functions option on every node`
  })
  const digests = new Set(statuses.map(({ functionsDigest }) => functionsDigest))
  if (lacking.length > 0 || digests.size < 2) return lacking
  const files = statuses.map(({ nodeId, functionsDigest }) => `node ${nodeId}: ${functionsDigest}`)
  return [`the SQL functions file differs between nodes (${files.join(', ')}): results may differ`]
}

function shortOfSpace(statuses: readonly NodeStatus[]): string[] {
  return statuses.flatMap(({ nodeId, storage }) => {
    const { diskFreeBytes, diskReserveBytes } = storage
    if (diskFreeBytes === undefined || diskFreeBytes >= diskReserveBytes) return []
    return [
      `node ${nodeId} is low on disk space (${diskFreeBytes} bytes free, ${diskReserveBytes} reserved): ` +
        'it rejects writes while it is the leader, and will stop if the disk fills up',
    ]
  })
}

/** A node is short of memory if less than this share of its memory for databases is available. */
const MIN_FREE_MEMORY_RATIO = 1 / 32

function shortOfMemory(statuses: readonly NodeStatus[]): string[] {
  return statuses.flatMap(({ nodeId, memory }) => {
    const { wasmLimitBytes, growthBytes } = memory
    if (growthBytes >= wasmLimitBytes * MIN_FREE_MEMORY_RATIO) return []
    return [
      `node ${nodeId} is low on memory: only ${growthBytes} of ${wasmLimitBytes} bytes are free or evictable`,
    ]
  })
}

const NEAR_LIMIT_RATIO = 3 / 4

function nearLimits(statuses: readonly NodeStatus[]): string[] {
  return statuses.flatMap(({ nodeId, limits }) =>
    limits
      .filter(({ used, max }) => used >= max * NEAR_LIMIT_RATIO)
      .map(
        ({ name, used, max }) =>
          `node ${nodeId} ${used < max ? 'is close to' : 'has reached'} the ${name} limit: ${used} of ${max}`,
      ),
  )
}

function lowRedundancy(nodes: readonly NodeReport[], leader: NodeStatus | undefined): string[] {
  const voters = nodes.filter(({ voter }) => voter)
  if (voters.length === 0) return []
  const up = voters.filter(({ status }) => isUp(status, leader)).length
  const majority = Math.floor(voters.length / 2) + 1
  const counted = `${up} of ${voters.length} voters ${up === 1 ? 'is' : 'are'} up`
  if (up < majority) return [`${counted}, but writes require a quorum of ${majority}`]
  if (up === majority) return [`${counted}: one more voter failure would stop all writes`]
  return []
}

/**
 * Reports voters that do not answer although a standby could take their vote. That lasts if the nodes
 * in `peers` would otherwise lose the majority, and only an operator knows whether the voter returns.
 */
function unreplacedVoters(nodes: readonly NodeReport[], leader: NodeStatus | undefined): string[] {
  const hasStandby = nodes.some(
    ({ member, role, fixedRole, status }) =>
      role === 'standby' && !fixedRole && !member.provisional && isUp(status, leader),
  )
  if (!leader || !hasStandby) return []
  return nodes
    .filter(({ voter, error, member }) => voter && error && !isConnected(leader, member.nodeId))
    .map(
      ({ member: { nodeId } }) =>
        `no standby has replaced node ${nodeId} yet: if the node is permanently gone, remove it and update the peers option, ` +
        'because the nodes listed in peers retain a majority of the votes even while they are down',
    )
}

/**
 * Reports failure domains whose loss would stop the cluster. They are not listed if the loss of a
 * single node would already stop it, which `lowRedundancy` reports.
 */
function criticalDomains(tolerates: FaultTolerance): string[] {
  if (tolerates.nodes < 1) return []
  return tolerates.criticalDomains.map((domain) => {
    const what = domain === '' ? 'the nodes without a failure domain' : `failure domain '${domain}'`
    return `losing ${what} would stop all writes`
  })
}

function unlistedMajority(leader: NodeStatus | undefined): string[] {
  if (!leader?.unlistedVoters?.length) return []
  return [
    `a majority of the voters are not listed in the peers option (${leader.unlistedVoters.map((id) => `node ${id}`).join(', ')}): ` +
      'add them to peers, or restart the nodes that are in peers. If the nodes in peers restart with empty disks, set joinOnly on them so that they cannot bootstrap a second cluster',
  ]
}

function mostlySlowPaths(statuses: readonly NodeStatus[]): string[] {
  // A node of a later release may know further reasons.
  const explanations: Readonly<Record<string, string>> = SLOW_PATHS
  return statuses.flatMap(({ nodeId, slowPaths = [] }) =>
    slowPaths.map(({ call, calls, slowCalls, reason }) => {
      const counted = `${slowCalls} of ${calls} ${call === 'query' ? 'queries' : 'transactions'}`
      const why = explanations[reason] ? `, mostly because ${explanations[reason]}` : ''
      return `on node ${nodeId}, ${counted} in the last minute could not run in the calling thread${why} (${reason})`
    }),
  )
}

function missingPageCache(leader: NodeStatus | undefined): string[] {
  if (!leader?.remotelyLockedDatabase) return []
  return [
    `transactions from connect() recently held the write lock of database '${leader.remotelyLockedDatabase}' most of the time, because each statement takes a round trip; to run them on a page cache, import connect from 'quorumlite' and use the cluster secret or an admin token (setting the pageCacheBytes option to 0 silences this warning)`,
  ]
}

function blockedWrites(leader: NodeStatus | undefined): string[] {
  return (leader?.blockedWrites ?? []).map((blocked) => {
    const { database, count, longestWaitMs, blockerId, blockerKind, blockerPrincipal } = blocked
    const { blockerMigration, blockerSql } = blocked
    const subject =
      count === 1
        ? `a write to database '${database}' has`
        : `${count} writes to database '${database}' have`
    const wait = `${subject} been blocked for ${count === 1 ? '' : 'up to '}${Math.floor(longestWaitMs / 1_000)} s`
    if (!blockerId) return `${wait}; run 'quorumlite activity' to see what is running`
    const what = blockerMigration ? `migration ${blockerMigration}` : blockerKind || 'activity'
    const who = blockerPrincipal && ` of ${blockerPrincipal}`
    const sql = blockerSql && ` (${blockerSql})`
    return `${wait} by ${what}${who}${sql}; to stop it, run 'quorumlite cancel ${blockerId}'`
  })
}

function idleWriteLock(leader: NodeStatus | undefined): string[] {
  if (!leader?.idleLock) return []
  const { database, sql } = leader.idleLock
  const statements = sql.length > 0 ? ` (in transactions with: ${sql.join('; ')})` : ''
  return [
    `transactions recently held the write lock of database '${database}' most of the time while they were waiting for something else${statements}; set concurrent: true on them so that other writes can proceed, provided that their callbacks are safe to rerun after a conflict`,
  ]
}

function equal(a: Uint8Array, b: Uint8Array): boolean {
  return Buffer.compare(a, b) === 0
}

interface Node {
  readonly member: Member
  readonly status?: NodeStatus
}

/** The highest cluster version that any node has applied. */
function clusterVersionOf(nodes: readonly Node[]): number {
  return highest(nodes, 'current')
}

/** Reports nodes that are too old for the cluster version, or that keep it from rising. */
function upgradeProblems(nodes: readonly Node[], leader: NodeStatus | undefined): string[] {
  const version = clusterVersionOf(nodes)
  const isUpgrading = highest(nodes, 'supported') > version
  return nodes.flatMap((node) => {
    const { nodeId } = node.member
    if (node.status && node.status.clusterVersion.supported < version) {
      return [`node ${nodeId} is too old for cluster version ${version}: upgrade it`]
    }
    const reason = isUpgrading && whyHeldBack(node, version, leader)
    return reason ? [`node ${nodeId} is keeping the cluster version at ${version}: ${reason}`] : []
  })
}

function whyHeldBack(
  { status }: Node,
  version: number,
  leader: NodeStatus | undefined,
): string | undefined {
  if (!status) return 'start it with the new release, or remove it'
  const { supported, accepted } = status.clusterVersion
  if (supported <= version) return 'it is running an older release'
  if (accepted <= version) return `its clusterVersionMax limit is ${accepted}`
  const peer = leader?.peers.find(({ nodeId }) => nodeId === status.nodeId)
  return peer?.connected === false ? 'it is not connected to the leader' : undefined
}

function highest(nodes: readonly Node[], which: 'current' | 'supported'): number {
  return Math.max(
    CLUSTER_VERSION_MIN,
    ...nodes.map(({ status }) => status?.clusterVersion[which] ?? 0),
  )
}
