import { receiveMessageOnPort, type MessagePort } from 'node:worker_threads'
import {
  ClosedError,
  type Connection,
  type ReaderEngine,
  type ReaderStore,
  type StoreAddress,
} from '@quorumlite/sqlite'
import { systemClock } from '@quorumlite/runtime'
import {
  POINT_READ,
  PointReaderCache,
  openReader,
  type AddressCommand,
  type AddressReport,
  type DatabaseAddress,
} from '@quorumlite/sql'
import type { StoreListener, StoreState } from '@quorumlite/sql/service'
import { QuorumliteError, type Statement } from '@quorumlite/wire'
import type { LocalDatabases, LocalDatabasesOptions, LocalPointRows } from '../api/node.ts'
import { AppliedPosition } from './applied-position.ts'

const TIME_LIMIT_MS = 1_000
/** Between two checks whether an evicted database is loaded. */
const POLL_MS = 1
/** SQL texts that are remembered. */
const TEXTS_MAX = 1_024
const SLEEP = new Int32Array(new SharedArrayBuffer(4))

/**
 * Opens the databases of the SQL worker at the other end of `port` in this thread. Without a position in `applied` there are no
 * point reads. @throws QuorumliteError UNAVAILABLE
 */
export async function openSharedMemoryDatabases(
  port: MessagePort,
  { timeLimitMs = TIME_LIMIT_MS }: LocalDatabasesOptions,
  applied: AppliedPosition = new AppliedPosition(),
): Promise<LocalDatabases> {
  const directory = new StoreDirectory()
  const send = (command: AddressCommand): void => port.postMessage([command])
  let receive: (batch: readonly AddressReport[]) => void = () => undefined
  const attached = new Promise<AddressReport | undefined>((resolve) => {
    receive = (batch) => {
      for (const report of batch) {
        if (report.kind === 'databaseAddress') directory.update(report)
        else resolve(report)
      }
    }
    port.on('message', receive)
    port.on('close', () => resolve(undefined))
  })
  send({ kind: 'attachReader', requestId: 0 })
  const found = await attached
  // The port does not keep the process of the application running.
  port.unref()
  if (found?.kind !== 'readerAttached') {
    const hint = 'Use query(), which needs no memory in this thread.'
    throw new QuorumliteError('UNAVAILABLE', 'the node does not share its memory', { hint })
  }
  const onClose = (): void => send({ kind: 'detachReader', reader: found.reader })
  const engine = await openReader(found).catch((cause: unknown) => {
    onClose()
    throw cause
  })
  engine.setTimeLimit(timeLimitMs)
  const receivePending = (): void => {
    for (;;) {
      const received = receiveMessageOnPort(port) as { message: AddressReport[] } | undefined
      if (!received) return
      receive(received.message)
    }
  }
  const requestLoad = (database: number): void => send({ kind: 'loadDatabase', database })
  const worker = { receivePending, requestLoad, onClose }
  return new SharedMemoryDatabases(engine, directory, worker, applied, timeLimitMs)
}

/** The addresses of the databases in the memory of the SQL worker, by name. */
class StoreDirectory {
  readonly #stores = new Map<string, DatabaseAddress>()
  onEvicted: (name: string) => void = () => undefined

  update(address: DatabaseAddress): void {
    this.#stores.set(address.name, address)
    if (address.store === 'evicted') this.onEvicted(address.name)
  }

  /** @throws QuorumliteError DATABASE_NOT_FOUND, UNAVAILABLE */
  get(name: string): DatabaseAddress & { readonly store: object | string } {
    const found = this.#stores.get(name)
    if (!found) throw notFound(name)
    const { store } = found
    if (!store) throw absent(name)
    return { ...found, store }
  }

  /** Undefined if the database is not in memory. */
  find(name: string): StoreAddress | undefined {
    const store = this.#stores.get(name)?.store
    return typeof store === 'object' ? store : undefined
  }
}

/** The connection to the SQL worker. */
interface SqlWorkerPort {
  /** Processes reports that were posted already. A caller that blocks its thread gets no events. */
  readonly receivePending: () => void
  /** Asks for an evicted database to be loaded. */
  readonly requestLoad: (database: number) => void
  readonly onClose: () => void
}

class SharedMemoryDatabases implements LocalDatabases {
  readonly #engine: ReaderEngine
  readonly #directory: StoreDirectory
  readonly #worker: SqlWorkerPort
  readonly #applied: AppliedPosition
  readonly #timeLimitMs: number
  readonly #opened = new Map<string, { id: number; store: ReaderStore }>()
  readonly #points: PointReaderCache<string>
  readonly #texts = new Set<string>()

  constructor(
    engine: ReaderEngine,
    directory: StoreDirectory,
    worker: SqlWorkerPort,
    applied: AppliedPosition,
    timeLimitMs: number,
  ) {
    this.#engine = engine
    this.#directory = directory
    this.#worker = worker
    this.#applied = applied
    this.#timeLimitMs = timeLimitMs
    this.#points = new PointReaderCache(engine, () => systemClock.nowMs())
    directory.onEvicted = (name) => this.#close(name)
  }

  connect(database: string): Connection {
    if (this.#engine.closed) throw closed()
    const { receivePending, requestLoad } = this.#worker
    const endMs = systemClock.nowMs() + this.#timeLimitMs
    let isRequested = false
    for (;;) {
      receivePending()
      const { database: id, store: address } = this.#directory.get(database)
      const isEvicted = address === 'evicted'
      const store = isEvicted ? undefined : this.#open(address, database)
      if (store) return store.connect({ profile: 'reader' })
      if (isEvicted && !isRequested) requestLoad(id)
      isRequested = isEvicted
      if (systemClock.nowMs() >= endMs) throw isEvicted ? beingLoaded(database) : absent(database)
      // Blocks this thread while the workers load the database, since `connect` is synchronous.
      Atomics.wait(SLEEP, 0, 0, POLL_MS)
    }
  }

  pointRead(database: string, statement: Statement): LocalPointRows | undefined {
    if (this.#engine.closed || !this.#isRepeated(statement.sql)) return undefined
    const address = this.#directory.find(database)
    if (!address) {
      this.#points.forget(database)
      return undefined
    }
    this.#engine.setStepLimit(POINT_READ.stepsMax)
    try {
      const rows = this.#points.query(database, address, statement)
      // Read after the rows, which may be newer than the position before them.
      const place = rows && this.#applied.position
      return place && { columns: rows.columns, rowCount: rows.rowCount, cells: rows.cells, place }
    } finally {
      if (!this.#engine.closed) this.#engine.setStepLimit(undefined)
    }
  }

  close(): void {
    if (this.#engine.closed) return
    this.#engine[Symbol.dispose]()
    this.#worker.onClose()
  }

  /** To compile a statement that is used once takes longer than to send it to the node. */
  #isRepeated(sql: string): boolean {
    if (this.#texts.has(sql)) return true
    if (this.#texts.size >= TEXTS_MAX) this.#texts.clear()
    this.#texts.add(sql)
    return false
  }

  #close(database: string): void {
    this.#points.forget(database)
    if (!this.#engine.closed) this.#opened.get(database)?.store[Symbol.dispose]()
    this.#opened.delete(database)
  }

  /** Returns undefined if the database was closed, and the report of that has not arrived. */
  #open(address: StoreAddress, database: string): ReaderStore | undefined {
    try {
      const opened = this.#opened.get(database)
      if (opened?.id === address.id) {
        // Opening it again checks whether the pages are still there.
        using _store = this.#engine.open(address)
        return opened.store
      }
      this.#close(database)
      const store = this.#engine.open(address)
      this.#opened.set(database, { id: address.id, store })
      return store
    } catch (cause) {
      if (cause instanceof ClosedError) return undefined
      throw absent(database, cause)
    }
  }
}

/** The databases of a node whose SQL worker runs in the calling thread. */
export class InlineDatabases implements LocalDatabases, StoreListener {
  readonly #stores = new Map<string, { readonly database: number; readonly store: StoreState }>()
  readonly #requestLoad: (database: number) => void
  #closed = false

  /** `requestLoad` loads an evicted database. */
  constructor(requestLoad: (database: number) => void) {
    this.#requestLoad = requestLoad
  }

  onStore(database: number, name: string, store: StoreState): void {
    this.#stores.set(name, { database, store })
  }

  connect(database: string): Connection {
    if (this.#closed) throw closed()
    const found = this.#stores.get(database)
    if (!found) throw notFound(database)
    const { store } = found
    if (!store) throw absent(database)
    if (store !== 'evicted') return store.connect({ view: 'committed', profile: 'reader' })
    // It cannot be loaded while this function runs, because that needs the same thread.
    this.#requestLoad(found.database)
    throw beingLoaded(database)
  }

  pointRead(): undefined {
    return undefined
  }

  close(): void {
    this.#closed = true
  }
}

function beingLoaded(database: string): QuorumliteError {
  const message = `database ${database} was idle, and its pages are being read from the disk`
  return new QuorumliteError('UNAVAILABLE', message)
}

function notFound(database: string): QuorumliteError {
  return new QuorumliteError('DATABASE_NOT_FOUND', `this node has no database ${database}`)
}

function absent(database: string, cause?: unknown): QuorumliteError {
  const message = `this node has no database ${database} at the moment: it was dropped, or is being replaced by a snapshot`
  return new QuorumliteError('UNAVAILABLE', message, { cause })
}

function closed(): QuorumliteError {
  return new QuorumliteError('CLOSED', 'the node was closed')
}
