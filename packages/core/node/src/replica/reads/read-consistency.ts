import type { RawNode } from '@quorumlite/raft'
import type { Clock } from '@quorumlite/runtime'
import type { PublishedIndex } from '@quorumlite/sql'
import {
  QuorumliteError,
  type ClientResponseBodies,
  type Consistency,
  type LogPosition,
  type QueryRequest,
} from '@quorumlite/wire'
import type { NodeLimits } from '../../api/resolve-limits.ts'
import type { RaftTiming } from '../../api/options.ts'
import type { StallDetector } from '../../monitoring/stall-detector.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import { noLeader, type ReadIndexBatcher } from './read-index-batcher.ts'

export interface ReadRequirement {
  readonly consistency: Consistency
  /** For `session`: the log position that the client has seen. */
  readonly minimum?: LogPosition | undefined
  /** For `stale`: the longest allowed time since this node heard from a leader; 0 for no limit. */
  readonly stalenessMaxMs: number
  /** For `linearizable`: the client's own node does not have `readLeases: true`. */
  readonly distrustsClocks?: boolean | undefined
  /** For `linearizable`: the nodes whose term the client checks itself. */
  readonly witnesses?: QueryRequest['witnesses']
}

export const LINEARIZABLE: ReadRequirement = { consistency: 'linearizable', stalenessMaxMs: 0 }

export interface ReadConsistencyOptions {
  readonly nodeId: number
  readonly state: StateMachine
  readonly published: PublishedIndex
  readonly readIndexes: ReadIndexBatcher
  /** `readIndex` returns an index only if the node's read lease lets it skip the leader. */
  readonly lease: { readIndex(distrustsClocks?: boolean): number | undefined }
  /** See `ReadLeases.confirm`. */
  readonly confirm: (done: (index: number) => void) => void
  readonly raft: Pick<RawNode, 'leader' | 'attestedTerm' | 'witnessedIndex'>
  /** Whether the node serves all reads under its lease, as with `readLeases: true`. */
  readonly trustsClocks: boolean
  readonly clock: Clock
  readonly limits: Pick<NodeLimits, 'requestTimeoutMs'>
  readonly timing: Pick<RaftTiming, 'electionTimeoutMs'>
  /** The Raft term of this node. */
  readonly term: () => number
  readonly stalls: Pick<StallDetector, 'behindMs' | 'blockage' | 'refusal'>
  /**
   * Whether the cluster has no other member. A read then waits here until its deadline, since there
   * is no other node to ask.
   */
  readonly isAlone: () => boolean
  /** The time since this node heard from a leader: 0 on the leader, Infinity if it never did. */
  readonly stalenessMs: () => number
  /** Returns the error for reads while corrupt pages are repaired; undefined otherwise. */
  readonly outOfService: () => QuorumliteError | undefined
  /** Returns the error for reads while this node is a spare; undefined otherwise. */
  readonly refusal: () => QuorumliteError | undefined
}

/**
 * A waiting read is kept for at most this long, whatever timeout the client sends, because a client
 * that is gone cannot be detected.
 */
const TIMEOUT_MS_MAX = 60_000

/** Makes reads wait until this node is as recent as they require. */
export class ReadConsistency {
  readonly #options: ReadConsistencyOptions

  constructor(options: ReadConsistencyOptions) {
    this.#options = options
  }

  /**
   * Calls `run` as soon as the published state of this node satisfies the requirement, or `onError`
   * if it does not in time. The read fails after an election timeout, so that the client asks
   * another node: with NO_LEADER if there is no contact to a leader, otherwise with UNAVAILABLE or
   * NODE_STALLED. Thousands of reads can become due together, so both calls go through `schedule`.
   * @throws QuorumliteError STALE, NODE_STALLED, UNAVAILABLE, INVALID_ARGUMENT, TIMELINE_CHANGED
   */
  wait(
    { consistency, minimum, stalenessMaxMs, distrustsClocks, witnesses }: ReadRequirement,
    timeoutMs: number,
    run: () => void,
    onError: (error: unknown) => void,
    schedule: (task: () => void) => void = (task) => task(),
  ): void {
    const { readIndexes, lease, raft } = this.#options
    this.#assertReplicates()
    this.#assertAdvances()
    const scheduleRun = (): void => schedule(() => this.#runOrFail(run, onError))
    const fail = (error: unknown): void => schedule(() => onError(error))
    if (consistency === 'linearizable') {
      const deadlineMs = this.#deadlineMs(timeoutMs)
      const onConfirmed = (index: number): void =>
        this.#whenPublished(index, deadlineMs, scheduleRun, fail)
      const leasedIndex = lease.readIndex(distrustsClocks)
      if (leasedIndex !== undefined) return onConfirmed(leasedIndex)
      const witnessedIndex = witnesses ? raft.witnessedIndex(witnesses.term, witnesses.nodeIds) : 0
      if (witnessedIndex > 0) return onConfirmed(witnessedIndex)
      return readIndexes.enqueue(onConfirmed, fail)
    }
    if (consistency === 'session' && minimum && minimum.index > 0) {
      return this.waitForPosition(minimum, timeoutMs, scheduleRun, fail)
    }
    this.#assertJoined()
    if (consistency === 'stale') this.#assertNotStale(stalenessMaxMs)
    scheduleRun()
  }

  /**
   * Confirms reads of the host thread. `done` gets their read index, which need not be published yet,
   * or 0 if the driver has to send them to a node.
   */
  confirm(done: (index: number) => void): void {
    const { raft, confirm, published, refusal, outOfService } = this.#options
    if (raft.leader === 0 || refusal() || outOfService()) return done(0)
    confirm((index) => {
      // While nothing waits for them, publications are batched.
      published.whenPublished(index, () => undefined)
      done(index)
    })
  }

  /** What a driver needs to confirm reads on the leader itself. */
  reportTerm(): ClientResponseBodies['term'] {
    const { raft, state, trustsClocks } = this.#options
    const term = raft.attestedTerm
    return { term, voters: term === 0 || trustsClocks ? [] : state.confState.voters }
  }

  /**
   * Calls `run` when this node has published this position.
   * @throws QuorumliteError UNAVAILABLE; INVALID_ARGUMENT or TIMELINE_CHANGED for a position that
   * this node's log can never reach
   */
  waitForPosition(
    position: LogPosition,
    timeoutMs: number,
    run: () => void,
    fail: (error: unknown) => void,
  ): void {
    this.#assertReplicates()
    this.#assertJoined()
    this.assertSameTimeline(position)
    this.#whenPublished(position.index, this.#deadlineMs(timeoutMs), run, fail)
  }

  /** The log position with this index, as clients keep it. */
  positionAt(index: number): LogPosition {
    const { state, term, isAlone } = this.#options
    const termStart = isAlone() && index <= state.appliedIndex ? state.termStarts.at(-1) : undefined
    return { timelineId: state.timelineId, index, term: term(), termStart }
  }

  /** @throws QuorumliteError TIMELINE_CHANGED if the position belongs to a different timeline */
  assertSameTimeline({ timelineId }: LogPosition): void {
    const { state } = this.#options
    if (Buffer.compare(timelineId, state.timelineId) !== 0)
      throw new QuorumliteError(
        'TIMELINE_CHANGED',
        'the log position belongs to a different timeline',
      )
  }

  /**
   * Calls `run` when `index` is published. After each election timeout, it checks whether the read
   * should fail, so that the client asks another node.
   */
  #whenPublished(
    index: number,
    deadlineMs: number,
    run: () => void,
    fail: (error: unknown) => void,
  ): void {
    const { nodeId, published, clock, timing, stalenessMs, outOfService } = this.#options
    const { stalls, isAlone } = this.#options
    const { electionTimeoutMs } = timing
    const checkAtMs = Math.min(deadlineMs, clock.nowMs() + electionTimeoutMs)
    const expire = (): void => {
      const error = outOfService() ?? this.#options.refusal()
      if (error) return fail(error)
      if (clock.nowMs() >= deadlineMs) return fail(notReached(index, published.index))
      if (stalenessMs() >= electionTimeoutMs) return fail(noLeader(nodeId))
      if (isAlone()) return this.#whenPublished(index, deadlineMs, run, fail)
      fail(
        stalls.refusal(
          `it is at log index ${published.index}, but the read requires index ${index}`,
        ),
      )
    }
    published.whenPublished(index, run, { deadlineMs: checkAtMs, expire })
  }

  #runOrFail(run: () => void, fail: (error: unknown) => void): void {
    const error = this.#options.outOfService()
    if (error) return fail(error)
    try {
      assertFormed(this.#options.state)
      run()
    } catch (cause) {
      fail(cause)
    }
  }

  #deadlineMs(timeoutMs: number): number {
    const { clock, limits } = this.#options
    const limitedMs =
      timeoutMs === 0 ? limits.requestTimeoutMs : Math.min(timeoutMs, TIMEOUT_MS_MAX)
    return clock.nowMs() + limitedMs
  }

  #assertReplicates(): void {
    const refusal = this.#options.refusal()
    if (refusal) throw refusal
  }

  /**
   * Throws if this node has stopped applying entries. This also applies to stale reads: the node
   * still hears from the leader, so their clients would never notice that the data gets old.
   */
  #assertAdvances(): void {
    const { stalls, isAlone, timing } = this.#options
    if (stalls.blockage) throw stalls.blockage
    if (stalls.behindMs < timing.electionTimeoutMs || isAlone()) return
    throw stalls.refusal(`it has not applied any committed entries for ${stalls.behindMs} ms`)
  }

  /** A node that has just joined has no state until the leader has sent a snapshot. */
  #assertJoined(): void {
    if (this.#options.state.timelineId.length > 0) return
    const message = 'this node has not received the cluster state yet'
    throw new QuorumliteError('UNAVAILABLE', message)
  }

  #assertNotStale(stalenessMaxMs: number): void {
    const stalenessMs = Math.max(this.#options.stalenessMs(), this.#options.stalls.behindMs)
    if (stalenessMaxMs === 0 || stalenessMs <= stalenessMaxMs) return
    const age = Number.isFinite(stalenessMs) ? `${Math.round(stalenessMs)} ms` : 'an unknown amount'
    const message = `this node's data is stale by ${age}, but the read allows at most ${stalenessMaxMs} ms`
    throw new QuorumliteError('STALE', message)
  }
}

/**
 * @throws QuorumliteError UNAVAILABLE, which drivers retry, until a new cluster has its default
 * database
 */
export function assertFormed({ databases }: StateMachine): void {
  if (!databases.isNew) return
  const message =
    'the cluster is still initializing: this node does not have the default database yet'
  throw new QuorumliteError('UNAVAILABLE', message)
}

/** The error for a read whose index was not published in time. */
function notReached(index: number, published: number): QuorumliteError {
  return new QuorumliteError(
    'TIMEOUT',
    `timed out waiting for this node to reach log index ${index} (currently at ${published})`,
  )
}
