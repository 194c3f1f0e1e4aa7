// Starts, restarts and stops the thread that implements a node's option `archive`. This file runs
// in the host thread. @quorumlite/archive is loaded only if the option is given.

import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { type MonitoredNode, type NodeOptions, SECRET_FILE } from '@quorumlite/node'
import { onAbort, sleep, systemClock, workerEntry } from '@quorumlite/runtime'
import { failureToError, type LogPosition, parseDuration, QuorumliteError } from '@quorumlite/wire'
import { answerCalls, readCredentials } from '../host-calls.ts'
import type { ArchiveOptions } from './archive-options.ts'
import type { ArchiverRequest, ArchiverThreadData } from './archiver-messages.ts'
import type { ArchiverStop, LeaderArchiverOptions } from './leader-archiver.ts'

export interface NodeArchiver {
  /**
   * Waits until the archive has the commits of the node and those up to `position`, for at most the
   * `closeTimeout` of the archive, and stops the thread. If the archive still lacks any, it reports
   * that as the event `archiveFailed`, and resolves with the error ARCHIVE_INCOMPLETE.
   */
  close(drainMs: number, position?: LogPosition): Promise<QuorumliteError | undefined>
  /** Stops the thread without waiting for the archive. */
  abort(): Promise<void>
}

const RESTART_MS = 5_000
const CLOSE_TIMEOUT = '10s'
/**
 * Besides its time for the drain, the thread gets this much to end a handover and close its client.
 */
const EXIT_MS = 5_000

/**
 * Starts the archiver's thread, and restarts it whenever it fails. `archive` must have passed
 * `prepareNodeArchive`.
 */
export function startNodeArchiver(
  node: MonitoredNode,
  archive: ArchiveOptions,
  options: Pick<NodeOptions, 'dataDir' | 'secret'>,
): NodeArchiver {
  const stop = new AbortController()
  const { signal } = stop
  const secret = options.secret ?? { file: join(options.dataDir, SECRET_FILE) }
  // If the stop comes during the pause before a restart, the archiver starts once more, to upload
  // the last commits.
  const run = async (): Promise<QuorumliteError | undefined> => {
    for (;;) {
      try {
        const task = { node, secret, archive, signal }
        if (node.connectPort) await runInThread(task, node.connectPort.bind(node))
        else await (await import('./leader-archiver.ts')).runLeaderArchiver(task)
        return undefined
      } catch (cause) {
        if (signal.aborted) return toIncomplete(cause)
        const message = `the archiver has failed, and starts again: ${(cause as Error).message}`
        node.emit({ kind: 'archiveFailed', message })
      }
      await sleep(systemClock, RESTART_MS, signal)
    }
  }
  const running = run()
  const abort = (): void => stop.abort({ drainMs: 0, position: undefined } satisfies ArchiverStop)
  // After a failure of the node there is no drain. The other nodes archive what it has
  // acknowledged, or it does so itself after its restart.
  void node.failed.then(abort)
  return {
    async close(drainMs, position) {
      if (!signal.aborted) await node.endRemoteWrites(drainMs)
      const timeoutMs = parseDuration(archive.closeTimeout ?? CLOSE_TIMEOUT)
      const hasFailed = signal.aborted
      stop.abort({ drainMs: timeoutMs, position } satisfies ArchiverStop)
      const error = (await running) ?? (hasFailed ? toIncomplete(await node.failed) : undefined)
      if (error) node.emit({ kind: 'archiveFailed', message: `${error.message}. ${error.hint}` })
      return error
    },
    async abort() {
      abort()
      await running
    },
  }
}

function toIncomplete(cause: unknown): QuorumliteError {
  if (cause instanceof QuorumliteError && cause.code === 'ARCHIVE_INCOMPLETE') return cause
  const message = `the archive may lack the last commits: ${(cause as Error).message}`
  return new QuorumliteError('ARCHIVE_INCOMPLETE', message, { cause })
}

/**
 * Runs the archiver in a worker thread. Compression and hashing would otherwise take time from the
 * application, and a busy application would delay the archive.
 */
async function runInThread(
  { node, secret, archive, signal }: LeaderArchiverOptions,
  connectPort: NonNullable<MonitoredNode['connectPort']>,
): Promise<void> {
  const { credentials } = archive
  const credentialsPort =
    typeof credentials === 'function' ? answerCalls(() => readCredentials(credentials)) : undefined
  const workerData: ArchiverThreadData = {
    info: node.info,
    secret,
    archive: credentialsPort ? { ...archive, credentials: undefined } : archive,
    credentialsPort,
  }
  // Workers run built files, also if a test runs this file from its source.
  const entry = new URL('../../dist/archive/archiver-thread-entry.js', import.meta.url)
  // The worker must not inherit the Node.js condition with which such a test resolves packages to
  // their sources.
  const isSource = import.meta.url.endsWith('.ts')
  const worker = new Worker(workerEntry(entry), {
    workerData,
    transferList: credentialsPort ? [credentialsPort] : [],
    ...(isSource && { execArgv: [] }),
  })
  let failure: Error | undefined = new Error('its thread did not finish in time')
  worker.on('message', (request: ArchiverRequest) => {
    if (request.kind === 'connect') connectPort(request.peerId, request.port)
    else failure = request.failure && failureToError(request.failure)
  })
  let timer: NodeJS.Timeout | undefined
  using _listener = onAbort(signal, () => {
    const value = signal.reason as ArchiverStop
    worker.postMessage(value)
    timer = setTimeout(() => void worker.terminate(), value.drainMs + EXIT_MS)
  })
  try {
    await new Promise((resolve, reject) => worker.on('error', reject).on('exit', resolve))
    if (failure) throw failure
  } finally {
    clearTimeout(timer)
  }
}
