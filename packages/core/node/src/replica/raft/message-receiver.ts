import {
  decodeConfChange,
  EntryType,
  LogTrust,
  MessageType,
  type Entry,
  type Message,
  type RawNode,
} from '@quorumlite/raft'
import type { Clock } from '@quorumlite/runtime'
import {
  QuorumliteError,
  decodeEntryPayload,
  decodeRaftFrame,
  type RaftFrame,
} from '@quorumlite/wire'
import { oldestRules } from '../state-machine/version-rules.ts'
import type { HistoryCheck } from './history-check.ts'
import type { PeerNetwork } from './peer-network.ts'
import type { ReadyLoop } from './ready-loop.ts'

export interface RaftMessageReceiverOptions {
  readonly raft: RawNode
  readonly history: HistoryCheck
  readonly loop: ReadyLoop
  readonly leases: { onFrame(from: number, frame: RaftFrame): void }
  readonly network: Pick<PeerNetwork, 'reconnect'>
  readonly clock: Clock
  readonly isTakeover: boolean
  readonly onFailure: (cause: unknown) => void
}

/**
 * How long after a guest takeover a node is treated as possibly leaving. The guest is either a
 * worker that outlived its service or the new process in a reload, and the only way to tell is to
 * wait.
 */
const TAKEOVER_DOUBT_MS = 15 * 60_000

/** Passes Raft messages of the other members to the Raft node. */
export class RaftMessageReceiver {
  readonly history: HistoryCheck
  readonly #options: RaftMessageReceiverOptions
  #lastLeaderContactMs = -Infinity
  readonly #contactListeners: (() => void)[] = []
  #isSpare: boolean | undefined
  readonly #stalledMs = new Map<number, number>()
  readonly #trust = new Map<number, LogTrust>()
  readonly #stopping = new Set<number>()
  readonly #goneAtMs = new Map<number, number>()
  readonly #maybeLeaving = new Set<number>()
  readonly #startMs: number

  constructor(options: RaftMessageReceiverOptions) {
    this.history = options.history
    this.#options = options
    this.#startMs = options.clock.nowMs()
  }

  /** Calls `listener` after each message of the leader. */
  onLeaderContact(listener: () => void): void {
    this.#contactListeners.push(listener)
  }

  /** Asks the leader not to defer the commit index, until the result is disposed. */
  awaitCommits(): Disposable {
    return this.#options.loop.demand.hold()
  }

  /**
   * Milliseconds since the last message of a leader; 0 on the leader, Infinity if there was none.
   */
  get stalenessMs(): number {
    const { raft, clock } = this.#options
    return raft.role === 'leader' ? 0 : clock.nowMs() - this.#lastLeaderContactMs
  }

  /**
   * Whether the leader's last heartbeat said that this node is a spare, which gets no entries.
   * Undefined before the first heartbeat.
   */
  get isSpare(): boolean | undefined {
    return this.#options.raft.role === 'leader' ? false : this.#isSpare
  }

  /**
   * For how long a member had made no progress according to its last frame; 0 unless it was
   * stalled.
   */
  stalledMsOf(nodeId: number): number {
    return this.#stalledMs.get(nodeId) ?? 0
  }

  /** Whether this node is rolled back, or another member according to its last message. */
  isRolledBack(nodeId: number): boolean {
    const { raft } = this.#options
    return (nodeId === raft.id ? raft.trust : this.#trust.get(nodeId)) === LogTrust.rolledBack
  }

  /** Whether a member is about to stop, according to its last frame or to `noteStopping`. */
  isStopping(nodeId: number): boolean {
    return this.#stopping.has(nodeId)
  }

  /** Notes that a member is about to stop. If it is this node, all its frames say so from now on. */
  noteStopping(nodeId: number): void {
    this.#stopping.add(nodeId)
  }

  /** Whether a guest has recently taken a member's node over, according to its last frame. */
  mayBeLeaving(nodeId: number): boolean {
    const { raft, clock, isTakeover } = this.#options
    if (nodeId !== raft.id) return this.#maybeLeaving.has(nodeId)
    return isTakeover && clock.nowMs() - this.#startMs < TAKEOVER_DOUBT_MS
  }

  /** Whether the process of a member has ended, as opposed to being silent. */
  isGone(nodeId: number): boolean {
    return this.#options.clock.nowMs() >= (this.#goneAtMs.get(nodeId) ?? Infinity)
  }

  /** Lets a member count as gone after `delayMs`, until it connects again. */
  noteGone(nodeId: number, delayMs: number): void {
    this.#goneAtMs.set(nodeId, this.#options.clock.nowMs() + delayMs)
  }

  /** A new connection may lead to a new run of the member, which is not stopping. */
  onConnected(nodeId: number): void {
    this.#stopping.delete(nodeId)
    this.#goneAtMs.delete(nodeId)
    this.#guard(() => this.history.onConnected(nodeId))
  }

  onFrame(nodeId: number, frame: Uint8Array): void {
    const { network } = this.#options
    const decoded = decodeOrUndefined(frame)
    // After a frame that cannot be decoded, later frames of this stream cannot be trusted either.
    if (!decoded) return network.reconnect(nodeId)
    this.#guard(() => {
      if (this.history.admitsFrame(nodeId, decoded)) this.#receive(nodeId, decoded)
    })
  }

  /** Reading the log can fail. That has to fail the replica, and not be thrown into the transport. */
  #guard(readsLog: () => void): void {
    try {
      readsLog()
    } catch (cause) {
      this.#options.onFailure(cause)
    }
  }

  #receive(nodeId: number, decoded: RaftFrame): void {
    const { loop, leases } = this.#options
    if (decoded.stalledMs) this.#stalledMs.set(nodeId, decoded.stalledMs)
    else this.#stalledMs.delete(nodeId)
    if (decoded.isStopping) this.#stopping.add(nodeId)
    // Only frames with Raft messages repeat the announcement.
    else if (decoded.messages.length > 0) this.#stopping.delete(nodeId)
    if (decoded.mayBeLeaving) this.#maybeLeaving.add(nodeId)
    else if (decoded.messages.length > 0) this.#maybeLeaving.delete(nodeId)
    if (decoded.awaitsCommits) loop.demand.notePeer()
    leases.onFrame(nodeId, decoded)
    for (const message of decoded.messages) {
      if (message.from !== nodeId) continue
      // Snapshots come on a stream of their own, with their pages.
      if (message.type === MessageType.snapshot) continue
      if (this.history.admitsMessage(message)) this.#step(message)
      if (this.history.hasDivergedFrom(nodeId)) break
    }
    loop.wake()
  }

  #step(message: Message): void {
    const { raft, clock } = this.#options
    if (raft.step(message) === 'diverged') return this.history.noteDivergence(message.from)
    this.#trust.set(message.from, message.trust)
    if (message.from !== raft.leader) return
    this.#lastLeaderContactMs = clock.nowMs()
    if (message.type === MessageType.heartbeat) this.#isSpare = message.reject
    for (const listener of this.#contactListeners) listener()
  }
}

function decodeOrUndefined(frame: Uint8Array): RaftFrame | undefined {
  try {
    const decoded = decodeRaftFrame(frame)
    for (const { entries } of decoded.messages) entries.forEach(checkEntry)
    return decoded
  } catch {
    return undefined
  }
}

/**
 * Throws if the entry cannot be decoded. Once in the log, it would crash the node on every startup.
 */
function checkEntry({ type, data }: Entry): void {
  if (type === EntryType.confChange) {
    const change = decodeConfChange(data)
    if (!change)
      throw new QuorumliteError('MALFORMED', 'log entry contains an unknown configuration change')
    if (change.context.length > 0) oldestRules().decodeMemberChange(change.context)
  } else if (data.length > 0) decodeEntryPayload(data)
}
