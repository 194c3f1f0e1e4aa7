// Types and test data of the storage conformance suite.

import type { PageChange, PageMap, PageWrite, StoredPage } from '@quorumlite/pages'
import { type ConfState, type Entry, EntryType } from '@quorumlite/raft'

import type { Checkpoint, ReplicaStorage, NodeStorage } from '@quorumlite/storage'

/** Durable state that is empty at first. */
export interface StorageFixture extends AsyncDisposable {
  /** Opens the existing state. The caller closes the storage before it opens the next one. */
  open(options?: { readonly logCacheBytes?: number }): Promise<NodeStorage>
}

export interface StorageContractCase {
  readonly name: string
  /** Rejects with an AssertionError if the implementation fails the case. */
  readonly run: (create: () => Promise<StorageFixture>) => Promise<void>
}

export const UNLIMITED: number = Number.MAX_SAFE_INTEGER

export const CONF_STATE: ConfState = {
  voters: [1, 2, 3],
  learners: [4],
  votersOutgoing: [1],
  learnersNext: [],
  autoLeave: true,
}

/** Consecutive entries of one term. Their data depend on index and term. */
export function entriesOf(term: number, from: number, to: number, dataBytes = 8): Entry[] {
  const entries: Entry[] = []
  for (let index = from; index <= to; index++) {
    const data = new Uint8Array(dataBytes).fill(index % 251)
    if (dataBytes > 1) data[0] = term
    const type = index % 7 === 0 ? EntryType.confChange : EntryType.normal
    entries.push({ index, term, type, data })
  }
  return entries
}

export function allEntries(group: ReplicaStorage): readonly Entry[] {
  return group.entries(group.firstIndex(), group.lastIndex() + 1, UNLIMITED)
}

/** For comparisons of entries whose data may be Buffers. */
export function plain(entries: readonly Entry[]): unknown[] {
  return entries.map(({ index, term, type, data }) => [index, term, type, [...data]])
}

export function checkpointAt(index: number, term: number, state = `state ${index}`): Checkpoint {
  return { index, term, confState: CONF_STATE, state: new TextEncoder().encode(state) }
}

export function page(database: number, pgno: number, fill: number): PageWrite {
  return {
    database,
    pgno,
    data: new Uint8Array(4096).fill(fill),
    hash: new Uint8Array(8).fill(fill ^ 0xff),
  }
}

export function deletedPage(database: number, pgno: number): PageWrite {
  return { database, pgno, data: undefined, hash: undefined }
}

export async function writeCheckpoint(
  group: ReplicaStorage,
  checkpoint: Checkpoint,
  changes: readonly PageChange[] = [],
): Promise<void> {
  using writer = group.beginCheckpoint(checkpoint.index)
  await writer.write(changes)
  await writer.finish(checkpoint)
}

/** Ends a pass of the garbage collection that is running, and runs a whole one. */
export async function collectAll(group: ReplicaStorage): Promise<void> {
  group.requestCollection()
  while (await group.collectGarbage());
}

/** Page number, first byte and changed index of every page. */
export async function contentOf(map: PageMap): Promise<number[][]> {
  const found: StoredPage[] = []
  for await (const batch of map.pages()) found.push(...batch)
  return found.map(({ pgno, data, changedIndex }) => [pgno, data[0] as number, changedIndex])
}

/** Page number and first byte of every page. */
export async function pagesOf(
  group: ReplicaStorage,
  database: number,
): Promise<[number, number][]> {
  const found: StoredPage[] = []
  for await (const batch of group.readPages(database)) found.push(...batch)
  return found.map(({ pgno, data }) => [pgno, data[0] as number])
}

/** Opens the storage, runs `step` and closes it. The next session sees only durable state. */
export async function session<T>(
  fixture: StorageFixture,
  step: (storage: NodeStorage) => Promise<T>,
  options: { readonly logCacheBytes?: number } = {},
): Promise<T> {
  const storage = await fixture.open(options)
  try {
    return await step(storage)
  } finally {
    await storage.close()
  }
}
