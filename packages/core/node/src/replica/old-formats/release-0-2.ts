// Release 0.2 (cluster versions 1 and 2) has a default size limit of 2 GiB, and its checkpoints
// overwrite pages in place. The package `storage` converts the pages to blocks without decoding the
// state. This file finishes that conversion.

import { checksumOf, type PageChange, type PageMap } from '@quorumlite/pages'
import { changeConfiguration, type ConfChange, type ConfState } from '@quorumlite/raft'
import { createEngine, type Engine } from '@quorumlite/sqlite'
import type { ReplicaStorage } from '@quorumlite/storage'
import {
  applyPageRecord,
  COMMIT_HEADER,
  forEachPageRecord,
  PAGE_BYTES,
  PAGE_RECORD,
  QuorumliteError,
} from '@quorumlite/wire'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { VersionRules } from '../state-machine/version-rules.ts'
import { RULES as NEXT_RULES } from './release-0-3.ts'

const DEFAULT_PAGES_MAX = 2 ** 31 / PAGE_BYTES
const READ_BYTES = 8 << 20

export const RULES: VersionRules = {
  ...NEXT_RULES,
  copyPagesMax: (databases, source) => source.pagesMax || databases.pagesMax || DEFAULT_PAGES_MAX,
}

/** What a part of the log does to the pages of one database. */
interface PageHistory {
  /** The records of each page, the oldest first. Each view begins with its record. */
  readonly records: Map<number, Uint8Array[]>
  /** The smallest size that the database had. Stored pages above it are obsolete. */
  keptPages: number
  pageCount: number
}

/**
 * Replaces a converted checkpoint by an ordinary one, with one atomic write. The old release may have
 * stopped during a checkpoint, so each page may be from any index up to `convertedIndex`. All entries
 * up to that index are committed, and applying a page record twice does no harm, so replaying them
 * brings every page to that index. Pages of databases that do not exist at that index are dropped.
 *
 * @param state the state of the checkpoint
 * @throws QuorumliteError STORAGE_DAMAGED, DISK_FULL
 */
export async function completeCheckpoint(
  storage: ReplicaStorage,
  state: StateMachine,
): Promise<void> {
  const index = storage.checkpoint!.convertedIndex!
  if (index > storage.lastIndex()) throw damaged(`the log ends before its entry ${index}`)
  const histories = replay(storage, state, index)
  using engine = await createEngine()
  using writer = storage.beginCheckpoint(index)
  for (const { id: database, name, pageCount, checksum } of state.databases.all()) {
    const history = histories.get(database)
    const pgno = (history?.keptPages ?? pageCount) + 1
    await writer.write([{ database, pgno, throughPgno: Infinity }])
    if (!history) continue
    for await (const pages of replayPages(writer.mapOf(database), database, history, engine))
      await writer.write(pages)
    if (checksumOf(writer.mapOf(database).root) !== checksum)
      throw damaged(`the pages of database '${name}' do not match checksum ${checksum}`)
  }
  writer.keepOnly(new Set([...state.databases.all()].map(({ id }) => id)))
  const { appliedTerm: term, confState } = state
  await writer.finish({ index, term, confState, state: state.encode() })
}

/**
 * Applies the log through `index`. A checkpoint wrote all pages of new databases before it touched
 * others, so creations and copies need no replay.
 */
function replay(
  storage: ReplicaStorage,
  state: StateMachine,
  index: number,
): Map<number, PageHistory> {
  const histories = new Map<number, PageHistory>()
  const fragments = new Map<number, Uint8Array>()
  const configure = (change: ConfChange): ConfState => {
    const changed = changeConfiguration(state.confState, change)
    // As in the Raft node, a change that does not fit the configuration has no effect.
    return typeof changed === 'string' ? state.confState : changed
  }
  while (state.appliedIndex < index) {
    for (const entry of storage.entries(state.appliedIndex + 1, index + 1, READ_BYTES)) {
      const result = state.apply(entry, configure)
      if (result.kind === 'fragment') fragments.set(entry.index, result.pages)
      if (result.kind !== 'committed' || !result.pages) continue
      const { id, pageCount } = result.database
      const history = histories.get(id) ?? { records: new Map(), keptPages: pageCount, pageCount }
      histories.set(id, history)
      const parts = result.fragmented?.indexes.map((at) => fragments.get(at)!)
      addCommit(history, parts ?? [result.pages.subarray(COMMIT_HEADER.bytes)], pageCount)
    }
  }
  return histories
}

function addCommit(history: PageHistory, parts: readonly Uint8Array[], pageCount: number): void {
  const { records } = history
  for (let pgno = history.pageCount; pgno > pageCount; pgno--) records.delete(pgno)
  history.pageCount = pageCount
  history.keptPages = Math.min(history.keptPages, pageCount)
  for (const part of parts) {
    forEachPageRecord(part, 0, (pgno, at) => {
      const earlier = records.get(pgno) ?? []
      earlier.push(part.subarray(at))
      records.set(pgno, earlier)
    })
  }
}

/** Yields the pages that have records, in batches. `map` is not affected by writing them. */
async function* replayPages(
  map: PageMap,
  database: number,
  { records }: PageHistory,
  engine: Engine,
): AsyncGenerator<PageChange[]> {
  const take = (pgno: number, stored: Uint8Array | undefined): PageChange => {
    const own = records.get(pgno)!
    records.delete(pgno)
    // The kind of a record follows its page number.
    if (own.at(-1)![4] === PAGE_RECORD.gone)
      return { database, pgno, data: undefined, hash: undefined }
    const data = new Uint8Array(PAGE_BYTES)
    if (stored) data.set(stored)
    for (const record of own) applyPageRecord(record, 0, data)
    return { database, pgno, data, hash: engine.hashPage(pgno, data) }
  }
  for await (const entries of map.entries()) {
    const stored = await map.read(entries.filter(({ firstPgno }) => records.has(firstPgno)))
    yield stored.map(({ pgno, data }) => take(pgno, data))
  }
  const added = [...records.keys()].sort((a, b) => a - b)
  const batchPages = READ_BYTES / PAGE_BYTES
  for (let from = 0; from < added.length; from += batchPages)
    yield added.slice(from, from + batchPages).map((pgno) => take(pgno, undefined))
}

function damaged(why: string): QuorumliteError {
  return new QuorumliteError('STORAGE_DAMAGED', `an interrupted checkpoint is corrupt: ${why}`)
}
