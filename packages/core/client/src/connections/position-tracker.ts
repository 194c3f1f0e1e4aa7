import type { HandshakeSide } from '@quorumlite/transport'
import {
  isSameTimeline,
  QuorumliteError,
  timelineOf,
  type LogPosition,
  type Timeline,
  type TimelineFork,
} from '@quorumlite/wire'

/** The latest log position that this client has received, from any node. */
export class PositionTracker {
  #latest: LogPosition | undefined
  /** The term of the node that has reported `#latest`; Infinity if it has named none. */
  #term = Infinity
  /**
   * The TIMELINE_CHANGED error about possibly lost writes. It is kept until one call has failed
   * with it.
   */
  #timelineError: QuorumliteError | undefined

  get latest(): LogPosition | undefined {
    return this.#latest
  }

  /** Called when the client moves to a later timeline, with the identity of one of its nodes. */
  onTimelineChanged({ clusterId, forks = [] }: HandshakeSide): void {
    const latest = this.#latest
    if (!latest) return
    const seen = timelineOf({ clusterId, timelineId: latest.timelineId })
    const fork = forks.find(({ timeline }) => timeline === seen)
    if (fork && isContained(latest.index, this.#term, fork)) return
    this.#latest = undefined
    const end = fork ? `a log that ends at index ${fork.index}` : 'another log'
    const message = `the cluster was recovered from ${end}, and this client has seen index ${latest.index}: acknowledged writes may be missing`
    this.#timelineError = new QuorumliteError('TIMELINE_CHANGED', message, {
      hint: 'This call was not executed, and later calls work. Check which of the last writes are missing.',
    })
  }

  /**
   * Returns a TIMELINE_CHANGED error if a recovery may have lost writes that this client has seen.
   * It returns each such error only once.
   */
  takeTimelineError(): QuorumliteError | undefined {
    const error = this.#timelineError
    this.#timelineError = undefined
    return error
  }

  /**
   * Forgets the latest position if it belongs to a timeline other than `current`, which means that
   * it is from before a recovery.
   */
  forgetBefore(current: Timeline): void {
    if (current === undefined || !this.#latest) return
    if (Buffer.from(this.#latest.timelineId).toString('hex') !== current) this.#latest = undefined
  }

  /**
   * Records a position. Returns a copy, because decoded positions refer to the bytes of their
   * frame. The copy is frozen, because results share it with this tracker.
   */
  observe(position: LogPosition): LogPosition {
    const { timelineId, index, term = Infinity } = position
    const latest = this.#latest
    if (latest && isSameTimeline(latest, position)) {
      if (latest.index === index) return latest
      const observed = Object.freeze({ timelineId: latest.timelineId, index })
      if (latest.index < index) {
        this.#latest = observed
        this.#term = term
      }
      return observed
    }
    // This is the first position, or one of a new timeline. Timelines change only in a disaster
    // recovery, and the nodes that answer now have been through it, so their position is the later
    // one.
    this.#latest = Object.freeze({ timelineId: timelineId.slice(), index })
    this.#term = term
    return this.#latest
  }
}

/**
 * Whether the log from which the cluster was recovered (`fork`) certainly contains the entry that
 * this client has seen. The terms are compared because, after its commit index, that log may have
 * entries that a leader of a later term has replaced.
 */
function isContained(index: number, term: number, fork: TimelineFork): boolean {
  return index <= fork.commitIndex || (index <= fork.index && term <= fork.term)
}
