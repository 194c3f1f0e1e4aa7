// The SQL worker of a node. Started by start-sql-worker.ts.

import { parentPort, workerData } from 'node:worker_threads'
import { createMemory, type WebAssemblyMemory } from '@quorumlite/sqlite'
import {
  systemClock,
  systemRandom,
  startBufferCollector,
  createThreadPort,
  holdMessages,
} from '@quorumlite/runtime'
import { Publications } from '../databases/publications.ts'
import { importFunctions } from '../execution/function-module.ts'
import { openPageSource } from '../execution/open-page-source.ts'
import type { AddressCommand, HostThreadReport } from '../protocol/page-messages.ts'
import { SQL_COMMAND_PACKING, SQL_REPORT_PACKING } from '../protocol/message-codec.ts'
import type { SqlCommand, SqlReport } from '../protocol/messages.ts'
import { startReaderThread } from '../reader/start-reader-thread.ts'
import { startWriteThread } from '../writer/threads/start-write-thread.ts'
import { startSqlService } from './start-sql-service.ts'
import type { SqlWorkerData } from './start-sql-worker.ts'

const data = workerData as SqlWorkerData
const { dataDir } = data.options
const listen = holdMessages<string>(parentPort!)

startBufferCollector(systemClock)

// An uncaught error ends this worker. The host thread then stops the node.
const functions = await importFunctions(data.options.functions)
const blocks = await new Promise<string>(listen)
await startSqlService({
  functions,
  pageSource: await openPageSource(blocks),
  port: createThreadPort<SqlReport, SqlCommand>(data.port, systemClock, {
    out: SQL_REPORT_PACKING,
    in: SQL_COMMAND_PACKING,
  }),
  options: data.options,
  clock: systemClock,
  random: systemRandom,
  createMemory: sharedMemory,
  startReader: (setup) =>
    startReaderThread({ ...setup, blocks, functions: data.options.functions }),
  startWriter: (setup) =>
    startWriteThread({ ...setup, blocks, dataDir, functions: data.options.functions }),
  steps: new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT)),
  hostPort: createThreadPort<HostThreadReport, AddressCommand>(data.localPort, systemClock),
  publications: new Publications(data.publicationsMemory),
})

/**
 * Creates the memory that other threads can read. Returns undefined if the system has no address
 * space for it; all reads then run in this thread.
 */
function sharedMemory(): WebAssemblyMemory | undefined {
  try {
    return createMemory({ shared: true })
  } catch (error) {
    if (error instanceof RangeError) return undefined
    throw error
  }
}
