import type { HandshakeSide } from '@quorumlite/transport'
import {
  isInHistory,
  isSameTimeline,
  QuorumliteError,
  timelineOf,
  type ClientRequestBody,
  type LogPosition,
  type TermStart,
  type Timeline,
  type TimelineFork,
} from '@quorumlite/wire'

interface SeenPosition {
  readonly position: LogPosition
  readonly termStart: TermStart | undefined
}

/** The latest log position that this client has received, from any node. */
export class PositionTracker {
  #latest: LogPosition | undefined
  /** The term of the node that has reported `#latest`; Infinity if it has named none. */
  #term = Infinity
  /** The start of that term, if the node is the only member of its cluster. */
  #termStart: TermStart | undefined
  /**
   * The TIMELINE_CHANGED error about possibly lost writes. It is kept until one call has failed
   * with it.
   */
  #timelineError: QuorumliteError | undefined
  /**
   * Identifies the positions from before a rollback. A restored node keeps the ID of its timeline,
   * but the positions that `observe` returns share one array for that id until `#latest` is reset.
   */
  readonly #rolledBack = new WeakSet<LogPosition['timelineId']>()
  /** The ID of the node, for as long as all handshakes were with the same node. */
  #onlyNode: number | 'none' | 'several' = 'none'

  get latest(): LogPosition | undefined {
    return this.#latest
  }

  /** `latest`, with what identifies its history. Pass it to `detectRollback`. */
  get seen(): SeenPosition | undefined {
    return this.#latest && { position: this.#latest, termStart: this.#termStart }
  }

  /** Called when the client moves to a later timeline, with the identity of one of its nodes. */
  onTimelineChanged({ clusterId, forks = [] }: HandshakeSide): void {
    const latest = this.#latest
    if (!latest) return
    const seen = timelineOf({ clusterId, timelineId: latest.timelineId })
    const fork = forks.find(({ timeline }) => timeline === seen)
    if (fork && isContained(latest.index, this.#term, fork)) return
    const end = fork ? `a log that ends at index ${fork.index}` : 'a different log'
    this.#reportLoss(`the cluster was recovered from ${end}`, latest)
  }

  /**
   * Called after each handshake. Returns true if a single-node cluster has lost entries that this
   * client has seen, which is then reported like a recovery.
   *
   * @param seen the value of `seen` before the handshake began
   */
  detectRollback(node: HandshakeSide, seen: SeenPosition | undefined): boolean {
    const isSameNode = this.#onlyNode === node.nodeId
    this.#onlyNode = isSameNode || this.#onlyNode === 'none' ? node.nodeId : 'several'
    const log = node.singleNodeLog
    if (!isSameNode || !log || !seen) return false
    const { position, termStart } = seen
    const timeline = timelineOf({ clusterId: node.clusterId, timelineId: position.timelineId })
    if (timeline !== node.timeline) return false
    // Other clients may have written since the rollback, so the length of the log is not enough.
    const history = { position: log, termStarts: log.termStarts }
    if (isInHistory(history, { index: position.index, termStart })) return false
    return this.#reportRollback('the cluster was rolled back', position)
  }

  /** Reports a rollback, and returns true, if the cluster's log ends before a position it had. */
  detectLoss(seen: LogPosition, end: number): boolean {
    if (seen.index <= end) return false
    return this.#reportRollback(`the cluster was rolled back to log index ${end}`, seen)
  }

  /** Returns false if this rollback has already been reported. */
  #reportRollback(what: string, seen: LogPosition): boolean {
    if (this.isRolledBack(seen)) return false
    this.#rolledBack.add(seen.timelineId)
    this.#reportLoss(what, seen)
    return true
  }

  /** Whether this client received the position before a rollback, so that its index means nothing. */
  isRolledBack({ timelineId }: LogPosition): boolean {
    return this.#rolledBack.has(timelineId)
  }

  /** @throws QuorumliteError TIMELINE_CHANGED if a request depends on a position before a rollback */
  checkRequest(body: ClientRequestBody): void {
    const position = requiredPosition(body)
    if (!position || !this.isRolledBack(position)) return
    throw new QuorumliteError(
      'TIMELINE_CHANGED',
      'the position is from before the cluster was rolled back',
    )
  }

  #reportLoss(what: string, seen: LogPosition): void {
    this.#latest = undefined
    const message = `${what}, but this client had already seen index ${seen.index}: acknowledged writes may be missing`
    this.#timelineError = new QuorumliteError('TIMELINE_CHANGED', message, {
      hint: 'This call was not executed. Subsequent calls are not affected. Check whether any of your recent writes are missing.',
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
    const { timelineId, index, term = Infinity, termStart } = position
    const latest = this.#latest
    if (latest && isSameTimeline(latest, position)) {
      if (latest.index === index) return latest
      const observed = Object.freeze({ timelineId: latest.timelineId, index })
      if (latest.index < index) {
        this.#latest = observed
        this.#term = term
        this.#termStart = termStart
      }
      return observed
    }
    // This is the first position, or one of a new timeline. Timelines change only in a disaster
    // recovery, and the nodes that answer now have been through it, so their position is the later
    // one.
    this.#latest = Object.freeze({ timelineId: timelineId.slice(), index })
    this.#term = term
    this.#termStart = termStart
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

function requiredPosition({ kind, value }: ClientRequestBody): LogPosition | undefined {
  switch (kind) {
    case 'query':
    case 'begin':
    case 'export':
    case 'pages':
      return value.minimum
    case 'commits':
      return value.after
    case 'waitFor':
      return value.position
    default:
      return undefined
  }
}
