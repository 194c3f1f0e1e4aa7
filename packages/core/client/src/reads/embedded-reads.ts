// A process that embeds a node answers most queries in the calling thread. This file has the
// driver's part of that: which queries may go there, and how their answers become results. Spans,
// settings, errors and the format of rows are handled by the same code as for any other query.

import {
  isSameTimeline,
  isSlowPath,
  type LocalCall,
  type LocalSnapshot,
  type LocalTransactions,
  type LocalWriter,
  type LogPosition,
  type NowOrSoon,
  type Rows as RowsChunk,
  type SlowPath,
  type Statement,
  type Timeline,
  type GrantInfo,
} from '@quorumlite/wire'
import type { AttachOptions, ReadOptions } from '../api/options.ts'
import type { Row, Rows } from '../api/result.ts'
import type { ClusterTopology } from '../connections/cluster-topology.ts'
import type { PositionTracker } from '../connections/position-tracker.ts'
import { formatRows, toRows } from '../encoding/decode-result.ts'
import type { QueryFormat } from '../encoding/row-assembler.ts'
import type { Deadline } from '../timing/deadline.ts'

/** The node in this process. */
export interface EmbeddedNode {
  readonly nodeId: number
  health(): { readonly ready: boolean; readonly leader: boolean; readonly role?: string }
  readonly reader: EmbeddedReader
}

export interface EmbeddedReader {
  /** The timeline of the node's log indexes. Undefined while the reader cannot be used. */
  readonly timelineId: Uint8Array | undefined
  /** Tries a query, linearizably or on a state that has at least the log index `minimum`. */
  query(database: string, statement: Statement, minimum: number | 'linearizable'): EmbeddedAttempt
  /** Counts a transaction, or a query that `query` has not answered. */
  countPath(call: LocalCall, path: SlowPath | 'local'): void
  readonly transactions?: LocalTransactions | undefined
}

/**
 * A reason if the node is not known to be recent enough. A promise if the query has to wait, which
 * usually takes a few milliseconds.
 */
export type EmbeddedAttempt = EmbeddedAnswer | SlowPath | Promise<EmbeddedAnswer | SlowPath>

export interface EmbeddedAnswer {
  readonly timelineId: Uint8Array
  /** The log index of the rows. Without rows, any state from this index on is recent enough. */
  readonly index: number
  /** A reason if the query has exceeded its budget or failed, so that a worker has to run it. */
  readonly rows: Pick<RowsChunk, 'columns' | 'columnTypes' | 'rowCount' | 'cells'> | SlowPath
}

export class EmbeddedReads {
  readonly #node: EmbeddedNode
  readonly #positions: PositionTracker
  readonly #topology: ClusterTopology
  /** The client's timeline when it was last found to be the node's, too. */
  #sharedTimeline: Timeline

  constructor(node: EmbeddedNode, positions: PositionTracker, topology: ClusterTopology) {
    this.#node = node
    this.#positions = positions
    this.#topology = topology
  }

  /** Tries a query in the calling thread, if its options allow that. */
  query(
    database: string,
    statement: Statement,
    options: ReadOptions & AttachOptions,
  ): EmbeddedAttempt {
    const minimum = this.#minimumOf(options)
    return isMinimum(minimum) ? this.#node.reader.query(database, statement, minimum) : minimum
  }

  countPath(call: LocalCall, path: SlowPath | 'local'): void {
    this.#node.reader.countPath(call, path)
  }

  get nodeId(): number {
    return this.#node.nodeId
  }

  /** Undefined while transactions cannot run in the calling thread, for example on a spare. */
  get transactions(): LocalTransactions | undefined {
    const { timelineId, transactions } = this.#node.reader
    return timelineId && this.#isAvailable(timelineId) ? transactions : undefined
  }

  /** Whether this thread cannot read the node's pages, because of a slow disk or as a guest. */
  get needsPageCache(): boolean {
    return this.#node.reader.transactions?.isDiskSlow ?? true
  }

  /** Whether another process on this machine runs the node, and it can serve reads. */
  get isGuestOfReadyNode(): boolean {
    if (this.#node.reader.transactions) return false
    const { ready, role } = this.#node.health()
    return ready && role !== 'spare'
  }

  /** Whether read-only transactions can run on this machine now, in whichever thread. */
  get servesTransactions(): boolean {
    return this.transactions !== undefined || this.isGuestOfReadyNode
  }

  /** Begins to write on this machine, on the state for which the leader has granted the write lock. */
  beginWriting(
    database: string,
    position: LogPosition,
    { release }: GrantInfo,
  ): NowOrSoon<LocalWriter | SlowPath> {
    const { timelineId } = this.#node.reader
    if (!timelineId || !isSameTimeline(position, { timelineId, index: 0 }))
      return 'node_unavailable'
    return this.transactions?.beginWriting(database, position.index, release) ?? 'node_unavailable'
  }

  /** Begins a read-only transaction in the calling thread, if its options allow that. */
  beginReading(
    database: string,
    options: ReadOptions & AttachOptions,
    deadline: Deadline,
  ): NowOrSoon<LocalSnapshot | SlowPath> {
    const minimum = this.#minimumOf(options)
    if (!isMinimum(minimum)) return minimum
    const begun = this.#node.reader.transactions?.beginReading(database, minimum)
    return deadline.acquire(
      begun ?? 'node_unavailable',
      (late) => isSlowPath(late) || late.release(),
    )
  }

  /** Returns the position of a snapshot, and records that the client has seen it. */
  observe(index: number): LogPosition | undefined {
    const { timelineId } = this.#node.reader
    return timelineId && this.#positions.observe({ timelineId, index })
  }

  /**
   * Converts an answer to the result of its query. Returns the reason if a worker has to run the
   * query, which also reports a result that is too large.
   *
   * @throws QuorumliteError INTEGER_OUT_OF_RANGE
   */
  toResult(answer: EmbeddedAnswer | SlowPath, format: QueryFormat): Rows<Row> | SlowPath {
    if (isSlowPath(answer)) return answer
    const { timelineId, index, rows } = answer
    if (isSlowPath(rows)) return rows
    if (rows.cells.length > format.bytesMax) return 'large_result'
    const { columns, columnTypes } = rows
    return toRows(formatRows(rows, columns, format) as Row[], {
      // The caller may change this array, and the compiled statement keeps its own.
      columns: [...columns],
      columnTypes,
      position: this.#positions.observe({ timelineId, index }),
      nodeId: this.#node.nodeId,
    })
  }

  #isAvailable(timelineId: Uint8Array): boolean {
    // A node that is not ready may be stalled. It decides itself whether it answers.
    const { ready, role } = this.#node.health()
    return ready && role !== 'spare' && this.#isCurrentTimeline(timelineId)
  }

  #isChosen({ readFrom = 'any' }: ReadOptions): boolean {
    if (readFrom === 'leader') return this.#node.health().leader
    return readFrom === 'any' || readFrom === this.#node.nodeId
  }

  /** False if the client has moved to the timeline of a recovery, and has left this node behind. */
  #isCurrentTimeline(timelineId: Uint8Array): boolean {
    const { timeline } = this.#topology
    if (timeline === this.#sharedTimeline) return true
    if (timeline !== Buffer.from(timelineId).toString('hex')) return false
    this.#sharedTimeline = timeline
    return true
  }

  /** Returns the state that a read needs, or why it cannot run in the calling thread. */
  #minimumOf(options: ReadOptions & AttachOptions): number | 'linearizable' | SlowPath {
    const { timelineId } = this.#node.reader
    if (options.attach || !this.#isChosen(options)) return 'option'
    if (!timelineId && !this.#node.reader.transactions) return 'guest'
    if (!timelineId || !this.#isAvailable(timelineId)) return 'node_unavailable'
    const { consistency = 'linearizable', maxStalenessMs = Infinity } = options
    if (consistency === 'linearizable') return consistency
    if (consistency === 'stale') return maxStalenessMs === Infinity ? 0 : 'option'
    const position = options.position ?? this.#positions.latest
    if (!position) return 0
    return isSameTimeline(position, { timelineId, index: 0 }) ? position.index : 'node_behind'
  }
}

function isMinimum(value: number | string): value is number | 'linearizable' {
  return typeof value === 'number' || value === 'linearizable'
}

/**
 * The options with which the workers run a query that the calling thread has left to them. The node
 * is known to be recent enough, so it needs no leader for that. If it fails, another node waits for
 * the same position.
 */
export function toWorkerOptions<Options extends ReadOptions>(
  options: Options,
  { timelineId, index }: EmbeddedAnswer,
): Options {
  const { consistency, readFrom = 'any' } = options
  if (consistency === 'stale') return { ...options, readFrom }
  const position: LogPosition = { timelineId, index }
  return { ...options, readFrom, consistency: 'session', position }
}
