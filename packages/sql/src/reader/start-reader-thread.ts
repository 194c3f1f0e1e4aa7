import { Worker } from 'node:worker_threads'
import { chooseWorkerEntry, systemClock, createThreadPort } from '@quorumlite/runtime'
import type { ReaderCommand, ReaderReport } from '../protocol/messages.ts'
import type { ReaderSetup, StartedReader } from './reader-threads.ts'

/** SQLite recurses on deeply nested SQL, which must not overflow the stack. */
const RESOURCE_LIMITS = { stackSizeMb: 32 }

export function startReaderThread(setup: ReaderSetup): StartedReader {
  const entry = chooseWorkerEntry({
    compiled: new URL('../../dist/reader/reader-thread-entry.js', import.meta.url),
    bundled: new URL('../../bundle/reader-thread/reader-thread-entry.js', import.meta.url),
  })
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
