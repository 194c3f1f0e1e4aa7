import type { RawNode } from '@quorumlite/raft'
import type { Clock, Timer } from '@quorumlite/runtime'
import type { RaftTiming } from '../../api/options.ts'
import type { RaftMessageReceiver } from '../raft/message-receiver.ts'
import { PeakDuration } from '../raft/peak-duration.ts'
import type { LeaderFailureDetector } from './leader-failure-detector.ts'

export interface HeartbeatMonitorOptions {
  readonly raft: RawNode
  readonly messages: RaftMessageReceiver
  readonly detector: LeaderFailureDetector
  readonly clock: Clock
  readonly timing: RaftTiming
}

/**
 * A leader may be silent for half an election timeout, plus this many times the longest recent gap
 * between its messages.
 */
const GAP_FACTOR = 3
const GAP_HALF_LIFE_MS = 30_000

/**
 * Reports a leader that is silent for much longer than usual: after 0.8 s with the default timing
 * and punctual heartbeats. Late heartbeats raise this time, until only Raft's election timeout
 * applies. One follower alone cannot depose the leader, because the others ignore its pre-vote.
 */
export class HeartbeatMonitor {
  readonly #options: HeartbeatMonitorOptions
  readonly #gap: PeakDuration
  /**
   * The leader from which the last message came; 0 if there is none, or this node has led since.
   */
  #leader = 0
  #contactMs = -Infinity
  /**
   * How long the leader has been silent. The value grows by at most one tick at a time, because
   * messages of the leader may be waiting to be read after a pause of this process.
   */
  #silentMs = 0
  /** Reports the leader when its timeout ends between two ticks. */
  #timer: Timer | undefined

  constructor(options: HeartbeatMonitorOptions) {
    this.#options = options
    this.#gap = new PeakDuration(options.clock, GAP_HALF_LIFE_MS)
    options.messages.onLeaderContact(() => this.#onContact())
  }

  tick(): void {
    const { raft, detector, clock, timing } = this.#options
    if (raft.role === 'leader') this.#leader = 0
    if (this.#leader === 0) return
    this.#silentMs = Math.min(this.#silentMs + timing.tickMs, clock.nowMs() - this.#contactMs)
    const leftMs = this.#timeoutMs - this.#silentMs
    if (leftMs <= 0) detector.suspect(this.#leader)
    else if (leftMs < timing.tickMs) {
      this.#timer?.cancel()
      this.#timer = clock.setTimer(leftMs, () => detector.suspect(this.#leader))
    }
  }

  stop(): void {
    this.#timer?.cancel()
  }

  get #timeoutMs(): number {
    const { electionTimeoutMs, heartbeatMs } = this.#options.timing
    return electionTimeoutMs / 2 + GAP_FACTOR * Math.max(this.#gap.ms, heartbeatMs)
  }

  #onContact(): void {
    const { raft, clock, timing } = this.#options
    const nowMs = clock.nowMs()
    // The gap is capped, so that a long partition is forgotten as soon as a short one.
    const gapMs = Math.min(nowMs - this.#contactMs, timing.electionTimeoutMs)
    if (raft.leader === this.#leader) this.#gap.record(gapMs)
    this.#leader = raft.leader
    this.#contactMs = nowMs
    this.#silentMs = 0
    this.#timer?.cancel()
    this.#timer = undefined
  }
}
