import type { PageMap, Subtree } from '@quorumlite/pages'
import { coveredIndex, type Coverage, type PinnedCheckpoint } from '@quorumlite/storage'
import {
  SNAPSHOT_FRAME_PAGES_MAX,
  type Adoption,
  type DatabaseState,
  type SharedRange,
} from '@quorumlite/wire'
import { hasAnyPage } from '../state-machine/page-bitmap.ts'
import type { PageChunk } from './page-chunk-codec.ts'

/** A chunk has at most this many numbers of absent pages and shared ranges together. */
const NUMBERS_PER_CHUNK = 4_096
const PGNO_MAX = 0xffff_ffff

export interface ChangesRequest {
  /** Log indexes up to which the peer's pages are current. */
  readonly coverage: Coverage
  /** Corrupt pages of the peer, by database: they are sent in any case. */
  readonly corrupt: ReadonlyMap<number, ReadonlySet<number>>
  /** The databases of the checkpoint, in the order of their ids. */
  readonly databases: readonly Database[]
  /** The recent adoptions of drafts, from the state of the checkpoint. */
  readonly adoptions?: readonly Adoption[] | undefined
  /** Whether a clone may refer to the pages of an earlier database, instead of repeating them. */
  readonly sharesRanges: boolean
}

type Database = Pick<DatabaseState, 'id' | 'pageCount' | 'createdIndex' | 'family'>

/**
 * An earlier database that may have the same blocks, with its subtree at the place that is
 * compared.
 */
interface Relative {
  readonly map: PageMap
  readonly tree: Subtree | undefined
}

/**
 * Yields the difference between a checkpoint and the pages of a peer: changed pages, ranges that a
 * clone shares with an earlier database, and numbers of pages that do not exist. Unchanged pages are
 * not read. What the peer claims to have is not checked here, because the peer verifies the
 * checksums of all databases before it installs the result.
 */
export async function* diffPages(
  pinned: PinnedCheckpoint,
  request: ChangesRequest,
): AsyncGenerator<PageChunk> {
  // A clone is compared with the first and the latest database of its family, because it has most in
  // common with its source or with the clone before it.
  const families = new Map<number, readonly [first: PageMap, latest?: PageMap]>()
  for (const database of request.databases) {
    const map = pinned.mapOf(database.id)
    const family = families.get(database.family)
    yield* new DatabaseDiff(map, database, request).chunks(family?.filter((each) => !!each) ?? [])
    if (request.sharesRanges) families.set(database.family, family ? [family[0], map] : [map])
  }
}

class DatabaseDiff {
  readonly #map: PageMap
  readonly #database: Database
  readonly #coverage: Coverage
  readonly #corrupt: ReadonlySet<number> | undefined
  readonly #adoptions: readonly Adoption[]
  /** The chunk that is being filled describes all pages up to this one. */
  #throughPgno = 0
  #pages: Subtree[] = []
  #shared: SharedRange[] = []
  #absent: number[] = []

  constructor(
    map: PageMap,
    database: Database,
    { coverage, corrupt, adoptions = [] }: ChangesRequest,
  ) {
    this.#map = map
    this.#database = database
    this.#coverage = coverage
    this.#corrupt = corrupt.get(database.id)
    this.#adoptions = adoptions.filter((each) => each.database === database.id)
  }

  async *chunks(family: readonly PageMap[]): AsyncGenerator<PageChunk> {
    const { root } = this.#map
    if (root) {
      const relatives: Relative[] = []
      for (const map of family) {
        let tree = map.root
        while (tree && tree.depth > root.depth) tree = (await map.children(tree))[0]
        relatives.push({ map, tree })
      }
      yield* this.#visit([root], () => relatives)
    }
    yield* this.#skipHoles(this.#database.pageCount)
    yield await this.#take()
  }

  /**
   * Walks sibling subtrees of the page map. `trees` is indexed by their slots in the parent block.
   */
  async *#visit(
    trees: readonly (Subtree | undefined)[],
    relativesAt: (slot: number) => readonly Relative[],
  ): AsyncGenerator<PageChunk> {
    for (const [slot, tree] of trees.entries()) {
      if (!tree || tree.firstPgno > this.#database.pageCount) continue
      if (this.#throughPgno + 1 < tree.firstPgno) yield* this.#skipHoles(tree.firstPgno - 1)
      if (this.#isFull) yield await this.#take()
      const relatives = relativesAt(slot)
      if (this.#add(tree, relatives)) continue
      const below = await Promise.all(relatives.map((each) => childrenOf(each, tree.depth)))
      yield* this.#visit(await this.#map.children(tree), (at) =>
        relatives.map(({ map }, i) => ({ map, tree: below[i]![at] })),
      )
    }
  }

  /**
   * Adds to the chunk what the peer needs of a subtree: nothing, a shared range, or its one page.
   * Returns false if the children of the subtree have to be compared instead.
   */
  #add(tree: Subtree, relatives: readonly Relative[]): boolean {
    const lastPgno = Math.min(this.#map.lastPgno(tree), this.#database.pageCount)
    if (!this.#isCurrent(tree, lastPgno)) {
      const source = relatives.find((each) => each.tree?.block === tree.block)
      if (source) this.#share(tree, source.map.database)
      else if (tree.depth === 0) this.#pages.push(tree)
      else return false
    }
    this.#throughPgno = lastPgno
    return true
  }

  #isCurrent(tree: Subtree, lastPgno: number): boolean {
    const { firstPgno, depth, pages } = tree
    if (depth === 0 ? this.#corrupt?.has(firstPgno) : this.#hasCorrupt(firstPgno, lastPgno))
      return false
    // A subtree with missing pages never counts as current, because deleting a page does not raise
    // the changed index.
    if (pages !== lastPgno - firstPgno + 1) return false
    let covered = coveredIndex(this.#coverage, this.#database.id, firstPgno, lastPgno)
    const missed = this.#adoptions.filter(({ adoptIndex }) => covered < adoptIndex)
    // Adopted pages keep the index at which the draft got them. A peer whose position is between
    // the beginning and the adoption has them only in the draft, so it needs them again.
    for (const { beginIndex } of missed) if (covered >= beginIndex) covered = beginIndex - 1
    if (this.#changedIndexOf(tree) > covered) return false
    // The adoption has also undone the target's own commits. That matters even if `covered` is
    // before the draft, because the peer's pages may be newer than its coverage says.
    return !missed.some(
      ({ targetChanges }) => targetChanges && hasAnyPage(targetChanges, firstPgno, lastPgno),
    )
  }

  #hasCorrupt(firstPgno: number, lastPgno: number): boolean {
    for (const pgno of this.#corrupt ?? []) if (pgno >= firstPgno && pgno <= lastPgno) return true
    return false
  }

  /**
   * The index of the last change, but at least that of the database's creation. A clone keeps the
   * indexes of its source, yet a peer that has not applied its creation has none of its pages.
   */
  #changedIndexOf({ changedIndex }: { readonly changedIndex: number }): number {
    return Math.max(changedIndex, this.#database.createdIndex)
  }

  /**
   * Adds a subtree as a range that is shared with `source`. The range may reach beyond the last
   * page, so that the peer shares the map blocks there, too.
   */
  #share(tree: Subtree, source: number): void {
    const throughPgno = Math.min(this.#map.lastPgno(tree), PGNO_MAX)
    const last = this.#shared.at(-1)
    const continues = last?.source === source && last.throughPgno + 1 === tree.firstPgno
    const pgno = continues ? this.#shared.pop()!.pgno : tree.firstPgno
    this.#shared.push({ pgno, throughPgno, source })
  }

  async *#skipHoles(throughPgno: number): AsyncGenerator<PageChunk> {
    const { rest, ranges } = this.#coverage
    // A peer without pages has none to delete.
    if (rest === 0 && ranges.length === 0) this.#throughPgno = throughPgno
    while (this.#throughPgno < throughPgno) {
      if (this.#isFull) yield await this.#take()
      this.#absent.push(++this.#throughPgno)
    }
  }

  get #isFull(): boolean {
    const numbers = this.#absent.length + this.#shared.length
    return this.#pages.length >= SNAPSHOT_FRAME_PAGES_MAX || numbers >= NUMBERS_PER_CHUNK
  }

  async #take(): Promise<PageChunk> {
    const pages = await this.#map.read(this.#pages.splice(0))
    return {
      database: this.#database.id,
      throughPgno: this.#throughPgno,
      pages: pages.map((page) => ({ ...page, changedIndex: this.#changedIndexOf(page) })),
      shared: this.#shared.splice(0),
      absent: this.#absent.splice(0),
    }
  }
}

/**
 * Returns the children of a relative's subtree at this depth. A smaller map does not reach that
 * depth, and counts as the child in the first slot.
 */
async function childrenOf(
  { map, tree }: Relative,
  depth: number,
): Promise<(Subtree | undefined)[]> {
  return tree?.depth === depth ? await map.children(tree) : [tree]
}
