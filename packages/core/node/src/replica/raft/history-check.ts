// If a rolled-back node and a lagging one elect a leader unnoticed, the log forks: a node that was
// away has committed entries that the others lack. Raft cannot always see that. The entries may be
// compacted, and a rolled-back node can vote in one term twice, so that different entries get the
// same index and term. Members therefore compare where and when their terms began.
//
// Two members that have diverged exchange no Raft messages, so neither overwrites the other. Each
// stores the conflict for `status`, and then tells the other. The side without a leader stops.

import { type Message, MessageType, type RawNode } from '@quorumlite/raft'
import {
  encodeRaftFrame,
  haveDiverged,
  QuorumliteError,
  type CommittedHistory,
  type RaftFrame,
  type TermStart,
} from '@quorumlite/wire'
import type { StateMachine } from '../state-machine/state-machine.ts'
import { committedHistory, type AppliedHistory } from './committed-history.ts'
import type { PeerNetwork } from './peer-network.ts'

export interface HistoryCheckOptions {
  readonly raft: RawNode
  readonly state: AppliedHistory & Pick<StateMachine, 'confState'>
  readonly network: Pick<PeerNetwork, 'send'>
  /** Resolves when the conflict with this member is durable. */
  readonly storeConflict: (nodeId: number) => Promise<void>
  /** Forgets a stored conflict, because the member now runs on a disk that agrees with this node. */
  readonly clearConflict: (nodeId: number) => void
  readonly onFailure: (cause: unknown) => void
}

/** The state of the check on one connection. */
interface Link {
  state: 'agreed' | 'storingConflict' | 'diverged'
  /** The last history of the member. */
  received?: CommittedHistory
  // The state machine replaces its list at each change, so these two are compared by identity.
  sentStarts?: readonly TermStart[]
  checkedStarts?: readonly TermStart[]
  /** The commit index when the history was last sent. */
  sentCommit?: number
}

export const DIVERGENCE_GUIDE = 'docs/guides/vm-snapshots.md#resolving-a-divergence'

export class HistoryCheck {
  readonly #options: HistoryCheckOptions
  readonly #links = new Map<number, Link>()

  constructor(options: HistoryCheckOptions) {
    this.#options = options
  }

  /** Frames may have been lost before a new connection, or the member may have restarted. */
  onConnected(nodeId: number): void {
    this.#links.delete(nodeId)
    this.share(nodeId)
  }

  hasDivergedFrom(nodeId: number): boolean {
    return this.#linkTo(nodeId).state !== 'agreed'
  }

  /** Sends this node's history to a member, unless that member has it. */
  share(nodeId: number): void {
    const { raft, state, network } = this.#options
    const link = this.#linkTo(nodeId)
    // The member must have the history of a commit before it learns of the commit itself.
    const hasNewCommits = link.sentCommit !== raft.commit && !this.#isAppliedHistoryAt(raft.commit)
    if (link.sentStarts === state.termStarts && !hasNewCommits) return
    link.sentStarts = state.termStarts
    link.sentCommit = raft.commit
    const history = committedHistory(state, raft)
    network.send(nodeId, encodeRaftFrame({ messages: [], history }))
  }

  /** Whether the cluster lacks entries of an earlier history. This node must have caught up. */
  lacksEntriesOf(earlier: CommittedHistory): boolean {
    const { raft, state } = this.#options
    const own = committedHistory(state, raft)
    // A spare has no current log, so it relies on the history of its leader.
    const ofLeader = this.#links.get(raft.leader)?.received
    const current = ofLeader && ofLeader.index > own.index ? ofLeader : own
    return (current.index > 0 && earlier.index > current.index) || haveDiverged(current, earlier)
  }

  /**
   * Whether the messages of this frame may be passed to Raft. It has to be asked for each frame,
   * because a difference may show only when this node has applied more of its log.
   */
  admitsFrame(nodeId: number, { history, divergence }: RaftFrame): boolean {
    const { state } = this.#options
    const link = this.#linkTo(nodeId)
    if (divergence) {
      this.noteDivergence(nodeId)
      if (this.#mustStopFor(nodeId, divergence.ledVoters)) this.#stop(nodeId)
      return false
    }
    if (history) link.received = history
    const isNews = history !== undefined || link.checkedStarts !== state.termStarts
    link.checkedStarts = state.termStarts
    return isNews && link.received ? this.admits(nodeId, link.received) : link.state === 'agreed'
  }

  /**
   * Whether Raft may process this message. If a term was reused, the message could commit entries of
   * this node that differ from the leader's. Those must never be applied, or reads would see them.
   */
  admitsMessage(message: Message): boolean {
    const { raft, state } = this.#options
    const commit = ownEntriesCommittedBy(message, raft)
    if (commit <= raft.commit || this.#isAppliedHistoryAt(commit)) return true
    const { received } = this.#linkTo(message.from)
    if (!received || !haveDiverged(committedHistory(state, raft, commit), received)) return true
    this.noteDivergence(message.from)
    return false
  }

  /** Whether this node may take data from a member that has this history. */
  admits(nodeId: number, history: CommittedHistory): boolean {
    const { raft, state } = this.#options
    const own = committedHistory(state, raft)
    if (haveDiverged(own, history) || this.#isAheadOfIdleLeader(own, history))
      this.noteDivergence(nodeId)
    if (this.hasDivergedFrom(nodeId)) return false
    const timeMs = own.termStarts.at(-1)?.timeMs
    if (timeMs && timeMs === history.termStarts.at(-1)?.timeMs) this.#options.clearConflict(nodeId)
    return true
  }

  /**
   * Until its first write, a term has no timestamp to distinguish it from a reuse of the same term
   * number. However, no member can have more entries from a term than that term's leader.
   */
  #isAheadOfIdleLeader(own: CommittedHistory, { index, termStarts }: CommittedHistory): boolean {
    const start = own.termStarts.at(-1)
    const isSameStart = start?.timeMs === 0 && start.index === termStarts.at(-1)?.index
    return this.#leads && isSameStart && index > this.#options.raft.lastIndex
  }

  /** Whether the entries up to `index` can neither start a term nor give one its timestamp. */
  #isAppliedHistoryAt(index: number): boolean {
    const { raft, state } = this.#options
    if (index <= state.appliedIndex) return true
    return raft.termAt(index) === state.appliedTerm && Boolean(state.termStarts.at(-1)?.timeMs)
  }

  get #leads(): boolean {
    const { raft } = this.#options
    return raft.role === 'leader' && raft.hasCommittedInTerm
  }

  /** Records that a member contradicts entries that this node has committed. */
  noteDivergence(nodeId: number): void {
    const { storeConflict, onFailure } = this.#options
    const link = this.#linkTo(nodeId)
    if (link.state !== 'agreed') return
    link.state = 'storingConflict'
    storeConflict(nodeId).then(() => (link.state = 'diverged'), onFailure)
  }

  /**
   * Shares the history between followers, which exchange no Raft messages. Also repeats the notices,
   * because this node may have become the leader since the last one.
   */
  tick(): void {
    const { state, network } = this.#options
    for (const [nodeId, link] of this.#links) {
      if (link.state === 'agreed') this.share(nodeId)
      if (link.state !== 'diverged') continue
      const divergence = { ledVoters: this.#leads ? state.confState.voters.length : 0 }
      network.send(nodeId, encodeRaftFrame({ messages: [], divergence }))
    }
  }

  /**
   * A node that was restored to the time when it was the only voter elects itself. It has to give
   * way to the cluster that has grown from it, and must not stop the members of that cluster.
   */
  #mustStopFor(nodeId: number, ledVoters: number): boolean {
    const { raft, state } = this.#options
    if (ledVoters === 0) return false
    const hasOneVoter = state.confState.voters.length === 1
    if (hasOneVoter !== (ledVoters === 1)) return hasOneVoter
    return raft.leader === 0 || raft.leader === nodeId
  }

  #stop(leaderId: number): void {
    const message = `this node's log has diverged from the leader's log (node ${leaderId})`
    const hint = `A disk in the cluster was restored from a snapshot or has lost data. This node may have the only copy of some acknowledged writes, so do not delete its data directory. To export those writes and rejoin the cluster, see ${DIVERGENCE_GUIDE}.`
    this.#options.onFailure(new QuorumliteError('DIVERGED', message, { hint }))
  }

  #linkTo(nodeId: number): Link {
    let link = this.#links.get(nodeId)
    if (!link) this.#links.set(nodeId, (link = { state: 'agreed' }))
    return link
  }
}

/** The last index that the message commits among the entries that are already in the log, or 0. */
export function ownEntriesCommittedBy(message: Message, raft: RawNode): number {
  const { commit, index, logTerm, entries } = message
  if (commit <= raft.commit) return 0
  switch (message.type) {
    case MessageType.preVote:
    case MessageType.preVoteResponse:
    case MessageType.vote:
    case MessageType.voteResponse:
      return raft.matches(commit, message.rejectHint) ? commit : 0
    case MessageType.heartbeat: {
      const lacksMatch = index > raft.commit && !raft.matches(index, logTerm)
      const isTrusted = raft.matches(commit, raft.termAt(commit))
      return message.term < raft.term || lacksMatch || !isTrusted ? 0 : commit
    }
    case MessageType.append: {
      if (message.term < raft.term || index < raft.commit || !raft.matches(index, logTerm)) return 0
      const firstNew = entries.findIndex((entry) => !raft.matches(entry.index, entry.term))
      return Math.min(commit, index + (firstNew < 0 ? entries.length : firstNew))
    }
    default:
      return 0
  }
}
