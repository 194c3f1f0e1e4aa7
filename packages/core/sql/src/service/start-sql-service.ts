import {
  createEngine,
  type Engine,
  type FunctionDefinition,
  type PageSource,
  type ReaderEngine,
  type WebAssemblyMemory,
} from '@quorumlite/sqlite'
import type { Clock, Random, Port, PortDelay } from '@quorumlite/runtime'
import type { Failure } from '@quorumlite/wire'
import { connectHostThread, type StoreListener } from '../databases/page-addresses.ts'
import { Publications } from '../databases/publications.ts'
import { toNodeFailure } from '../execution/errors.ts'
import { VersionHistory } from '../execution/version-history.ts'
import type { AddressCommand, HostThreadReport } from '../protocol/page-messages.ts'
import type { SqlCommand, SqlReport } from '../protocol/messages.ts'
import type { AttachedReader } from '../reader/open-reader.ts'
import type { ReaderSetup, StartedReader } from '../reader/reader-threads.ts'
import { directoryScratchDisk } from '../writer/threads/directory-scratch-disk.ts'
import type { ScratchDisk } from '../writer/threads/scratch-disk-types.ts'
import { startInlineWriteThread } from '../writer/threads/start-write-thread.ts'
import type { StartedWriteThread, WriteThreadSetup } from '../writer/write-threads.ts'
import type { SqlOptions } from './sql-options.ts'
import { SqlService } from './sql-service.ts'

export type { StoreListener, StoreState } from '../databases/page-addresses.ts'
export { SqlService } from './sql-service.ts'

export interface StartSqlOptions {
  /** The port to the replica. */
  readonly port: Port<SqlReport, SqlCommand>
  readonly options: SqlOptions
  /** The exports of `options.functions`. */
  readonly functions?: readonly FunctionDefinition[]
  /** Reads the pages of the roots that the replica sends. */
  readonly pageSource?: PageSource
  readonly clock: Clock
  readonly random: Random
  /** Creates shared memory, from which other threads can read pages. */
  readonly createMemory?: () => WebAssemblyMemory | undefined
  /** Starts a reader thread. It is used only if the engine has shared memory. */
  readonly startReader?: (setup: ReaderSetup) => StartedReader
  /**
   * Starts a write thread. Without this function or without shared memory, long writes run in the
   * calling thread.
   */
  readonly startWriter?: (setup: WriteThreadSetup & AttachedReader) => StartedWriteThread
  /**
   * Where scratch files are created if long writes run in the calling thread. Default: the data
   * directory.
   */
  readonly scratchDisk?: ScratchDisk | undefined
  readonly portDelayMs?: PortDelay | undefined
  /** Called with each write thread that runs in the calling thread, before its first command. */
  readonly onWriteThread?: ((thread: StartedWriteThread) => void) | undefined
  /** The port to the host thread, if that is not the calling thread. */
  readonly hostPort?: Port<HostThreadReport, AddressCommand>
  /** Shared with the thread at the other end of `hostPort`. */
  readonly publications?: Publications
  /** Receives the store of each database, for reads in the calling thread. */
  readonly storeListener?: StoreListener
  /**
   * A counter that shows a replica in another thread that this one makes progress: see
   * `Started.steps`.
   */
  readonly steps?: Int32Array
}

/** Starts SQLite and the SQL service in this thread. */
export async function startSqlService(options: StartSqlOptions): Promise<SqlSupervisor> {
  const { clock, random, createMemory, steps } = options
  return new SqlSupervisor(options, await createNodeEngine(clock, random, createMemory?.(), steps))
}

/** Starts SQLite with the clock and the randomness of the node. */
export function createNodeEngine(
  clock: Pick<Clock, 'nowMs' | 'wallMs'>,
  random: Random,
  memory?: WebAssemblyMemory,
  steps?: Int32Array,
): Promise<Engine> {
  return createEngine({
    ...(memory && { memory }),
    // Local readers stand in for write threads, unless real ones can be used. That needs shared
    // memory and a real SQL worker, which is the only caller that passes `steps`.
    localReaders: !(memory && steps),
    now: () => clock.wallMs(),
    // SQLite reads this clock for as long as a statement runs, so counting the reads shows
    // progress. It cannot hide a stall for long, because the statement ends at its time limit.
    monotonicMs: () => {
      if (steps) Atomics.add(steps, 0, 1)
      return clock.nowMs()
    },
    random: (into) => into.set(random.bytes(into.length)),
  })
}

/**
 * Runs the SQL service. If its engine fails, starts another one with a new engine and new memory,
 * on the same ports. The replica fills it with databases as it does after corruption.
 */
export class SqlSupervisor {
  readonly #options: StartSqlOptions
  readonly #port: ReusablePort<SqlReport, SqlCommand>
  readonly #hostPort: ReusablePort<HostThreadReport, AddressCommand> | undefined
  #service: SqlService
  #current: { readonly engine: Engine; readonly versions: VersionHistory } | undefined
  #localReader: { readonly engine: ReaderEngine; readonly number: number } | undefined

  constructor(options: StartSqlOptions, engine: Engine) {
    this.#options = options
    this.#port = new ReusablePort(options.port)
    this.#hostPort = options.hostPort && new ReusablePort(options.hostPort)
    this.#service = this.#serve(engine)
  }

  /**
   * Starts a second SQLite in this thread, which reads the pages of the service, and closes the one
   * of an earlier call. An inline node reads with it as a host thread would. Returns undefined while
   * the service has no engine.
   */
  openLocalReader(): { engine: ReaderEngine; versions: VersionHistory } | undefined {
    this.#closeLocalReader()
    if (!this.#current || this.#current.engine.closed) return undefined
    const number = this.#current.engine.attachReader()
    const engine = this.#current.engine.createLocalReader(number)
    engine.defineFunctions(this.#options.functions ?? [])
    this.#localReader = { engine, number }
    return { engine, versions: this.#current.versions }
  }

  close(): void {
    this.#closeLocalReader()
    this.#service.close()
  }

  #closeLocalReader(): void {
    if (!this.#localReader) return
    this.#localReader.engine[Symbol.dispose]()
    this.#current?.engine.detachReader(this.#localReader.number)
    this.#localReader = undefined
  }

  #serve(engine: Engine, corruption?: Failure): SqlService {
    const { options, clock, startReader, storeListener, steps } = this.#options
    const { pipeline, limits, readerThreads: threadsMax } = options
    const { memoryBytesMax, readerThreadsReserve: reserve } = limits
    engine.defineFunctions(this.#options.functions ?? [])
    engine.setPageSource(this.#options.pageSource)
    engine.setMemoryLimit(memoryBytesMax)
    const versions = new VersionHistory()
    const { publications = new Publications() } = this.#options
    this.#current = { engine, versions }
    return new SqlService({
      port: this.#port,
      engine,
      versions,
      clock,
      pipeline,
      limits,
      readerThreads:
        startReader && threadsMax > 0 ? { threadsMax, reserve, start: startReader } : undefined,
      startWriteThread: (setup) => this.#startWriteThread(engine, setup),
      storeListener: this.#hostPort
        ? connectHostThread(this.#hostPort, engine, versions, publications, (database) =>
            this.#service.loadDatabase(database),
          )
        : storeListener,
      overriddenFunctions: options.functions?.overrides,
      steps,
      corruption,
      onEngineFailed: (why) => void this.#restart(why),
    })
  }

  #startWriteThread(engine: Engine, setup: WriteThreadSetup): StartedWriteThread {
    const { options, functions, clock, startWriter, scratchDisk, portDelayMs } = this.#options
    const { sharing } = engine
    if (sharing && startWriter) return startWriter({ ...setup, sharing })
    const disk = scratchDisk ?? directoryScratchDisk(options.dataDir, setup.reader)
    const thread = startInlineWriteThread(engine, setup, { disk, clock, portDelayMs, functions })
    this.#options.onWriteThread?.(thread)
    return thread
  }

  async #restart(why: Failure): Promise<void> {
    const { clock, random, createMemory, steps } = this.#options
    this.#closeLocalReader()
    this.#current = undefined
    this.#port.pause()
    this.#hostPort?.pause()
    this.#hostPort?.post({ kind: 'engineFailed' })
    try {
      const engine = await createNodeEngine(clock, random, createMemory?.(), steps)
      if (this.#port.isClosed) return
      this.#service = this.#serve(engine, why)
      this.#hostPort?.resume()
      this.#port.resume()
    } catch (error) {
      this.#port.post({ kind: 'sqlFailed', failure: toNodeFailure(error) })
    }
  }
}

/**
 * A port whose listeners can be replaced. Messages that arrive between `pause` and `resume` are
 * kept for the new listener.
 */
class ReusablePort<Out, In> implements Port<Out, In> {
  isClosed = false
  readonly #port: Port<Out, In>
  #onBatch: ((batch: readonly In[]) => void) | undefined
  #onClosed: ((cause: Error) => void) | undefined
  #kept: (readonly In[])[] | undefined

  constructor(port: Port<Out, In>) {
    this.#port = port
    port.onBatch((batch) => (this.#kept ? void this.#kept.push(batch) : this.#onBatch?.(batch)))
    port.onClosed((cause) => this.#onClosed?.(cause))
  }

  post(message: Out, transfer?: readonly ArrayBuffer[]): void {
    this.#port.post(message, transfer)
  }

  flush(): void {
    this.#port.flush?.()
  }

  onBatch(listener: (batch: readonly In[]) => void): void {
    this.#onBatch = listener
  }

  onClosed(listener: (cause: Error) => void): void {
    this.#onClosed = listener
  }

  pause(): void {
    this.#kept ??= []
  }

  resume(): void {
    const kept = this.#kept ?? []
    this.#kept = undefined
    this.#onBatch?.(kept.flat())
  }

  close(): void {
    this.isClosed = true
    this.#port.close()
  }
}
