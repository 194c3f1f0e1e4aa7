import type { RawNode } from '@quorumlite/raft'
import type { PublishedIndex } from '@quorumlite/sql'
import type { KnownMember } from '@quorumlite/storage'
import { spareRefusal, type NodeStatus, type QuorumliteError } from '@quorumlite/wire'
import type { RaftMessageReceiver } from '../raft/message-receiver.ts'
import { requestPeer, type PeerRequester } from '../raft/peer-request.ts'
import type { ReadIndexBatcher } from '../reads/read-index-batcher.ts'
import { MemberTable } from '../state-machine/member-table.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'

export interface SpareModeOptions extends PeerRequester {
  readonly raft: RawNode
  readonly state: StateMachine
  readonly messages: RaftMessageReceiver
  readonly readIndexes: ReadIndexBatcher
  readonly published: PublishedIndex
  /** The members as this node had stored them before its start. */
  readonly knownMembers: readonly KnownMember[]
  readonly onMembersChanged: (view: ClusterView) => void
}

/** The members and their roles. */
export type ClusterView = Pick<StateMachine, 'members' | 'confState' | 'clusterVersion'>

const POLL_MS = 2_000

/**
 * Manages this node while it is a spare. A spare gets no entries, so its state is old or empty. It
 * therefore refuses reads, and asks other nodes for the list of members. The mode lasts until the
 * node has caught up after a promotion.
 */
export class SpareMode {
  readonly #options: SpareModeOptions
  /** The members as last learned while this node is a spare. Undefined when the mode has ended. */
  #view: ClusterView | undefined
  #viewIndex = 0
  #isCatchingUp = false
  #nextPollMs = -Infinity
  #failedPolls = 0

  constructor(options: SpareModeOptions) {
    this.#options = options
    const { raft, state, knownMembers } = options
    const isSpare = knownMembers.some(({ nodeId, spare }) => nodeId === raft.id && spare)
    if (isSpare)
      this.#view = {
        members: toTable(knownMembers),
        confState: state.confState,
        clusterVersion: state.clusterVersion,
      }
  }

  get isActive(): boolean {
    return this.#view !== undefined || this.#options.messages.isSpare === true
  }

  /** The most recent members that this node knows, whether or not it is a spare. */
  get view(): ClusterView {
    return this.#view ?? this.#options.state
  }

  /**
   * The error for requests that need the replicated state; undefined unless this node is a spare.
   * The driver sends such requests to another node.
   */
  get refusal(): QuorumliteError | undefined {
    return this.isActive ? spareRefusal(this.#options.raft.id) : undefined
  }

  tick(): void {
    const { messages, state, clock } = this.#options
    if (messages.isSpare) this.#view ??= state
    if (!this.#view) return
    if (messages.isSpare === false && !this.#isCatchingUp) this.#awaitCatchUp()
    if (clock.nowMs() >= this.#nextPollMs) void this.#poll()
  }

  #awaitCatchUp(): void {
    const { readIndexes, published, messages, state, onMembersChanged } = this.#options
    const onPublished = (): void => {
      this.#isCatchingUp = false
      if (messages.isSpare) return
      this.#view = undefined
      onMembersChanged(state)
    }
    this.#isCatchingUp = true
    readIndexes.enqueue(
      (index) => published.whenPublished(index, onPublished),
      () => (this.#isCatchingUp = false),
    )
  }

  /**
   * Asks the leader for the members. If that fails, the next polls ask the other members in turn.
   */
  async #poll(): Promise<void> {
    const { raft, network, clock } = this.#options
    const { peers } = network
    const leader = this.#failedPolls === 0 && peers.find(({ nodeId }) => nodeId === raft.leader)
    const peer = leader || peers[this.#failedPolls % peers.length]
    if (!peer) return
    this.#nextPollMs = Infinity
    const body = { kind: 'status', value: { withoutDatabases: true } } as const
    const answer = await requestPeer(this.#options, peer.nodeId, body).catch(() => undefined)
    const isAdopted = answer?.kind === 'status' && this.#adopt(answer.value)
    this.#failedPolls = isAdopted ? 0 : this.#failedPolls + 1
    this.#nextPollMs = clock.nowMs() + POLL_MS
  }

  #adopt(status: NodeStatus): boolean {
    const { nodeId, leaderId, appliedIndex, members, confState, clusterVersion } = status
    const isRecent =
      leaderId !== 0 && confState.voters.includes(nodeId) && appliedIndex >= this.#viewIndex
    if (!this.#view || !isRecent) return false
    this.#viewIndex = appliedIndex
    this.#view = { members: toTable(members), confState, clusterVersion: clusterVersion.current }
    this.#options.onMembersChanged(this.#view)
    return true
  }
}

function toTable(members: readonly KnownMember[]): MemberTable {
  const table = new MemberTable()
  for (const member of members)
    table.put({ entry: '', provisional: false, staysLearner: false, ...member })
  return table
}
