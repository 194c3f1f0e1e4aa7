// Estimates the entries and the distinct keys of a b-tree from a bounded number of its pages.
//
// In key order, the distinct values are the places at which an entry differs from its neighbor. The
// two keys around a child page tell in which columns its entries can differ at all. Each level is
// therefore sampled separately for each such number of columns, so that a frequent value cannot hide
// the rare ones, however many pages it fills.

import { DamagedFile } from '../virtual-indexes/bytes.ts'
import type { ShadowValue } from '../virtual-indexes/shadow-rows.ts'
import { BtreePage, DEPTH_MAX, type ReadPage } from './btree-page.ts'
import { decodeRecordStart } from './records.ts'

export interface BtreeEstimate {
  /** False for an index or a WITHOUT ROWID table. */
  readonly isTable: boolean
  readonly entries: number
  /** The number of distinct values of the first column, of the first two columns, and so on. */
  readonly distinct: readonly number[]
}

/** The leading values of an entry. The ends of the tree have an empty key, which equals no other. */
type Key = readonly ShadowValue[]

/** A page between two keys, which stands for `weight` pages of its level. */
interface Subtree {
  readonly pgno: number
  readonly weight: number
  readonly low: Key
  readonly high: Key
}

const GROUP_PAGES_MIN = 16
const GOLDEN_RATIO = (Math.sqrt(5) - 1) / 2
const NO_KEY: Key = []

/**
 * Pauses after each page. The result is exact for a tree with no more than `pagesMax` leaves, and is
 * always the same for the same pages.
 *
 * @param collations the names, in lower case, for the key columns whose values are to be counted
 * @param pagesMax about how many pages of each level are read
 * @throws DamagedFile
 */
export function* sampleBtree(
  read: ReadPage,
  root: number,
  collations: readonly string[],
  pagesMax: number,
): Generator<undefined, BtreeEstimate, undefined> {
  /** The pairs of neighbors, by the number of their equal leading columns. */
  const pairs = new Float64Array(collations.length + 1)
  let [entries, isTable] = [0, false]
  let level: Subtree[] = [{ pgno: root, weight: 1, low: NO_KEY, high: NO_KEY }]
  for (let depth = 0; level.length > 0; depth++) {
    if (depth > DEPTH_MAX) throw new DamagedFile()
    const children: Subtree[][] = []
    for (const { pgno, weight, low, high } of level) {
      // The page is copied, because the blobs in its keys are views.
      const page = new BtreePage(pgno, collations.length > 0 ? Buffer.from(read(pgno)) : read(pgno))
      isTable = page.isTable
      if (page.isLeaf || !isTable) entries += weight * page.cellCount
      const gaps = page.isLeaf && collations.length === 0 ? 0 : page.cellCount + 1
      for (let i = 0, before = low; i < gaps; i++) {
        const after = i < page.cellCount ? keyAt(page, i, collations) : high
        const equal = countEqual(before, after)
        if (page.isLeaf) pairs[equal]! += weight
        else
          (children[equal] ??= []).push({ pgno: page.childAt(i), weight, low: before, high: after })
        before = after
      }
      yield
    }
    level = choose(Object.values(children), pagesMax)
  }
  // Both ends of the tree were counted as a difference.
  let differences = -1
  const distinct = collations.map((_, i) => Math.max(1, (differences += pairs[i]!)))
  return { isTable, entries: Math.round(entries), distinct }
}

function keyAt(page: BtreePage, cell: number, collations: readonly string[]): Key {
  if (collations.length === 0) return NO_KEY
  const values = decodeRecordStart(page.payloadAt(cell).local as Buffer, collations.length)
  for (const [i, value] of values.entries()) {
    if (typeof value !== 'string') continue
    if (collations[i] === 'nocase') values[i] = value.toLowerCase()
    else if (collations[i] === 'rtrim') values[i] = value.trimEnd()
  }
  return values
}

/** As in ANALYZE, NULLs are equal. Values that continue on an overflow page count as different. */
function countEqual(a: Key, b: Key): number {
  const length = Math.min(a.length, b.length)
  for (let i = 0; i < length; i++) {
    const [x, y] = [a[i], b[i]]
    if (x !== y && !(Buffer.isBuffer(x) && Buffer.isBuffer(y) && x.equals(y))) return i
  }
  return length
}

/** Divides the pages among the groups. A small group leaves the rest of its share to the others. */
function choose(groups: readonly Subtree[][], pagesMax: number): Subtree[] {
  let left = pagesMax
  return groups
    .toSorted((a, b) => a.length - b.length)
    .flatMap((group, i) => {
      const share = Math.max(GROUP_PAGES_MIN, Math.floor(left / (groups.length - i)))
      const chosen = group.length <= share ? group : spread(group, share)
      left -= chosen.length
      return chosen
    })
}

/** Takes one page from each of `count` ranges of equal weight, at offsets that have no period. */
function spread(group: readonly Subtree[], count: number): Subtree[] {
  const weight = group.reduce((sum, each) => sum + each.weight, 0) / count
  let [at, end] = [0, group[0]!.weight]
  return Array.from({ length: count }, (_, i) => {
    const position = (i + ((0.5 + i * GOLDEN_RATIO) % 1)) * weight
    while (end <= position && at < group.length - 1) end += group[++at]!.weight
    return { ...group[at]!, weight }
  })
}
