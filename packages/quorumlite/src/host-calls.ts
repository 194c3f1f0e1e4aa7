// The threads of the archiver and of the gateway call the host thread for what cannot leave it: a
// function or an object of the application. The calls travel on a port of their own.

import { MessageChannel, type MessagePort } from 'node:worker_threads'
import type { S3Credentials } from '@quorumlite/archive'
import { onAbort } from '@quorumlite/runtime'
import { errorToFailure, type Failure, failureToError, OptionError } from '@quorumlite/wire'

/** An error as it is sent. Otherwise it would lose its class and its fields between threads. */
export type SentError = { readonly option: string; readonly problem: string } | Failure

/** A request without `call` aborts the call that has the same id. */
type Request<Call> = { readonly id: number; readonly call?: Call }
type Answer = { readonly id: number; readonly value?: unknown; readonly error?: SentError }

/**
 * Answers calls in the host thread, and returns the port that the other thread needs to make them.
 * The signal of a call aborts when its caller aborts it, or when that thread ends.
 */
export function answerCalls<Call>(
  run: (call: Call, signal: AbortSignal) => Promise<unknown>,
): MessagePort {
  const { port1: port, port2 } = new MessageChannel()
  const running = new Map<number, AbortController>()
  const answer = async ({ id, call }: Request<Call>): Promise<void> => {
    if (call === undefined) return running.get(id)?.abort()
    const controller = new AbortController()
    running.set(id, controller)
    try {
      port.postMessage({ id, value: await run(call, controller.signal) } satisfies Answer)
    } catch (error) {
      port.postMessage({ id, error: toSentError(error) } satisfies Answer)
    }
    running.delete(id)
  }
  port.on('message', (request: Request<Call>) => void answer(request))
  port.on('close', () => running.forEach((call) => call.abort())).unref()
  return port2
}

/** Returns the function with which a thread makes calls on the port of `answerCalls`. */
export function hostCaller<Call>(
  port: MessagePort,
): <Result>(call: Call, signal?: AbortSignal) => Promise<Result> {
  const waiting = new Map<number, (answer: Answer) => void>()
  let nextId = 1
  port.on('message', (answer: Answer) => waiting.get(answer.id)?.(answer))
  return async <Result>(call: Call, signal?: AbortSignal) => {
    const id = nextId++
    port.postMessage({ id, call } satisfies Request<Call>)
    using _listener = onAbort(signal, () => port.postMessage({ id } satisfies Request<Call>))
    const { value, error } = await new Promise<Answer>((resolve) => waiting.set(id, resolve))
    waiting.delete(id)
    if (error) throw fromSentError(error)
    return value as Result
  }
}

/**
 * Calls the application's function for credentials. Other fields of its result may not be sendable.
 */
export async function readCredentials(
  provide: () => S3Credentials | Promise<S3Credentials>,
): Promise<S3Credentials> {
  const { accessKeyId, secretAccessKey, sessionToken } = await provide()
  return { accessKeyId, secretAccessKey, sessionToken }
}

export function toSentError(error: unknown): SentError {
  if (!(error instanceof OptionError)) return errorToFailure(error)
  return { option: error.option, problem: error.message.slice(`option ${error.option} `.length) }
}

export function fromSentError(sent: SentError): Error {
  return 'option' in sent ? new OptionError(sent.option, sent.problem) : failureToError(sent)
}
