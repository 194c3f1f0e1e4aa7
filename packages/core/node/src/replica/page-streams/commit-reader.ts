import assert from 'node:assert'
import type { Entry } from '@quorumlite/raft'
import {
  countRecords,
  decodeEntryPayload,
  DIRECTORY_DATABASE,
  EXPORT_CHUNK_BYTES_MAX,
  QuorumliteError,
  uniteTableLists,
  type CommitRecord,
  type TableList,
} from '@quorumlite/wire'
import type { CommitHistory, Effect } from '../apply/commit-history.ts'
import type { Database } from '../state-machine/database-catalog.ts'

export interface CommitSelection {
  /** Whether the client wants the pages of commits. If false, it gets only notices of them. */
  readonly pages: boolean
  /** Whether the client wants the hidden copies of databases, as the archive does. */
  readonly withHidden?: boolean
  /**
   * Whether the client wants the changes of this database. For a draft, the argument is its target.
   * For settings of the cluster, it is undefined.
   */
  readonly includes: (database: Database | undefined) => boolean
}

type NoticeKind = 'created' | 'changed' | 'moved' | 'dropped'

export interface CommitBatch {
  readonly records: CommitRecord[]
  /**
   * Why the batch has ended. `current`: all effects were read. `full`: more can be read at once.
   * `unstored`: the next entry is not in the log of this node yet.
   */
  readonly end: 'current' | 'full' | 'unstored'
}

/** A batch examines at most this many effects, which bounds its time even if it selects none. */
const EFFECTS_MAX = 2_048
/** The approximate size of a record without its data. */
const RECORD_BYTES = 48
/** The approximate size of a principal, grant or token. */
const ACCESS_RECORD_BYTES = 160
const NO_BYTES = new Uint8Array(0)
const EMPTY = { name: '', data: NO_BYTES, database: undefined, draftOf: 0, others: [] } as const

/**
 * Reads the commit history from one position on, in batches of about one chunk. A reader does not
 * itself keep the log from being truncated.
 */
export class CommitReader {
  readonly #history: CommitHistory
  readonly #selection: CommitSelection
  /** All effects up to this log index were read. */
  #index: number
  /** How many fragments of the next effect were already read. */
  #fragments = 0
  /** A cache of consecutive log entries, which is kept during one batch. */
  #entries: readonly Entry[] = []

  constructor(history: CommitHistory, after: number, selection: CommitSelection) {
    this.#history = history
    this.#index = after
    this.#selection = selection
  }

  get index(): number {
    return this.#index
  }

  /**
   * Reads the next batch.
   * @throws QuorumliteError POSITION_TOO_OLD if the next commits are no longer kept
   */
  read(appliedIndex: number): CommitBatch {
    if (this.#index < this.#history.floor) throw this.#tooOld(this.#history.floor)
    const records: CommitRecord[] = []
    const end = this.#fill(records)
    this.#entries = []
    if (end === 'current') this.#index = Math.max(this.#index, appliedIndex)
    return { records: this.#selection.pages ? records : merge(records), end }
  }

  #fill(records: CommitRecord[]): CommitBatch['end'] {
    let [bytes, count] = [0, 0]
    for (const effect of this.#history.after(this.#index)) {
      if (++count > EFFECTS_MAX) return 'full'
      while (this.#index < effect.index) {
        if (bytes >= EXPORT_CHUNK_BYTES_MAX) return 'full'
        const record = this.#selection.pages ? this.#toRecord(effect) : this.#toNotice(effect)
        if (record === 'unstored') return record
        if (record) records.push(record)
        if (record) bytes += RECORD_BYTES + record.data.length + (record.tables?.length ?? 0)
        if (record?.access) bytes += ACCESS_RECORD_BYTES * countRecords(record.access)
        if (record?.kind === 'fragment') this.#fragments++
        else [this.#index, this.#fragments] = [effect.index, 0]
      }
    }
    return 'current'
  }

  #toRecord(effect: Effect): CommitRecord | 'unstored' | undefined {
    const { index, term, timeMs, databaseId, sequence, owner, detail } = effect
    const { kind = 'commit', database, drafts, others = [] } = detail ?? {}
    const { includes } = this.#selection
    const record = { ...EMPTY, kind, index, timeMs, databaseId, sequence }
    if (drafts) {
      const ids = drafts.filter((draft) => includes(draft.owner)).map(({ id }) => id)
      return ids.length > 0 ? { ...record, others: ids } : undefined
    }
    if (!includes(owner) || (detail?.isHidden && !this.#selection.withHidden)) return undefined
    const draftOf = database && 'target' in database ? database.target : 0
    if (kind !== 'commit' && kind !== 'created')
      return { ...record, database, draftOf, others, access: detail?.access?.() }
    const fragment = kind === 'commit' ? others[this.#fragments] : undefined
    const data = this.#readPages(fragment ?? index, term)
    if (!data) return 'unstored'
    return { ...record, kind: fragment ? 'fragment' : kind, data, database, draftOf }
  }

  #toNotice(effect: Effect): CommitRecord | undefined {
    const { index, timeMs, databaseId, sequence, owner } = effect
    const kind = owner?.id === databaseId ? noticeKindOf(effect) : undefined
    if (!kind || !this.#selection.includes(owner)) return undefined
    const tables = kind === 'changed' ? effect.tables : undefined
    return { ...EMPTY, kind, index, timeMs, databaseId, sequence, name: owner!.name, tables }
  }

  /**
   * Reads the pages of an entry from the log. Returns undefined if it is not there yet: an entry
   * can be applied before this node has stored it, while the log still has the one that it
   * replaces.
   */
  #readPages(index: number, term: number): Uint8Array | undefined {
    const { log } = this.#history
    if (index < log.firstIndex()) throw this.#tooOld(log.firstIndex() - 1)
    if (index > log.lastIndex()) return undefined
    const find = (): Entry | undefined => this.#entries[index - (this.#entries[0]?.index ?? 0)]
    if (!find()) this.#entries = log.entries(index, log.lastIndex() + 1, EXPORT_CHUNK_BYTES_MAX)
    const entry = find()
    if (entry?.term !== term) return undefined
    const { kind, value } = decodeEntryPayload(entry.data).body
    if (kind === 'commit' || kind === 'fragment') return value.pages
    if (kind === 'groupCommit') return value.commit.pages
    assert('page1' in value, 'the entry of an effect has pages')
    return value.page1
  }

  #tooOld(floor: number): QuorumliteError {
    const message = `cannot read the commits after index ${this.#index}: the log only retains commits after index ${floor}`
    return new QuorumliteError('POSITION_TOO_OLD', message)
  }
}

/**
 * Returns the kind of notice for an effect, if any. For clients, a provisional database is created
 * when it is confirmed.
 */
function noticeKindOf({ owner, detail }: Effect): NoticeKind | undefined {
  if (owner?.name === DIRECTORY_DATABASE || detail?.isHidden) return undefined
  if (!detail) return 'changed'
  if (detail.hasMoved) return 'moved'
  if (detail.confirms) return 'created'
  if (detail.database?.provisional) return undefined
  const { kind } = detail
  if (kind === 'commit' || kind === 'adopted') return 'changed'
  if (kind === 'created' || kind === 'copied') return 'created'
  return kind === 'dropped' ? kind : undefined
}

/**
 * Merges the `changed` notices of each database into its last one, which gets the tables of all.
 */
function merge(notices: readonly CommitRecord[]): CommitRecord[] {
  const changes = new Map<number, { last: CommitRecord; lists: Set<TableList> }>()
  for (const notice of notices) {
    if (notice.kind !== 'changed') continue
    const lists = changes.get(notice.databaseId)?.lists ?? new Set()
    changes.set(notice.databaseId, { last: notice, lists: lists.add(notice.tables) })
  }
  return notices.flatMap((notice) => {
    if (notice.kind !== 'changed') return notice
    const { last, lists } = changes.get(notice.databaseId)!
    return notice === last ? { ...last, tables: [...lists].reduce(uniteTableLists) } : []
  })
}
