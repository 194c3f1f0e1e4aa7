import { checksumOf, decodeRoot } from '@quorumlite/pages'
import type { PageStore } from '@quorumlite/sqlite'
import { diverged } from '../execution/errors.ts'
import type { CloneOrigin } from '../protocol/page-messages.ts'
import type {
  AdoptDraftCommand,
  CopyDatabaseCommand,
  CreateDatabaseCommand,
  OpenDatabaseCommand,
  Started,
} from '../protocol/replication-messages.ts'
import { ConnectionPool } from '../reader/connection-pool.ts'
import { DatabaseWriter } from '../writer/database-writer.ts'
import type { WriterServices } from '../writer/writer-services.ts'
import type { Databases } from './databases.ts'

const EMPTY_ROOT = new Uint8Array(32)

/** Creates databases: empty ones, copies, and those of a checkpoint. */
export class DatabaseFactory {
  readonly #databases: Databases
  readonly #services: WriterServices
  /**
   * Makes store names unique. A pinned store can outlive its database, so the database id alone is
   * not enough.
   */
  #storeCount = 0

  constructor(databases: Databases, services: WriterServices) {
    this.#databases = databases
    this.#services = services
  }

  /** Returns page 1 and the checksum of an empty database. */
  describeBlank(): Pick<Started, 'blankPage1' | 'blankChecksum'> {
    const { engine } = this.#services
    const blankPage1 = engine.blankPage1()
    using store = engine.createStore('blank')
    const restore = store.restore()
    restore.put(1, blankPage1)
    restore.finish(1)
    return { blankPage1, blankChecksum: store.checksum }
  }

  create({ database, name, page1 }: CreateDatabaseCommand): void {
    const { memory } = this.#services
    const store = this.#createStore(database)
    const writer = store.restore()
    memory.retry(() => writer.put(1, page1))
    writer.finish(1)
    // A store counts dirty pages only once it has a root, so a new one gets an empty root.
    memory.retry(() => store.addRoot(0, EMPTY_ROOT))
    this.#add(database, name, store)
  }

  open({ database, name, root, pageCount, checksum }: OpenDatabaseCommand): void {
    verifyChecksum(database, checksumOf(decodeRoot(root)), checksum)
    const store = this.#createStore(database)
    this.#services.memory.retry(() => store.openRoot(root, pageCount, checksum))
    this.#add(database, name, store)
  }

  /** Copies the committed version of `source`. */
  copy({ database, name, source, checksum }: CopyDatabaseCommand): void {
    const { store } = this.#databases.get(source)
    verifyChecksum(source, store.checksum, checksum)
    const copy = this.#services.memory.retry(() => store.clone(this.#newStoreName(database)))
    const origin = {
      database: source,
      version: store.committedVersion,
      cloneVersion: copy.committedVersion,
    }
    this.#add(database, name, copy, origin)
  }

  adopt({ database, draft, checksum }: AdoptDraftCommand): void {
    const source = this.#databases.get(draft).store
    verifyChecksum(database, source.checksum, checksum)
    const { store, writer } = this.#databases.beginChange(database)
    writer.cacheUpdates.beforeAdopt(draft, source)
    this.#services.memory.retry(() => store.adopt(source))
  }

  #add(id: number, name: string, store: PageStore, origin?: CloneOrigin): void {
    const writer = new DatabaseWriter(this.#services, { id, name }, store)
    const readers = new ConnectionPool(store, this.#services.limits)
    const disconnectIfIdle = (): boolean =>
      readers.isIdle && writer.disconnect() && readers.disconnectIfIdle()
    this.#databases.add(id, { name, store, writer, readers, origin, disconnectIfIdle })
  }

  #createStore(database: number): PageStore {
    const { memory, engine } = this.#services
    return memory.retry(() => engine.createStore(this.#newStoreName(database)))
  }

  /**
   * A store name begins with the database id, from which `StatementCounter` finds the database.
   */
  #newStoreName(database: number): string {
    return `${database}.${++this.#storeCount}`
  }
}

function verifyChecksum(database: number, found: string, expected: string): void {
  if (found !== expected) throw diverged(database, `found checksum ${found}, expected ${expected}`)
}
