// A write thread: runs long writes on top of the pages of the SQL worker. Started by start-write-thread.ts.

import assert from 'node:assert'
import { parentPort, workerData } from 'node:worker_threads'
import { systemClock, createThreadPort, startBufferCollector } from '@quorumlite/runtime'
import { importFunctionsLater } from '../../execution/function-module.ts'
import { openReader } from '../../reader/open-reader.ts'
import { directoryScratchDisk } from './directory-scratch-disk.ts'
import { aboveReserve } from './scratch-files.ts'
import type { WriteThreadData } from './start-write-thread.ts'
import { WriteThreadService } from './write-thread-service.ts'

const data = workerData as WriteThreadData
const { reader, limits, signals } = data
assert(parentPort, 'this runs in a thread')
startBufferCollector(systemClock)

// An uncaught error ends this thread. The SQL worker then fails its write.
const disk = directoryScratchDisk(data.dataDir, reader)
const engine = await openReader(data, {
  createScratchFile: aboveReserve(disk, limits.diskReserveBytes),
})
engine.defineFunctions(await importFunctionsLater(data.functions))
const port = createThreadPort<never, never>(parentPort, systemClock)
new WriteThreadService({ port, engine, disk, clock: systemClock, limits, reader, signals })
