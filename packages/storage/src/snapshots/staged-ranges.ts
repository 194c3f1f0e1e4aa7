// Records how current the pages of a staged snapshot are. Pages arrive in the order of database and
// page number. An interrupted transfer continues with another snapshot, perhaps from another node,
// so earlier pages may be newer than later ones. Each page is current to the index of its range or
// later: a snapshot with all changes since completes them.

import assert from 'node:assert/strict'

import type { Index } from '@quorumlite/raft'

export interface PagePosition {
  readonly database: number
  readonly pgno: number
}

export interface CoveredRange {
  /** The last page of the range, which begins after the previous range. */
  readonly through: PagePosition
  readonly index: Index
}

/** The field names are part of the format on disk. */
export interface Coverage {
  /** In ascending order. */
  readonly ranges: readonly CoveredRange[]
  /** Index of all pages after the last range; 0 if they were not received. */
  readonly rest: Index
}

/** Beyond this number, the last ranges are merged and get the lower of their indices. */
const COVERED_RANGES_MAX = 64

function comparePositions(a: PagePosition, b: PagePosition): number {
  return a.database - b.database || a.pgno - b.pgno
}

/** Returns a coverage in which all pages up to `through` are current to `index`. */
export function extendCoverage(coverage: Coverage, through: PagePosition, index: Index): Coverage {
  const later = coverage.ranges.filter((range) => comparePositions(range.through, through) > 0)
  const ranges = later[0]?.index === index ? later : [{ through, index }, ...later]
  while (ranges.length > COVERED_RANGES_MAX) {
    const [last, before] = [ranges.pop(), ranges.pop()]
    assert(last && before, 'there is more than one range')
    ranges.push({ through: last.through, index: Math.min(last.index, before.index) })
  }
  return { ranges, rest: coverage.rest }
}

/** The index to which all of these pages are current. */
export function coveredIndex(
  { ranges, rest }: Coverage,
  database: number,
  pgno: number,
  throughPgno: number,
): Index {
  let lowest = Infinity
  for (const { through, index } of ranges) {
    if (comparePositions(through, { database, pgno }) < 0) continue
    lowest = Math.min(lowest, index)
    if (comparePositions(through, { database, pgno: throughPgno }) >= 0) return lowest
  }
  return Math.min(lowest, rest)
}
