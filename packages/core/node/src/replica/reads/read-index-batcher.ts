import type { RawNode, ReadState } from '@quorumlite/raft'
import type { Clock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'

interface WaitingRead {
  readonly deadlineMs: number
  readonly run: (index: number) => void
  readonly fail: (error: QuorumliteError) => void
}

/**
 * After this time without a response, the messages of a round are considered lost and its reads
 * join the next round.
 */
const ROUND_TIMEOUT_MS = 500

/**
 * For this time, new reads wait for the end of the current round and share the next one, to save
 * messages to the followers.
 */
const SHARED_ROUND_MS = 5

/**
 * Confirms linearizable reads by read index (Ongaro's dissertation, section 6.4). One round of
 * messages confirms all reads that wait when it begins; a follower forwards it to the leader. A
 * read may run when the index of its round is published on this node.
 */
export class ReadIndexBatcher {
  readonly #raft: RawNode
  readonly #clock: Clock
  readonly #timeoutMs: number
  #waiting: WaitingRead[] = []
  readonly #rounds = new Map<
    number,
    { readonly startedMs: number; readonly reads: WaitingRead[] }
  >()
  #nextContext: number
  /** When the current round began; -Infinity if there is none. */
  #startedMs = -Infinity

  /**
   * `firstContext` must be random, because the contexts that identify rounds must not repeat those
   * of an earlier run of this node. `timeoutMs` is how long a read waits for its confirmation:
   * after an election timeout, another node is more likely to have a leader.
   */
  constructor(raft: RawNode, clock: Clock, firstContext: number, timeoutMs: number) {
    this.#raft = raft
    this.#clock = clock
    this.#nextContext = firstContext
    this.#timeoutMs = timeoutMs
  }

  get pending(): number {
    let pending = this.#waiting.length
    for (const round of this.#rounds.values()) pending += round.reads.length
    return pending
  }

  /**
   * Calls `run` with an index that is not lower than that of any write that was acknowledged before
   * this call.
   */
  enqueue(run: (index: number) => void, fail: (error: QuorumliteError) => void): void {
    this.#waiting.push({ deadlineMs: this.#clock.nowMs() + this.#timeoutMs, run, fail })
  }

  /** Lets the next round begin without waiting for the current one. */
  hurry(): void {
    this.#startedMs = -Infinity
  }

  /**
   * Begins a round for all waiting reads, unless one has just begun. Called in each iteration of
   * the Ready loop.
   */
  flush(): void {
    if (this.#waiting.length === 0 || this.#clock.nowMs() < this.#startedMs + SHARED_ROUND_MS)
      return
    const context = this.#nextContext++
    if (this.#raft.readIndex(context) !== 'accepted') return
    this.#startedMs = this.#clock.nowMs()
    this.#rounds.set(context, { startedMs: this.#startedMs, reads: this.#waiting })
    this.#waiting = []
  }

  /**
   * Runs the reads of the rounds that were confirmed. Returns whether reads wait for the next
   * round.
   */
  onReadStates(states: readonly ReadState[]): boolean {
    for (const { context, index } of states) {
      const round = this.#rounds.get(context)
      if (!round) continue
      this.#rounds.delete(context)
      if (round.startedMs === this.#startedMs) this.#startedMs = -Infinity
      for (const read of round.reads) read.run(index)
    }
    return this.#waiting.length > 0
  }

  /**
   * Moves the reads of these rounds to the next one, because the leader changed before it
   * responded.
   */
  onDroppedReads(contexts: readonly number[]): void {
    for (const context of contexts) this.#requeue(context)
  }

  /**
   * Called every tick. Repeats rounds whose messages were lost, and fails reads that have timed
   * out.
   */
  expire(): void {
    const nowMs = this.#clock.nowMs()
    for (const [context, round] of this.#rounds) {
      if (nowMs - round.startedMs >= ROUND_TIMEOUT_MS) this.#requeue(context)
    }
    if (!this.#waiting.some((read) => read.deadlineMs <= nowMs)) return
    const late = this.#waiting.filter((read) => read.deadlineMs <= nowMs)
    this.#waiting = this.#waiting.filter((read) => read.deadlineMs > nowMs)
    for (const read of late) read.fail(noLeader(this.#raft.id))
  }

  failAll(error: QuorumliteError): void {
    const reads = [...this.#rounds.values()].flatMap((round) => round.reads)
    const all = [...reads, ...this.#waiting]
    this.#rounds.clear()
    this.#waiting = []
    for (const read of all) read.fail(error)
  }

  #requeue(context: number): void {
    const round = this.#rounds.get(context)
    if (!round) return
    this.#rounds.delete(context)
    this.#startedMs = -Infinity
    this.#waiting = [...round.reads, ...this.#waiting]
  }
}

/**
 * The error for a read that no leader has confirmed. It names no duration, because the client
 * retries on other nodes until its own timeout.
 */
export function noLeader(nodeId: number): QuorumliteError {
  return new QuorumliteError('NO_LEADER', `node ${nodeId} could not reach a leader with a quorum`)
}
