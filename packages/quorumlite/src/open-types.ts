// The options and the result of `open`.

import type { Client, ClientOptions, Database } from '@quorumlite/client'
import type { Cluster } from '@quorumlite/cluster'
import type { Fleet } from '@quorumlite/fleet'
import type {
  LocalDatabasesOptions,
  NodeHealth,
  NodeInfo,
  NodeOptions,
  ReadMetrics,
  StopOptions,
} from '@quorumlite/node'
import type { QuorumliteError } from '@quorumlite/wire'
import type { ArchiveOptions } from './options/archive-options.ts'
import type { LocalDatabase } from './local/local-database.ts'
import type { FleetOptions } from './options/fleet-options.ts'
import type { HttpOptions } from './options/http-options.ts'

export interface OpenOptions extends NodeOptions {
  /**
   * The name of the default database, exposed as `db`. Default: `main`, which exists in every
   * cluster.
   */
  readonly database?: string
  /**
   * If true, this process never runs the node. Instead, it waits for another process on this
   * machine to run the node, and connects to it. Use this for short-lived scripts that run
   * alongside your service, which could otherwise take over the node during a restart only to stop
   * it again. Default: false.
   */
  readonly guest?: boolean
  /** Client defaults, such as the timeout and how integers are returned. */
  readonly client?: ClientOptions
  /** Options for synchronous reads through `db.local`. */
  readonly local?: LocalDatabasesOptions
  /**
   * Runs the HTTP gateway in a dedicated thread. It serves the libSQL and rqlite protocols and the
   * web console to clients that have a token. See docs/guides/http.md. By default, the gateway is
   * disabled and its code is not loaded.
   *
   * @example
   * await open({ dataDir, peers, secret, http: { listen: '127.0.0.1:4180' } })
   * @example
   * const tls = { cert: { file: 'cert.pem' }, key: { file: 'key.pem' } }
   * await open({ dataDir, peers, secret, http: { listen: ':4180', tls } })
   */
  readonly http?: HttpOptions | undefined
  /**
   * Enables continuous backup of all databases, with point-in-time recovery to any second. See
   * docs/guides/archive.md. Use the same settings on all nodes. The leader writes the archive from
   * a background thread.
   *
   * If the backup storage fails, a running node reports the problem in its log and status, and
   * continues to serve requests. Empty nodes and a single-node cluster wait for the archive on
   * startup (see `ifUnavailable`), and do not start if it has newer data (see `ifExists`). By default,
   * archiving is disabled and its code is not loaded.
   *
   * @example
   * await open({
   *   dataDir,
   *   peers,
   *   secret,
   *   archive: { url: 's3://backups/shop', keepMs: 30 * 86_400_000, ifExists: 'restore' },
   * })
   */
  readonly archive?: ArchiveOptions | undefined
  /**
   * Makes this cluster part of a fleet, which shards databases across multiple clusters. `db`,
   * `client` and `database` can then access the databases in any of those clusters. See
   * docs/guides/fleet.md. By default, the cluster is standalone and the fleet code is not loaded.
   *
   * @example
   * const peers = [0, 1, 2, 3, 4, 5].map((i) => `db-${i}:4100`)
   * const { fleet } = await open({ dataDir, secret, fleet: { peers } })
   */
  readonly fleet?: FleetOptions | undefined
}

/** A database in the cluster, with access to this node's local copy. */
export type EmbeddedDatabase = Database & { readonly local: LocalDatabase }

export interface CloseResult {
  /**
   * An ARCHIVE_INCOMPLETE error, which is set only if the node uses the `archive` option. It means
   * that acknowledged writes are missing from the archive, that the archive could not be checked,
   * or that another cluster was restored without those writes. The message specifies which. The
   * writes are still stored on the nodes.
   */
  readonly archiveError?: QuorumliteError
}

/** A node embedded in this process, together with a client for its cluster. */
export interface Quorumlite extends AsyncDisposable {
  /**
   * The default database. Writes are sent to the leader. Reads are linearizable by default.
   * `db.local` reads this node's copy synchronously.
   */
  readonly db: EmbeddedDatabase
  /** The client underlying {@link db}. Use it to create, copy and import databases. */
  readonly client: Client
  /**
   * If the `fleet` option is set, this is the same object as {@link client}, with the fleet methods
   * available.
   */
  readonly fleet: Fleet | undefined
  /** Manages the cluster's membership, roles and leadership, and reports its status. */
  readonly cluster: Cluster
  readonly node: NodeInfo
  /**
   * The HTTP gateway, if the `http` option is set. Its `url` has the form `http://127.0.0.1:4180`.
   */
  readonly http: { readonly url: string } | undefined
  /** Resolves with the error if this node fails. The client then uses the other nodes. */
  readonly failed: Promise<Error>
  /**
   * Reports whether this node is live, ready and the leader, and what it is waiting for, if
   * anything. No request is sent.
   *
   * @example
   * const { ready, reason } = ql.health()
   * if (!ready) console.warn(reason)
   */
  health(): NodeHealth
  /**
   * Reads this node's metrics. `metrics()` returns an object, and `metrics('prometheus')` returns
   * the Prometheus text format.
   */
  readonly metrics: ReadMetrics
  /**
   * Returns a handle for the named database. No request is sent, so this does not check that the
   * database exists. The same name always returns the same handle. An unused handle consumes no
   * memory, unless it has changed a PRAGMA setting or has an open `local` connection.
   *
   * @throws QuorumliteError INVALID_ARGUMENT
   * @example
   * const rows = await ql.database('tenant-17').query('select * from account')
   */
  database(name: string): EmbeddedDatabase
  /**
   * Shuts down gracefully, without failing any requests. Waits for this process's pending requests,
   * hands the node's voting role to a remaining member, transfers leadership, and waits for other
   * clients' requests. Each step is limited to `drainMs`. If the node is running in another
   * process, only this client is closed. Subsequent calls to {@link close} return the first call's
   * result.
   *
   * If the `archive` option is set, this also waits up to `archive.closeTimeoutMs` for all writes to
   * be archived. If any are still missing, this is reported in the result, and either logged or
   * emitted as a process warning.
   *
   * @throws QuorumliteError INVALID_ARGUMENT; if `leave` is set and the node may still be a member,
   * an error after the node has stopped; STORAGE_LOST, after everything is closed, if the data
   * directory was deleted, moved or replaced while it was open
   * @example
   * process.once('SIGTERM', () => void ql.close())
   * @example
   * const { archiveError } = await ql.close()
   * if (archiveError) process.exitCode = 1
   */
  close(options?: StopOptions): Promise<CloseResult>
}
