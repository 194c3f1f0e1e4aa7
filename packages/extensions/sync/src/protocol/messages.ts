// What a device and the handler send each other: see docs/reference/sync.md.

import type { SyncProblem } from '../api/sync-error.ts'

/** Both requests name it in their parameter `protocol`. */
export const PROTOCOL = '1'

export const PUSH_MUTATIONS_MAX = 100
export const PUSH_BYTES_MAX: number = 1024 * 1024
/** The size of the arguments of one mutation, as JSON. Several fit into a push. */
export const ARGS_BYTES_MAX: number = 256 * 1024
/** The handler sends an event at least this often, so that a device notices a dead connection. */
export const HEARTBEAT_MS = 15_000

export interface PushRequest {
  /** The highest number whose outcome the device has ever had from the feed. */
  readonly confirmed: number
  /** Mutations with consecutive numbers. */
  readonly mutations: readonly PushedMutation[]
}

export interface PushedMutation {
  readonly number: number
  readonly name: string
  readonly args?: unknown
}

export interface PushResponse {
  /** The number of the last mutation that the server has handled. It only says what to send next. */
  readonly last: number
}

export type PullEvent = Welcome | Batch | { readonly error: SyncProblem }

/** The first event of a stream. It is sent again when `canWrite` changes. */
export interface Welcome {
  readonly user: string
  readonly canWrite: boolean
}

export interface Batch {
  readonly changes: readonly DeviceChange[]
  /** Set if the changes so far lead to a state that the server had. */
  readonly cursor?: string
  /** Set if the server knew of no later state. */
  readonly current?: true
}

/** An SQL value. A number with no fraction is an INTEGER. Bytes are in hex. */
export type JsonValue =
  | null
  | number
  | string
  | { readonly $integer: string }
  | { readonly $real: string }
  | { readonly $blob: string }
  | { readonly $text: string }

export type DeviceChange =
  | Reset
  | SchemaObjects
  | RowChanges
  | RejectedRange
  | { readonly op: 'alter'; readonly table: string; readonly sql: string }
  | { readonly op: 'clear'; readonly table: string }
  | { readonly op: 'handled'; readonly last: number }

/** The first change of a snapshot, and of its batch. */
export interface Reset {
  readonly op: 'reset'
  /** A CREATE TABLE for each table. */
  readonly tables: readonly string[]
  readonly totalRows: number
}

/** All indexes and triggers that the device should have. They replace the previous ones. */
export interface SchemaObjects {
  readonly op: 'objects'
  readonly indexes: readonly { readonly name: string; readonly sql: string }[]
  readonly triggers: readonly string[]
}

/** Changes of rows that one statement can make. */
export interface RowChanges {
  readonly op: 'insert' | 'update' | 'delete'
  readonly table: string
  /** The columns that get new values. */
  readonly columns: readonly string[]
  /** The columns that find the row: its rowid, or the primary key of a table without rowids. */
  readonly key: readonly string[]
  /** For each row, the values of `columns` and then those of `key`. */
  readonly rows: readonly (readonly JsonValue[])[]
}

/** The mutations from `first` to `number` have no effect on the server. */
export interface RejectedRange extends SyncProblem {
  readonly op: 'rejected'
  readonly first: number
  readonly number: number
}
