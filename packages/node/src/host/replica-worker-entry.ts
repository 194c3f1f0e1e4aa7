// Entry point of the replica worker, which runs everything of a node but SQL. Started by worker-node.ts.

import { workerData } from 'node:worker_threads'
import { openNodeStorage } from '../startup/data-directory.ts'
import type { ReplicaWorkerData } from './replica-worker.ts'

const data = workerData as ReplicaWorkerData

// The storage checks its files in another thread. Meanwhile this thread loads the remaining modules.
const storage = openNodeStorage(data.options)
// `NodeServer.start` reports the error.
storage.catch(() => undefined)
const { startReplicaWorker } = await import('./replica-worker.ts')
const { loadLibp2p } = await import('@quorumlite/transport')
// If this fails, opening the transport reports the error.
loadLibp2p().catch(() => undefined)
startReplicaWorker(data, storage)
