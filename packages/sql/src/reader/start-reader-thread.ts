import { Worker } from 'node:worker_threads'
import { systemClock, createThreadPort, workerEntry } from '@quorumlite/runtime'
import type { ReaderCommand, ReaderReport } from '../protocol/messages.ts'
import type { ReaderSetup, StartedReader } from './reader-threads.ts'

/** SQLite recurses on deeply nested SQL, which must not overflow the stack. */
const RESOURCE_LIMITS = { stackSizeMb: 32 }

export function startReaderThread(setup: ReaderSetup): StartedReader {
  const entry = workerEntry(
    new URL('../../bundle/reader-thread/reader-thread-entry.js', import.meta.url),
  )
  const worker = new Worker(entry, {
    workerData: setup,
    resourceLimits: RESOURCE_LIMITS,
  })
  const ended = new Promise<Error>((resolve) => {
    let cause: Error | undefined
    worker.on('error', (error: Error) => (cause ??= error))
    worker.on('exit', (code) => resolve(cause ?? new Error(`it ended with code ${code}`)))
  })
  return {
    port: createThreadPort<ReaderCommand, ReaderReport>(worker, systemClock),
    ended,
    terminate: () => void worker.terminate(),
  }
}
