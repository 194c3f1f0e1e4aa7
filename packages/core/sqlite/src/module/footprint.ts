import type { Runtime } from './runtime.ts'

/**
 * What statements have read and written, as hashes of rows, index keys and whole tables. Their outcome
 * and their writes are the same without any earlier statements whose `writes` contain none of their
 * `reads`, provided that they get the same generated keys.
 */
export interface Footprint {
  /** Undefined if they may have read anything. */
  readonly reads: readonly number[] | undefined
  /** Undefined if they may have written anything. */
  readonly writes: readonly number[] | undefined
  /** For each table in which they have generated a key, the item that generating a key reads. */
  readonly generated: readonly number[]
}

// See wasm/src/sql/footprint.h.
const ITEM_READ = 1
const ITEM_WRITTEN = 2

/** Stops the recording that `ql_footprint_begin` has started. */
export function endFootprint({ exports, heap }: Runtime): Footprint {
  const word = exports.ql_footprint_end() >>> 2
  heap.refresh()
  const { i32 } = heap
  const [reads, writes, generated]: [number[], number[], number[]] = [[], [], []]
  for (let at = word + 2, end = at + i32[word]!; at < end; at++) {
    const kind = i32[at]! & 3
    const items = kind === ITEM_READ ? reads : kind === ITEM_WRITTEN ? writes : generated
    items.push(i32[at]! >> 2)
  }
  const unknown = i32[word + 1]!
  return {
    reads: unknown & ITEM_READ ? undefined : reads,
    writes: unknown & ITEM_WRITTEN ? undefined : writes,
    generated,
  }
}
