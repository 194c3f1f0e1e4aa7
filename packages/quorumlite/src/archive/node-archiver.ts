// The option `archive` in the host thread. The package `archive` is loaded only if it is given.

import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { Worker } from 'node:worker_threads'
import type { ArchiveSettings } from '@quorumlite/archive'
import { type MonitoredNode, type NodeOptions, SECRET_FILE } from '@quorumlite/node'
import { workerEntry } from '@quorumlite/runtime'
import type { ArchiverCommand, ArchiverRequest, ArchiverThreadData } from './archiver-messages.ts'
import type { LeaderArchiverOptions } from './leader-archiver.ts'

/** The option `archive` of `open`. */
export type ArchiveOptions = ArchiveSettings

/** Disposing uploads what is acknowledged, for some seconds at most, and stops it. */
export type NodeArchiver = AsyncDisposable

const RESTART_MS = 5_000
/** More than an archiver takes for its last upload, and its client for closing. */
const STOP_MS = 6_000

/**
 * A wrong URL is no error here: like a store that is down, it must not keep the node from serving.
 *
 * @throws OptionError
 */
export async function checkNodeArchive(archive: ArchiveOptions): Promise<void> {
  const { checkArchiveOptions } = await import('@quorumlite/archive')
  const { url } = archive
  checkArchiveOptions({ ...archive, url: typeof url === 'string' ? '.' : url })
}

/** Starts the thread, and again whenever it fails. `archive` has passed `checkNodeArchive`. */
export function startNodeArchiver(
  node: MonitoredNode,
  archive: ArchiveOptions,
  options: Pick<NodeOptions, 'dataDir' | 'secret'>,
): NodeArchiver {
  const stop = new AbortController()
  const { signal } = stop
  const secret = options.secret ?? { file: join(options.dataDir, SECRET_FILE) }
  const run = async (): Promise<void> => {
    while (!signal.aborted) {
      try {
        const task = { node, secret, archive, signal }
        if (node.connectPort) await runInThread(task, node.connectPort.bind(node))
        else await (await import('./leader-archiver.ts')).runLeaderArchiver(task)
      } catch (cause) {
        const message = `the archiver has failed, and starts again: ${(cause as Error).message}`
        node.emit({ kind: 'archiveFailed', message })
      }
      await pause(RESTART_MS, undefined, { signal }).catch(() => undefined)
    }
  }
  const running = run()
  void node.failed.then(() => stop.abort())
  return {
    [Symbol.asyncDispose]() {
      stop.abort()
      return running
    },
  }
}

/** Compression and hashing would otherwise take time from the application, and a busy application would delay the archive. */
async function runInThread(
  { node, secret, archive, signal }: LeaderArchiverOptions,
  connectPort: NonNullable<MonitoredNode['connectPort']>,
): Promise<void> {
  const { credentials } = archive
  const provide = typeof credentials === 'function' ? credentials : undefined
  const workerData: ArchiverThreadData = {
    info: node.info,
    secret,
    archive: provide ? { ...archive, credentials: undefined } : archive,
    asksForCredentials: provide !== undefined,
  }
  // Workers run built files, also if a test runs this file from its source.
  const entry = new URL('../../dist/archive/archiver-thread-entry.js', import.meta.url)
  // They must not inherit the condition by which such a test resolves packages to their sources.
  const isSource = import.meta.url.endsWith('.ts')
  const worker = new Worker(workerEntry(entry), { workerData, ...(isSource && { execArgv: [] }) })
  const send = (command: ArchiverCommand): void => worker.postMessage(command)
  const answer = async (id: number): Promise<void> => {
    try {
      const { accessKeyId, secretAccessKey, sessionToken } = await provide!()
      send({ kind: 'credentials', id, value: { accessKeyId, secretAccessKey, sessionToken } })
    } catch (cause) {
      send({ kind: 'noCredentials', id, message: cause instanceof Error ? cause.message : '' })
    }
  }
  worker.on('message', (request: ArchiverRequest) => {
    if (request.kind === 'connect') connectPort(request.peerId, request.port)
    else void answer(request.id)
  })
  let timer: NodeJS.Timeout | undefined
  const stop = (): void => {
    send({ kind: 'stop' })
    timer = setTimeout(() => void worker.terminate(), STOP_MS)
  }
  signal.addEventListener('abort', stop)
  try {
    await new Promise((resolve, reject) => worker.on('error', reject).on('exit', resolve))
  } finally {
    signal.removeEventListener('abort', stop)
    clearTimeout(timer)
  }
}
