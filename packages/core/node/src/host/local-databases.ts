// Lets the host thread read the databases of its own node synchronously, for `db.local` and for
// short queries of the driver. The thread has its own SQLite engine, which reads the pages in the
// shared memory of the SQL worker. The SQL worker reports where each database is in that memory.

import { receiveMessageOnPort, type MessagePort } from 'node:worker_threads'
import {
  ClosedError,
  type Connection,
  type FunctionDefinition,
  type PageSource,
  type ReaderEngine,
  type ReaderStore,
  type StoreAddress,
} from '@quorumlite/sqlite'
import { systemClock, Wakeup } from '@quorumlite/runtime'
import {
  BudgetedReader,
  ConnectionBudget,
  Publications,
  VersionHistory,
  openReader,
  type AddressCommand,
  type AddressReport,
  type ConnectionOwner,
  type DatabaseAddress,
  type HostThreadReport,
  type StatementRecorder,
} from '@quorumlite/sql'
import { QuorumliteError } from '@quorumlite/wire'
import { DEFAULT_NODE_LIMITS } from '../api/resolve-limits.ts'
import type { LocalDatabases } from '../api/node.ts'
import { CALLING_THREAD_BYTES_MAX, type PublishedDatabases } from './calling-thread-reader.ts'
import { absent, StoreDirectory } from './store-directory.ts'

const TIME_LIMIT_MS = 1_000
/**
 * When a database was replaced, `connect` checks at this interval whether the SQL worker has
 * reported its new address.
 */
const POLL_MS = 1
const SLEEP = new Int32Array(new SharedArrayBuffer(4))

interface LocalLimits {
  readonly timeLimitMs: number
  readonly connectionMemoryBytes: number
  readonly statements: StatementRecorder | undefined
}

/**
 * Opens, for reads in this thread, the databases of the SQL worker at the other end of `port`.
 *
 * @throws QuorumliteError UNAVAILABLE
 */
export async function openSharedMemoryDatabases(
  port: MessagePort,
  {
    timeLimitMs = TIME_LIMIT_MS,
    connectionMemoryBytes = DEFAULT_NODE_LIMITS.connectionMemoryBytes,
    statements,
  }: Partial<LocalLimits>,
  publications: Publications = new Publications(),
  functions: readonly FunctionDefinition[] = [],
  pageSource?: PageSource,
): Promise<LocalDatabases & PublishedDatabases> {
  const limits = { timeLimitMs, connectionMemoryBytes, statements }
  const databases = new AttachedDatabases(port, publications, limits, functions, pageSource)
  try {
    await databases.attach()
  } finally {
    // The port does not keep the process of the application running.
    port.unref()
  }
  return databases
}

/**
 * Keeps a reader engine attached to the memory of the SQL worker. It starts a new reader engine
 * when the current one, or the engine of the SQL worker, has failed.
 */
class AttachedDatabases implements LocalDatabases, PublishedDatabases, SqlWorkerPort {
  readonly #port: MessagePort
  readonly #publications: Publications
  readonly #limits: LocalLimits
  readonly #functions: readonly FunctionDefinition[]
  readonly #directory = new StoreDirectory<OpenAddress>()
  readonly #publication = new Wakeup(systemClock)
  readonly #pageSource: PageSource | undefined
  #current: SharedMemoryDatabases | undefined
  /** The request id of the last `attach`, which supersedes earlier ones. */
  #attempt = 0
  /** The number of addresses that the SQL worker has reported. */
  #addressCount = 0
  #onAnswer: (answer: AddressReport | undefined) => void = () => undefined
  #closed = false

  constructor(
    port: MessagePort,
    publications: Publications,
    limits: LocalLimits,
    functions: readonly FunctionDefinition[],
    pageSource: PageSource | undefined,
  ) {
    this.#pageSource = pageSource
    this.#functions = functions
    this.#port = port
    this.#publications = publications
    this.#limits = limits
    port.on('message', (batch: HostThreadReport[]) => this.#receive(batch))
    port.on('close', () => this.#onAnswer(undefined))
  }

  /**
   * Asks the SQL worker for its shared memory, and opens a reader engine on it.
   *
   * @throws QuorumliteError UNAVAILABLE
   */
  async attach(): Promise<void> {
    const requestId = ++this.#attempt
    this.#onAnswer(undefined)
    this.send({ kind: 'attachReader', requestId })
    const answer = await new Promise<AddressReport | undefined>(
      (resolve) => (this.#onAnswer = resolve),
    )
    if (requestId !== this.#attempt) return
    if (answer?.kind !== 'readerAttached') {
      const hint = 'Use query() instead, which does not require shared memory in this thread.'
      throw new QuorumliteError('UNAVAILABLE', "could not attach to the node's shared memory", {
        hint,
      })
    }
    const engine = await openReader(answer)
    if (this.#closed || requestId !== this.#attempt) return engine[Symbol.dispose]()
    engine.defineFunctions(this.#functions)
    engine.setPageSource(this.#pageSource)
    engine.setTimeLimit(this.#limits.timeLimitMs, 'local.timeLimitMs')
    this.#current = new SharedMemoryDatabases(
      engine,
      answer.reader,
      new VersionHistory(answer.versions),
      this.#directory,
      this,
      this.#limits,
    )
  }

  connect(database: string): Connection {
    if (this.#closed) throw closed()
    if (this.#current?.isClosed) this.#reattach()
    if (this.#current) return this.#current.connect(database)
    throw new QuorumliteError('UNAVAILABLE', 'SQLite is being restarted after a failure')
  }

  touch(database: string, owner: ConnectionOwner): void {
    this.#current?.touch(database, owner)
  }

  idOf(database: string): number | undefined {
    if (!this.#publications.areAllAnnouncements(this.#addressCount)) this.receivePending()
    return this.#directory.find(database)?.database
  }

  countFailure(name: string, sql: string, error: Error): void {
    const database = this.#directory.find(name)?.database
    if (database !== undefined) this.#limits.statements?.failLocally(database, sql, error)
  }

  get publishedIndex(): number {
    return this.#publications.index
  }

  watchPublications(): Wakeup {
    this.#publications.requestReport()
    return this.#publication
  }

  get reader(): BudgetedReader | undefined {
    if (this.#current?.isClosed) this.#reattach()
    return this.#current?.budgeted
  }

  addressOf(name: string): DatabaseAddress | undefined {
    if (this.#closed || !this.#publications.areAllAnnouncements(this.#addressCount))
      return undefined
    return this.#directory.find(name)
  }

  close(): void {
    this.#closed = true
    this.#detach()
  }

  send(command: AddressCommand): void {
    this.#port.postMessage([command])
  }

  receivePending(): void {
    for (;;) {
      const received = receiveMessageOnPort(this.#port) as
        | { message: HostThreadReport[] }
        | undefined
      if (!received) return
      this.#receive(received.message)
    }
  }

  #receive(batch: readonly HostThreadReport[]): void {
    for (const report of batch) {
      if (report.kind === 'databaseAddress') this.#onAddress(report)
      else if (report.kind === 'published') this.#publication.wake()
      else if (report.kind === 'engineFailed') this.#reattach()
      else if (report.requestId === this.#attempt) this.#onAnswer(report)
    }
  }

  #onAddress(address: DatabaseAddress): void {
    const { database, name, store } = address
    this.#addressCount++
    this.#directory.update(name, store && { ...address, store })
    this.#current?.budgeted.forget(database)
    this.#current?.closeIfOutdated(name)
  }

  #reattach(): void {
    this.#detach()
    // Without memory for a new engine, `connect` keeps throwing UNAVAILABLE.
    if (!this.#closed) this.attach().catch(() => undefined)
  }

  #detach(): void {
    this.#current?.close()
    this.#current = undefined
  }
}

/** The address of a database that has a store. */
type OpenAddress = DatabaseAddress & { readonly store: StoreAddress }

/** A store that `db.local` has opened, with the owners of its connections. */
interface OpenedStore {
  readonly id: number
  readonly store: ReaderStore
  readonly owners: Set<ConnectionOwner>
}

/** The connection to the SQL worker. */
interface SqlWorkerPort {
  /**
   * Processes the reports that the SQL worker has already posted. Synchronous callers need this,
   * because the port emits no events while they block the thread.
   */
  receivePending(): void
  send(command: AddressCommand): void
}

/** The databases as one reader engine sees them. */
class SharedMemoryDatabases {
  readonly budgeted: BudgetedReader
  /** Covers the connections of `budgeted` and of `db.local`. */
  readonly #connections: ConnectionBudget
  readonly #engine: ReaderEngine
  readonly #reader: number
  readonly #directory: StoreDirectory<OpenAddress>
  readonly #worker: SqlWorkerPort
  readonly #timeLimitMs: number
  readonly #opened = new Map<string, OpenedStore>()

  constructor(
    engine: ReaderEngine,
    reader: number,
    versions: VersionHistory,
    directory: StoreDirectory<OpenAddress>,
    worker: SqlWorkerPort,
    { timeLimitMs, connectionMemoryBytes, statements }: LocalLimits,
  ) {
    this.#engine = engine
    this.#reader = reader
    this.#directory = directory
    this.#worker = worker
    this.#timeLimitMs = timeLimitMs
    this.#connections = new ConnectionBudget(engine, connectionMemoryBytes)
    this.budgeted = new BudgetedReader({
      engine,
      versions,
      connections: this.#connections,
      clock: systemClock,
      statements,
      bytesMax: CALLING_THREAD_BYTES_MAX,
      readsDisk: 'while it is fast',
      // The SQL worker loads a database at its first use, and sees none of those in this thread.
      onConnect: (database) => worker.send({ kind: 'loadDatabase', database }),
    })
  }

  get isClosed(): boolean {
    return this.#engine.closed
  }

  connect(database: string): Connection {
    // Processing a report of the SQL worker below could close the very connection that is running
    // the SQL function.
    if (this.#engine.isInFunction)
      throw new QuorumliteError(
        'SQL_ERROR',
        'cannot access the database from inside an SQL function',
      )
    const endMs = systemClock.nowMs() + this.#timeLimitMs
    for (;;) {
      this.#worker.receivePending()
      const { database: id, store: address } = this.#directory.get(database)
      if (this.#opened.get(database)?.id !== address.id) {
        this.#worker.send({ kind: 'loadDatabase', database: id })
      }
      const store = this.#open(address, database)
      if (store) return store.connect({ profile: 'reader' })
      if (systemClock.nowMs() >= endMs) throw absent(database)
      // Blocks this thread, since `connect` is synchronous.
      Atomics.wait(SLEEP, 0, 0, POLL_MS)
    }
  }

  touch(database: string, owner: ConnectionOwner): void {
    if (this.#opened.get(database)?.owners.add(owner)) this.#connections.touch(owner)
  }

  /** Frees the connections of `db.local` to a database that was dropped or replaced. */
  closeIfOutdated(database: string): void {
    if (this.#opened.get(database)?.id === this.#directory.find(database)?.store.id) return
    // An SQL function may have caused this call, and its connection must stay open until it returns.
    if (this.#engine.isInFunction) queueMicrotask(() => this.closeIfOutdated(database))
    else this.#close(database)
  }

  close(): void {
    this.#engine[Symbol.dispose]()
    this.#worker.send({ kind: 'detachReader', reader: this.#reader })
  }

  #close(database: string): void {
    const opened = this.#opened.get(database)
    if (!opened) return
    if (!this.#engine.closed) opened.store[Symbol.dispose]()
    for (const owner of opened.owners) this.#connections.forget(owner)
    this.#opened.delete(database)
  }

  /**
   * Opens the page store at `address`. Returns undefined if the SQL worker has closed the database,
   * and its report of that has not arrived yet.
   */
  #open(address: StoreAddress, database: string): ReaderStore | undefined {
    try {
      const opened = this.#opened.get(database)
      if (opened?.id === address.id) {
        // Opening the store a second time checks that its pages are still there.
        using _store = this.#engine.open(address)
        return opened.store
      }
      this.#close(database)
      const store = this.#engine.open(address)
      this.#opened.set(database, { id: address.id, store, owners: new Set() })
      return store
    } catch (cause) {
      if (cause instanceof ClosedError) return undefined
      throw absent(database, cause)
    }
  }
}

export function closed(): QuorumliteError {
  return new QuorumliteError('CLOSED', 'the node was closed')
}
