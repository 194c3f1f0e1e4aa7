import { Worker, type MessagePort } from 'node:worker_threads'
import type { SqlOptions } from './sql-options.ts'

/** The data that the SQL worker is started with. */
export interface SqlWorkerData {
  readonly options: SqlOptions
  /** To the replica. */
  readonly port: MessagePort
  /** To the host thread. */
  readonly localPort: MessagePort
}

/** Starts the SQL worker of a node; both ports of `data` are transferred to it. */
export function startSqlWorker(data: SqlWorkerData, resourceLimits: object): Worker {
  // Workers run built files, also when a test runs this file from its source.
  const entry = import.meta.url.endsWith('.ts')
    ? '../../dist/service/sql-worker-entry.js'
    : './sql-worker-entry.js'
  return new Worker(new URL(entry, import.meta.url), {
    workerData: data,
    transferList: [data.port, data.localPort],
    resourceLimits,
  })
}
