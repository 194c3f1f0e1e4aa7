// Turns a pinned checkpoint into the answer to a PagesRequest.

import type { PinnedCheckpoint } from '@quorumlite/storage'
import {
  decodeReplicatedState,
  encodeReplicatedState,
  EXPORT_CHUNK_BYTES_MAX,
  isServing,
  storedDatabases,
  type DatabaseState,
  type PageRun,
  type PagesChunk,
  type PagesRequest,
  type ReplicatedState,
} from '@quorumlite/wire'
import { diffPages } from '../snapshot/page-diff.ts'
import { isJoinToken } from '../state-machine/access-table.ts'
import { StateMachine } from '../state-machine/state-machine.ts'

type Content = Pick<PagesChunk, 'catalog' | 'catalogContinues' | 'runs' | 'last'>

const NO_BYTES = new Uint8Array(0)
const NO_CORRUPT_PAGES = new Map<number, Set<number>>()
/**
 * A chunk has at most this many runs of pages. That bounds its size if many databases have few
 * changes or none.
 */
const RUNS_MAX = 256

/**
 * Returns the chunks of the answer. The catalog is encoded at once, while pages are read from disk
 * only when their chunk is needed. A request without pages needs no pinned checkpoint.
 */
export function checkpointChunks(
  encodedState: Uint8Array,
  pinned: PinnedCheckpoint | undefined,
  request: PagesRequest,
  defaultTimeMs: number,
): AsyncGenerator<Content> {
  const state = decodeReplicatedState(encodedState)
  const catalog = toCatalog(state, request.database, defaultTimeMs)
  const encoded = encodeReplicatedState(catalog)
  const since = new Map(request.databases.map((id, i) => [id, request.since[i] ?? 0]))
  const selected = storedDatabases(catalog).filter(
    ({ id }) => request.sendsUnlisted || since.has(id),
  )

  async function* chunks(): AsyncGenerator<Content> {
    for (let at = 0; at < encoded.length; at += EXPORT_CHUNK_BYTES_MAX) {
      const end = at + EXPORT_CHUNK_BYTES_MAX
      const catalogContinues = end < encoded.length
      yield { catalog: encoded.subarray(at, end), catalogContinues, runs: [], last: false }
    }
    let [runs, bytes]: [PageRun[], number] = [[], 0]
    for (const database of selected) {
      for await (const run of readRuns(pinned!, state, database, since.get(database.id) ?? 0)) {
        bytes += run.data.length + run.holes.length * 4
        if (runs.push(run) < RUNS_MAX && bytes < EXPORT_CHUNK_BYTES_MAX) continue
        yield { catalog: NO_BYTES, catalogContinues: false, runs, last: false }
        ;[runs, bytes] = [[], 0]
      }
    }
    yield { catalog: NO_BYTES, catalogContinues: false, runs, last: true }
  }
  return chunks()
}

/**
 * Returns the part of the state that a client gets. Only the fields that are named here leave the
 * cluster; recorded results, members and join tokens do not.
 */
function toCatalog(state: ReplicatedState, name: string, defaultTimeMs: number): ReplicatedState {
  const { databasePagesMax, voterTarget, roleSettings, principals } = state
  // An empty state has the oldest supported format, which clients of the previous release can read.
  const empty = decodeReplicatedState(new StateMachine(state.clusterId, state.timelineId).encode())
  const databases = state.databases.filter(
    (each) => name === '' || (each.name === name && isServing(each)),
  )
  const ids = new Set(databases.map(({ id }) => id))
  const drafts = state.drafts
    ?.filter(({ target }) => ids.has(target))
    .map((draft) => ({ ...draft, targetChanges: undefined }))
  const timeMs = state.timeMs ?? defaultTimeMs
  const catalog = { ...empty, databasePagesMax, databases, drafts, timeMs }
  if (name !== '') return catalog
  const tokens = state.tokens.filter((token) => !isJoinToken(token))
  const { nextDatabaseId, termStarts } = state
  return { ...catalog, nextDatabaseId, termStarts, voterTarget, roleSettings, principals, tokens }
}

async function* readRuns(
  pinned: PinnedCheckpoint,
  { adoptions }: ReplicatedState,
  database: DatabaseState,
  index: number,
): AsyncGenerator<PageRun> {
  // The coverage gets a range, because `diffPages` reports no absent pages for an empty coverage.
  const ranges = [{ through: { database: database.id, pgno: database.pageCount }, index }]
  const diff = diffPages(pinned, {
    coverage: { ranges, rest: index },
    corrupt: NO_CORRUPT_PAGES,
    databases: [database],
    adoptions,
    sharesRanges: false,
  })
  for await (const { pages, absent, throughPgno } of diff) {
    yield {
      database: database.id,
      pageNumbers: pages.map(({ pgno }) => pgno),
      hashes: Buffer.concat(pages.map(({ hash }) => hash)),
      data: Buffer.concat(pages.map(({ data }) => data)),
      holes: toRanges(absent),
      last: throughPgno === database.pageCount,
    }
  }
}

/**
 * Turns ascending numbers into a flat list of pairs: the first number of a range, and its length.
 */
function toRanges(numbers: readonly number[]): number[] {
  const ranges: number[] = []
  for (const [i, number] of numbers.entries()) {
    if (numbers[i - 1] === number - 1) ranges[ranges.length - 1]!++
    else ranges.push(number, 1)
  }
  return ranges
}
