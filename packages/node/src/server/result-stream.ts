import {
  PAGE_BYTES,
  CHUNK_CREDIT_MAX,
  QuorumliteError,
  ROWS_CHUNK_BYTES_MAX,
  failureToError,
  rowChunkCount,
  type ClientRequest,
  type LogPosition,
  type Rows,
} from '@quorumlite/wire'
import type { Replica } from '../replica/replica.ts'
import { requireDatabase } from './request-validation.ts'
import type { ChunkBody, Responder } from './responder.ts'

/** Chunks that are sent ahead if the client grants no credit. Bounds the memory that a slow stream takes. */
const DEFAULT_WINDOW = 8

export type StreamedRead = Extract<ClientRequest['body'], { kind: 'query' | 'export' }>

/** Where a result was read: the same for all its chunks. */
interface ResultOrigin {
  readonly position: LogPosition
  readonly nodeId: number
}

/** The result of a query or an export, sent in chunks as the client grants credit for them. */
export class ResultStream {
  readonly #replica: Replica
  readonly #read: StreamedRead
  readonly #responder: Responder
  readonly #onEnd: () => void
  /** At the SQL worker. Undefined while the read waits for its consistency level. */
  #requestId: number | undefined
  #isCancelled = false
  /** Chunks for which the client may still grant credit. */
  #unacknowledged = 0
  #bytesSent = 0
  #queue: ChunkBody[] = []
  #isSending = false
  #origin: ResultOrigin | undefined

  constructor(replica: Replica, read: StreamedRead, responder: Responder, onEnd: () => void) {
    this.#replica = replica
    this.#read = read
    this.#responder = responder
    this.#onEnd = onEnd
  }

  /** Throws QuorumliteError ABORTED, DATABASE_NOT_FOUND. */
  run(): void {
    if (this.#isCancelled) throw new QuorumliteError('ABORTED', 'the read was cancelled')
    const database = requireDatabase(this.#replica.state, this.#read.value.database)
    if (this.#read.kind === 'query') this.#query(database, this.#read.value.statement)
    else this.#export(database)
  }

  fail(error: unknown): void {
    this.#onEnd()
    this.#queue = []
    this.#responder.fail(error)
  }

  /** Credit counts only for chunks that were sent. */
  grantCredit(chunks: number): void {
    if (!this.#clientGrantsCredit) return
    const count = Math.min(chunks, this.#unacknowledged)
    this.#unacknowledged -= count
    if (count > 0) this.#continue(count)
  }

  cancel(): void {
    this.#isCancelled = true
    if (this.#requestId !== undefined) this.#replica.sql.cancel(this.#requestId)
  }

  #query(database: number, statement: Uint8Array): void {
    const { points, sql } = this.#replica
    const rows = points.query(database, statement)
    if (rows)
      return this.#sendRows({ ...rows, last: true, unfinished: false, ...this.#getOrigin() })
    const command = { kind: 'query' as const, database, statement, credit: this.#windowMax }
    this.#requestId = sql.ask(command, (report) => {
      if (report.kind === 'refused') return this.fail(failureToError(report.failure))
      if (report.kind !== 'rows') return
      const { columns, rowCount, cells, last } = report
      if (last) points.noteAnswered(statement)
      this.#sendRows({ columns, rowCount, cells, last, unfinished: false, ...this.#getOrigin() })
    })
  }

  #export(database: number): void {
    const command = { kind: 'export' as const, database, credit: this.#windowMax }
    this.#requestId = this.#replica.sql.ask(command, (report) => {
      if (report.kind === 'refused') return this.fail(failureToError(report.failure))
      if (report.kind !== 'exportChunk') return
      const { data, last, pageCount } = report
      const offset = this.#bytesSent
      this.#bytesSent += data.length
      const bytesTotal = pageCount * PAGE_BYTES
      const value = { offset, data, last, bytesTotal, ...this.#getOrigin() }
      this.#send({ kind: 'exportChunk', value })
    })
  }

  /**
   * The position is that of the applied state. The result may be older, if commits wait for the installation of a snapshot or for
   * an evicted database, but never newer: a client that reads this position elsewhere sees at least the same.
   */
  #getOrigin(): ResultOrigin {
    const { reads, state, nodeId } = this.#replica
    this.#origin ??= { position: reads.positionAt(state.appliedIndex), nodeId }
    return this.#origin
  }

  get #clientGrantsCredit(): boolean {
    return this.#read.value.window > 0
  }

  get #windowMax(): number {
    const { window } = this.#read.value
    return this.#clientGrantsCredit ? Math.min(window, CHUNK_CREDIT_MAX) : DEFAULT_WINDOW
  }

  /** A row that is too large for one frame is sent in several chunks. */
  #sendRows(rows: Rows): void {
    const chunks = rowChunkCount(rows.cells.length)
    if (chunks === 1) return this.#send({ kind: 'rows', value: rows })
    const part = { ...rows, rowCount: 0, last: false, unfinished: true }
    for (let i = 1; i < chunks; i++) {
      const cells = rows.cells.subarray((i - 1) * ROWS_CHUNK_BYTES_MAX, i * ROWS_CHUNK_BYTES_MAX)
      this.#send({ kind: 'rows', value: { ...part, cells } })
    }
    const cells = rows.cells.subarray((chunks - 1) * ROWS_CHUNK_BYTES_MAX)
    this.#send({ kind: 'rows', value: { ...rows, cells } })
  }

  #send(chunk: ChunkBody): void {
    // Most results are a single chunk.
    if (chunk.value.last && !this.#isSending) {
      this.#onEnd()
      void this.#responder.sendChunk(chunk)
      return
    }
    this.#queue.push(chunk)
    if (!this.#isSending) void this.#sendQueued()
  }

  async #sendQueued(): Promise<void> {
    this.#isSending = true
    for (let chunk = this.#queue.shift(); chunk; chunk = this.#queue.shift()) {
      if (chunk.value.last) this.#onEnd()
      if (this.#clientGrantsCredit) this.#unacknowledged++
      const drained = this.#responder.sendChunk(chunk)
      if (drained) await drained
      if (!this.#clientGrantsCredit) this.#continue(1)
    }
    this.#isSending = false
  }

  /** Lets the SQL worker send `count` more chunks. */
  #continue(count: number): void {
    const requestId = this.#requestId
    if (requestId !== undefined) this.#replica.sql.send({ kind: 'grantCredit', requestId, count })
  }
}
