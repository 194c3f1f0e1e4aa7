import { createEngine, type Engine, type WebAssemblyMemory } from '@quorumlite/sqlite'
import type { Clock, Random, Port } from '@quorumlite/runtime'
import { connectHostThread, type StoreListener } from '../databases/page-addresses.ts'
import type { AddressCommand, AddressReport } from '../protocol/address-messages.ts'
import type { SqlCommand, SqlReport } from '../protocol/messages.ts'
import type { ReaderSetup, StartedReader } from '../reader/reader-threads.ts'
import type { SqlOptions } from './sql-options.ts'
import { SqlService } from './sql-service.ts'

export type { StoreListener, StoreState } from '../databases/page-addresses.ts'
export { SqlService } from './sql-service.ts'

export interface StartSqlOptions {
  /** To the replica. */
  readonly port: Port<SqlReport, SqlCommand>
  readonly options: SqlOptions
  readonly clock: Clock
  readonly random: Random
  /** Shared memory, from which other threads can read pages. */
  readonly memory?: WebAssemblyMemory | undefined
  /** Needs shared memory. */
  readonly startReader?: (setup: ReaderSetup) => StartedReader
  /** To the host thread, if it is another one. */
  readonly hostPort?: Port<AddressReport, AddressCommand>
  /** Reads databases in the calling thread. */
  readonly storeListener?: StoreListener
}

/** Starts SQLite and the SQL service in this thread. */
export async function startSqlService(options: StartSqlOptions): Promise<SqlService> {
  const { clock, random, memory } = options
  return serveSql(options, await createNodeEngine(clock, random, memory))
}

/** Starts SQLite with the clock and the randomness of the node. */
export function createNodeEngine(
  clock: Clock,
  random: Random,
  memory?: WebAssemblyMemory,
): Promise<Engine> {
  return createEngine({
    ...(memory && { memory }),
    now: () => clock.wallMs(),
    monotonicMs: () => clock.nowMs(),
    random: (into) => into.set(random.bytes(into.length)),
  })
}

export function serveSql(
  { port, options, clock, startReader, hostPort, storeListener }: StartSqlOptions,
  engine: Engine,
): SqlService {
  const { pipeline, readerThreads: threadsMax } = options
  const { memoryBytesMax, fragmentBytesMax, evictIdleMs } = options.limits
  engine.setMemoryLimit(memoryBytesMax)
  const service: SqlService = new SqlService({
    port,
    engine,
    clock,
    pipeline,
    limits: { fragmentBytesMax, evictIdleMs },
    readerThreads: startReader && threadsMax > 0 ? { threadsMax, start: startReader } : undefined,
    storeListener: hostPort
      ? connectHostThread(hostPort, engine, (database) => service.loadDatabase(database))
      : storeListener,
  })
  return service
}
