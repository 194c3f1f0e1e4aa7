// Entry point of the replica worker, which runs everything of a node but SQL. Started by
// worker-node.ts, which passes the URL of the bundled replica-worker.ts as the argument. That bundle
// is a separate file, because Node's compile cache covers only modules that are loaded later.

import module from 'node:module'
import { tmpdir } from 'node:os'
import { workerData } from 'node:worker_threads'
import { privateDirectory } from './private-directory.ts'
import type * as ReplicaWorker from './replica-worker.ts'

/** Deno has neither function. */
const cache = module as Partial<Pick<typeof module, 'enableCompileCache' | 'flushCompileCache'>>

// Node runs the bytecode in its cache whoever has written it, and by default shares one directory
// between all users. If NODE_COMPILE_CACHE is set, Node has already enabled the cache there.
const isChosen = process.env['NODE_COMPILE_CACHE'] || process.env['NODE_DISABLE_COMPILE_CACHE']
const directory = !isChosen && privateDirectory(tmpdir(), 'quorumlite-compile-cache')
if (directory) cache.enableCompileCache?.(directory)
const { startReplicaWorker } = (await import(process.argv[2]!)) as typeof ReplicaWorker
// By then, V8 has compiled the functions that a startup needs.
void startReplicaWorker(workerData as ReplicaWorker.ReplicaWorkerData).then(cache.flushCompileCache)
