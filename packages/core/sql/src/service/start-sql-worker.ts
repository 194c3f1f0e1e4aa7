import type { MessagePort, Worker } from 'node:worker_threads'
import { startWorker } from '@quorumlite/runtime'
import type { SqlOptions } from './sql-options.ts'

/** The data that the SQL worker is started with. */
export interface SqlWorkerData {
  readonly options: SqlOptions
  /** The port to the replica. */
  readonly port: MessagePort
  /** The port to the host thread. */
  readonly localPort: MessagePort
  /** The memory of the host thread's `Publications`. */
  readonly publicationsMemory: SharedArrayBuffer
}

/**
 * Starts the SQL worker of a node; both ports of `data` are transferred to it. It waits for one
 * message: the directory of the blocks, which the caller keeps open until the worker has ended.
 */
export function startSqlWorker(data: SqlWorkerData, resourceLimits: object): Worker {
  // Workers run built files, also when a test runs this file from its source.
  const entry = new URL('../../bundle/sql-worker/sql-worker-entry.js', import.meta.url)
  return startWorker(entry, {
    importsUserCode: data.options.functions !== undefined,
    workerData: data,
    transferList: [data.port, data.localPort],
    resourceLimits,
  })
}
