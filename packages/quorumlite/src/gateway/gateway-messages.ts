// What the host thread and the thread of the gateway send each other.

import type { MessagePort } from 'node:worker_threads'
import type { GatewayArchive, GatewaySettings, ListenOptions, Requester } from '@quorumlite/http'
import type { NodeInfo } from '@quorumlite/node'
import type { ArchiveOptions } from '../archive/archive-options.ts'
import type { SentError } from '../host-calls.ts'

export type ThreadOptions = ListenOptions & Omit<GatewaySettings, 'logger' | 'archive'>

/** What the gateway's thread needs to reach a node that has started. */
export interface Attachment {
  readonly info: NodeInfo
  /** The port over which `connectThrough` opens connections to the node. */
  readonly connector: MessagePort
}

export interface GatewayThreadData {
  readonly options: ThreadOptions
  /**
   * The node's option `archive`, without a function for its credentials. `host` means that the
   * gateway was given an archive object, which stays in the host thread.
   */
  readonly archive: ArchiveOptions | 'host' | undefined
  readonly asksForCredentials: boolean
  /** The port on which the thread makes each `HostCall`. */
  readonly calls: MessagePort
  /**
   * Set if the node has started already, which happens when this thread replaces one that has
   * ended.
   */
  readonly attachment: Attachment | undefined
}

type WithoutSignal<T> = Omit<T, 'signal'>

/** What only the host thread can do, because it has a function or an object of the application. */
export type HostCall =
  | { readonly kind: 'credentials' }
  | {
      readonly kind: 'list'
      readonly options: WithoutSignal<Parameters<GatewayArchive['list']>[0]>
    }
  | {
      readonly kind: 'restoreInto'
      readonly requester: Requester
      readonly name: string
      readonly options: WithoutSignal<Parameters<GatewayArchive['restoreInto']>[2]>
    }

export type GatewayReport =
  | { readonly kind: 'listening'; readonly url: string }
  | { readonly kind: 'notListening'; readonly error: SentError }
  | { readonly kind: 'attached' }
  | {
      readonly kind: 'log'
      readonly level: 'info' | 'error'
      readonly fields: object
      readonly message: string
    }

export type GatewayCommand =
  | ({ readonly kind: 'attach' } & Attachment)
  | { readonly kind: 'nodeFailed' }
  | { readonly kind: 'close'; readonly drainMs: number }
