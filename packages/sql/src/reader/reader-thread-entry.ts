// A reader thread: runs SQLite on the pages of the SQL worker. Started by start-reader-thread.ts.

import { parentPort, workerData } from 'node:worker_threads'
import { systemClock, assert, createThreadPort } from '@quorumlite/runtime'
import type { ReaderCommand, ReaderReport } from '../protocol/reader-thread-messages.ts'
import { openReader } from './open-reader.ts'
import { ReaderService } from './reader-service.ts'
import type { ReaderSetup } from './reader-threads.ts'
import { ThreadSignals } from './threads/thread-signals.ts'

const { sharing, reader, limits, signals: buffer } = workerData as ReaderSetup
assert(parentPort, 'this runs in a thread')

const signals = new ThreadSignals(buffer)

// An uncaught error ends this thread. The SQL worker then fails its reads.
const engine = await openReader({ sharing, reader }, () => signals.isCancelled(signals.running))
new ReaderService({
  port: createThreadPort<ReaderReport, ReaderCommand>(parentPort, systemClock),
  engine,
  clock: systemClock,
  limits,
  onRun: (requestId) => signals.setRunning(requestId, systemClock.wallMs()),
})
