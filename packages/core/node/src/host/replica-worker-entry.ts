// Entry point of the replica worker, which runs everything of a node but SQL. Started by
// worker-node.ts.

import { workerData } from 'node:worker_threads'
import { type ReplicaWorkerData, startReplicaWorker } from './replica-worker.ts'

startReplicaWorker(workerData as ReplicaWorkerData)
