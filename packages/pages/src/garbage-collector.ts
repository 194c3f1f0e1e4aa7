// Garbage is computed, not stored: a pass marks the blocks that the live roots reach, and deletes
// the others. So a crash at any moment leaves nothing to repair.

import { crc32 } from 'node:zlib'

import { BlockSet } from './block-set.ts'
import type { BlockStore, LiveBlocks } from './block-store.ts'
import { DamagedBlockError, PageMap } from './page-map.ts'
import { type Subtree, toBuffer } from './subtree.ts'

/** What the last pass has found. It only decides when the next one is due. */
interface Census {
  /** The pass has examined all blocks below this number. */
  readonly below: number
  readonly liveBlocks: number
  /** Pages of the live roots. Those that forks share count for each. */
  readonly referencedPages: number
}

/** No root reaches it, since blocks are numbered from 1. */
const CENSUS_BLOCK = 0
const NO_CENSUS: Census = { below: 1, liveBlocks: 0, referencedPages: 0 }
/** A pass is due when this share of the live blocks may have become garbage. */
const GARBAGE_RATIO = 1 / 4
/** From this share on, a pass takes no pauses: what is written meanwhile stays until the next one. */
const LATE_RATIO = 1 / 3
/**
 * A range with a smaller share of garbage is left to a later pass, unless this one was requested: to
 * free one block, LevelDB writes all blocks around it again. A load would be written twice.
 */
const SWEPT_RATIO_MIN = 1 / 32
// In multiples of the fan-out, so that tests with small maps need few blocks.
/** 1 MiB. */
const GARBAGE_BLOCKS_MIN = 2
/** Map blocks that one step reads: those of 128 MiB. */
const MARKED_PER_STEP = 2
/** 32 MiB. */
const SWEPT_PER_STEP = 64

/** A pass of `GarbageCollector.restart`. */
export interface FullPass {
  /** `damaged`: a damaged block or table has kept it from finding all garbage. */
  state: 'running' | 'complete' | 'damaged'
}

export class GarbageCollector {
  readonly #blocks: BlockStore
  #census: Census | undefined
  /** Returns whether it has examined all blocks. */
  #pass: AsyncGenerator<void, boolean> | undefined
  #fullPass: FullPass | undefined
  #isRequested = false
  #checkedReleases = -1

  constructor(blocks: BlockStore) {
    this.#blocks = blocks
  }

  /** False if `step` would do nothing. It costs nothing to ask. */
  get mayHaveWork(): boolean {
    const hasReleases = this.#checkedReleases !== this.#blocks.releases
    return this.#pass !== undefined || this.#isRequested || hasReleases
  }

  /** The running pass does not keep up with the writes. Those by which the databases have grown are no garbage. */
  get isLate(): boolean {
    if (!this.#pass || !this.#census?.liveBlocks) return false
    const { below, liveBlocks, referencedPages } = this.#census
    const { live } = this.#blocks
    const grown = Math.max(0, countReferencedPages(live) - referencedPages)
    return live.below - below - grown >= liveBlocks * LATE_RATIO
  }

  /** Makes a pass due, however little garbage there is. */
  request(): void {
    this.#isRequested = true
  }

  /** Replaces the running pass by one that deletes all that is garbage now. Must not be called during a step. */
  restart(): FullPass {
    this.#pass = undefined
    this.request()
    return (this.#fullPass ??= { state: 'running' })
  }

  /** Does a bounded part of a pass, if one is running or due. The caller sets the pace. One call runs at a time. */
  async step(): Promise<void> {
    this.#census ??= decodeCensus((await this.#blocks.read([CENSUS_BLOCK]))[0])
    if (!this.#pass) {
      // Roots and limit are taken in one step: a root that is finished later has only blocks that
      // one of these reaches, or blocks above the limit.
      const { live, releases } = this.#blocks
      this.#checkedReleases = releases
      if (!this.#isRequested && !this.#isDue(live, this.#census)) return
      this.#pass = this.#run(live, this.#isRequested ? 0 : SWEPT_RATIO_MIN)
      this.#isRequested = false
    }
    const next = await this.#pass.next()
    if (!next.done) return
    if (this.#fullPass) this.#fullPass.state = next.value ? 'complete' : 'damaged'
    this.#pass = this.#fullPass = undefined
  }

  #isDue(live: LiveBlocks, last: Census): boolean {
    const written = live.below - last.below
    // After a restart, the numbers of deleted blocks at the end are given again.
    if (written < 0) return true
    const dropped = Math.max(0, last.referencedPages - countReferencedPages(live))
    const blocksMin = GARBAGE_BLOCKS_MIN * this.#blocks.fanOut
    return written + dropped >= Math.max(blocksMin, last.liveBlocks * GARBAGE_RATIO)
  }

  async *#run(live: LiveBlocks, ratioMin: number): AsyncGenerator<void, boolean> {
    const marks = new BlockSet()
    // The blocks below a damaged map block are unknown, and would count as garbage.
    const isComplete = yield* this.#mark(live, marks)
    const isSwept = isComplete && (yield* this.#sweep(live, marks, ratioMin))
    const referencedPages = countReferencedPages(live)
    this.#census = { below: live.below, liveBlocks: marks.size, referencedPages }
    if (isComplete) await this.#blocks.write(new Map([[CENSUS_BLOCK, encodeCensus(this.#census)]]))
    return isSwept
  }

  /** Returns false if a map block is damaged. */
  async *#mark({ roots }: LiveBlocks, marks: BlockSet): AsyncGenerator<void, boolean> {
    const map = new PageMap(this.#blocks, 0, undefined)
    const unread: Subtree[] = []
    const visit = (tree: Subtree | undefined): void => {
      if (tree && marks.add(tree.block) && tree.depth > 0) unread.push(tree)
    }
    for (const root of roots) visit(root)
    for (let count = 1, tree = unread.pop(); tree; count++, tree = unread.pop()) {
      try {
        for (const child of await map.children(tree)) visit(child)
      } catch (error) {
        if (error instanceof DamagedBlockError) return false
        throw error
      }
      if (count % (MARKED_PER_STEP * this.#blocks.fanOut) === 0) yield
    }
    return true
  }

  /** Returns false if it has skipped a damaged table. */
  async *#sweep(
    { below }: LiveBlocks,
    marks: BlockSet,
    ratioMin: number,
  ): AsyncGenerator<void, boolean> {
    let isComplete = true
    const blocks = this.#blocks
    const limit = SWEPT_PER_STEP * blocks.fanOut
    for (let from = CENSUS_BLOCK + 1; from < below;) {
      const found = await blocks.list(from, below, limit)
      if (found?.length === 0) break
      const garbage = found?.filter((block) => !marks.has(block)) ?? []
      if (garbage.length > (found?.length ?? 0) * ratioMin) {
        await blocks.write(new Map(garbage.map((block) => [block, undefined])))
        await blocks.compact(garbage[0]!, garbage.at(-1)!)
      }
      // A damaged table is skipped: otherwise all later blocks would stay forever. Its keys may be wrong.
      from = found ? Math.max(from, found.at(-1)!) + 1 : from + limit
      if (!found) isComplete = false
      yield
    }
    return isComplete
  }
}

function countReferencedPages({ roots }: LiveBlocks): number {
  const distinct = new Map(roots.map(({ block, pages }) => [block, pages]))
  return [...distinct.values()].reduce((sum, pages) => sum + pages, 0)
}

function encodeCensus({ below, liveBlocks, referencedPages }: Census): Uint8Array {
  const bytes = Buffer.alloc(22)
  for (const [i, value] of [below, liveBlocks, referencedPages].entries()) {
    bytes.writeUIntLE(value, 4 + i * 6, 6)
  }
  bytes.writeUInt32LE(crc32(bytes.subarray(4)))
  return bytes
}

/** Without an intact one, the next pass is only due earlier. */
function decodeCensus(block: Uint8Array | undefined): Census {
  const bytes = block && toBuffer(block)
  if (bytes?.length !== 22 || bytes.readUInt32LE() !== crc32(bytes.subarray(4))) return NO_CENSUS
  const field = (i: number): number => bytes.readUIntLE(4 + i * 6, 6)
  return { below: field(0), liveBlocks: field(1), referencedPages: field(2) }
}
