// The functions that the host thread and the thread of a service offer each other.

import type { MessagePort } from 'node:worker_threads'
import type { S3Credentials } from '@quorumlite/archive'
import type { NodeInfo } from '@quorumlite/node'
import type { ErrorCodec } from '@quorumlite/runtime'
import { errorToFailure, type Failure, failureToError, OptionError } from '@quorumlite/wire'
import type { ServiceStop, ServiceTask } from './service.ts'

export interface ServiceThreadData {
  readonly name: string
  readonly task: ServiceTask
  /** Set if `archive.credentials` is a function of the application, which stays in the host thread. */
  readonly asksForCredentials: boolean
}

/** The functions of the thread of a service. */
export interface ServiceFunctions {
  /** The thread opens its streams to the node through `connector`. */
  onNodeStarted(info: NodeInfo, connector: MessagePort): void
  onHealthChanged(): void
  onNodeFailed(): void
  stop(stop: ServiceStop): void
}

/** The functions of the host thread. */
export interface HostFunctions<Report = unknown> {
  /** Calls the application's function `archive.credentials`. */
  provideCredentials(): Promise<S3Credentials>
  onReport(report: Report): void
  /** The thread calls this last, right before it exits. */
  onEnded(error: SentError | undefined): void
}

type SentError = { readonly option: string; readonly problem: string } | Failure

export const SERVICE_ERRORS: ErrorCodec<SentError> = {
  encode(error) {
    if (!(error instanceof OptionError)) return errorToFailure(error)
    return { option: error.option, problem: error.message.slice(`option ${error.option} `.length) }
  },
  decode(sent) {
    return 'option' in sent ? new OptionError(sent.option, sent.problem) : failureToError(sent)
  },
}
