import { type Clock, Wakeup } from '@quorumlite/runtime'
import { BudgetedReader, ConnectionBudget, type DatabaseAddress } from '@quorumlite/sql'
import type { SqlSupervisor, StoreListener, StoreState } from '@quorumlite/sql/service'
import type { Connection, ReaderEngine } from '@quorumlite/sqlite'
import type { LocalDatabases } from '../api/node.ts'
import { CALLING_THREAD_BYTES_MAX, type PublishedDatabases } from './calling-thread-reader.ts'
import { absent, closed, notFound } from './local-databases.ts'

/** The databases of a node whose SQL worker runs in the calling thread. */
export class InlineDatabases implements LocalDatabases, PublishedDatabases, StoreListener {
  publishedIndex = 0
  readonly #stores = new Map<string, { store: StoreState; address: DatabaseAddress }>()
  readonly #publication: Wakeup
  readonly #openReader: SqlSupervisor['openLocalReader']
  readonly #connectionBytesMax: number
  #current: { readonly engine: ReaderEngine; readonly reader: BudgetedReader } | undefined
  #closed = false

  /** `openReader` is called for the first query of the driver, and again after a failure. */
  constructor(
    clock: Clock,
    connectionBytesMax: number,
    openReader: SqlSupervisor['openLocalReader'],
  ) {
    this.#connectionBytesMax = connectionBytesMax
    this.#publication = new Wakeup(clock)
    this.#openReader = openReader
  }

  onStore(database: number, name: string, store: StoreState): void {
    this.#current?.reader.forget(database)
    const address = { kind: 'databaseAddress', database, name, store: store?.address } as const
    this.#stores.set(name, { store, address })
  }

  onPublished(index: number): void {
    this.publishedIndex = index
    this.#publication.wake()
  }

  watchPublications(): Wakeup {
    return this.#publication
  }

  connect(database: string): Connection {
    if (this.#closed) throw closed()
    const found = this.#stores.get(database)
    if (!found?.store) throw found ? absent(database) : notFound(database)
    return found.store.connect({ view: 'committed', profile: 'reader' })
  }

  idOf(database: string): number | undefined {
    const found = this.#stores.get(database)
    return found?.store && found.address.database
  }

  addressOf(name: string): DatabaseAddress | undefined {
    const found = this.#closed ? undefined : this.#stores.get(name)
    return found?.store && found.address
  }

  get reader(): BudgetedReader | undefined {
    if (this.#closed) return undefined
    if (!this.#current || this.#current.engine.closed) {
      const opened = this.#openReader()
      this.#current = opened && {
        engine: opened.engine,
        reader: new BudgetedReader(
          opened.engine,
          opened.versions,
          new ConnectionBudget(opened.engine, this.#connectionBytesMax),
          CALLING_THREAD_BYTES_MAX,
        ),
      }
    }
    return this.#current?.reader
  }

  close(): void {
    this.#closed = true
  }
}
