// What the host thread and the thread of the archiver send each other.

import type { MessagePort } from 'node:worker_threads'
import type { S3Credentials } from '@quorumlite/archive'
import type { NodeInfo } from '@quorumlite/node'
import type { Failure } from '@quorumlite/wire'
import type { ArchiverStop, LeaderArchiverOptions } from './leader-archiver.ts'

export interface ArchiverThreadData extends Pick<LeaderArchiverOptions, 'secret'> {
  readonly info: NodeInfo
  /**
   * The option `archive`. If its `credentials` is a function, that stays in the host thread, and
   * the field is undefined here.
   */
  readonly archive: LeaderArchiverOptions['archive']
  readonly asksForCredentials: boolean
}

export type ArchiverRequest =
  /**
   * Asks for a connection to the node. Its frames then travel on `port`, without passing through
   * the host thread.
   */
  | { readonly kind: 'connect'; readonly peerId: string; readonly port: MessagePort }
  | { readonly kind: 'credentials'; readonly id: number }
  /** The last message of the thread. */
  | { readonly kind: 'ended'; readonly failure: Failure | undefined }

export type ArchiverCommand =
  | { readonly kind: 'credentials'; readonly id: number; readonly value: S3Credentials }
  | { readonly kind: 'noCredentials'; readonly id: number; readonly message: string }
  | { readonly kind: 'stop'; readonly value: ArchiverStop }
