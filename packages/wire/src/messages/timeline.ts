// A timeline is one unbroken log of a cluster. Each recovery from a lost majority begins a new one.

import type { TimelineFork } from '../../generated/messages.js'
import { malformed } from '../errors.ts'

export type { TimelineFork }

/**
 * The hexadecimal id of a timeline that a recovery has begun. Undefined for the first timeline,
 * which has the id of the cluster.
 */
export type Timeline = string | undefined

export const TIMELINE_RANDOM_BYTES = 12
/**
 * How many recoveries a node remembers. The timelines of older ones count as not contained in the
 * current log.
 */
export const TIMELINE_FORKS_MAX = 32
const NUMBER_DIGITS = 8

/**
 * Returns the number of a timeline, counted from 1. Separate recoveries from one timeline result in
 * different timelines with the same number.
 */
export function timelineNumber(timeline: Timeline): number {
  return timeline === undefined ? 1 : Number.parseInt(timeline.slice(0, NUMBER_DIGITS), 16)
}

export function createTimeline(number: number, random: Uint8Array): string {
  return number.toString(16).padStart(NUMBER_DIGITS, '0') + Buffer.from(random).toString('hex')
}

export function timelineOf(ids: { clusterId: Uint8Array; timelineId: Uint8Array }): Timeline {
  const id = Buffer.from(ids.timelineId)
  return id.equals(ids.clusterId) ? undefined : id.toString('hex')
}

/** Checks the field `timeline` of a message. Throws MALFORMED. */
export function checkTimelineId(timeline: Timeline): void {
  if (timeline && !/^[0-9a-f]{32}$/.test(timeline)) throw malformed('an invalid id of a timeline')
}
