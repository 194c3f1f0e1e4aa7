import {
  coveredIndex,
  type Coverage,
  type PinnedCheckpoint,
  type StoredPage,
} from '@quorumlite/storage'
import { SNAPSHOT_FRAME_PAGES_MAX } from '@quorumlite/wire'
import type { PageChunk } from './page-chunk-codec.ts'

/** Numbers of absent pages in one frame. */
const ABSENT_PER_CHUNK = 4_096
/** After this many unchanged pages, a chunk without pages tells the peer how far the transfer is. */
const SCANNED_PER_CHUNK = 16_384

export interface ChangesRequest {
  /** Log indexes up to which the peer's pages are current. */
  readonly coverage: Coverage
  /** Corrupt pages of the peer, by database: they are sent in any case. */
  readonly corrupt: ReadonlyMap<number, ReadonlySet<number>>
  /** Databases of the checkpoint, with their sizes. Pages of other databases on disk are ignored. */
  readonly pageCounts: ReadonlyMap<number, number>
  readonly onScanned: (pages: number) => void
}

/**
 * The difference between a checkpoint and the pages of a peer: changed pages, and numbers of pages
 * that do not exist. The peer's claims are not checked here. It verifies the checksums of all
 * databases before it installs the result.
 */
export async function* diffPages(
  pinned: PinnedCheckpoint,
  { coverage, corrupt, pageCounts, onScanned }: ChangesRequest,
): AsyncGenerator<PageChunk> {
  // A peer without pages has none to delete.
  const listsAbsent = coverage.rest > 0 || coverage.ranges.length > 0
  let chunk: OpenChunk | undefined
  let upcoming = pinned.next(SNAPSHOT_FRAME_PAGES_MAX)
  for (;;) {
    const rows = await upcoming
    if (rows.length === 0) break
    // Reads the next rows while these are encoded and sent.
    upcoming = pinned.next(SNAPSHOT_FRAME_PAGES_MAX)
    upcoming.catch(() => undefined)
    let scanned = 0
    for (const row of rows) {
      const { database, pgno } = row
      const pageCount = pageCounts.get(database)
      if (pageCount === undefined) continue
      if (chunk?.database !== database) {
        if (chunk) yield* chunk.end()
        chunk = new OpenChunk(database, pageCount, listsAbsent)
      }
      const isWanted =
        row.changedIndex > coveredIndex(coverage, row) || corrupt.get(database)?.has(pgno) === true
      chunk.add(row, isWanted)
      scanned++
      if (chunk.isFull) yield* chunk.take()
    }
    onScanned(scanned)
  }
  if (chunk) yield* chunk.end()
}

class OpenChunk {
  readonly database: number
  readonly #pageCount: number
  readonly #listsAbsent: boolean
  #throughPgno = 0
  #sentThroughPgno = 0
  #scanned = 0
  #pages: StoredPage[] = []
  #absent: number[] = []

  constructor(database: number, pageCount: number, listsAbsent: boolean) {
    this.database = database
    this.#pageCount = pageCount
    this.#listsAbsent = listsAbsent
  }

  get isFull(): boolean {
    return (
      this.#pages.length >= SNAPSHOT_FRAME_PAGES_MAX ||
      this.#absent.length >= ABSENT_PER_CHUNK ||
      this.#scanned >= SCANNED_PER_CHUNK
    )
  }

  add(page: StoredPage, isWanted: boolean): void {
    this.#skipTo(page.pgno)
    this.#throughPgno = page.pgno
    this.#scanned++
    if (isWanted) this.#pages.push(page)
  }

  *take(): Generator<PageChunk> {
    const { database } = this
    while (this.#absent.length > ABSENT_PER_CHUNK) {
      const absent = this.#absent.splice(0, ABSENT_PER_CHUNK)
      // Changed pages before these are not sent yet, so `throughPgno` does not advance.
      yield { database, throughPgno: this.#sentThroughPgno, pages: [], absent }
    }
    const throughPgno = this.#throughPgno
    yield { database, throughPgno, pages: this.#pages, absent: this.#absent }
    this.#sentThroughPgno = throughPgno
    this.#pages = []
    this.#absent = []
    this.#scanned = 0
  }

  *end(): Generator<PageChunk> {
    this.#skipTo(this.#pageCount + 1)
    this.#throughPgno = this.#pageCount
    yield* this.take()
  }

  #skipTo(pgno: number): void {
    if (!this.#listsAbsent) return
    for (let gap = this.#throughPgno + 1; gap < pgno; gap++) this.#absent.push(gap)
  }
}
