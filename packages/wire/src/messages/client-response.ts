// Responses to clients.

import type { Failure } from '../failure.ts'
import type { NodeMetrics } from '../monitoring/node-metrics.ts'
import type { AccessList } from '../access/messages.ts'
import type { LogPosition } from './client-request.ts'
import type { NodeStatus } from './node-status.ts'
import type { OneOf } from './one-of.ts'
import type { DatabaseState, Member } from './replicated-state.ts'

export interface ClientResponse {
  /** The id of the request. */
  readonly id: number
  readonly body: ClientResponseBody
}

export type ClientResponseBody = OneOf<ClientResponseBodies>

export interface ClientResponseBodies {
  readonly failure: Failure
  readonly sessionOpened: SessionOpened
  readonly done: Done
  readonly writeResult: WriteResult
  readonly rows: Rows
  readonly begun: Begun
  /** An encoded StatementResult. */
  readonly stepResult: Uint8Array
  readonly databases: DatabaseList
  readonly access: AccessList
  readonly status: NodeStatus
  readonly metrics: NodeMetrics
  readonly joined: Joined
  readonly exportChunk: ExportChunk
}

export interface SessionOpened {
  readonly session: number
  readonly ttlMs: number
  readonly position: LogPosition
}

export interface Done {
  readonly position?: LogPosition | undefined
}

/** The stored result of a write. */
export interface WriteResult {
  readonly position: LogPosition
  /** An encoded RecordedResult; for coalesced writes an encoded ResultList. */
  readonly result: Uint8Array
  /** If > 0: number of coalesced writes, whose request ids start with that of the response. */
  readonly count: number
}

/** A chunk of the rows of a query. The last one has `last` set, and the position that was read. */
export interface Rows {
  readonly columns: readonly string[]
  readonly rowCount: number
  /** Cells, row after row. */
  readonly cells: Uint8Array
  readonly last: boolean
  /** The last row continues in the next chunk, whose `rowCount` includes the rows of this one. */
  readonly unfinished: boolean
  readonly position?: LogPosition | undefined
  readonly nodeId: number
}

/** A chunk of a database file. The last one has `last` set. */
export interface ExportChunk {
  readonly offset: number
  readonly data: Uint8Array
  readonly last: boolean
  /** The size of the whole file. */
  readonly bytesTotal: number
  readonly position?: LogPosition | undefined
  readonly nodeId: number
}

export interface Begun {
  readonly transaction: number
  readonly position?: LogPosition | undefined
  readonly nodeId: number
}

export interface DatabaseList {
  readonly databases: readonly DatabaseState[]
  /** The default size limit. */
  readonly databasePagesMax: number
  readonly position?: LogPosition | undefined
}

export interface Joined {
  readonly nodeId: number
  readonly clusterId: Uint8Array
  readonly members: readonly Member[]
}
