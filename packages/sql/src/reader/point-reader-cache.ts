import {
  ClosedError,
  PageStoreError,
  type ReaderEngine,
  type StoreAddress,
} from '@quorumlite/sqlite'
import type { Statement } from '@quorumlite/wire'
import { LRUCache } from 'lru-cache'
import type { VersionHistory } from '../execution/version-history.ts'
import { PointReader, type PointRows } from './point-reader.ts'

/** The maximum number of databases for which a connection is kept open. */
const READERS_MAX = 32

interface CachedReader {
  readonly storeId: number
  readonly reader: PointReader
}

/** The point readers of one engine, by the names that their thread uses for databases. */
export class PointReaderCache<Name extends string | number> {
  readonly #engine: ReaderEngine
  readonly #versions: VersionHistory
  readonly #nowMs: () => number
  readonly #readers = new LRUCache<Name, CachedReader>({
    max: READERS_MAX,
    dispose: ({ reader }) => {
      if (!this.#engine.closed) reader.close()
    },
  })

  /** `engine` needs a step limit whenever `query` is called. */
  constructor(engine: ReaderEngine, versions: VersionHistory, nowMs: () => number) {
    this.#engine = engine
    this.#versions = versions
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
    this.#readers.delete(name)
  }

  #reader(name: Name, address: StoreAddress): PointReader {
    const known = this.#readers.get(name)
    if (known?.storeId === address.id) return known.reader
    this.forget(name)
    const reader = new PointReader(
      this.#engine.open(address),
      address.id,
      this.#versions,
      this.#nowMs,
    )
    this.#readers.set(name, { storeId: address.id, reader })
    return reader
  }
}
