// What the host thread and the thread of a service send each other.

import type { MessagePort } from 'node:worker_threads'
import type { S3Credentials } from '@quorumlite/archive'
import type { NodeInfo } from '@quorumlite/node'
import { errorToFailure, type Failure, failureToError, OptionError } from '@quorumlite/wire'
import type { ServiceStop, ServiceTask } from './service.ts'
import type { ServiceName } from './services.ts'

export interface ServiceThreadData {
  readonly name: ServiceName
  readonly task: ServiceTask
  /** Set if `archive.credentials` is a function of the application, which stays in the host thread. */
  readonly asksForCredentials: boolean
}

export type HostMessage =
  /** The node has started. The thread opens its streams to it through `connector`. */
  | { readonly kind: 'node'; readonly info: NodeInfo; readonly connector: MessagePort }
  | { readonly kind: 'nodeFailed' }
  | { readonly kind: 'stop'; readonly stop: ServiceStop }

export type ThreadMessage<Report = unknown> =
  | { readonly kind: 'report'; readonly report: Report }
  /** The host thread sends one `CredentialsAnswer` to `port`. */
  | { readonly kind: 'credentials'; readonly port: MessagePort }
  /** The last message of the thread. */
  | { readonly kind: 'ended'; readonly error: SentError | undefined }

export type CredentialsAnswer = { readonly value: S3Credentials } | { readonly error: SentError }

/** An error as it is sent. Otherwise it would lose its class and its fields between threads. */
export type SentError = { readonly option: string; readonly problem: string } | Failure

export function toSentError(error: unknown): SentError {
  if (!(error instanceof OptionError)) return errorToFailure(error)
  return { option: error.option, problem: error.message.slice(`option ${error.option} `.length) }
}

export function fromSentError(sent: SentError): Error {
  return 'option' in sent ? new OptionError(sent.option, sent.problem) : failureToError(sent)
}
