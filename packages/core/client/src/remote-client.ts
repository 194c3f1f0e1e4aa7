import type { Dialer } from '@quorumlite/transport'
import {
  type AccessChange,
  type AccessList,
  checkDatabaseName,
  type ClientRequestBody,
  type ClientResponseBodies,
  DATABASE_PAGES_MAX,
  type DatabaseState,
  type FleetState,
  type Member,
  type NodeMetrics,
  type NodeStatus,
  identityOf,
  isSameTimeline,
  isServing,
  PAGE_BYTES,
  type LogPosition,
  QuorumliteError,
  type WriteOperation,
} from '@quorumlite/wire'
import {
  CLOSE,
  COPY_DATABASE,
  CREATE_DATABASE,
  DROP_DATABASE,
  EXPORT,
  IMPORT_DATABASE,
  NO_OPTIONS,
  OUTCOME,
  REPORT,
  SET_SIZE_LIMIT,
} from './api/calls.ts'
import { checkHandle } from './api/check-options.ts'
import type { Client, DatabaseInfo, ImportSource } from './api/client.ts'
import type { CommitNotice, CommitStream, CommitStreamOptions } from './api/commit-stream-types.ts'
import type { Database } from './api/database.ts'
import type {
  CopyDatabaseOptions,
  CreateDatabaseOptions,
  DropDatabaseOptions,
  ImportOptions,
  OperationOptions,
  SizeLimitOptions,
  CloseOptions,
} from './api/options.ts'
import type { PageStream, PageStreamOptions } from './api/page-stream-types.ts'
import type { WriteHandle, WriteOutcome } from './api/result.ts'
import type { ClusterTopology } from './connections/cluster-topology.ts'
import type { ConnectionPool } from './connections/connection-pool.ts'
import type { MemberRefresh } from './connections/member-refresh.ts'
import type { NodeConnection } from './connections/node-connection.ts'
import type { PositionTracker } from './connections/position-tracker.ts'
import { closedAsUnavailable } from './connections/target-errors.ts'
import { toWriteOutcome } from './encoding/decode-result.ts'
import { type FeedContext, openCommitStream, openPageStream } from './page-streams/open-streams.ts'
import { OpenCalls } from './open-calls.ts'
import { CLOSE_OUTCOMES_MS, CLOSE_SESSIONS_MS, IMPORT_TIMEOUT_MS } from './limits.ts'
import {
  type ClientContext,
  type DatabaseRouter,
  inBackground,
  routeWrite,
} from './client-context.ts'
import { RemoteDatabase } from './remote-database.ts'
import { Deadline } from './timing/deadline.ts'
import type { ExactlyOnceRequests } from './writes/exactly-once-requests.ts'
import type { OutcomeResolver } from './writes/outcome-resolver.ts'
import { toSendImport } from './writes/send-import.ts'
import type { WriteSessions } from './writes/write-sessions.ts'

export interface RemoteClientOptions extends ClientContext {
  readonly topology: ClusterTopology
  readonly pool: ConnectionPool
  readonly members: MemberRefresh
  readonly positions: PositionTracker
  readonly outcomes: OutcomeResolver
  readonly commits: ExactlyOnceRequests
  readonly sessions: readonly WriteSessions[]
  /** Ends when the client sends no more requests, which is after its open calls have ended. */
  readonly lifetime: Deadline
  /**
   * The transport if the client opened it and has to close it; undefined if the caller supplied it.
   */
  readonly ownTransport: Dialer | undefined
}

const CLIENTS = new WeakMap<ClientContext, RemoteClient>()

/**
 * Implements {@link Client}. It extends `RemoteDatabase`, because a client is also the handle of
 * its default database.
 */
export class RemoteClient extends RemoteDatabase implements Client {
  readonly #options: RemoteClientOptions
  readonly closeBegun: Deadline
  readonly #beforeClose = new Set<(drainMs: number) => Promise<void>>()
  #closing: Promise<void> | undefined
  #hasOtherDatabases = false

  /** `shared`: the client of which this one is a view. See `forwarding`. */
  constructor(database: string, options: RemoteClientOptions, shared?: RemoteClient) {
    super(database, options)
    this.#options = options
    this.closeBegun = shared?.closeBegun ?? new Deadline({ clock: options.clock })
    CLIENTS.set(options, shared ?? this)
  }

  /** Returns the client that a context belongs to. For a view, that is the client behind it. */
  static ownerOf(context: ClientContext): RemoteClient | undefined {
    return CLIENTS.get(context)
  }

  forwarding(forwardedFor: string): RemoteClient {
    return new RemoteClient(this.name, { ...this.#options, forwardedFor }, this)
  }

  /**
   * Returns the options for a client of several clusters, whose calls go where `routing` sends them. It has
   * the defaults of this client, and uses its connections for requests that name no database.
   */
  routedBy(routing: DatabaseRouter): RemoteClientOptions {
    const { clock } = this.context
    const operations = new Deadline({ clock })
    // The majority of one cluster must not end the calls to the others.
    const calls = new OpenCalls(operations, { calls: new Deadline({ clock, parent: operations }) })
    return { ...this.#options, routing, calls, embedded: undefined }
  }

  get position(): LogPosition | undefined {
    return this.#options.positions.latest
  }

  get members(): readonly Member[] {
    return this.#options.topology.members
  }

  get fleetState(): FleetState | undefined {
    return this.#options.topology.fleet
  }

  /** Adds the name of this cluster to the handles of writes, so that a fleet knows where to ask. */
  setClusterName(name: string): void {
    this.#options.topology.clusterName = name
  }

  get timelineId(): Uint8Array {
    return this.#options.topology.timelineId
  }

  get leaderId(): number | undefined {
    return this.#options.topology.leader?.nodeId
  }

  /** Whether `database()` has returned a handle of another database than the default one. */
  get hasOtherDatabases(): boolean {
    return this.#hasOtherDatabases
  }

  database(name: string, surplus?: unknown): Database {
    NO_OPTIONS.checkSurplus('database()', surplus)
    this.#hasOtherDatabases ||= name !== this.name
    return new RemoteDatabase(name, this.context)
  }

  async createDatabase(name: string, options: CreateDatabaseOptions = {}): Promise<void> {
    checkDatabaseName(name)
    CREATE_DATABASE.check('createDatabase()', options)
    const { ifNotExists = false } = options
    await this.#write({ kind: 'createDatabase', value: { name, ifNotExists } }, options)
  }

  async dropDatabase(name: string, options: DropDatabaseOptions = {}): Promise<void> {
    checkDatabaseName(name)
    DROP_DATABASE.check('dropDatabase()', options)
    const { ifExists = false } = options
    await this.#write({ kind: 'dropDatabase', value: { name, ifExists } }, options, name)
  }

  async copyDatabase(
    source: string,
    name: string,
    options: CopyDatabaseOptions = {},
  ): Promise<void> {
    checkDatabaseName(source)
    checkDatabaseName(name)
    COPY_DATABASE.check('copyDatabase()', options)
    const { ifNotExists = false } = options
    await this.#write({ kind: 'copyDatabase', value: { source, name, ifNotExists } }, options)
  }

  async setSizeLimit(bytes: number | null, options: SizeLimitOptions = {}): Promise<void> {
    SET_SIZE_LIMIT.check('setSizeLimit()', options)
    // In the request, the empty name means all databases. A caller who passes it explicitly has
    // made a mistake, so it is refused.
    const { database = '', ...call } = options
    if (database !== '' || 'database' in options) checkDatabaseName(database)
    const pagesMax = bytes === null ? 0 : toPages(bytes)
    await this.#write({ kind: 'setSizeLimit', value: { database, pagesMax } }, call, database)
  }

  async databases(options: OperationOptions = {}): Promise<readonly DatabaseInfo[]> {
    REPORT.check('databases()', options)
    using deadline = this.createDeadline(options)
    const body: ClientRequestBody = { kind: 'listDatabases', value: {} }
    const list = await this.#options.router.requestLeader(body, 'databases', deadline)
    this.context.reads.observe(list.position)
    return list.databases.map((database) => toDatabaseInfo(database, list))
  }

  /**
   * Resolves with the identity of a database and, if it is a copy, the identity of its original. An
   * identity survives moves and restores of the cluster, and differs for a recreated database.
   *
   * @throws QuorumliteError UNAVAILABLE if the database has just been dropped or moved
   */
  async lineageOf(name: string, options: OperationOptions): Promise<string[]> {
    using deadline = this.createDeadline(options)
    const owner = await this.context.routing?.clientOf(name, deadline)
    const { router, topology } = (owner instanceof RemoteClient ? owner : this).#options
    const body: ClientRequestBody = { kind: 'listDatabases', value: { copies: 'all', name } }
    const { databases } = await router.requestLeader(body, 'databases', deadline)
    const database = databases.find(isServing)
    if (!database)
      throw new QuorumliteError('UNAVAILABLE', `database '${name}' was dropped or has moved`)
    const lineage =
      database.family === database.id ? [database] : [database, { id: database.family }]
    return lineage.map((each) => identityOf(topology.clusterId, each))
  }

  /**
   * Lists the databases for a job that has to visit all of them. Unlike `databases`, the client of a
   * fleet first waits for the selected copies that are being made, and does not fail if only some
   * clusters are down. It adds those to `unreachable`, and does not ask them again.
   */
  listForJob({ signal }: JobListing): Promise<readonly DatabaseInfo[]> {
    return this.databases({ ...(signal && { signal }) })
  }

  async importDatabase(
    name: string,
    content: ImportSource,
    options: ImportOptions = {},
  ): Promise<void> {
    checkDatabaseName(name)
    IMPORT_DATABASE.check('importDatabase()', options)
    const { timeoutMs = IMPORT_TIMEOUT_MS } = options
    const send = toSendImport(name, content, options)
    using deadline = this.createDeadline({ ...options, timeoutMs })
    await routeWrite(this.context, name, deadline, (writes) => writes.run(send, deadline, name))
  }

  commits(options: CommitStreamOptions & { readonly pages: false }): CommitStream<CommitNotice>
  commits(options?: CommitStreamOptions & { readonly pages?: true }): CommitStream
  commits(options: CommitStreamOptions = {}): CommitStream<unknown> {
    return openCommitStream(this.#feedContext(), options)
  }

  pages(options: PageStreamOptions = {}): PageStream {
    return openPageStream(this.#feedContext(), options)
  }

  async outcomeOf(handle: WriteHandle, options: OperationOptions = {}): Promise<WriteOutcome> {
    checkHandle(handle)
    OUTCOME.check('outcomeOf()', options)
    using deadline = this.createDeadline(options)
    const { outcomes } = this.#options
    const { result, position } = await outcomes.outcomeOf(handle, deadline)
    return toWriteOutcome(result, position)
  }

  async status(nodeId: number, options: OperationOptions = {}): Promise<NodeStatus> {
    REPORT.check('status()', options)
    const { router } = this.#options
    return await this.#askNode(nodeId, options, (node, deadline) =>
      router.status(node, deadline, {}),
    )
  }

  async metrics(nodeId: number, options: OperationOptions = {}): Promise<NodeMetrics> {
    REPORT.check('metrics()', options)
    return await this.#askNode(nodeId, options, (node, deadline) => {
      // The status request updates the list of members. Monitoring tools ask each member for its
      // metrics, and have to learn of new members before the periodic refresh.
      this.#options.router.status(node, deadline).catch(() => undefined)
      return node.request({ kind: 'metrics', value: {} }, 'metrics', deadline)
    })
  }

  requestNode<Kind extends keyof ClientResponseBodies>(
    nodeId: number,
    body: ClientRequestBody,
    answer: Kind,
    options: OperationOptions = {},
  ): Promise<ClientResponseBodies[Kind]> {
    return this.#askNode(nodeId, options, (node, deadline) => node.request(body, answer, deadline))
  }

  async requestLeader<Kind extends keyof ClientResponseBodies>(
    body: ClientRequestBody,
    answer: Kind,
    options: OperationOptions,
  ): Promise<ClientResponseBodies[Kind]> {
    using deadline = this.createDeadline(options)
    return await this.#options.router.requestLeader(body, answer, deadline)
  }

  /** Sends a request that any node can answer, and that has one answer. */
  ask<Kind extends keyof ClientResponseBodies>(
    body: ClientRequestBody,
    answer: Kind,
    deadline: Deadline,
  ): Promise<ClientResponseBodies[Kind]> {
    const { reads } = inBackground(this.context)
    return reads.tryNodes(undefined, deadline, (node) => node.request(body, answer, deadline))
  }

  /** Executes a write exactly once, and resolves with its position. */
  async submit(operation: WriteOperation, deadline: Deadline): Promise<LogPosition> {
    return (await this.context.writes.write(operation, deadline)).position
  }

  async waitForLeader(options: OperationOptions = {}): Promise<number> {
    REPORT.check('waitForLeader()', options)
    const { router } = this.#options
    using deadline = this.createDeadline(options, false)
    return await router.withLeader(deadline, async (connection) => {
      const { role, nodeId, leaderId } = await router.status(connection, deadline)
      if (role === 'leader') return nodeId
      const details = { leaderId }
      throw new QuorumliteError('NOT_LEADER', `node ${nodeId} is not the leader`, { details })
    })
  }

  async administer(body: AdminRequest, options: OperationOptions = {}): Promise<void> {
    using deadline = this.createDeadline(options)
    await this.#options.router.requestLeader(body, 'done', deadline)
    // Refresh the members now: by the next periodic refresh, all the members that this client knows
    // may have been replaced.
    void this.#options.members.refresh()
  }

  async changeAccess(change: AccessChange, options: OperationOptions = {}): Promise<void> {
    await this.#write({ kind: 'changeAccess', value: change }, options)
  }

  /** The client of the cluster that all clients of a fleet agree on. */
  homeClient(_options: OperationOptions): Promise<RemoteClient> {
    return Promise.resolve(this)
  }

  /** The clients of all clusters that accept the tokens of this one. A fleet has several. */
  clusterClients(_options: OperationOptions): Promise<Client[]> {
    return Promise.resolve([this])
  }

  async listAccess(options: OperationOptions = {}, principal?: string): Promise<AccessList> {
    using deadline = this.createDeadline(options)
    return await this.#options.router.requestLeader(
      { kind: 'listAccess', value: { principal } },
      'access',
      deadline,
    )
  }

  /**
   * Lets `finish` make its last calls when the client is about to close, unless the result is
   * disposed before. It must not reject.
   */
  beforeClose(finish: (drainMs: number) => Promise<void>): Disposable {
    if (this.#closing) void finish(0)
    this.#beforeClose.add(finish)
    return { [Symbol.dispose]: () => void this.#beforeClose.delete(finish) }
  }

  async close(options: CloseOptions = {}): Promise<void> {
    CLOSE.check('close()', options)
    this.#closing ??= this.#close(options.drainMs ?? 0)
    return this.#closing
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  background(): BackgroundReads {
    const context = inBackground(this.context)
    const feed = { ...this.#feedContext(), reads: context.reads }
    return {
      database: (name) => new RemoteDatabase(name, context),
      notices: (options) =>
        openCommitStream(feed, { ...options, pages: false }) as CommitStream<CommitNotice>,
      commits: (options) => openCommitStream(feed, options) as CommitStream,
      pages: (options) => openPageStream(feed, options),
      isRolledBack: (position) => this.#options.positions.isRolledBack(position),
      detectRollback: (earlier, later) => {
        const { positions, pool } = this.#options
        if (isSameTimeline(earlier, later) && positions.detectLoss(earlier, later.index))
          pool.onRollback()
      },
    }
  }

  #feedContext(): FeedContext {
    const { reads, router, topology } = this.#options
    const timeoutsOf: FeedContext['timeoutsOf'] = (options) => {
      EXPORT.check('a stream of pages or commits', options)
      return this.streamTimeouts(options)
    }
    return { reads, router, topology, timeoutsOf, closing: this.closeBegun }
  }

  /** Runs `ask` on the connection to one member, without retries. */
  async #askNode<T>(
    nodeId: number,
    options: OperationOptions,
    ask: (node: NodeConnection, deadline: Deadline) => Promise<T>,
  ): Promise<T> {
    using deadline = this.createDeadline(options, false)
    try {
      return await ask(await this.#options.router.node(nodeId, deadline), deadline)
    } catch (error) {
      throw deadline.reason ? error : closedAsUnavailable(error)
    }
  }

  /** `name` is the existing database that the operation changes, if there is one. */
  async #write(operation: WriteOperation, options: OperationOptions, name = ''): Promise<void> {
    using deadline = this.createDeadline(options)
    if (name === '') await this.context.writes.write(operation, deadline)
    else
      await routeWrite(this.context, name, deadline, (writes) => writes.write(operation, deadline))
  }

  async #close(drainMs: number): Promise<void> {
    const { calls, writes, commits, sessions, pool, lifetime, ownTransport } = this.#options
    const reason = new QuorumliteError('CLOSED', 'the client was closed')
    const finishing = [...this.#beforeClose].map((finish) => finish(drainMs))
    if (finishing.length > 0) await Promise.all(finishing)
    this.closeBegun.end(reason)
    await calls.close(reason, drainMs)
    this.context.pageCache?.clear()
    this.context.optionalCache?.clear()
    if (this.context.routing) return this.context.routing.close()
    // Pending writes ask for their outcomes before they reject, which takes open connections.
    await this.#waitAtMost(CLOSE_OUTCOMES_MS, writes.whenIdle())
    await this.#waitAtMost(CLOSE_OUTCOMES_MS, commits.whenIdle())
    using deadline = this.#timeout(CLOSE_SESSIONS_MS)
    await Promise.allSettled(sessions.map((each) => each.close(deadline)))
    lifetime.end(reason)
    await this.#waitAtMost(CLOSE_SESSIONS_MS, pool.close())
    await ownTransport?.close()
  }

  async #waitAtMost(timeoutMs: number, work: Promise<void>): Promise<void> {
    using timeout = this.#timeout(timeoutMs)
    await timeout.race(work).catch(() => undefined)
  }

  #timeout(timeoutMs: number): Deadline {
    return new Deadline({ clock: this.context.clock, timeoutMs })
  }
}

export interface JobListing {
  readonly isSelected: (name: string) => boolean
  /** The error of each cluster that has not answered, by its name. */
  readonly unreachable: Map<string, QuorumliteError>
  readonly signal?: AbortSignal | undefined
}

/** A request that changes the cluster itself. The leader answers when the change is complete. */
export type AdminRequest = Extract<
  ClientRequestBody,
  { kind: 'changeRole' | 'setPolicy' | 'removeNode' | 'transferLeadership' }
>

/**
 * Reads for work that the application does not await. After a recovery, a client reports possibly
 * lost writes with a single TIMELINE_CHANGED error. These reads leave that error for the
 * application's own next call.
 */
export interface BackgroundReads {
  database(name: string): Database
  notices(options: Omit<CommitStreamOptions, 'pages'>): CommitStream<CommitNotice>
  commits(options: Omit<CommitStreamOptions, 'pages'>): CommitStream
  pages(options: PageStreamOptions): PageStream
  /** Whether the client received this position before its node was rolled back. */
  isRolledBack(position: LogPosition): boolean
  /** Compares the positions of two consecutive linearizable reads, which go back only in a rollback. */
  detectRollback(earlier: LogPosition, later: LogPosition): void
}

export function toDatabaseInfo(
  { pagesMax, placement: _placement, ...database }: DatabaseState,
  { databasePagesMax }: { readonly databasePagesMax: number },
): DatabaseInfo {
  return { ...database, pagesMax: pagesMax || databasePagesMax, hasOwnLimit: pagesMax > 0 }
}

function toPages(bytes: number): number {
  const pages = Math.floor(bytes / PAGE_BYTES)
  if (pages >= 1 && pages <= DATABASE_PAGES_MAX) return pages
  const max = DATABASE_PAGES_MAX * PAGE_BYTES
  const message = `invalid size limit: expected ${PAGE_BYTES} to ${max} bytes, got ${bytes}`
  throw new QuorumliteError('INVALID_ARGUMENT', message)
}
