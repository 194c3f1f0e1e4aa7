import type { LogPosition, Timeline } from '@quorumlite/wire'

/** The latest log position that this client has received, from any node. */
export class PositionTracker {
  #latest: LogPosition | undefined

  get latest(): LogPosition | undefined {
    return this.#latest
  }

  /** Forgets the latest position if it is from before the recovery that has begun `current`. */
  forgetBefore(current: Timeline): void {
    if (current === undefined || !this.#latest) return
    if (Buffer.from(this.#latest.timelineId).toString('hex') !== current) this.#latest = undefined
  }

  /** Records a position. Returns a copy, because decoded positions refer to the bytes of their frame. */
  observe(position: LogPosition): LogPosition {
    const { group, timelineId, index } = position
    const latest = this.#latest
    if (latest && isSameTimeline(latest, position)) {
      if (latest.index === index) return latest
      const observed = { group, timelineId: latest.timelineId, index }
      if (latest.index < index) this.#latest = observed
      return observed
    }
    // Another timeline exists only after a disaster recovery, which the nodes that answer now have
    // been through.
    this.#latest = { group, timelineId: timelineId.slice(), index }
    return this.#latest
  }
}

function isSameTimeline(a: LogPosition, b: LogPosition): boolean {
  if (a.group !== b.group || a.timelineId.length !== b.timelineId.length) return false
  // For a few bytes a loop is faster than a call of a native function.
  for (let i = 0; i < a.timelineId.length; i++)
    if (a.timelineId[i] !== b.timelineId[i]) return false
  return true
}
