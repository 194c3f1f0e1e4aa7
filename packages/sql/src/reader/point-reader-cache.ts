import {
  ClosedError,
  PageStoreError,
  type ReaderEngine,
  type StoreAddress,
} from '@quorumlite/sqlite'
import type { Statement } from '@quorumlite/wire'
import { PointReader, type PointRows } from './point-reader.ts'

/** Databases with an open connection. */
const READERS_MAX = 32

interface CachedReader {
  readonly storeId: number
  readonly reader: PointReader
}

/** The point readers of one engine, by the names that their thread uses for databases. */
export class PointReaderCache<Name> {
  readonly #engine: ReaderEngine
  readonly #nowMs: () => number
  /** In the order of their last use. */
  readonly #readers = new Map<Name, CachedReader>()

  /** `engine` needs a step limit whenever `query` is called. */
  constructor(engine: ReaderEngine, nowMs: () => number) {
    this.#engine = engine
    this.#nowMs = nowMs
  }

  /** All rows of a query on the store at `address`; undefined if the SQL worker has to run it. */
  query(name: Name, address: StoreAddress, statement: Statement): PointRows | undefined {
    try {
      return this.#reader(name, address).query(statement)
    } catch (error) {
      if (!(error instanceof ClosedError) && !(error instanceof PageStoreError)) throw error
      this.forget(name)
      return undefined
    }
  }

  forget(name: Name): void {
    const known = this.#readers.get(name)
    this.#readers.delete(name)
    if (!this.#engine.closed) known?.reader.close()
  }

  #reader(name: Name, address: StoreAddress): PointReader {
    const known = this.#readers.get(name)
    if (known?.storeId === address.id) {
      if (this.#readers.size > 1) {
        this.#readers.delete(name)
        this.#readers.set(name, known)
      }
      return known.reader
    }
    this.forget(name)
    const reader = new PointReader(this.#engine.open(address), this.#nowMs)
    this.#readers.set(name, { storeId: address.id, reader })
    const [oldest] = this.#readers.keys()
    if (this.#readers.size > READERS_MAX && oldest !== undefined) this.forget(oldest)
    return reader
  }
}
