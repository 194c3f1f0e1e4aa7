import { attachStores, type Connection } from '@quorumlite/sqlite'
import type { Attached } from '../protocol/messages.ts'
import type { ConnectionSource } from './connection-pool.ts'
import type { ReadableStore } from './snapshot-registry.ts'

/**
 * Gives one read a connection to several databases. The connection is opened for the read and
 * closed after it, so no other request can reach what it has attached.
 *
 * The SQL worker publishes commits in the order of the log, whatever their database. So the
 * versions that all stores have at any one moment are those of one log position, and `attachStores`
 * pins such a set.
 */
export class AttachingPool implements ConnectionSource {
  readonly stores: readonly ReadableStore[]
  readonly #main: ConnectionSource
  readonly #attached: readonly Attached<ReadableStore>[]

  /** The connection comes from `main`, so the read counts against that pool's limit. */
  constructor(main: ConnectionSource, attached: readonly Attached<ReadableStore>[]) {
    this.stores = [...main.stores, ...attached.map(({ store }) => store)]
    this.#main = main
    this.#attached = attached
  }

  acquire(): Connection {
    const connection = this.#main.acquire({ fresh: true })
    try {
      attachStores(connection, this.#attached)
      return connection
    } catch (error) {
      this.discard(connection)
      throw error
    }
  }

  release(connection: Connection): void {
    this.discard(connection)
  }

  discard(connection: Connection): void {
    this.#main.discard(connection)
  }
}
