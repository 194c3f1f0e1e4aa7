// Local reads of the host thread, without a node.
import { MessageChannel } from 'node:worker_threads'
import {
  createEngine,
  createMemory,
  type Connection,
  type Engine,
  type PageStore,
} from '@quorumlite/sqlite'
import { systemClock } from '@quorumlite/runtime'
import {
  type AddressCommand,
  type HostThreadReport,
  Publications,
  VersionHistory,
} from '@quorumlite/sql'
// Internal to their packages: users call open() or openNode().
import { InlineDatabases } from '../../../../packages/core/node/src/host/inline-databases.ts'
import { openSharedMemoryDatabases } from '../../../../packages/core/node/src/host/local-databases.ts'
import type { LocalDatabases } from '../../../../packages/core/node/src/api/node.ts'
import {
  connectHostThread,
  type StoreListener,
} from '../../../../packages/core/sql/src/databases/page-addresses.ts'
import { createThreadPort } from '../../../../packages/core/runtime/src/thread-port.ts'

/** The pages of one database, which the SQL worker of a node has. Here they are in the same thread. */
export class Pages {
  readonly engine: Engine
  readonly listener: StoreListener
  store: PageStore
  writer: Connection

  constructor(engine: Engine, listener: StoreListener) {
    this.engine = engine
    this.listener = listener
    this.store = this.#create()
    this.writer = this.#openWriter()
    this.commit('CREATE TABLE t (id INTEGER PRIMARY KEY, v)')
    this.listener.onStore(1, 'main', this.store)
  }

  commit(sql: string): void {
    this.writer.exec(sql)
    this.store.publish(this.store.speculativeCount)
  }

  fill(rows: number): void {
    this.commit(
      `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${rows})
       INSERT INTO t SELECT i, 'value ' || i FROM n`,
    )
  }

  /** A store that a checkpoint has pinned stays readable after its database was dropped. */
  drop({ isPinned = false } = {}): void {
    this.listener.onStore(1, 'main', undefined)
    if (!isPinned) this.store[Symbol.dispose]()
  }

  /** Replaces the database, as a snapshot does. */
  replace({ isPinned = false } = {}): void {
    this.drop({ isPinned })
    this.store = this.#create()
    this.writer = this.#openWriter()
    this.commit("CREATE TABLE t (id, v, w); INSERT INTO t VALUES (1, 'new', 'column')")
    this.listener.onStore(1, 'main', this.store)
  }

  #create(): PageStore {
    const store = this.engine.createStore(`store ${++made}`)
    const restore = store.restore()
    restore.put(1, this.engine.blankPage1())
    restore.finish(1)
    return store
  }

  #openWriter(): Connection {
    return this.store.connect({ view: 'speculative', writable: true, profile: 'writer' })
  }
}

let made = 0

export interface LocalCopy {
  readonly pages: Pages
  readonly databases: LocalDatabases
  readonly close: () => void
}

/** Local reads of a node with threads: over shared memory and a port. */
export async function openThreaded(
  limits: Parameters<typeof openSharedMemoryDatabases>[1] = {},
): Promise<LocalCopy> {
  const engine = await createEngine({ memory: createMemory({ shared: true }) })
  const { port1, port2 } = new MessageChannel()
  const port = createThreadPort<HostThreadReport, AddressCommand>(port1, systemClock)
  const publications = new Publications()
  const pages = new Pages(
    engine,
    connectHostThread(port, engine, new VersionHistory(), publications, () => undefined),
  )
  const databases = await openSharedMemoryDatabases(port2, limits, publications)
  const close = (): void => {
    databases.close()
    port1.close()
    engine[Symbol.dispose]()
  }
  return { pages, databases, close }
}

/** Local reads of an inline node, which runs in the calling thread. */
export async function openInline(): Promise<LocalCopy> {
  const databases = new InlineDatabases(systemClock, Infinity, () => undefined)
  const pages = new Pages(await createEngine(), databases)
  return { pages, databases, close: () => pages.engine[Symbol.dispose]() }
}

/** Waits until posted messages have arrived. */
export const arrival = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 0))
