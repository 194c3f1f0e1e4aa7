// A model of a group's expected state, and its verification after a crash.

import assert from 'node:assert/strict'

import type { PageMap, PageWrite } from '@quorumlite/pages'
import type { Entry, HardState } from '@quorumlite/raft'
import type { ReplicaStorage, NodeStorage } from '@quorumlite/storage'
import type { SimulatedDisk } from '@quorumlite/testing'

import { collectAll } from '../../conformance/storage-fixtures.ts'
import { reachableBlocks, storedBlocks } from './fixtures.ts'

/** Maps "database/page number" to the byte that fills the page. */
export type Pages = ReadonlyMap<string, number>

interface PagesAt {
  readonly index: number
  readonly pages: Pages
}

export interface Model {
  readonly hardState: HardState
  /** The commit index at the last synced write. */
  readonly durableCommit: number
  readonly compactedIndex: number
  readonly compactedTerm: number
  /** The entries after compactedIndex. */
  readonly entries: readonly Entry[]
  readonly checkpoint:
    | { readonly index: number; readonly term: number; readonly state: string }
    | undefined
  /** Those of the checkpoint. */
  readonly pages: Pages
  /** A checkpoint that is being written. A restart ends it. */
  readonly unfinished: PagesAt | undefined
  /** Those of pinned checkpoints, the oldest first. A restart releases them. */
  readonly pinned: readonly Pages[]
  readonly suspended: PagesAt | undefined
}

export const EMPTY_MODEL: Model = {
  hardState: { term: 0, vote: 0, commit: 0 },
  durableCommit: 0,
  compactedIndex: 0,
  compactedTerm: 0,
  entries: [],
  checkpoint: undefined,
  pages: new Map(),
  unfinished: undefined,
  pinned: [],
  suspended: undefined,
}

/** One or several calls, and their expected result. */
export interface Operation {
  readonly name: string
  run(storage: NodeStorage): Promise<void>
  readonly after: Model
  /** What a crash may leave, besides the states before and after. */
  readonly between?: Model
}

export const GROUP = 1
/** Operations use no others. */
const DATABASES = [1, 2, 3, 7]

export function lastIndexOf(model: Model): number {
  return model.compactedIndex + model.entries.length
}

export function termAt(model: Model, index: number): number {
  if (index === model.compactedIndex) return model.compactedTerm
  return (model.entries[index - model.compactedIndex - 1] as Entry).term
}

export function lastTermOf(model: Model): number {
  return termAt(model, lastIndexOf(model))
}

export function entry(index: number, term: number, salt: number): Entry {
  return { index, term, type: 0, data: Uint8Array.from([index % 256, term % 256, salt % 256]) }
}

export function pageKey(database: number, pgno: number): string {
  return `${database}/${pgno}`
}

export function pageWrite(key: string, fill: number | undefined): PageWrite {
  const [database, pgno] = key.split('/').map(Number) as [number, number]
  if (fill === undefined) return { database, pgno, data: undefined, hash: undefined }
  return {
    database,
    pgno,
    data: new Uint8Array(64).fill(fill),
    hash: new Uint8Array(8).fill(fill),
  }
}

export async function pagesOf(group: ReplicaStorage): Promise<Map<string, number>> {
  const pages = new Map<string, number>()
  for (const database of group.databasesWithPages()) {
    for await (const batch of group.readPages(database)) {
      for (const { pgno, data, hash } of batch) {
        const written = pageWrite(pageKey(database, pgno), data[0])
        assert(Buffer.compare(data, written.data!) === 0, 'the page is intact')
        assert.equal(hash[0], data[0])
        pages.set(pageKey(database, pgno), data[0] as number)
      }
    }
  }
  return pages
}

/** Of a checkpoint writer, a pinned checkpoint or a staged snapshot. */
interface PageMaps {
  mapOf(database: number): PageMap
}

export async function pagesIn(maps: PageMaps): Promise<Pages> {
  const pages = new Map<string, number>()
  for (const database of DATABASES) {
    for await (const batch of maps.mapOf(database).pages()) {
      for (const { pgno, data } of batch) pages.set(pageKey(database, pgno), data[0] as number)
    }
  }
  return pages
}

/** Collects garbage in a storage without pins and writers, and throws if any is left. */
export async function verifyCollection(group: ReplicaStorage, disk: SimulatedDisk): Promise<void> {
  await collectAll(group)
  using pinned = group.pinCheckpoint()
  const staging = await group.resumeInstall()
  const maps = [pinned, staging].flatMap((each) =>
    each ? DATABASES.map((id) => each.mapOf(id)) : [],
  )
  assert.deepEqual(storedBlocks(disk), await reachableBlocks(maps))
  await staging?.suspend()
}

/**
 * Throws unless a group that was just opened has the state before the interrupted operation or
 * after it. Returns the state.
 */
export async function verifyGroup(
  group: ReplicaStorage,
  before: Model,
  interrupted?: Operation,
): Promise<Model> {
  const pages = await pagesOf(group)
  const staging = await group.resumeInstall()
  const suspended = staging && {
    index: staging.coverage.ranges[0]?.index,
    pages: await pagesIn(staging),
  }
  await staging?.suspend()
  const candidates = [before, interrupted?.between, interrupted?.after].filter((each) => !!each)
  const failures: string[] = []
  for (const candidate of candidates) {
    try {
      verifyPosition(group, candidate)
      assert.deepEqual(pages, candidate.pages)
      assert.deepEqual(suspended, candidate.suspended)
      const { commit } = group.initialState().hardState
      verifyCommit(commit, before, interrupted?.after ?? before)
      return {
        ...candidate,
        hardState: { ...candidate.hardState, commit },
        durableCommit: commit,
        unfinished: undefined,
        pinned: [],
      }
    } catch (error) {
      failures.push((error as Error).message)
    }
  }
  throw new Error(
    `neither before nor after ${interrupted?.name ?? 'the crash'}:\n${failures.join('\n')}`,
  )
}

function verifyPosition(group: ReplicaStorage, model: Model): void {
  const { term, vote } = group.initialState().hardState
  const { checkpoint } = group
  const found = {
    term,
    vote,
    firstIndex: group.firstIndex(),
    lastIndex: group.lastIndex(),
    compactedTerm: group.term(group.firstIndex() - 1),
    checkpoint: checkpoint && {
      index: checkpoint.index,
      term: checkpoint.term,
      state: new TextDecoder().decode(checkpoint.state),
    },
    entries: group
      .entries(group.firstIndex(), group.lastIndex() + 1, Number.MAX_SAFE_INTEGER)
      .map((found) => [found.index, found.term, group.term(found.index), [...found.data]]),
  }
  assert.deepEqual(found, {
    term: model.hardState.term,
    vote: model.hardState.vote,
    firstIndex: model.compactedIndex + 1,
    lastIndex: lastIndexOf(model),
    compactedTerm: model.compactedTerm,
    checkpoint: model.checkpoint,
    entries: model.entries.map(({ index, term, data }) => [index, term, term, [...data]]),
  })
}

/** A commit index that was not synced may be lost. It must not be newer than the expected one. */
function verifyCommit(commit: number, before: Model, after: Model): void {
  const floor = Math.max(before.durableCommit, before.checkpoint?.index ?? 0)
  const ceiling = Math.max(
    before.hardState.commit,
    after.hardState.commit,
    after.checkpoint?.index ?? 0,
  )
  assert.ok(commit >= floor && commit <= ceiling, `commit ${commit} not in ${floor}..${ceiling}`)
}
