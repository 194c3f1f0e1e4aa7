// What the host thread and the thread of the archiver send each other. The only message of the
// host thread is an `ArchiverStop`.

import type { MessagePort } from 'node:worker_threads'
import type { NodeInfo } from '@quorumlite/node'
import type { Failure } from '@quorumlite/wire'
import type { LeaderArchiverOptions } from './leader-archiver.ts'

export interface ArchiverThreadData extends Pick<LeaderArchiverOptions, 'secret'> {
  readonly info: NodeInfo
  /**
   * The option `archive`. If its `credentials` is a function, that stays in the host thread, and
   * the field is undefined here.
   */
  readonly archive: LeaderArchiverOptions['archive']
  /** The port on which the thread calls that function, if there is one. */
  readonly credentialsPort: MessagePort | undefined
}

export type ArchiverRequest =
  /**
   * Asks for a connection to the node. Its frames then travel on `port`, without passing through
   * the host thread.
   */
  | { readonly kind: 'connect'; readonly peerId: string; readonly port: MessagePort }
  /** The last message of the thread. */
  | { readonly kind: 'ended'; readonly failure: Failure | undefined }
