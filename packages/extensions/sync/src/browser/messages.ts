// What tabs and workers say to each other.
//
// Each tab starts a worker, and all workers of one database wait for the same Web Lock. The one
// that holds it is the owner: it has the files, runs the device, and answers the calls of all tabs
// over BroadcastChannels. The browser releases the lock when the owner ends, for whatever reason.

import type { Device, DeviceEvent } from '../api/device.ts'
import type { SyncProblem } from '../api/sync-error.ts'
import type { SyncStatus } from '../api/synced-database.ts'

/** The names of the locks and channels of one database. */
export function namesOf(database: string): {
  readonly ownerLock: string
  /** An owner holds this lock too if its page answers on the channel of the same name. */
  readonly watched: string
  /** A worker holds this lock while it lives, because a page gets no event when its worker ends. */
  readonly workerLock: (worker: string) => string
  /** The channel for {@link ToOwner}. */
  readonly owner: string
  /** The channel for a {@link Notice}. */
  readonly tabs: string
  /** The channel for an {@link Answer}. Each tab has its own, so that no other one copies its rows. */
  readonly tab: (tab: string) => string
} {
  const prefix = `quorumlite-sync/${encodeURIComponent(database)}`
  return {
    ownerLock: prefix,
    watched: `${prefix}/watched`,
    workerLock: (worker) => `${prefix}/worker/${worker}`,
    owner: `${prefix}/owner`,
    tabs: `${prefix}/tabs`,
    tab: (tab) => `${prefix}/tab/${tab}`,
  }
}

/** The methods of the owner's device that a tab may call. Each can be repeated without harm. */
export type Method = Exclude<keyof Device, 'status' | 'subscribe' | 'close'>

export interface Call {
  readonly id: number
  readonly method: Method
  readonly args: readonly unknown[]
}

/**
 * A call names the owner that it is meant for. Another owner ignores it, and gets it once the tab
 * has heard of the change. So an owner gets each call once, in the order of its tab.
 */
export type ToOwner =
  | { readonly kind: 'hello' }
  | ({ readonly kind: 'call'; readonly owner: string; readonly tab: string } & Call)

/** Notices and answers use different channels, so `version` tells which status is the newer one. */
export interface OwnerState {
  readonly owner: string
  readonly version: number
  readonly status: SyncStatus
}

/** A notice without an event is the owner's greeting. */
export interface Notice extends OwnerState {
  readonly event?: DeviceEvent
}

export interface Answer extends OwnerState {
  readonly id: number
  readonly value?: unknown
  readonly problem?: SyncProblem
}

/** From a page to its own worker. */
export type ToWorker =
  | { readonly kind: 'start'; readonly id: string; readonly url: string; readonly name: string }
  | HeadersAnswer
  | { readonly kind: 'close' | 'take over' }

export interface HeadersAnswer {
  readonly kind: 'headers'
  readonly id: number
  readonly headers?: Record<string, string>
  readonly problem?: SyncProblem
}

/** From a worker to its own page. */
export type ToPage =
  | { readonly kind: 'listening' | 'ready' | 'owning' }
  | { readonly kind: 'headers'; readonly id: number }
  | { readonly kind: 'failed'; readonly problem: SyncProblem }
