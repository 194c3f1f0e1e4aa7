// Opens the databases of a node for the thread that has started it.

import type { Clock } from '@quorumlite/runtime'
import { importFunctions, Publications, type StatementRecorder } from '@quorumlite/sql'
import type { PageSource } from '@quorumlite/sqlite'
import type { LocalAccess, LocalAccessKey, LocalDatabasesOptions } from '../api/node.ts'
import { SharedLease } from '../replica/leases/shared-lease.ts'
import { CallingThreadReader } from './calling-thread-reader.ts'
import { openSharedMemoryDatabases } from './local-databases.ts'
import type { QueryTally } from './query-tally.ts'
import type { ReadConfirmations } from './read-confirmations.ts'
import { SharedTimeline } from './shared-timeline.ts'

interface OwnParts extends LocalDatabasesOptions {
  /** Without it, only the driver's queries work: they leave pages on disk to the workers. */
  readonly pages?: PageSource | undefined
  readonly tally?: QueryTally | undefined
  readonly statements: StatementRecorder
  readonly confirmations: ReadConfirmations
}

/** @throws QuorumliteError UNAVAILABLE if the system provides no shared memory */
export async function openLocalAccess(
  key: LocalAccessKey,
  clock: Clock,
  { pages, tally, confirmations, ...options }: OwnParts,
): Promise<LocalAccess> {
  const { connectionMemoryBytes } = key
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
    confirmations,
    clock,
    tally,
  )
  return { databases, reader }
}
