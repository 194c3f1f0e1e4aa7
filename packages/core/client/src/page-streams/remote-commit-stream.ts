import {
  COMMIT_FLAG_FRAGMENTED,
  COMMIT_HEADER,
  type CommitRecord,
  type CommitsChunk,
  fromTableList,
  type LogPosition,
  malformed,
  OneTimeStream,
  readCommitField,
  readCommitHeader,
  type TermStart,
} from '@quorumlite/wire'
import type { CommitEvent, CommitNotice, CommitStream } from '../api/commit-stream-types.ts'
import type { ChunkStream } from '../reads/chunk-stream.ts'
import { toStoredDatabase } from './remote-page-stream.ts'

type Item = CommitEvent | CommitNotice

export type CommitChunks = ChunkStream<CommitsChunk & { readonly last: false }>

export interface CommitSource {
  readonly after: LogPosition | undefined
  /** True for events with pages, false for notices. */
  readonly pages: boolean
  /** Requests what follows this position from the first node that serves it. */
  readonly open: (after: LogPosition | undefined) => CommitChunks
  /**
   * Whether the stream may continue on another node after the serving node has failed with this
   * error.
   */
  readonly canMove: (error: unknown) => boolean
  readonly observe: (position: LogPosition) => LogPosition
  readonly onResume: (() => void) | undefined
}

/**
 * Implements `Client.commits`. When the serving node fails, it requests the rest from another node,
 * so that the reader sees one unbroken sequence of events.
 */
export class RemoteCommitStream extends OneTimeStream<Item> implements CommitStream<Item> {
  termStart: TermStart | undefined
  readonly #source: CommitSource
  /** The log position up to which all events have been delivered. */
  #after: LogPosition | undefined
  #chunks: CommitChunks
  #isClosed = false

  constructor(source: CommitSource) {
    super()
    this.#source = source
    this.#after = source.after
    this.#chunks = source.open(source.after)
  }

  close(): Promise<void> {
    this.#isClosed = true
    this.#chunks.close()
    return Promise.resolve()
  }

  protected async *read(): AsyncGenerator<Item, undefined> {
    let fragments: Uint8Array[] = []
    try {
      for (let isServed = false, hasMoved = false; ;) {
        let chunk: CommitsChunk
        try {
          chunk = (await this.#chunks.peek())!
        } catch (error) {
          if (this.#isClosed) return undefined
          if (!isServed || this.#chunks.reason || !this.#source.canMove(error)) throw error
          this.#chunks = this.#source.open(this.#after)
          ;[isServed, hasMoved, fragments] = [false, true, []]
          continue
        }
        if (hasMoved && !isServed) this.#source.onResume?.()
        isServed = true
        this.#chunks.consume()
        this.termStart = chunk.termStart
        const end = this.#source.observe(chunk.position)
        for (const record of chunk.records) {
          if (this.#chunks.reason) break
          if (record.kind === 'fragment') fragments.push(record.data)
          else yield this.#toEvent(record, { ...end, index: record.index }, fragments.splice(0))
        }
        this.#after = end
        if (chunk.isProgress && !this.#chunks.reason)
          yield { kind: 'progress', position: end, timeMs: chunk.timeMs }
      }
    } finally {
      void this.close()
    }
  }

  #toEvent(record: CommitRecord, position: LogPosition, fragments: readonly Uint8Array[]): Item {
    const { kind, timeMs, databaseId, sequence, name, others } = record
    const isNotice =
      kind === 'created' || kind === 'changed' || kind === 'moved' || kind === 'dropped'
    if (!this.#source.pages && isNotice)
      return { kind, position, timeMs, databaseId, name, sequence, tables: tablesOf(record) }
    if (kind === 'commit') {
      const data = joinCommit(record.data, fragments)
      const { pageCount, checksumAfter: checksum } = readCommitHeader(data)!
      return { kind, position, timeMs, databaseId, sequence, pageCount, checksum, data }
    }
    if (kind === 'discarded') return { kind, position, timeMs, draftIds: others }
    const database = record.database && toStoredDatabase(record.database, record.draftOf)
    if (kind === 'settings') return { kind, position, timeMs, database, access: record.access }
    if (!database) throw malformed(`commit stream event '${kind}' is missing its database`)
    const event = { position, timeMs, database }
    if (kind === 'created') return { kind, ...event, page1: record.data }
    if (kind === 'copied') return { kind, ...event, sourceId: others[0]! }
    if (kind === 'adopted') return { kind, ...event, draftId: others[0]! }
    if (kind === 'dropped') return { kind, ...event }
    throw malformed(`unknown commit stream event kind '${kind}'`)
  }
}

function tablesOf({ tables }: CommitRecord): string[] | null {
  return tables === undefined ? null : fromTableList(tables)
}

/**
 * Joins the fragments of a commit into one encoded commit. The header already counts the records
 * and bytes of all fragments, so only its flag has to be cleared.
 */
function joinCommit(head: Uint8Array, fragments: readonly Uint8Array[]): Uint8Array {
  const data = fragments.length > 0 ? Buffer.concat([head, ...fragments]) : head
  if (
    data.length < COMMIT_HEADER.bytes ||
    readCommitField(data, COMMIT_HEADER.length) !== data.length
  )
    throw malformed('the commit length does not match its header')
  data[COMMIT_HEADER.flags]! &= ~COMMIT_FLAG_FRAGMENTED
  return data
}
