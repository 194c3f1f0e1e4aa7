import { freeBuffer } from '@quorumlite/runtime'
import { type AttachedDatabase, raisedTimeOf } from '@quorumlite/sql'
import {
  PAGE_BYTES,
  CHUNK_CREDIT_MAX,
  QuorumliteError,
  failureToError,
  overloaded,
  type ActivityWait,
  type ClientRequest,
  type LogPosition,
  type QueryRequest,
  type Rows,
} from '@quorumlite/wire'
import type { Replica } from '../replica/replica.ts'
import { isAdminOf } from './access/login-identity.ts'
import { restrictQuery } from './access/restrict-statements.ts'
import type { ClientQuotas } from './quotas/client-quotas.ts'
import type { QuerySlots } from './quotas/query-slots.ts'
import { requireAttached, requireDatabase } from './request-validation.ts'
import type { ChunkBody, Responder } from './responder.ts'

/**
 * The SQL worker may produce at most this many chunks that are not sent yet, however much credit
 * the client grants. This bounds the memory of a read.
 */
const CHUNKS_AHEAD_MAX = 4

export type StreamedRead = Extract<ClientRequest['body'], { kind: 'query' | 'export' }>

/**
 * The log position and the node at which a result was read. They are the same for all its chunks.
 */
interface ResultOrigin {
  readonly position: LogPosition
  readonly nodeId: number
}

/** The result of a query or an export, sent in chunks as the client grants credit for them. */
export class ResultStream {
  readonly #replica: Replica
  readonly #quotas: ClientQuotas
  readonly #slots: QuerySlots
  readonly #read: StreamedRead
  readonly #timeoutMs: number
  readonly #responder: Responder
  readonly #onEnd: () => void
  /**
   * The id of the request at the SQL worker. Undefined while the read waits for its consistency
   * level or for a slot.
   */
  #requestId: number | undefined
  /** Withdraws the query from `QuerySlots`. Undefined if it has not had to wait for a slot. */
  #withdraw: (() => boolean) | undefined
  /** Ends the wait that admission control counts. */
  #onFirstRows: (() => void) | undefined
  #isCancelled = false
  #isRecent = false
  #hasFailed = false
  /**
   * The number of further chunks that the client has granted credit for. To produce a chunk, the
   * SQL worker needs both credit and one of `#freeChunks`, which is refilled as chunks are sent.
   */
  #credit: number
  #freeChunks = 1
  /**
   * How many unsent chunks the SQL worker may produce. It begins at 1, and grows with each chunk
   * that the connection has taken. If it began at `CHUNKS_AHEAD_MAX`, a client that reads nothing
   * could exceed its limit of unread bytes fourfold.
   */
  #chunksAhead = 1
  /** The number of sent chunks for which the client has not returned credit yet. */
  #unacknowledged = 0
  #bytesSent = 0
  readonly #queue: ChunkBody[] = []
  #isSending = false
  #origin: ResultOrigin | undefined

  constructor(
    replica: Replica,
    quotas: ClientQuotas,
    slots: QuerySlots,
    read: StreamedRead,
    timeoutMs: number,
    responder: Responder,
    onEnd: () => void,
  ) {
    this.#replica = replica
    this.#quotas = quotas
    this.#slots = slots
    this.#read = read
    this.#timeoutMs = timeoutMs
    this.#responder = responder
    this.#onEnd = onEnd
    this.#credit = this.#clientGrantsCredit
      ? Math.min(read.value.window, CHUNK_CREDIT_MAX)
      : Infinity
  }

  /**
   * Starts the read, once the node is recent enough for it. Throws QuorumliteError ABORTED,
   * DATABASE_NOT_FOUND, TOO_MANY_REQUESTS.
   */
  run(): void {
    if (this.#isCancelled) throw cancelled()
    this.#isRecent = true
    const database = requireDatabase(this.#replica.state, this.#read.value.database)
    if (this.#read.kind === 'query') this.#query(database, this.#read.value)
    else this.#export(database)
  }

  /** What the read waits for, or else its request id at the SQL worker. */
  get progress(): ActivityWait | number {
    if (!this.#isRecent) return 'leader'
    if (this.#requestId === undefined) return 'thread'
    const isUnread = this.#isSending || (this.#credit === 0 && this.#unacknowledged > 0)
    if (!isUnread) return this.#requestId
    return this.#replica.sql.running().all.includes(this.#requestId) ? this.#requestId : 'client'
  }

  /** Fails the read at once, and stops its statement also while the SQL worker is busy. */
  interrupt(error: QuorumliteError): void {
    this.#isCancelled = true
    if (this.#requestId !== undefined) this.#replica.sql.interrupt(this.#requestId)
    else this.#withdraw?.()
    this.fail(error)
  }

  fail(error: unknown): void {
    if (this.#hasFailed) return
    this.#hasFailed = true
    this.#onEnd()
    while (this.#queue.length > 0) freeBuffer(bytesOf(this.#dequeue()))
    this.#responder.fail(error)
  }

  /**
   * Adds credit from the client. It can only return credit for chunks that were sent; any more is
   * ignored.
   */
  grantCredit(chunks: number): void {
    if (!this.#clientGrantsCredit) return
    const count = Math.min(chunks, this.#unacknowledged)
    this.#unacknowledged -= count
    this.#credit += count
    this.#continue()
  }

  cancel(): void {
    this.#isCancelled = true
    if (this.#requestId !== undefined) this.#replica.sql.cancel(this.#requestId)
    else if (this.#withdraw?.()) this.fail(cancelled())
  }

  /**
   * Called while the SQL worker does not answer. A read that has sent no rows fails at once,
   * because it can move to another node. Any other read fails only when this node is stalled.
   */
  onBlocked(error: QuorumliteError): void {
    if (this.#requestId === undefined && !this.#withdraw) return
    if (this.#origin && error.code !== 'NODE_STALLED') return
    this.fail(error)
    this.cancel()
  }

  #query(database: number, request: QueryRequest): void {
    const attach = requireAttached(this.#replica.state, request.attach)
    const { principal, login } = this.#responder.stream
    const statement = restrictQuery(login.principal, request, this.#replica.state.access)
    const rows = !attach && this.#replica.reader.query(database, statement, principal)
    if (rows) {
      const origin = this.#originAt(rows.index)
      return this.#sendRows({ ...rows, last: true, unfinished: false, ...origin })
    }
    if (this.#clientGrantsCredit) {
      this.#countAsOpen(database)
      this.#onFirstRows = this.#admit(request)
      return this.#queryWorker(database, request, statement, attach)
    }
    this.#admit(request)
    this.#withdraw = this.#slots.acquire(() => {
      const release = (): void => this.#slots.release(database)
      this.#responder.whenAnswered(() => this.#responder.stream.whenDrained(release))
      this.#queryWorker(database, request, statement, attach)
    }, database)
  }

  #admit({ database }: QueryRequest): () => void {
    return this.#quotas.admission.admit('query', database, this.#timeoutMs, this.#responder, () => {
      if (!this.#origin) this.interrupt(overloaded(database, false))
    })
  }

  /**
   * Counts a streamed read or an export against the quota of open reads. Above the quota it is
   * refused instead of delayed: the application decides when such a read ends, and may wait for
   * another one first, which would deadlock.
   */
  #countAsOpen(database: number): void {
    const { openReads } = this.#quotas
    const { stream } = this.#responder
    openReads.acquire(stream, 1, database)
    this.#responder.whenAnswered(() => openReads.release(stream, 1, database))
  }

  #queryWorker(
    database: number,
    request: QueryRequest,
    statement: Uint8Array,
    attach?: AttachedDatabase[],
  ): void {
    const { reader, sql } = this.#replica
    const { id: stream, principal, login } = this.#responder.stream
    const isAdmin = isAdminOf(login.principal, request.database, request.attach)
    const credit = this.#takeCredit()
    const time = raisedTimeOf({ principal }, this.#timeoutMs)
    const command = {
      kind: 'query' as const,
      database,
      statement,
      credit,
      stream,
      principal,
      isAdmin,
      time,
    }
    this.#requestId = sql.ask(attach ? { ...command, attach } : command, (report) => {
      if (report.kind === 'refused') return this.fail(failureToError(report.failure))
      if (report.kind !== 'rows') return
      this.#onFirstRows?.()
      const { columns, columnTypes, rowCount, cells, last } = report
      if (last && !attach) reader.noteAnswered(statement)
      const rows = {
        columns,
        rowCount,
        cells,
        last,
        unfinished: false,
        ...this.#originAt(report.index),
      }
      this.#sendRows(columnTypes ? { ...rows, columnTypes } : rows, report.moreCells)
    })
  }

  #export(database: number): void {
    this.#countAsOpen(database)
    const command = { kind: 'export' as const, database, credit: this.#takeCredit() }
    this.#requestId = this.#replica.sql.ask(command, (report) => {
      if (report.kind === 'refused') return this.fail(failureToError(report.failure))
      if (report.kind !== 'exportChunk') return
      const { data, last, pageCount } = report
      const offset = this.#bytesSent
      this.#bytesSent += data.length
      const bytesTotal = pageCount * PAGE_BYTES
      const value = { offset, data, last, bytesTotal, ...this.#originAt(report.index) }
      this.#send({ kind: 'exportChunk', value })
    })
  }

  /**
   * Returns the origin of the result. `index` is the log index of the read's snapshot; this node
   * may have applied later commits since.
   */
  #originAt(index: number): ResultOrigin {
    const { reads, nodeId } = this.#replica
    this.#origin ??= { position: reads.positionAt(index), nodeId }
    return this.#origin
  }

  get #clientGrantsCredit(): boolean {
    return this.#read.value.window > 0
  }

  /**
   * Sends rows to the client. A row that is too large for one frame continues in `moreCells`, and
   * each of these parts becomes a chunk.
   */
  #sendRows(rows: Rows, moreCells: readonly Uint8Array[] = []): void {
    const parts = [rows.cells, ...moreCells]
    if (this.#hasFailed) return parts.forEach(freeBuffer)
    // A read that has begun is bounded by its credit, so the quota of unread bytes is only checked
    // for its first rows, and for rows that need more than `CHUNKS_AHEAD_MAX` chunks.
    const isBounded = this.#bytesSent > 0 && parts.length <= CHUNKS_AHEAD_MAX
    const refusal = isBounded ? undefined : this.#quotas.unreadBytes.refusal(this.#responder.stream)
    if (refusal) {
      parts.forEach(freeBuffer)
      this.cancel()
      return this.fail(refusal)
    }
    for (const cells of parts) this.#bytesSent += cells.length
    if (parts.length === 1) return this.#send({ kind: 'rows', value: rows })
    const unfinished = { ...rows, rowCount: 0, last: false, unfinished: true }
    for (const [i, cells] of parts.entries())
      this.#send({ kind: 'rows', value: { ...(i < moreCells.length ? unfinished : rows), cells } })
  }

  #send(chunk: ChunkBody): void {
    if (this.#hasFailed) return
    // Most results are a single chunk, which is sent without the queue.
    if (chunk.value.last && !this.#isSending) {
      this.#onEnd()
      void this.#sendNow(chunk)
      return
    }
    this.#queue.push(chunk)
    this.#quotas.unreadBytes.add(this.#responder.stream, bytesOf(chunk).length)
    if (!this.#isSending) void this.#sendQueued()
  }

  async #sendQueued(): Promise<void> {
    this.#isSending = true
    while (this.#queue.length > 0) {
      const chunk = this.#dequeue()
      if (chunk.value.last) this.#onEnd()
      if (this.#clientGrantsCredit) this.#unacknowledged++
      const drained = this.#sendNow(chunk)
      if (drained) await drained
      const growth = this.#chunksAhead < CHUNKS_AHEAD_MAX ? 1 : 0
      this.#chunksAhead += growth
      this.#freeChunks += 1 + growth
      this.#continue()
    }
    this.#isSending = false
  }

  /**
   * Sends a chunk and frees its buffer. The frame is a copy, so the bytes from the SQL worker are
   * not needed afterwards.
   */
  #sendNow(chunk: ChunkBody): Promise<void> | undefined {
    const drained = this.#responder.sendChunk(chunk)
    freeBuffer(bytesOf(chunk))
    return drained
  }

  #dequeue(): ChunkBody {
    const chunk = this.#queue.shift()!
    this.#quotas.unreadBytes.release(this.#responder.stream, bytesOf(chunk).length)
    return chunk
  }

  /** Returns how many more chunks the SQL worker may produce. */
  #takeCredit(): number {
    const count = Math.min(this.#credit, this.#freeChunks)
    this.#credit -= count
    this.#freeChunks -= count
    return count
  }

  #continue(): void {
    const requestId = this.#requestId
    if (requestId === undefined) return
    const count = this.#takeCredit()
    if (count > 0) this.#replica.sql.send({ kind: 'grantCredit', requestId, count })
  }
}

function bytesOf({ kind, value }: ChunkBody): Uint8Array {
  return kind === 'rows' ? value.cells : value.data
}

function cancelled(): QuorumliteError {
  return new QuorumliteError('ABORTED', 'the read was canceled')
}
