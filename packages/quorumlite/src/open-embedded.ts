// Adds the application's client and `db.local` to a node of this process.

import type { Client } from '@quorumlite/client'
import { connectEmbedded } from '@quorumlite/client/internal'
import { type Cluster, clusterOf } from '@quorumlite/cluster'
import {
  type LocalAccess,
  type LocalDatabases,
  type MonitoredNode,
  type NodeHealth,
  type NodeInfo,
  type ReadMetrics,
  resolveStopOptions,
  type StopOptions,
} from '@quorumlite/node'
import { createIdentity, type Dialer } from '@quorumlite/transport'
import { QuorumliteError, spareRefusal } from '@quorumlite/wire'
import { DatabaseHandles } from './database-handles.ts'
import type { FleetNode } from './fleet/prepare-fleet-node.ts'
import { createLocalDatabase } from './local/local-database.ts'
import { observeNodeMetrics } from './open-telemetry-metrics.ts'
import type { CloseResult, EmbeddedDatabase, OpenOptions, Quorumlite } from './open-types.ts'
import { InProcessTransport, knownAddresses } from './process/in-process-transport.ts'
import { type NodeProcess, startNodeProcess } from './process/node-process.ts'
import { secretOf } from './process/service.ts'

/** Implements `open` for one cluster. The options must have been checked. */
export async function openEmbedded(options: OpenOptions, fleet?: FleetNode): Promise<EmbeddedNode> {
  const starting = startNodeProcess(options, fleet)
  // The client's identity is created while the node's workers start. An error of that is thrown
  // below, where the node can be stopped.
  const identity = createIdentity()
  identity.catch(() => undefined)
  const started = await starting
  const { node } = started
  const connecting = new AbortController()
  let failure: Error | undefined
  // A failure of the node aborts connecting, and is thrown in place of the client's error, which
  // would only be a timeout.
  void node.failed.then((cause) => {
    failure = cause
    connecting.abort()
  })
  try {
    await started.whenReady(options.signal)
    const transport = new InProcessTransport(node, await identity)
    // libp2p is loaded now, so that loading it does not delay a request or a failover.
    if (node.info.members.length > 1) await transport.network()
    return await connectToNode(started, transport, options, connecting.signal)
  } catch (cause) {
    await started.abort()
    throw failure ?? cause
  }
}

const DEFAULT_DATABASE = 'main'

/** Adds a client to a running node. Closing the result also closes the node and the transport. */
export async function connectToNode(
  started: NodeProcess,
  transport: Dialer,
  options: OpenOptions,
  signal: AbortSignal,
): Promise<EmbeddedNode> {
  const { node } = started
  let stopObserving: (() => void) | undefined
  const release = (): Promise<void> => {
    stopObserving?.()
    return transport.close()
  }
  try {
    stopObserving = await observeNodeMetrics(node)
    const { database = DEFAULT_DATABASE, client: clientOptions = {} } = options
    const { info } = node
    const { databases, reader } = await openLocalDatabases(node, options)
    const connectOptions = {
      ...clientOptions,
      signal: clientOptions.signal ? AbortSignal.any([signal, clientOptions.signal]) : signal,
      addresses: knownAddresses(info),
      secret: secretOf(options),
      transport,
      database,
    }
    const embedded = { nodeId: info.nodeId, health: () => node.health(), reader }
    const client = await connectEmbedded(connectOptions, embedded)
    return new EmbeddedNode(started, client, databases, options, release)
  } catch (cause) {
    await release()
    throw cause
  }
}

/**
 * Opens the node's databases for `db.local`. If the node cannot share its memory, it works without
 * local reads, and each of them throws the reason.
 */
async function openLocalDatabases(
  node: MonitoredNode,
  { local }: OpenOptions,
): Promise<LocalAccess> {
  try {
    return await node.openLocalDatabases(local)
  } catch (cause) {
    if (!(cause instanceof QuorumliteError) || cause.code !== 'UNAVAILABLE') throw cause
    const refuse = (): never => {
      throw cause
    }
    return {
      databases: { connect: refuse, close: () => undefined },
      reader: { timelineId: undefined, query: () => undefined },
    }
  }
}

export class EmbeddedNode implements Quorumlite {
  readonly fleet: undefined = undefined
  readonly client: Client
  readonly cluster: Cluster
  readonly db: EmbeddedDatabase
  readonly http: Quorumlite['http']
  readonly #process: NodeProcess
  readonly #node: MonitoredNode
  readonly localDatabases: LocalDatabases
  readonly #options: OpenOptions
  readonly #databases = new DatabaseHandles((name) => this.#createDatabase(name))
  readonly #release: () => Promise<void>
  #closing: Promise<CloseResult> | undefined

  constructor(
    started: NodeProcess,
    client: Client,
    localDatabases: LocalDatabases,
    options: OpenOptions,
    release: () => Promise<void>,
  ) {
    const { node, httpUrl: url } = started
    this.#process = started
    this.http = url === undefined ? undefined : { url }
    this.#node = node
    this.localDatabases = localDatabases
    this.#options = options
    this.#release = release
    this.client = client
    this.cluster = clusterOf(client)
    this.db = this.database(options.database ?? DEFAULT_DATABASE)
    // Local reads end when the node fails, because its copy gets no more commits, and would
    // silently become stale.
    void node.failed.then(() => localDatabases.close())
  }

  get node(): NodeInfo {
    return this.#node.info
  }

  get failed(): Promise<Error> {
    return this.#node.failed
  }

  get metrics(): ReadMetrics {
    return this.#node.metrics
  }

  health(): NodeHealth {
    return this.#node.health()
  }

  database(name: string): EmbeddedDatabase {
    return this.#databases.get(name)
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
      this.localDatabases.close()
      await this.#release()
    }
    this.#closing ??= this.#process.stop(resolveStopOptions(options), {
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
    if (this.health().role === 'spare') throw spareRefusal(this.node.nodeId)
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
