// Calls the file's writer, which by default runs in a child process.
//
// POSIX locks belong to a process. Two SQLite libraries in one process cannot see each other's
// locks, and closing any descriptor of the file releases all of them:
// https://sqlite.org/howtocorrupt.html#posix_close_bug. An application that reads the file with
// better-sqlite3, or copies it, could then delete the WAL or read pages that are being replaced.

import { fork } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { type ChangeBatch, InvalidText } from '@quorumlite/feed'
import { QuorumliteError } from '@quorumlite/wire'
import {
  createFileWriter,
  type FileState,
  type WriterCalls,
  type WriterRequest,
  type WriterResponse,
} from './file-writer.ts'

interface Channel {
  /** Rejects with REPLICA_FAILED if the writer has exited. */
  send(request: WriterRequest): Promise<WriterResponse>
  close(): Promise<void>
}

export class WriterClient {
  readonly #channel: Channel
  #state: FileState | undefined

  /** @param inProcess whether to write in this process, in which nothing else may open the file */
  constructor(inProcess: boolean) {
    this.#channel = inProcess ? startInProcess() : startProcess()
  }

  /** The state after the last call. It is available once `claim` has succeeded. */
  get state(): FileState {
    return this.#state!
  }

  async call<M extends keyof WriterCalls>(
    method: M,
    ...args: Parameters<WriterCalls[M]>
  ): Promise<ReturnType<WriterCalls[M]>> {
    const { state, result, error } = await this.#channel.send({ method, args })
    this.#state = state ?? this.#state
    if (!error) return result as ReturnType<WriterCalls[M]>
    const { code, message, hint, errcode } = error
    if (code) throw new QuorumliteError(code, message, hint === undefined ? {} : { hint })
    throw Object.assign(new Error(message), { errcode })
  }

  /** Applies a batch, and resolves with its number of changed rows. */
  apply(batch: ChangeBatch): Promise<number> {
    const invalidTexts: InvalidText[] = []
    for (const change of batch.changes)
      for (const row of 'key' in change ? [change.before, change.after] : [])
        for (const name in row) if (row[name] instanceof InvalidText) invalidTexts.push(row[name])
    return this.call('apply', batch, invalidTexts)
  }

  /** Releases the file and ends the writer. A writer that has died has released the file too. */
  async close(discards: boolean): Promise<void> {
    await this.#channel.send({ method: 'release', args: [discards] }).catch(() => undefined)
    await this.#channel.close()
  }
}

function startInProcess(): Channel {
  const answer = createFileWriter()
  return { send: async (request) => answer(request), close: async () => {} }
}

function startProcess(): Channel {
  // The process runs the built file, also when a test runs this file from its source.
  const entry = new URL('../dist/writer-entry.js', import.meta.url)
  const waiting: PromiseWithResolvers<WriterResponse>[] = []
  const ended = Promise.withResolvers<void>()
  let failure: QuorumliteError | undefined
  const end = (reason: string, cause?: unknown): void => {
    failure ??= writerFailure(reason, cause)
    for (const { reject } of waiting.splice(0)) reject(failure)
    ended.resolve()
  }
  const child = forkWriter(fileURLToPath(entry))
  child.on('message', (response: WriterResponse) => waiting.shift()?.resolve(response))
  child.on('error', (error) => end(`could not be started: ${error.message}`, error))
  child.on('exit', (code, signal) => end(`exited with ${signal ?? `code ${code}`}`))
  return {
    send(request) {
      if (failure) return Promise.reject(failure)
      const response = Promise.withResolvers<WriterResponse>()
      // Sending fails only if the process has ended, which rejects the response.
      if (child.connected) child.send(request, () => {})
      waiting.push(response)
      return response.promise
    },
    close() {
      if (child.connected) child.disconnect()
      return ended.promise
    },
  }
}

function forkWriter(entry: string): ReturnType<typeof fork> {
  // The writer needs no credentials, and must not load the application's agents or its debugger.
  // Yarn's Plug'n'Play resolves packages through NODE_OPTIONS.
  const dropped = process.versions.pnp ? /^QUORUMLITE_/ : /^(QUORUMLITE_|NODE_OPTIONS$)/
  const env = Object.fromEntries(Object.entries(process.env).filter(([it]) => !dropped.test(it)))
  try {
    return fork(entry, {
      env,
      execArgv: [],
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    })
  } catch (cause) {
    throw writerFailure(`could not be started: ${(cause as Error).message}`, cause)
  }
}

function writerFailure(reason: string, cause: unknown): QuorumliteError {
  return new QuorumliteError('REPLICA_FAILED', `the process that writes the file ${reason}`, {
    cause,
    hint: 'Start the replica again. If this process may not start child processes, run `quorumlite replica` instead.',
  })
}
