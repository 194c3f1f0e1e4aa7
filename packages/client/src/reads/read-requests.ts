import {
  type ClientRequestBody,
  encodeStatement,
  type ErrorCode,
  type ExportChunk,
  type LogPosition,
  type QueryRequest,
  QuorumliteError,
  type Rows as RowsChunk,
  type Statement,
} from '@quorumlite/wire'
import type { AttachOptions, ChunkedReadOptions, ReadFrom, ReadOptions } from '../api/options.ts'
import type { Row, Rows } from '../api/result.ts'
import type { ClusterTopology } from '../connections/cluster-topology.ts'
import {
  ConnectionLostError,
  expectAnswer,
  type NodeConnection,
} from '../connections/node-connection.ts'
import type { PositionTracker } from '../connections/position-tracker.ts'
import type { Router } from '../connections/router.ts'
import { ChunkJoiner, type QueryFormat, RowAssembler } from '../encoding/row-assembler.ts'
import type { ResultMeter } from '../gateway-hooks.ts'
import { STREAM_WINDOW } from '../limits.ts'
import { type Deadline, toRequestTimeout } from '../timing/deadline.ts'
import { toAttachments } from './attachments.ts'
import { ChunkStream, type ChunkStreamOptions } from './chunk-stream.ts'

/** What a query or a BEGIN requires of the state that it reads. */
export interface ReadRequirement {
  readonly consistency: 'linearizable' | 'session' | 'stale'
  readonly minimum: LogPosition | undefined
  /** 0: any age. */
  readonly stalenessMaxMs: number
}

export type StreamTimeouts = Pick<ChunkStreamOptions<never>, 'timeoutMs' | 'openScope'>

interface FailedAttempt {
  readonly connection: NodeConnection
  readonly error: unknown
}

/** Sends reads to a suitable node, and to another one if that fails. A read may be executed any number of times. */
export class ReadRequests {
  readonly #router: Router
  readonly #positions: PositionTracker
  readonly #topology: ClusterTopology
  readonly #meter: ResultMeter | undefined
  #reportsLoss = true

  constructor(
    router: Router,
    positions: PositionTracker,
    topology: ClusterTopology,
    meter?: ResultMeter,
  ) {
    this.#meter = meter
    this.#router = router
    this.#positions = positions
    this.#topology = topology
  }

  /** For reads that the application does not await: they leave `throwIfLost` to its next call. */
  inBackground(): ReadRequests {
    const reads = new ReadRequests(this.#router, this.#positions, this.#topology, this.#meter)
    reads.#reportsLoss = false
    return reads
  }

  requirement({ consistency, position, maxStalenessMs }: ReadOptions): ReadRequirement {
    return {
      consistency: consistency ?? 'linearizable',
      minimum: consistency === 'session' ? (position ?? this.#positions.latest) : undefined,
      stalenessMaxMs: consistency === 'stale' ? toRequestTimeout(maxStalenessMs ?? Infinity) : 0,
    }
  }

  async query(
    database: string,
    statement: Statement,
    options: ReadOptions & AttachOptions,
    format: QueryFormat,
    deadline: Deadline,
  ): Promise<Rows<Row>> {
    // Without a window: all chunks are decoded on arrival, up to the size limit of the result.
    const value = this.#toQuery(database, statement, options, 0)
    const body: ClientRequestBody = { kind: 'query', value }
    const read = (connection: NodeConnection): Promise<Rows<Row>> =>
      this.#readRows(connection, body, format, deadline)
    const { readFrom } = options
    // The usual case: an open connection, and no failure. `tryNodes` alone would take several times
    // as long.
    const connection = this.#router.openReader(readFrom, deadline)
    if (!connection) return this.tryNodes(readFrom, deadline, read)
    this.throwIfLost()
    try {
      return await read(connection)
    } catch (error) {
      return this.tryNodes(readFrom, deadline, read, { connection, error })
    }
  }

  stream(
    database: string,
    statement: Statement,
    options: ChunkedReadOptions & AttachOptions,
    timeouts: StreamTimeouts,
  ): ChunkStream<RowsChunk> {
    const value = this.#toQuery(database, statement, options, options.window ?? STREAM_WINDOW)
    return this.#openStream({ kind: 'query', value }, options, timeouts, () => {
      const joiner = new ChunkJoiner()
      return (body) => joiner.add(expectAnswer(body, 'rows'))
    })
  }

  export(
    database: string,
    options: ChunkedReadOptions,
    timeouts: StreamTimeouts,
  ): ChunkStream<ExportChunk> {
    const window = options.window ?? STREAM_WINDOW
    const value = { database, ...this.requirement(options), window }
    return this.#openStream(
      { kind: 'export', value },
      options,
      timeouts,
      () => (body) => expectAnswer(body, 'exportChunk'),
    )
  }

  async waitFor(position: LogPosition, deadline: Deadline): Promise<void> {
    const body: ClientRequestBody = { kind: 'waitFor', value: { position } }
    await this.tryNodes(undefined, deadline, (connection) =>
      connection.request(body, 'done', deadline),
    )
    this.observe(position)
  }

  /** @throws QuorumliteError TIMELINE_CHANGED, once after a recovery that may have lost what this client has seen */
  throwIfLost(): void {
    const loss = this.#reportsLoss && this.#positions.takeLoss()
    if (loss) throw loss
  }

  /** Records the position of an answer. Returns the latest known one if the answer has none. */
  observe(position: LogPosition | undefined): LogPosition {
    if (position) return this.#positions.observe(position)
    return this.#positions.latest ?? START_OF_LOG
  }

  /**
   * Calls `read` with one connection after another, until it succeeds or fails for a reason that
   * all nodes share. `failed` is an attempt that the caller has made.
   */
  async tryNodes<T>(
    readFrom: ReadFrom | undefined,
    deadline: Deadline,
    read: (connection: NodeConnection) => Promise<T>,
    failed?: FailedAttempt,
  ): Promise<T> {
    const avoid = new Set<number>()
    let lastError: unknown
    const onFailure = ({ connection, error }: FailedAttempt): void => {
      if (deadline.reason) deadline.throwIfEnded(error === deadline.reason ? lastError : error)
      const isRepeated = avoid.has(connection.nodeId) || typeof readFrom === 'number'
      const code = error instanceof QuorumliteError ? error.code : undefined
      if (code === 'UNAVAILABLE' || code === 'NODE_STALLED')
        this.#router.avoidReader(connection, readFrom)
      // The end of a stall is not foreseeable, unlike that of a restart.
      if (code === 'NODE_STALLED' && typeof readFrom === 'number') throw error
      if (!this.#canRetry(connection, error, isRepeated)) throw error
      lastError = error
      avoid.add(connection.nodeId)
    }
    if (failed) onFailure(failed)
    for (let attempt = failed ? 1 : 0; ; attempt++) {
      if (attempt === 1 && (await this.#isRefusalOfSpare(readFrom, lastError, deadline)))
        throw lastError
      if (attempt > 1) await this.#router.pause(attempt - 1, deadline, lastError)
      const connection = await this.#connect(readFrom, avoid, deadline, lastError)
      this.throwIfLost()
      try {
        const result = await read(connection)
        if (avoid.size > 0) this.#router.preferReader(connection)
        return result
      } catch (error) {
        onFailure({ connection, error })
      }
    }
  }

  #toQuery(
    database: string,
    statement: Statement,
    options: ReadOptions & AttachOptions,
    window: number,
  ): QueryRequest {
    const encoded = encodeStatement(statement)
    const value = { database, statement: encoded, ...this.requirement(options), window }
    const attach = toAttachments(options)
    return attach ? { ...value, attach } : value
  }

  /** A read waits for the node that it names while that restarts or catches up, but not for a promotion. */
  async #isRefusalOfSpare(
    readFrom: ReadFrom | undefined,
    error: unknown,
    deadline: Deadline,
  ): Promise<boolean> {
    if (typeof readFrom !== 'number' || error instanceof ConnectionLostError) return false
    const isRefusal = error instanceof QuorumliteError && error.code === 'UNAVAILABLE'
    return isRefusal && this.#router.isSpare(readFrom, deadline)
  }

  #canRetry(connection: NodeConnection, error: unknown, isRepeated: boolean): boolean {
    const code = error instanceof QuorumliteError ? error.code : undefined
    // The caller learns once that what it has seen may be lost. Later reads begin anew.
    if (code === 'TIMELINE_CHANGED') this.#positions.forgetBefore(this.#topology.timeline)
    // Another node may be more recent, but all have been tried.
    if (code === 'STALE') return !isRepeated
    return this.#router.noteFailure(connection, error) && !(code && SHARED_CODES.has(code))
  }

  async #readRows(
    connection: NodeConnection,
    body: ClientRequestBody,
    format: QueryFormat,
    deadline: Deadline,
  ): Promise<Rows<Row>> {
    const assembler = new RowAssembler(format, this.#meter)
    try {
      await connection.requestStream(
        body,
        deadline,
        (chunk) => assembler.add(expectAnswer(chunk, 'rows')) || undefined,
      )
    } finally {
      assembler.release()
    }
    return assembler.finish(this.observe(assembler.position))
  }

  #openStream<Chunk extends { readonly last: boolean }>(
    body: Extract<ClientRequestBody, { kind: 'query' | 'export' }>,
    { readFrom }: ChunkedReadOptions,
    timeouts: StreamTimeouts,
    createDecoder: ChunkStreamOptions<Chunk>['createDecoder'],
  ): ChunkStream<Chunk> {
    const { window } = body.value
    const tryNodes: ChunkStreamOptions<Chunk>['tryNodes'] = (scope, attempt) =>
      this.tryNodes(readFrom, scope, attempt)
    return new ChunkStream({
      body,
      window,
      createDecoder,
      tryNodes,
      meter: this.#meter,
      ...timeouts,
    })
  }

  /** Waits if no node can be reached, also for one that was requested by its id: it may be restarting. */
  async #connect(
    readFrom: ReadFrom | undefined,
    avoid: ReadonlySet<number>,
    deadline: Deadline,
    lastError: unknown,
  ): Promise<NodeConnection> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#router.reader(readFrom, avoid, deadline)
      } catch (error) {
        deadline.throwIfEnded(error === deadline.reason ? lastError : error)
        if (!(error instanceof QuorumliteError && error.retryable)) throw error
        await this.#router.pause(attempt, deadline, error)
      }
    }
  }
}

/** The position of a result from a node that has not reported one. */
const START_OF_LOG: LogPosition = { group: 0, timelineId: new Uint8Array(0), index: 0 }

/** Retryable by the caller, with a shorter read. Other nodes would most likely answer the same. */
const SHARED_CODES: ReadonlySet<ErrorCode> = new Set(['SNAPSHOT_TOO_OLD'])
