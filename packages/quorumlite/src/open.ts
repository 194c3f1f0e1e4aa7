import { join as joinPath } from 'node:path'
import type { Client, ClientOptions, Database } from '@quorumlite/client'
import { CLIENT_RULES, connectEmbedded } from '@quorumlite/client/internal'
import { type Cluster, clusterOf } from '@quorumlite/cluster'
import type { GatewayServer } from '@quorumlite/http'
import {
  type LocalAccess,
  type LocalDatabases,
  type LocalDatabasesOptions,
  type MonitoredNode,
  NODE_RULES,
  type NodeHealth,
  type NodeInfo,
  type NodeOptions,
  openNode,
  type ReadMetrics,
  SECRET_FILE,
  resolveStopOptions,
  type StopOptions,
} from '@quorumlite/node'
import { createIdentity, type Dialer } from '@quorumlite/transport'
import {
  QuorumliteError,
  spareRefusal,
  checkOptions,
  type OptionRules,
  rule,
  DATABASE_NAME_RULE,
} from '@quorumlite/wire'
import type { ArchiveOptions } from './archive/archive-options.ts'
import type { NodeArchiver } from './archive/start-node-archiver.ts'
import { createLocalDatabase, type LocalDatabase } from './local/local-database.ts'
import { InProcessTransport } from './in-process-transport.ts'
import type { HttpOptions } from './gateway/node-gateway.ts'
import { observeNodeMetrics } from './open-telemetry-metrics.ts'

export interface OpenOptions extends NodeOptions {
  /** The default database, `db`. Default: `main`, which exists in every cluster. */
  readonly database?: string
  /** Defaults of the client: time limit, integers and others. */
  readonly client?: ClientOptions
  /** Options of synchronous reads: `db.local`. */
  readonly local?: LocalDatabasesOptions
  /**
   * Serves the protocols of libSQL and rqlite, and the console, to clients with a token: see
   * docs/guides/http.md. The gateway runs in a thread of its own. Default: no gateway, and its code is not
   * loaded.
   *
   * @example
   * await open({ dataDir, peers, secret, http: { listen: '127.0.0.1:4180' } })
   * @example
   * const tls = { cert: { file: 'cert.pem' }, key: { file: 'key.pem' } }
   * await open({ dataDir, peers, secret, http: { listen: ':4180', tls } })
   */
  readonly http?: HttpOptions | undefined
  /**
   * A continuous archive of all databases, from which any second can be restored: see
   * docs/guides/archive.md. Give all nodes the same settings; a thread of the leader writes the archive. A
   * store that cannot be used is reported in the log and the status, and does not keep the node
   * from serving. Nodes with empty directories do not found a new cluster if the archive has an
   * earlier one: see `ifExists`. Default: no archive, and its code is not loaded.
   *
   * @example
   * await open({
   *   dataDir,
   *   peers,
   *   secret,
   *   archive: { url: 's3://backups/shop', keep: '30d', ifExists: 'restore' },
   * })
   */
  readonly archive?: ArchiveOptions | undefined
}

export const OPEN_RULES: OptionRules<OpenOptions> = {
  ...NODE_RULES,
  database: DATABASE_NAME_RULE,
  client: rule.object(CLIENT_RULES),
  local: rule.object<LocalDatabasesOptions>({ timeLimitMs: rule.number(1) }),
  // The fields of `http` are validated later, by the rules in @quorumlite/http.
  http: { ...rule.anyObject, isRequired: false },
  archive: { ...rule.anyObject, isRequired: false, isSecret: true },
}

/** A database of the cluster, and this node's copy of it. */
export type EmbeddedDatabase = Database & { readonly local: LocalDatabase }

export interface CloseResult {
  /**
   * Set, with the code ARCHIVE_INCOMPLETE, if the node has the option `archive` and the archive
   * lacks acknowledged writes or could not be checked. The message says which. The nodes still have
   * those writes.
   */
  readonly archiveError?: QuorumliteError
}

/** A node in this process, with a client of its cluster. */
export interface Quorumlite extends AsyncDisposable {
  /**
   * The default database. Writes are sent to the leader. Reads are linearizable by default.
   * `db.local` reads this node's copy synchronously.
   */
  readonly db: EmbeddedDatabase
  /** The client behind {@link db}: it creates, copies and imports databases. */
  readonly client: Client
  /** Members, roles, leadership and status. */
  readonly cluster: Cluster
  readonly node: NodeInfo
  /** The HTTP gateway, if the option `http` is given. Its `url` is like `http://127.0.0.1:4180`. */
  readonly http: { readonly url: string } | undefined
  /** Resolves with the error if this node fails. The client then uses the other nodes. */
  readonly failed: Promise<Error>
  /**
   * Reports whether this node is live, ready and the leader, or what it waits for. It sends no
   * request.
   *
   * @example
   * const { ready, reason } = ql.health()
   * if (!ready) console.warn(reason)
   */
  health(): NodeHealth
  /** What this node has measured: `metrics()` as an object, `metrics('prometheus')` as text. */
  readonly metrics: ReadMetrics
  /**
   * Returns a handle for the database with this name. It sends no request, so it does not check
   * that the database exists.
   *
   * @throws QuorumliteError INVALID_NAME
   * @example
   * const rows = await ql.database('tenant-17').query('select * from account')
   */
  database(name: string): EmbeddedDatabase
  /**
   * Stops without failing a call. Waits for the pending calls of this process, transfers the
   * leadership, and waits for those of other clients; each for at most `drainMs`. Later calls of
   * {@link close} share the first one.
   *
   * With the option `archive`, it also waits until the archive has all writes, for at most its
   * `closeTimeout`. What is missing then is in the result, and in the log or a warning of the
   * process.
   *
   * @throws QuorumliteError INVALID_ARGUMENT; with `leave`, after the node has stopped, if it may
   * still be a member
   * @example
   * process.once('SIGTERM', () => void ql.close())
   * @example
   * const { archiveError } = await ql.close()
   * if (archiveError) process.exitCode = 1
   */
  close(options?: StopOptions): Promise<CloseResult>
}

/**
 * Starts a node in this process. Give every machine the same `peers` and `secret`, at every start;
 * or `bootstrap`, for a cluster of one node. Resolves when there is a leader and this node has
 * caught up. Until then `onWaiting` reports what it waits for.
 *
 * @throws OptionError for an unknown option or a wrong value, before anything is created
 * @throws QuorumliteError NOT_A_MEMBER for an empty directory without `peers` or `bootstrap`;
 * INVALID_ARGUMENT, LISTEN_FAILED, STORAGE_LOCKED, STORAGE_DAMAGED, WRONG_PEER,
 * AUTHENTICATION_FAILED, UNAVAILABLE, ABORTED; the error of the node, if it fails before it is
 * ready; ARCHIVE_IN_USE, or the error of a restore, as the option `archive.ifExists` says
 * @example
 * const ql = await open({ dataDir: './data', bootstrap: true })
 * await ql.db.execute('create table if not exists job (id integer primary key, state text)')
 * await ql.db.execute('insert into job (state) values (?)', ['new'])
 * console.log(await ql.db.query('select * from job'))
 * await ql.close()
 */
export async function open(options: OpenOptions): Promise<Quorumlite> {
  checkOptions(options, rule.object(OPEN_RULES))
  const { database: _database, client: _client, local: _local, ...rest } = options
  const { http, archive, ...nodeOptions } = rest
  // The code of the archive and of the gateway is loaded only if their option is given.
  const nodeArchive =
    archive &&
    (await import('./archive/prepare-node-archive.ts')).prepareNodeArchive(archive, options)
  const gateway =
    http && (await (await import('./gateway/node-gateway.ts')).serveNodeGateway(http, options))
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
): Promise<Quorumlite> {
  let stopObserving: (() => void) | undefined
  const release = (): Promise<void> => {
    stopObserving?.()
    return transport.close()
  }
  try {
    stopObserving = await observeNodeMetrics(node)
    const { database = DEFAULT_DATABASE, client: clientOptions = {} } = options
    const { info } = node
    const others = info.members.filter(({ nodeId }) => nodeId !== info.nodeId)
    const { databases, reader } = await openLocalDatabases(node, options)
    const connectOptions = {
      ...clientOptions,
      signal: clientOptions.signal ? AbortSignal.any([signal, clientOptions.signal]) : signal,
      addresses: [...info.addresses, ...others.flatMap(({ addresses }) => addresses)],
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

class EmbeddedNode implements Quorumlite {
  readonly client: Client
  readonly cluster: Cluster
  readonly db: EmbeddedDatabase
  readonly http: GatewayServer | undefined
  readonly #archiver: NodeArchiver | undefined
  readonly #node: MonitoredNode
  readonly #localDatabases: LocalDatabases
  readonly #options: OpenOptions
  readonly #databases = new Map<string, EmbeddedDatabase>()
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
    this.#localDatabases = localDatabases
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
    let database = this.#databases.get(name)
    if (!database) {
      database = this.#createDatabase(name)
      this.#databases.set(name, database)
    }
    return database
  }

  async close(options?: StopOptions): Promise<CloseResult> {
    this.#closing ??= this.#close(resolveStopOptions(options))
    return this.#closing
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  #createDatabase(name: string): EmbeddedDatabase {
    const { client } = this
    const remote = client.database(name)
    const local = createLocalDatabase({
      name,
      databases: this.#localDatabases,
      integers: this.#options.client?.integers,
      assertReadable: () => {
        if (this.health().role === 'spare') throw spareRefusal(this.node.nodeId)
      },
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
    this.#localDatabases.close()
    await this.#release()
    await this.#node.stop(options)
    return archiveError ? { archiveError } : {}
  }
}
