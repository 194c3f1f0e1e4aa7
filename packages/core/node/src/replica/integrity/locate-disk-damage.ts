import { BlockSet, DamagedBlockError, type PageMap, type RangeWrite } from '@quorumlite/pages'
import type { ReplicaStorage, PagePosition } from '@quorumlite/storage'
import { decodeReplicatedState, storedDatabases, type CorruptPages } from '@quorumlite/wire'

/** What a peer has to send in place of the damaged blocks of the last checkpoint. */
export interface LocatedDamage {
  readonly corrupt: readonly CorruptPages[]
  /**
   * The page ranges below damaged map blocks. A range has to be deleted before its pages can be
   * written again.
   */
  readonly lost: readonly RangeWrite[]
  /** Whether the damaged pages are too many to be listed in a request, so that all are fetched. */
  readonly needsAllPages: boolean
  /**
   * Whether damage was found. If all blocks match their CRCs, this is false, although a page may
   * still differ from its hash.
   */
  readonly isConfirmed: boolean
}

const LISTED_PAGES_MAX = 32_768

/**
 * Finds the damaged blocks at the positions where reads have failed, without reading all pages.
 * Page 0 stands for any map block of a database. Clones may share a damaged block, so all databases
 * are examined at these page numbers.
 */
export async function locateDamage(
  storage: ReplicaStorage,
  suspects: readonly PagePosition[],
): Promise<LocatedDamage> {
  using pinned = storage.pinCheckpoint()
  const databases = pinned && suspects.length > 0 ? storage.databasesWithPages() : []
  const maps = new Map(databases.map((database) => [database, pinned!.mapOf(database)]))
  const pgnos = new Set(suspects.map(({ pgno }) => pgno).filter((pgno) => pgno > 0))
  for (const [database, map] of maps) {
    const own = suspects.filter((each) => each.database === database).map(({ pgno }) => pgno)
    // Blocks lie on disk in the order of their pages, so neighbours are often damaged together.
    const near = own.includes(0) ? findInMap(map) : findNear(map, own, () => true)
    for await (const { tree } of near) pgnos.add(tree.firstPgno)
  }
  const corrupt = new Map<number, Set<number>>()
  const add = (database: number, pgno: number): unknown =>
    corrupt.set(database, (corrupt.get(database) ?? new Set<number>()).add(pgno))
  const lost: RangeWrite[] = []
  let listed = 0
  for (const [database, map] of maps) {
    for await (const { tree } of findNear(map, [...pgnos], (pgno) => pgnos.has(pgno))) {
      const { firstPgno, depth } = tree
      let last = map.lastPgno(tree)
      if (depth > 0) {
        lost.push({ database, pgno: firstPgno, throughPgno: last })
        const stored = storedDatabases(decodeReplicatedState(pinned!.checkpoint.state))
        last = Math.min(last, stored.find(({ id }) => id === database)?.pageCount ?? last)
      }
      listed += last - firstPgno + 1
      for (let pgno = firstPgno; pgno <= last && listed <= LISTED_PAGES_MAX; pgno++)
        add(database, pgno)
    }
  }
  for (const { database, pgno } of suspects) if (pgno > 0) add(database, pgno)
  return {
    corrupt: [...corrupt].map(([database, pages]) => ({ database, pageNumbers: [...pages] })),
    lost,
    needsAllPages: listed > LISTED_PAGES_MAX,
    isConfirmed: listed > 0,
  }
}

async function* findInMap(map: PageMap): AsyncGenerator<DamagedBlockError> {
  for await (const found of map.unverified(new BlockSet())) {
    if (found instanceof DamagedBlockError) yield found
  }
}

/**
 * Yields the damaged blocks near these pages. It reads the map blocks above each page, and those
 * pages from there to the end of the same map block for which `reads` returns true.
 */
async function* findNear(
  map: PageMap,
  pgnos: readonly number[],
  reads: (pgno: number) => boolean,
): AsyncGenerator<DamagedBlockError> {
  let through = 0
  for (const pgno of pgnos.toSorted((a, b) => a - b)) {
    if (pgno <= through) continue
    const next = await map.unverified(new BlockSet(), pgno).next()
    if (next.done) return
    const found = next.value
    if (found instanceof DamagedBlockError) {
      through = map.lastPgno(found.tree)
      yield found
    } else {
      through = found.at(-1)?.firstPgno ?? pgno
      const pages = await map.inspect(found.filter(({ firstPgno }) => reads(firstPgno)))
      yield* pages.filter((page) => page instanceof DamagedBlockError)
    }
  }
}
