// Starts a node, with the client and the services that run beside it.

import { join as joinPath } from 'node:path'
import type { Client } from '@quorumlite/client'
import { connectEmbedded } from '@quorumlite/client/internal'
import { type Cluster, clusterOf } from '@quorumlite/cluster'
import type { GatewayServer } from '@quorumlite/http'
import {
  type LocalAccess,
  type LocalDatabases,
  type MonitoredNode,
  type NodeHealth,
  type NodeInfo,
  openNode,
  type ReadMetrics,
  SECRET_FILE,
  resolveStopOptions,
  type StopOptions,
} from '@quorumlite/node'
import { createIdentity, type Dialer } from '@quorumlite/transport'
import { QuorumliteError, spareRefusal } from '@quorumlite/wire'
import type { NodeArchiver } from './archive/start-node-archiver.ts'
import { DatabaseHandles } from './database-handles.ts'
import { createLocalDatabase } from './local/local-database.ts'
import { InProcessTransport } from './in-process-transport.ts'
import { knownAddresses } from './known-addresses.ts'
import { observeNodeMetrics } from './open-telemetry-metrics.ts'
import type { CloseResult, EmbeddedDatabase, OpenOptions, Quorumlite } from './open-types.ts'

/**
 * Implements `open` for one cluster. The options must have been checked.
 *
 * @param gatewayArchive the archive that the gateway reads, which in a fleet is that of all clusters
 */
export async function openEmbedded(
  options: OpenOptions,
  gatewayArchive: OpenOptions['archive'] = options.archive,
): Promise<EmbeddedNode> {
  const { database: _database, client: _client, local: _local, fleet: _fleet, ...rest } = options
  const { http, archive, ...nodeOptions } = rest
  // The code of the archive and of the gateway is loaded only if their option is given.
  const nodeArchive =
    archive &&
    (await import('./archive/prepare-node-archive.ts')).prepareNodeArchive(archive, options)
  const gateway =
    http &&
    (await (
      await import('./gateway/node-gateway.ts')
    ).serveNodeGateway(http, { ...options, archive: gatewayArchive }))
  const opening = openNode(nodeOptions, nodeArchive?.beforeFounding)
  // The client's identity is created while the node's workers start. An error of that is thrown
  // below, where the node can be stopped.
  const identity = createIdentity()
  identity.catch(() => undefined)
  const node = await opening.catch(async (cause: unknown) => {
    await gateway?.server.close()
    throw cause
  })
  await gateway?.attach(node)
  const archiver = nodeArchive?.startArchiver(node)
  const connecting = new AbortController()
  let failure: Error | undefined
  // A failure of the node aborts connecting, and is thrown in place of the client's error, which
  // would only be a timeout.
  void node.failed.then((cause) => {
    failure = cause
    connecting.abort()
  })
  try {
    await node.whenReady(options.signal)
    const transport = new InProcessTransport(node, await identity)
    // libp2p is loaded now, so that loading it does not delay a request or a failover.
    if (node.info.members.length > 1) await transport.network()
    return await connectToNode(node, transport, options, connecting.signal, {
      http: gateway?.server,
      archiver,
    })
  } catch (cause) {
    await gateway?.server.close()
    await archiver?.abort()
    await node.stop()
    throw failure ?? cause
  }
}

const DEFAULT_DATABASE = 'main'

/** What runs beside a node, and stops before it. */
interface NodeServices {
  readonly http?: GatewayServer | undefined
  readonly archiver?: NodeArchiver | undefined
}

/**
 * Adds a client to a running node. Closing the result closes the node, the client, the transport
 * and the services.
 */
export async function connectToNode(
  node: MonitoredNode,
  transport: Dialer,
  options: OpenOptions,
  signal: AbortSignal,
  services: NodeServices = {},
): Promise<EmbeddedNode> {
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
      secret: options.secret ?? { file: joinPath(options.dataDir, SECRET_FILE) },
      transport,
      database,
    }
    const embedded = { nodeId: info.nodeId, health: () => node.health(), reader }
    const client = await connectEmbedded(connectOptions, embedded)
    return new EmbeddedNode(node, client, databases, options, release, services)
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
  readonly http: GatewayServer | undefined
  readonly #archiver: NodeArchiver | undefined
  readonly #node: MonitoredNode
  readonly localDatabases: LocalDatabases
  readonly #options: OpenOptions
  readonly #databases = new DatabaseHandles((name) => this.#createDatabase(name))
  readonly #release: () => Promise<void>
  #closing: Promise<CloseResult> | undefined

  constructor(
    node: MonitoredNode,
    client: Client,
    localDatabases: LocalDatabases,
    options: OpenOptions,
    release: () => Promise<void>,
    { http, archiver }: NodeServices,
  ) {
    this.#archiver = archiver
    this.http = http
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

  async close(options?: StopOptions): Promise<CloseResult> {
    this.#closing ??= this.#close(resolveStopOptions(options))
    return this.#closing
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  // A process of a fleet has its own client and handles, and needs these three for them.

  assertLocalReads(): void {
    if (this.health().role === 'spare') throw spareRefusal(this.node.nodeId)
  }

  announceStop(): void {
    this.#node.announceStop()
  }

  get inner(): MonitoredNode {
    return this.#node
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

  async #close(options: Required<StopOptions>): Promise<CloseResult> {
    this.#node.announceStop()
    const { drainMs } = options
    await Promise.all([this.client.close({ drainMs }), this.http?.close({ drainMs })])
    // The archiver is closed after the client, so that it uploads the last writes of this process.
    const archiveError = await this.#archiver?.close(drainMs, this.client.position)
    this.localDatabases.close()
    await this.#release()
    await this.#node.stop(options)
    return archiveError ? { archiveError } : {}
  }
}
