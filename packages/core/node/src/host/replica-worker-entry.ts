// Entry point of the replica worker, which runs everything of a node but SQL. Started by
// worker-node.ts, which passes the path of the bundled replica-worker.ts as the argument.

import { workerData } from 'node:worker_threads'
import { codeCacheDirectory, requireCached } from './code-cache.ts'
import type * as ReplicaWorker from './replica-worker.ts'

const data = workerData as ReplicaWorker.ReplicaWorkerData
const bundle = requireCached<typeof ReplicaWorker>(process.argv[2]!, codeCacheDirectory())
// By then, V8 has compiled the functions that a startup needs.
void bundle.exports.startReplicaWorker(data).then(bundle.saveCache)
