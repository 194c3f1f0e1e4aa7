import type { Engine, PageStore } from '@quorumlite/sqlite'
import type { Port } from '@quorumlite/runtime'
import { failure } from '../execution/errors.ts'
import type { VersionHistory } from '../execution/version-history.ts'
import type {
  AddressCommand,
  AddressReport,
  HostThreadReport,
  DatabaseAddress,
} from '../protocol/page-messages.ts'
import type { SendReport } from '../protocol/messages.ts'
import type { Publications } from './publications.ts'

/** The store of a database, or undefined if the database was dropped or replaced. */
export type StoreState = PageStore | undefined

/** Receives the store of each named database, for reads in the host thread. */
export interface StoreListener {
  onStore(database: number, name: string, store: StoreState): void
  /** Called when reads see all changes up to this log index, and all their stores were passed. */
  onPublished(index: number): void
}

/**
 * Drafts (the databases in which large commits are built) have an empty name. Nothing reads them,
 * so their addresses are not reported.
 */
const DRAFT = ''

/** Tells the replica and the host thread where the pages of databases are. */
export class PageAddresses {
  readonly #engine: Engine
  readonly #versions: VersionHistory
  readonly #report: SendReport
  readonly #hostThread: StoreListener | undefined
  /**
   * The newest database of each name. A dropped database may exist for a while beside a newer one
   * of the same name.
   */
  readonly #newest = new Map<string, { readonly database: number; readonly store: StoreState }>()
  /** The ids of the copies that are hidden from clients. */
  readonly #hidden = new Set<number>()
  #isReplicaAttached = false
  /**
   * True while the log is replayed from the last checkpoint. The host thread gets no addresses
   * meanwhile, because it must not read older data than it has read before.
   */
  #isReplaying = false

  constructor(
    engine: Engine,
    versions: VersionHistory,
    report: SendReport,
    hostThread: StoreListener | undefined,
  ) {
    this.#engine = engine
    this.#versions = versions
    this.#report = report
    this.#hostThread = hostThread
  }

  /** Attaches the replica as a reader, and sends it the addresses of all databases from now on. */
  attachReplica(
    requestId: number,
    databases: Iterable<readonly [number, { readonly name: string; readonly store: PageStore }]>,
  ): void {
    if (this.#engine.sharing) {
      this.#isReplicaAttached = true
      for (const [id, { name, store }] of databases)
        if (name !== DRAFT) this.#report(addressOf(id, name, store))
    }
    this.#report(attachReader(this.#engine, this.#versions, requestId))
  }

  /** Announces the address of a database once its store has content. */
  onOpened(database: number, name: string, store: PageStore): void {
    if (name === DRAFT) return
    if (this.#isReplicaAttached) this.#report(addressOf(database, name, store))
    if (this.#hidden.has(database) || (this.#newest.get(name)?.database ?? 0) > database) return
    this.#announce(database, name, store)
  }

  /** Hides a database from the host thread, or shows it. `open` is undefined until it has a store. */
  setHidden(
    database: number,
    isHidden: boolean,
    open: { readonly name: string; readonly store: PageStore } | undefined,
  ): void {
    if (isHidden) {
      this.#hidden.add(database)
      if (open) this.#withdraw(database, open.name)
    } else if (this.#hidden.delete(database) && open)
      this.#announce(database, open.name, open.store)
  }

  /** Withdraws the address of a database. Called before its pages are freed. */
  onClosing(database: number, name: string): void {
    if (name === DRAFT) return
    if (this.#isReplicaAttached) this.#report(addressOf(database, name, undefined))
    this.#hidden.delete(database)
    this.#withdraw(database, name)
  }

  /** Withdraws all addresses, without using the engine. */
  onEngineFailed(): void {
    for (const [name, { database }] of this.#newest) this.onClosing(database, name)
    this.#report({ kind: 'engineFailed' })
  }

  /**
   * Called after all databases were dropped. The host thread gets no new addresses until
   * `onPublished`.
   */
  beginReplay(): void {
    this.#isReplaying = true
  }

  /**
   * Tells the host thread that the databases have reached this log index. After a replay, it first
   * sends the addresses that were withheld.
   */
  onPublished(index: number): void {
    if (this.#isReplaying) {
      this.#isReplaying = false
      for (const [name, { database, store }] of this.#newest)
        this.#hostThread?.onStore(database, name, store)
    }
    this.#hostThread?.onPublished(index)
  }

  #announce(database: number, name: string, store: PageStore): void {
    this.#newest.set(name, { database, store })
    if (!this.#isReplaying) this.#hostThread?.onStore(database, name, store)
  }

  #withdraw(database: number, name: string): void {
    if (this.#newest.get(name)?.database !== database) return
    this.#newest.delete(name)
    this.#hostThread?.onStore(database, name, undefined)
  }
}

/** Attaches a reader of another thread to the shared memory. */
function attachReader(
  engine: Engine,
  { memory: versions }: VersionHistory,
  requestId: number,
): AddressReport {
  const { sharing } = engine
  if (sharing)
    return { kind: 'readerAttached', requestId, sharing, reader: engine.attachReader(), versions }
  const why = failure('UNAVAILABLE', 'the SQL worker is not using shared memory')
  return { kind: 'refused', requestId, failure: why }
}

/** Reports the stores of all databases to the host thread, and handles its commands. */
export function connectHostThread(
  port: Port<HostThreadReport, AddressCommand>,
  engine: Engine,
  versions: VersionHistory,
  publications: Publications,
  loadDatabase: (database: number) => void,
): StoreListener {
  // The readers of this engine. The host thread may still detach a reader of an earlier engine that
  // has failed, which has to be ignored.
  const readers = new Set<number>()
  const attach = (requestId: number): void => {
    const answer = attachReader(engine, versions, requestId)
    if (answer.kind === 'readerAttached') readers.add(answer.reader)
    port.post(answer)
  }
  port.onBatch((batch) => {
    for (const command of batch) {
      if (command.kind === 'attachReader') attach(command.requestId)
      else if (command.kind === 'loadDatabase') loadDatabase(command.database)
      else if (readers.delete(command.reader)) engine.detachReader(command.reader)
    }
  })
  return {
    onStore: (...store) => {
      publications.countAnnouncement()
      port.post(addressOf(...store))
    },
    onPublished: (index) => {
      // Once a drop is published, a synchronous read must be able to receive its report.
      port.flush?.()
      if (publications.publish(index)) port.post({ kind: 'published' })
    },
  }
}

function addressOf(database: number, name: string, store: StoreState): DatabaseAddress {
  return { kind: 'databaseAddress', database, name, store: store?.address }
}
