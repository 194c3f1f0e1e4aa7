// Reads pages from LevelDB: those of one generation, or of a generation with staged changes.

import { readFailed } from '../errors.ts'
import { type KeyRange, generationRange, pageKey, pageRange, parsePageKey } from '../rows/keys.ts'
import { firstKey, readBatches } from '../rows/read-rows.ts'
import type { RowIterator, RowStore } from '../rows/row-store.ts'
import { decodePageRow } from '../rows/rows.ts'
import type { PagePosition } from '../snapshots/staged-ranges.ts'
import type {
  Checkpoint,
  DatabasePage,
  InspectedPages,
  PinnedCheckpoint,
  StoredPage,
} from '../storage.ts'

export function decodePage(key: Uint8Array, bytes: Uint8Array): DatabasePage {
  const { database, pgno } = parsePageKey(key)
  return { database, ...decodePageRow(key, pgno, bytes) }
}

/** Databases that have pages in this generation. */
export async function listDatabases(
  level: RowStore,
  group: number,
  generation: number,
): Promise<readonly number[]> {
  const all = generationRange(group, 'page', generation)
  const databases: number[] = []
  for (let gte = all.gte; ;) {
    const key = await firstKey(level, { gte, lt: all.lt })
    if (key === undefined) return databases
    const { database } = parsePageKey(key)
    databases.push(database)
    gte = pageRange(group, generation, database).lt
  }
}

/** Implements GroupStorage.inspectPages. */
export async function inspectPageRows(
  level: RowStore,
  group: number,
  generation: number,
  after: PagePosition | undefined,
  rowsMax: number,
): Promise<InspectedPages> {
  const all = generationRange(group, 'page', generation)
  const from = after && { gt: pageKey(group, generation, after.database, after.pgno) }
  const rows = await level
    .iterator({ ...(from ?? { gte: all.gte }), lt: all.lt, limit: rowsMax })
    .all()
    .catch((error: unknown) => {
      throw readFailed('a page of the checkpoint', error)
    })
  const pages: DatabasePage[] = []
  const corrupt: PagePosition[] = []
  let last: PagePosition | undefined
  for (const [key, bytes] of rows) {
    const { database, pgno } = parsePageKey(key)
    last = { database, pgno }
    try {
      pages.push(decodePage(key, bytes))
    } catch {
      corrupt.push(last)
    }
  }
  return { pages, corrupt, next: rows.length < rowsMax ? undefined : last }
}

export async function* readPageRows(
  level: RowStore,
  range: KeyRange,
): AsyncGenerator<readonly DatabasePage[]> {
  for await (const rows of readBatches(level, range)) {
    yield rows.map(([key, bytes]) => decodePage(key, bytes))
  }
}

/** The pages of a database as they will be after generation `staged` is merged into generation `base`. */
export async function* readMergedPages(
  level: RowStore,
  group: number,
  database: number,
  base: number,
  staged: number,
): AsyncGenerator<readonly StoredPage[]> {
  const changes = new PageCursor(readPageRows(level, pageRange(group, staged, database)))
  try {
    let next = await changes.next()
    for await (const rows of readBatches(level, pageRange(group, base, database))) {
      const merged: StoredPage[] = []
      for (const [key, bytes] of rows) {
        const { pgno } = parsePageKey(key)
        for (; next && next.pgno < pgno; next = await changes.next()) merged.push(next)
        // A page that will be replaced is not decoded: it may be corrupt.
        if (next?.pgno !== pgno) merged.push(decodePage(key, bytes))
      }
      yield merged.filter((page) => !isTombstone(page))
    }
    for (; next; next = await changes.next()) if (!isTombstone(next)) yield [next]
  } finally {
    await changes.close()
  }
}

/** True for a staged page that stands for a deletion. */
export function isTombstone({ data }: StoredPage): boolean {
  return data.length === 0
}

class PageCursor {
  readonly #batches: AsyncGenerator<readonly DatabasePage[]>
  #batch: readonly DatabasePage[] = []
  #position = 0

  constructor(batches: AsyncGenerator<readonly DatabasePage[]>) {
    this.#batches = batches
  }

  async next(): Promise<DatabasePage | undefined> {
    if (this.#position === this.#batch.length) {
      const { value } = await this.#batches.next()
      this.#batch = value ?? []
      this.#position = 0
    }
    return this.#batch[this.#position++]
  }

  async close(): Promise<void> {
    await this.#batches.return(undefined)
  }
}

/** A LevelDB iterator reads the database as of its creation. */
export class CheckpointPin implements PinnedCheckpoint {
  readonly checkpoint: Checkpoint
  readonly #iterator: RowIterator

  constructor(level: RowStore, group: number, generation: number, checkpoint: Checkpoint) {
    this.checkpoint = checkpoint
    // An option of classic-level that abstract-level's types do not have.
    const readAhead = { highWaterMarkBytes: 512 * 1024 }
    this.#iterator = level.iterator({
      ...generationRange(group, 'page', generation),
      ...readAhead,
    })
  }

  async next(pagesMax: number): Promise<readonly DatabasePage[]> {
    const rows = await this.#iterator.nextv(pagesMax).catch((error: unknown) => {
      throw readFailed('a page of the checkpoint', error)
    })
    return rows.map(([key, bytes]) => decodePage(key, bytes))
  }

  close(): Promise<void> {
    return this.#iterator.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
