// Opens the databases of a node for one thread of the application. That is usually the thread that
// has started the node, but it can be another one.

import type { MessagePort } from 'node:worker_threads'
import type { Clock } from '@quorumlite/runtime'
import { type FunctionModule, importFunctions, Publications } from '@quorumlite/sql'
import type { PageSource } from '@quorumlite/sqlite'
import type { LocalAccess, LocalDatabasesOptions } from '../api/node.ts'
import { SharedLease } from '../replica/leases/shared-lease.ts'
import { CallingThreadReader } from './calling-thread-reader.ts'
import { openSharedMemoryDatabases } from './local-databases.ts'
import { QueryTally } from './query-tally.ts'
import { SharedTimeline } from './shared-timeline.ts'

/** What a thread needs to read the memory of a node. It can be posted, with its ports transferred. */
export interface LocalAccessKey {
  /** Leads to the SQL worker. */
  readonly port: MessagePort
  /** Takes the counts of queries. Undefined if the node has no metrics. */
  readonly tallyPort?: MessagePort | undefined
  readonly timelineMemory: SharedArrayBuffer
  readonly publicationsMemory: SharedArrayBuffer
  readonly leaseMemory: SharedArrayBuffer
  readonly connectionMemoryBytes: number
  readonly functions: FunctionModule | undefined
}

interface OwnParts extends LocalDatabasesOptions {
  /** Without it, only the driver's queries work: they leave pages on disk to the workers. */
  readonly pages?: PageSource | undefined
  readonly tally?: QueryTally | undefined
}

/** @throws QuorumliteError UNAVAILABLE if the system provides no shared memory */
export async function openLocalAccess(
  key: LocalAccessKey,
  clock: Clock,
  { pages, tally, ...options }: OwnParts = {},
): Promise<LocalAccess> {
  const { tallyPort, connectionMemoryBytes } = key
  const databases = await openSharedMemoryDatabases(
    key.port,
    { ...options, connectionMemoryBytes },
    new Publications(key.publicationsMemory),
    await importFunctions(key.functions),
    pages,
  )
  const reader = new CallingThreadReader(
    databases,
    new SharedTimeline(key.timelineMemory),
    new SharedLease(key.leaseMemory),
    clock,
    tallyPort ? new QueryTally(clock, (queries) => tallyPort.postMessage(queries)) : tally,
  )
  return { databases, reader }
}
