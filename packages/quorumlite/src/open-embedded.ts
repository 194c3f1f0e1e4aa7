// Adds the application's client and `db.local` to the node of this machine.

import type { Client, ClientOptions } from '@quorumlite/client'
import { connectEmbedded } from '@quorumlite/client/internal'
import { type Cluster, clusterOf } from '@quorumlite/cluster'
import {
  createMetricsReader,
  type LocalDatabases,
  type NodeHealth,
  type NodeInfo,
  type ReadMetrics,
  resolveStopOptions,
  type StopOptions,
} from '@quorumlite/node'
import { createIdentity, type Dialer, formatAddress } from '@quorumlite/transport'
import { QuorumliteError, spareRefusal } from '@quorumlite/wire'
import { DatabaseHandles } from './database-handles.ts'
import type { FleetNode } from './fleet/index.ts'
import { createLocalDatabase } from './local/local-database.ts'
import { STALENESS_MS, tooStale } from './local/local-errors.ts'
import type { CloseResult, EmbeddedDatabase, OpenOptions, Quorumlite } from './open-types.ts'
import { createPageCache, defaultPageCacheBytes } from './page-cache.ts'
import { InProcessTransport, knownAddresses } from './services/in-process-transport.ts'
import { SharedNode } from './process/shared-node.ts'
import { secretOf } from './options/secret-option.ts'

/** Implements `open` for one cluster. The options must have been checked, and have absolute paths. */
export async function openEmbedded(
  options: OpenOptions,
  fleet?: FleetNode,
): Promise<QuorumliteHandle> {
  const starting = SharedNode.open(options, fleet)
  // The client's identity is created while the node's workers start. An error of that is thrown
  // below, where the node can be stopped.
  const identity = createIdentity()
  identity.catch(() => undefined)
  const node = await starting
  const connecting = new AbortController()
  let failure: Error | undefined
  // A failure of the node aborts connecting, and is thrown in place of the client's error, which
  // would only be a timeout.
  void node.failed.then((cause) => {
    failure = cause
    connecting.abort()
  })
  try {
    const transport = new InProcessTransport(node, await identity)
    // libp2p is loaded now, so that loading it does not delay a request or a failover.
    if (node.info.members.length > 1) await transport.network()
    return await connectToNode(node, transport, options, connecting.signal)
  } catch (cause) {
    await node.abort()
    throw failure ?? cause
  }
}

const DEFAULT_DATABASE = 'main'

/** Adds the page cache, which `open` enables by default. */
export function withPageCache(options: ClientOptions = {}): ClientOptions {
  const { pageCacheBytes = defaultPageCacheBytes() } = options
  return { ...options, pageCacheBytes, createPageCache, purgeListeners: new Set() }
}

/** Adds a client to a running node. Closing the result also closes the node and the transport. */
export async function connectToNode(
  node: SharedNode,
  transport: Dialer,
  options: OpenOptions,
  signal: AbortSignal,
): Promise<QuorumliteHandle> {
  const { database = DEFAULT_DATABASE, client: clientOptions = {} } = options
  const connectOptions = {
    ...withPageCache(clientOptions),
    signal: clientOptions.signal ? AbortSignal.any([signal, clientOptions.signal]) : signal,
    addresses: knownAddresses(node.info),
    secret: secretOf(options),
    transport,
    database,
  }
  // A guest gets its reader when it takes the node over.
  const embedded = {
    get nodeId() {
      return node.info.nodeId
    },
    get reader() {
      return node.local.reader
    },
    health: () => node.health(),
  }
  try {
    return new QuorumliteHandle(
      node,
      await connectEmbedded(connectOptions, embedded),
      transport,
      options,
    )
  } catch (cause) {
    await transport.close()
    throw cause
  }
}

/** The object that `open` returns: the application's client and `db.local`, attached to a node. */
export class QuorumliteHandle implements Quorumlite {
  readonly fleet: undefined = undefined
  readonly client: Client
  readonly cluster: Cluster
  readonly db: EmbeddedDatabase
  readonly localDatabases: LocalDatabases = {
    connect: (database) => this.#node.local.databases.connect(database),
    touch: (database, owner) => this.#node.local.databases.touch?.(database, owner),
    idOf: (database) => this.#node.local.databases.idOf?.(database),
    countFailure: (...failed) => this.#node.local.databases.countFailure?.(...failed),
    close: () => this.#node.local.databases.close(),
  }
  readonly #node: SharedNode
  readonly #transport: Dialer
  readonly #options: OpenOptions
  readonly #databases = new DatabaseHandles((name) => this.#createDatabase(name))
  #closing: Promise<CloseResult> | undefined

  constructor(node: SharedNode, client: Client, transport: Dialer, options: OpenOptions) {
    this.#node = node
    this.#transport = transport
    this.#options = options
    this.client = client
    this.cluster = clusterOf(client)
    this.db = this.database(options.database ?? DEFAULT_DATABASE)
  }

  get node(): NodeInfo {
    const { trustsClocks: _internal, ...info } = this.#node.info
    return { ...info, addresses: info.addresses.map(formatAddress) }
  }

  get http(): Quorumlite['http'] {
    const { httpUrl: url } = this.#node
    return url === undefined ? undefined : { url }
  }

  get failed(): Promise<Error> {
    return this.#node.failed
  }

  get metrics(): ReadMetrics {
    const collectMetrics = () => this.client.metrics(this.node.nodeId)
    return (
      this.#node.process?.node.metrics ??
      createMetricsReader({ collectMetrics }, this.#node.monitor)
    )
  }

  health(): NodeHealth {
    return this.#node.health()
  }

  database(name: string, surplus?: unknown): EmbeddedDatabase {
    return this.#databases.get(name, surplus)
  }

  close(options?: StopOptions): Promise<CloseResult> {
    return this.closeWith(undefined, options)
  }

  /** As `close`. `outer` is a client that uses the one of this node, and is closed before it. */
  async closeWith(outer: Client | undefined, options?: StopOptions): Promise<CloseResult> {
    const { client } = this
    const close: Client['close'] = async (drain) => {
      await outer?.close(drain)
      await client.close(drain)
      await this.#transport.close()
    }
    this.#closing ??= this.#node.stop(resolveStopOptions(options), {
      close,
      get position() {
        return client.position
      },
    })
    return this.#closing
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  assertLocalReads(): void {
    // A guest's connections may belong to an owner in this thread, which keeps them open.
    if (this.#node.isClosed) throw new QuorumliteError('CLOSED', 'the node was closed')
    if (this.health().role === 'spare') throw spareRefusal(this.node.nodeId)
    const maxStalenessMs = this.#options.local?.maxStalenessMs ?? STALENESS_MS
    if (this.#node.local.reader.isOlderThan?.(maxStalenessMs)) throw tooStale(maxStalenessMs)
  }

  #createDatabase(name: string): EmbeddedDatabase {
    const { client } = this
    const remote = client.database(name)
    const local = createLocalDatabase({
      name,
      databases: this.localDatabases,
      integers: this.#options.client?.integers,
      assertReadable: () => this.assertLocalReads(),
      waitFor: async (position = client.position, options = {}) => {
        if (!position) return
        const readFrom = this.node.nodeId
        const requirement = { consistency: 'session', position, readFrom } as const
        await remote.query('select 1', [], { ...options, ...requirement })
      },
    })
    return Object.assign(remote, { local })
  }
}
