import type { RawNode } from '@quorumlite/raft'
import type { Clock } from '@quorumlite/runtime'
import type { PublishedIndex } from '@quorumlite/sql'
import { formatAddress, type Peer } from '@quorumlite/transport'
import { type Member, type QuorumliteError, roleOf } from '@quorumlite/wire'
import type { NodeHealth } from '../api/node.ts'
import type { StallDetector } from '../monitoring/stall-detector.ts'
import type { DatabaseAvailability } from './checkpoint/database-availability.ts'
import type { SpareMode } from './membership/spare-mode.ts'
import { DIVERGENCE_GUIDE } from './raft/history-check.ts'
import type { RaftMessageReceiver } from './raft/message-receiver.ts'
import type { PeerNetwork } from './raft/peer-network.ts'
import type { ReadIndexBatcher } from './reads/read-index-batcher.ts'
import type { StateMachine } from './state-machine/state-machine.ts'

export interface ReplicaHealthOptions {
  readonly raft: RawNode
  readonly state: StateMachine
  readonly spare: SpareMode
  readonly network: PeerNetwork
  readonly messages: RaftMessageReceiver
  readonly readIndexes: ReadIndexBatcher
  readonly published: PublishedIndex
  readonly databases: DatabaseAvailability
  readonly clock: Clock
  readonly stalls: StallDetector
  /** Returns an error while this node must accept no writes, even as the leader. */
  readonly writeRefusal: () => QuorumliteError | undefined
  readonly wake: () => void
  /** Called when the health has changed. */
  readonly onHealth: (health: NodeHealth) => void
}

/**
 * A recovery is advised only after the majority has been missing for this long, because it can lose
 * writes. An ordinary start of all machines is over by then.
 */
const RECOVERY_ADVICE_MS = 300_000
/** A bootstrap, a join or an election is over by this time, and needs nothing from the operator. */
const START_ADVICE_MS = 5_000

/** Returns advice for the operator about a majority that has been missing for `waitedMs`. */
export function noMajorityRemedy(waitedMs: number): string {
  if (waitedMs < START_ADVICE_MS) return 'This is normal for a few seconds'
  const start = 'Start a majority of the voters with their data directories intact'
  if (waitedMs < RECOVERY_ADVICE_MS) return start
  return `${start}. If their disks are permanently lost, stop the remaining nodes and run 'quorumlite recover'`
}

/** Determines whether this node is ready for requests, or what it waits for. */
export class ReplicaHealth {
  readonly #options: ReplicaHealthOptions
  /**
   * A node has caught up when it has published the index of one linearizable read, since its start
   * or last stall.
   */
  #catchUp: 'unknown' | 'running' | 'done' = 'unknown'
  #last: NodeHealth | undefined
  #startIndex: number | undefined
  /** When this node last knew a leader, or when it started if it has not known one yet. */
  #hadLeaderMs: number

  constructor(options: ReplicaHealthOptions) {
    this.#options = options
    this.#hadLeaderMs = options.clock.nowMs()
  }

  /**
   * Entries up to this index were committed before this node started. Undefined until a leader has
   * confirmed the index.
   */
  get startIndex(): number | undefined {
    return this.#startIndex
  }

  /** Determines the health again and reports a change. Called at each tick and leader change. */
  refresh(): void {
    const { raft, spare, stalls, onHealth } = this.#options
    if (raft.leader !== 0) this.#hadLeaderMs = this.#options.clock.nowMs()
    // A spare makes no linearizable read, so it uses its own commit index.
    if (spare.isActive) this.#startIndex ??= raft.commit
    // A spare need not catch up here: `SpareMode` ends only when the node has caught up.
    if (spare.isActive) this.#catchUp = 'done'
    else if (stalls.stall) this.#catchUp = 'unknown'
    else if (raft.leader !== 0 && this.#catchUp === 'unknown') this.#awaitCatchUp()
    const reason = this.#whyNotReady()
    const leader = raft.role === 'leader'
    const role = spare.isActive ? 'spare' : roleOf({ nodeId: raft.id }, spare.view.confState.voters)
    const last = this.#last
    if (last?.leader === leader && last.reason === reason && last.role === role) return
    this.#last = {
      live: true,
      ready: reason === undefined,
      leader,
      role,
      ...(reason && { reason }),
    }
    onHealth(this.#last)
  }

  #awaitCatchUp(): void {
    const { readIndexes, published, state, wake } = this.#options
    const onPublished = (): void => {
      // The first leader creates the default database after its election.
      const first = state.databases.get(1)?.createdIndex ?? 0
      const needed = state.databases.isNew ? published.index + 1 : first
      if (published.index < needed) return published.whenPublished(needed, onPublished)
      this.#catchUp = 'done'
      this.refresh()
    }
    this.#catchUp = 'running'
    readIndexes.enqueue(
      (index) => {
        this.#startIndex ??= index
        published.whenPublished(index, onPublished)
      },
      () => (this.#catchUp = 'unknown'),
    )
    wake()
  }

  #whyNotReady(): string | undefined {
    const { raft, databases, stalls, writeRefusal } = this.#options
    if (stalls.stall) return `the node is stalled: its ${stalls.stall.part} is not making progress`
    const refusal = writeRefusal()
    if (refusal) return `${refusal.message}. ${refusal.hint}`
    if (raft.leader === 0) return this.#whyNoLeader()
    if (databases.corruption) return databases.corruption.message
    if (this.#catchUp !== 'done') return 'the node is catching up with the leader'
    if (this.#options.spare.view.confState.voters.length === 0)
      return 'the node has not yet learned which members are voters'
    const predecessor = this.#findPredecessor()
    return predecessor && `the node is replacing node ${predecessor.nodeId} as a voter`
  }

  /**
   * Finds the member that this machine was before it lost its disk, while that member still counts
   * as a voter. This node is not ready until it has received the vote: a rolling replacement goes
   * on when a node is ready, and the loss of the next disk would then leave no majority.
   */
  #findPredecessor(): Member | undefined {
    const { raft, spare, network } = this.#options
    const { members, confState } = spare.view
    const { voters, votersOutgoing } = confState
    const oldVoters = votersOutgoing.length > 0 ? votersOutgoing : voters
    const self = members.get(raft.id)
    if (!self || self.staysLearner || oldVoters.includes(raft.id)) return undefined
    return oldVoters
      .filter((nodeId) => !network.isConnected(nodeId))
      .map((nodeId) => members.get(nodeId))
      .find((voter) => voter?.entry === self.entry)
  }

  #whyNoLeader(): string {
    const { raft, spare, network, messages, clock } = this.#options
    const remedy = noMajorityRemedy(clock.nowMs() - this.#hadLeaderMs)
    const { voters, votersOutgoing } = spare.view.confState
    for (const { nodeId } of network.peers) {
      const refusal = network.refusalOf(nodeId)
      if (refusal?.code === 'AUTHENTICATION_FAILED') {
        return `no leader is known, and node ${nodeId} has none of this node's cluster secrets (${network.secrets.fingerprints.join(', ')}). Configure both nodes with the current secret`
      }
      // A member names the key that it refuses. Otherwise, it is the member's key that is unexpected.
      if (refusal?.code === 'WRONG_PEER' && refusal.message.includes(network.peerId)) {
        return `no leader is known, and node ${nodeId} does not accept this node's key. If this data directory was restored from before a key rotation, its key is retired. Stop this node, move the directory away, and start the node with an empty one, which rejoins the cluster and copies its data`
      }
      if (refusal?.code === 'PROTOCOL_VERSION') {
        return `no leader is known, and a member is incompatible: ${refusal.message}. ${refusal.hint}`
      }
    }
    const diverged = network.peers.find(({ nodeId }) => messages.history.hasDivergedFrom(nodeId))
    if (diverged) {
      return `no leader is known, and the log on ${describePeer(diverged)} has diverged from this node's log. Start all voters, and see ${DIVERGENCE_GUIDE}`
    }
    // A joint configuration needs both majorities.
    for (const group of [voters, votersOutgoing]) {
      const missing = network.peers
        .filter(({ nodeId }) => group.includes(nodeId) && !network.isConnected(nodeId))
        .map(describePeer)
      if (missing.length > 0 && missing.length * 2 >= group.length) {
        return `there is no majority without ${missing.join(', ')}. ${remedy}`
      }
      const rolledBack = group.find((nodeId) => messages.isRolledBack(nodeId))
      if (missing.length > 0 && rolledBack) {
        return `the disk on node ${rolledBack} was rolled back, so a leader cannot be elected without ${missing.join(', ')}, which may have newer writes. Start the missing voters. If their disks are permanently lost, stop the remaining nodes and run 'quorumlite recover'`
      }
    }
    // The votes may have been handed on after this node had stopped.
    const absent = network.peers.filter(({ nodeId }) => !network.isConnected(nodeId))
    if (absent.some(({ nodeId }) => !voters.includes(nodeId))) {
      return `no leader is known yet. If this persists, voter roles may have moved to ${absent.map(describePeer).join(', ')}. ${remedy}`
    }
    if (voters.includes(raft.id)) return 'no leader is known yet'
    // This node is not a voter. It may not know the voters yet, and since it sends them nothing, it
    // may not notice that their connections are dead. The advice is therefore always included.
    return `no leader is known yet. If this persists, a majority of the voters may be down. ${remedy}`
  }
}

function describePeer({ nodeId, addresses: [address] }: Peer): string {
  return `node ${nodeId} (${address ? formatAddress(address) : 'not found at any address in peers'})`
}
