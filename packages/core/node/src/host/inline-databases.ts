import { type Clock, Wakeup } from '@quorumlite/runtime'
import {
  BudgetedReader,
  ConnectionBudget,
  type ConnectionOwner,
  type DatabaseAddress,
  type StatementRecorder,
} from '@quorumlite/sql'
import type { SqlSupervisor, StoreListener, StoreState } from '@quorumlite/sql/service'
import type { Connection, PageStore, ReaderEngine } from '@quorumlite/sqlite'
import type { LocalDatabases } from '../api/node.ts'
import { CALLING_THREAD_BYTES_MAX, type PublishedDatabases } from './calling-thread-reader.ts'
import { closed } from './local-databases.ts'
import { StoreDirectory } from './store-directory.ts'

interface InlineStore {
  readonly store: PageStore
  readonly address: DatabaseAddress
  /** The owners of connections are kept as long as the store, which closes those connections. */
  readonly owners: Set<ConnectionOwner>
}

/** The databases of a node whose SQL worker runs in the calling thread. */
export class InlineDatabases implements LocalDatabases, PublishedDatabases, StoreListener {
  publishedIndex = 0
  readonly #stores = new StoreDirectory<InlineStore>()
  readonly #clock: Clock
  readonly #publication: Wakeup
  readonly #openReader: SqlSupervisor['openLocalReader']
  readonly #connectionBytesMax: number
  readonly #statements: StatementRecorder | undefined
  #current: { readonly engine: ReaderEngine; readonly reader: BudgetedReader } | undefined
  #closed = false

  /** `openReader` is called for the first query of the driver, and again after a failure. */
  constructor(
    clock: Clock,
    connectionBytesMax: number,
    openReader: SqlSupervisor['openLocalReader'],
    statements?: StatementRecorder,
  ) {
    this.#statements = statements
    this.#connectionBytesMax = connectionBytesMax
    this.#clock = clock
    this.#publication = new Wakeup(clock)
    this.#openReader = openReader
  }

  onStore(database: number, name: string, store: StoreState): void {
    this.#current?.reader.forget(database)
    const address = { kind: 'databaseAddress', database, name, store: store?.address } as const
    this.#stores.update(name, store && { store, address, owners: new Set() })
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
    return this.#stores.get(database).store.connect({ view: 'committed', profile: 'reader' })
  }

  touch(database: string, owner: ConnectionOwner): void {
    this.#stores.find(database)?.owners.add(owner)
  }

  idOf(database: string): number | undefined {
    return this.#stores.find(database)?.address.database
  }

  addressOf(name: string): DatabaseAddress | undefined {
    return this.#closed ? undefined : this.#stores.find(name)?.address
  }

  get reader(): BudgetedReader | undefined {
    if (this.#closed) return undefined
    if (!this.#current || this.#current.engine.closed) {
      const opened = this.#openReader()
      this.#current = opened && {
        engine: opened.engine,
        reader: new BudgetedReader({
          ...opened,
          connections: new ConnectionBudget(opened.engine, this.#connectionBytesMax),
          clock: this.#clock,
          statements: this.#statements,
          bytesMax: CALLING_THREAD_BYTES_MAX,
          readsDisk: 'while it is fast',
        }),
      }
    }
    return this.#current?.reader
  }

  close(): void {
    this.#closed = true
  }
}
