import type { Clock } from '@quorumlite/runtime'
import { withoutPeer, withPeer } from '@quorumlite/transport'
import { type Member, type NodeStatus, type QuorumliteError, type Timeline } from '@quorumlite/wire'
import { AVOID_READER_MS, SUSPICION_MS } from '../limits.ts'

/** A node, or an address that was configured and may belong to one. */
export interface Target {
  /** For error messages. */
  readonly name: string
  /** Undefined for a configured address that is not known to be a member's. */
  readonly nodeId: number | undefined
  readonly addresses: readonly string[]
}

export interface MemberTarget extends Target {
  readonly nodeId: number
}

/** What this client knows about the cluster: members, their addresses, and the leader. */
export class ClusterTopology {
  /** The latest one that a node has named in a handshake. Nodes of earlier ones are rejected. */
  timeline: Timeline
  readonly #clock: Clock
  readonly #seeds: readonly string[]
  #members = new Map<number, Member>()
  /** The applied index of the status that `#members` is from. Older lists are ignored: they may contain removed nodes. */
  #membersIndex = 0
  #timelineId: Uint8Array = new Uint8Array(0)
  #clusterId: Uint8Array = new Uint8Array(0)
  #leader: MemberTarget | undefined
  #term = 0
  #voters: readonly number[] = []
  #leaderReportedMs: number | undefined
  /** Leaders that could not be reached, with the time until which reports that they lead are ignored. */
  readonly #unreachable = new Map<number, number>()
  /** Nodes that could not answer a read, with the time until which reads prefer others. */
  readonly #avoidedReaders = new Map<number, number>()

  constructor(seeds: readonly string[], clock: Clock) {
    this.#seeds = seeds
    this.#clock = clock
  }

  /** Empty before the first handshake. After it, nodes of other clusters are rejected. */
  get clusterId(): Uint8Array {
    return this.#clusterId
  }

  get members(): readonly Member[] {
    return [...this.#members.values()]
  }

  get voters(): readonly number[] {
    return this.#voters
  }

  get spares(): readonly number[] {
    return this.members.filter(({ spare }) => spare).map(({ nodeId }) => nodeId)
  }

  /** When a node reported last that there is a leader; undefined before the first such report. */
  get leaderReportedMs(): number | undefined {
    return this.#leaderReportedMs
  }

  get leader(): MemberTarget | undefined {
    return this.#leader
  }

  pinCluster(clusterId: Uint8Array): void {
    if (this.#clusterId.length === 0) this.#clusterId = clusterId.slice()
  }

  learnStatus(status: NodeStatus): void {
    // The term of a candidate does not count: if it crashes before the term is on disk, the next
    // leader's term may be lower.
    if (status.leaderId !== 0 && status.term > this.#term) this.#term = status.term
    if (status.leaderId !== 0) this.#leaderReportedMs = this.#clock.nowMs()
    if (status.members.length === 0) return
    // A spare that has never had data names no timeline.
    const sameTimeline =
      status.timelineId.length === 0 || Buffer.compare(status.timelineId, this.#timelineId) === 0
    if (sameTimeline && status.appliedIndex < this.#membersIndex) return
    this.#timelineId = status.timelineId.slice()
    this.#membersIndex = status.appliedIndex
    this.#voters = [...status.confState.voters]
    this.#members = new Map(status.members.map((member) => [member.nodeId, member]))
  }

  /** Whether a node's report that `leaderId` leads in `term` is recent, and that leader was not just unreachable. */
  isCredible(leaderId: number, term: number): boolean {
    if (leaderId === 0 || term < this.#term) return false
    return (this.#unreachable.get(leaderId) ?? 0) <= this.#clock.nowMs()
  }

  isCurrentTerm(term: number): boolean {
    return term >= this.#term
  }

  setLeader(nodeId: number): void {
    this.#leader = this.target(nodeId)
    this.#unreachable.delete(nodeId)
  }

  /** Evaluates a NOT_LEADER error, which may name the leader. */
  learnRedirect(fromNodeId: number, { details }: QuorumliteError): void {
    const { leaderId = 0, leaderAddresses = [] } = details
    if (leaderId !== 0 && leaderId !== fromNodeId && this.isCredible(leaderId, this.#term)) {
      const target = this.target(leaderId)
      const addresses = leaderAddresses.length > 0 ? leaderAddresses : target.addresses
      this.#leader = { ...target, addresses }
    } else {
      this.clearLeader(fromNodeId)
    }
  }

  /** Forgets that this node leads, if it was the known leader. */
  clearLeader(nodeId: number): void {
    if (this.#leader?.nodeId === nodeId) this.#leader = undefined
  }

  markUnreachable(nodeId: number): void {
    // Deleted first, so that the last entry is the latest.
    this.#unreachable.delete(nodeId)
    this.#unreachable.set(nodeId, this.#clock.nowMs() + SUSPICION_MS)
    this.clearLeader(nodeId)
  }

  /** The leader that was unreachable last, for as long as reports about it are ignored; 0 if there is none. */
  get unreachableLeader(): number {
    const nodeId = [...this.#unreachable.keys()].at(-1) ?? 0
    return (this.#unreachable.get(nodeId) ?? 0) > this.#clock.nowMs() ? nodeId : 0
  }

  avoidReader(nodeId: number): void {
    this.#avoidedReaders.set(nodeId, this.#clock.nowMs() + AVOID_READER_MS)
  }

  trustReader(nodeId: number): void {
    this.#avoidedReaders.delete(nodeId)
  }

  isAvoidedReader(nodeId: number): boolean {
    const untilMs = this.#avoidedReaders.get(nodeId)
    if (untilMs === undefined) return false
    if (untilMs > this.#clock.nowMs()) return true
    this.#avoidedReaders.delete(nodeId)
    return false
  }

  isMember(nodeId: number): boolean {
    return this.#members.has(nodeId)
  }

  /** Without addresses if the node is not a known member. */
  target(nodeId: number): MemberTarget {
    const member = this.#members.get(nodeId)
    const addresses = member?.addresses.map((address) => withPeer(address, member.peerId)) ?? []
    return { name: `node ${nodeId}`, nodeId, addresses }
  }

  /** All members, and the configured addresses that are none of theirs. */
  targets(): Target[] {
    const targets: Target[] = [...this.#members.keys()].map((nodeId) => this.target(nodeId))
    const known = new Set(targets.flatMap(({ addresses }) => addresses.map(withoutPeer)))
    for (const seed of this.#seeds) {
      if (known.has(withoutPeer(seed))) continue
      targets.push({ name: seed, nodeId: undefined, addresses: [seed] })
    }
    return targets
  }
}
