// What the thread of an application and that of its node send each other.

import type { MessagePort } from 'node:worker_threads'
import type { ConnectOptions } from '@quorumlite/client'
import type { LocalAccessKey, NodeHealth } from '@quorumlite/node'
import type { Failure, LogPosition } from '@quorumlite/wire'

export interface NodeThreadData {
  /** The application's file. */
  readonly path: string
  /** Becomes 1 when the thread ends. The application waits for that without its event loop. */
  readonly hasEnded: Int32Array
}

export type ApplicationMessage =
  /** Asks for `opened`. */
  | { readonly kind: 'open'; readonly needsTurn: boolean }
  | { readonly kind: 'endTurn' }
  /** Opens a client stream, whose frames travel on `port`. One `DialAnswer` goes to `answers`. */
  | {
      readonly kind: 'dial'
      readonly address: string
      readonly anyPeer: boolean
      readonly port: MessagePort
      readonly answers: MessagePort
    }
  | { readonly kind: 'stop'; readonly position: LogPosition | undefined }

export type DialAnswer = { readonly remotePeer: string } | { readonly failure: Failure }

export interface Opened {
  readonly kind: 'opened'
  readonly nodeId: number
  /** The peer id under which the node's thread dials. */
  readonly peerId: string
  readonly addresses: readonly string[]
  readonly dataDir: string
  readonly secret: NonNullable<ConnectOptions['secret']>
  readonly functions: readonly string[]
}

export type NodeMessage =
  | Opened
  | { readonly kind: 'health'; readonly health: NodeHealth }
  /** This process runs the node now, so the application can read its memory. */
  | { readonly kind: 'access'; readonly key: LocalAccessKey }
  /** The process must not go on. The reason has been printed. */
  | { readonly kind: 'fatal' }
