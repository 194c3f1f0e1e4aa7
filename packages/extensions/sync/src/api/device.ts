// The engine of a device. Its arguments, results and events are plain data, so a page can use an
// engine that runs in a worker, or in another tab, through a proxy with this interface.

import type { Mutations, Row, SqlParameters } from './mutations.ts'
import type { DeviceStorage } from './storage.ts'
import type { Outcome, PendingMutation, Rejection, SyncStatus } from './synced-database.ts'

export interface SyncOptions<M extends Mutations = Mutations> {
  /** Where the service has mounted its handler, such as `https://example.com/sync`. */
  readonly url: string
  /** Names this copy in its storage. `authorize` gets it too, to choose the database. */
  readonly name: string
  readonly mutations: M
  readonly storage: DeviceStorage
  /** Returns headers for each request, such as `authorization`. Cookies need none. */
  readonly headers?: (() => Record<string, string> | Promise<Record<string, string>>) | undefined
  /** Sends the requests. Default: the global `fetch`. */
  readonly fetch?: ((url: string, init: RequestInit) => Promise<Response>) | undefined
  /**
   * Statements that create tables, indexes, views and triggers which only the device has. They run
   * on each new copy, before its rows arrive, and these triggers also run for the server's changes.
   * A change of this text makes the device download all rows again.
   */
  readonly localSchema?: string | undefined
  /**
   * The tables in which a mutation may let SQLite choose an INTEGER PRIMARY KEY. The server may choose
   * another, so list only tables whose keys no mutation is ever given, such as a log. Default: none.
   */
  readonly generatedKeys?: readonly string[] | undefined
  /** The longest pause between two attempts to reach the server. Default: 15,000 ms. */
  readonly retryMaxMs?: number | undefined
}

/**
 * - `status`: {@link Device.status} has changed.
 * - `data`: queries may have other results.
 * - `outcomes`: mutations have been settled, lost or cleared.
 *
 * An event that is sent without a cause does no harm.
 */
export type DeviceEvent = 'status' | 'data' | 'outcomes'

/** All methods throw SyncErrors only. */
export interface Device {
  readonly status: SyncStatus
  /** Returns a function that ends the subscription. */
  subscribe(listener: (event: DeviceEvent) => void): () => void
  query(sql: string, params: SqlParameters): Promise<Row[]>
  /**
   * Runs and queues a mutation, unless one with this `id` is known. So a proxy can repeat the call
   * after the engine was replaced.
   */
  mutate(id: string, name: string, args: unknown): Promise<void>
  /** Resolves with the state of each of these mutations. It is `unknown` after `clear`. */
  outcomes(ids: readonly string[]): Promise<(Outcome | 'pending' | 'unknown')[]>
  pending(): Promise<PendingMutation[]>
  discard(id: string): Promise<void>
  rejections(): Promise<Rejection[]>
  dismiss(id: string): Promise<void>
  reconnect(): void
  clear(): Promise<void>
  close(): Promise<void>
}
