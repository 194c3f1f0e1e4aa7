import {
  CLIENT_PROTOCOL,
  RELAY_PROTOCOL,
  SNAPSHOT_PROTOCOL,
  type Channel,
  type Transport,
  JOIN_PROTOCOL,
} from '@quorumlite/transport'
import { failureToError, type NodeStatus } from '@quorumlite/wire'
import type { NodeEventListener } from '../api/events.ts'
import { ArchiveMonitor } from '../monitoring/archive-monitor.ts'
import { type CallingThreadQueries, RequestMetrics } from '../monitoring/request-metrics.ts'
import { Usage } from '../monitoring/principal-usage.ts'
import type { PeerNetwork } from '../replica/raft/peer-network.ts'
import type { Replica } from '../replica/replica.ts'
import { TokenClock } from './access/token-clock.ts'
import type { AuditLog } from './access/audit-log.ts'
import { Authenticator } from './access/authenticator.ts'
import { answerJoinToken } from './access/answer-join-token.ts'
import { type Login, SECRET_HOLDER } from './access/login-identity.ts'
import type { LoginRegistry } from './access/login-registry.ts'
import { StatementEvents } from './access/statement-events.ts'
import { ActivityHandler } from './activity-handler.ts'
import { CascadeGuard } from './cascade-guard.ts'
import { ClientConnection } from './client-connection.ts'
import { ClientRelay } from './client-relay.ts'
import { ClientScheduler } from './client-scheduler.ts'
import { DatabaseLoad, FleetHandler } from './fleet/index.ts'
import { ClientQuotas } from './quotas/client-quotas.ts'
import type { UploadDisk } from './quotas/upload-disk.ts'
import { TransactionRegistry } from './transaction-registry.ts'

export interface StreamListenerOptions {
  readonly transport: Transport
  readonly network: PeerNetwork
  readonly replica: Replica
  readonly logins: LoginRegistry
  readonly audit: AuditLog
  readonly files: UploadDisk
  readonly onEvent: NodeEventListener
  /** See `Platform.readActiveMs`. */
  readonly readActiveMs: (() => number) | undefined
}

/** Accepts the streams that clients and other nodes open to this node. */
export class StreamListener {
  readonly transactions: TransactionRegistry = new TransactionRegistry()
  readonly quotas: ClientQuotas
  readonly #options: StreamListenerOptions
  readonly #authenticator: Authenticator
  readonly #scheduler: ClientScheduler
  /** The open client connections, and closed ones whose requests are still running. */
  readonly #connections = new Set<ClientConnection>()
  readonly #metrics: RequestMetrics | undefined
  readonly #usage: Usage | undefined
  readonly #activity: ActivityHandler
  readonly #statementEvents: StatementEvents
  readonly #archive: ArchiveMonitor
  readonly #cascades: CascadeGuard
  readonly #load: DatabaseLoad
  readonly #fleet: FleetHandler
  readonly #tokenClock: TokenClock
  #nextStreamId: number
  #callingThreadQueries = 0
  #announced: ReadonlySet<string> = new Set()
  #isDraining = false
  #refusesRemoteWrites = false
  #closed: Error | undefined

  constructor(options: StreamListenerOptions) {
    this.#options = options
    const { replica, network, logins, audit } = options
    const { sql, metrics, clock } = replica
    this.quotas = new ClientQuotas(replica, options.files)
    this.#scheduler = new ClientScheduler(clock)
    this.#authenticator = new Authenticator(
      replica,
      network,
      logins,
      audit,
      this.quotas.connections,
    )
    this.#metrics = metrics.isEnabled ? new RequestMetrics(metrics, clock) : undefined
    const usage = metrics.isEnabled ? new Usage(metrics, clock) : undefined
    this.#usage = usage
    this.#activity = new ActivityHandler(replica, logins, this.#connections)
    const isLeader = (): boolean => replica.raft.role === 'leader'
    this.#statementEvents = new StatementEvents(
      clock,
      options.onEvent,
      replica.statements.schemaNames,
    )
    this.#cascades = new CascadeGuard(options.replica)
    this.#archive = new ArchiveMonitor({ clock, metrics, isLeader, onEvent: options.onEvent })
    this.#load = new DatabaseLoad(clock, options.readActiveMs ?? (() => 0))
    this.#fleet = new FleetHandler(replica, this.#load)
    this.#tokenClock = new TokenClock(clock, replica.state)
    // Stream ids begin at a number that depends on the time. They are part of the activity ids that
    // `cancel` takes, and such an id must not name another client after a restart.
    this.#nextStreamId = 100_000 + (Math.floor(clock.wallMs()) % 800_000)
    sql.on('sqlTime', ({ times }) => {
      for (const { database: id, principal, ms } of times) {
        const database = replica.state.databases.get(id)
        usage?.addSqlTime(database?.name ?? '', principal, ms)
        if (database) this.#load.addSqlTime(database, ms)
      }
    })
    metrics.gauge(
      'client_streams',
      'Number of connected clients.',
      () => [...this.#connections].filter(({ responses }) => !responses.isClosed).length,
    )
    metrics.gauge(
      'open_transactions',
      'Number of open interactive transactions.',
      () => this.transactions.count,
    )
    metrics.gauge('limit_usage_ratio', 'Fraction of each limit that is currently in use.', () =>
      this.quotas.usage().map(({ name, used, max }) => [{ limit: name }, used && used / max]),
    )
    metrics.observedCounter(
      'short_queries_total',
      'Number of queries served without using the SQL worker.',
      () => [
        [{ path: 'calling_thread' }, this.#callingThreadQueries],
        [{ path: 'replica_worker' }, replica.reader.queries],
      ],
    )
    const delayed = metrics
      .counter(
        'reads_delayed_total',
        'Number of reads that were queued behind a long-running statement.',
      )
      .with()
    sql.on('readDelayed', () => delayed.add())
    replica.stalls.onBlocked((error) => {
      for (const connection of this.#connections) connection.onBlocked(error)
    })
    replica.nodePurge.onPurge(() => {
      for (const connection of this.#connections) connection.announcePurge()
    })
    sql.on('transactionEnded', ({ transaction, failure }) =>
      this.transactions.end(transaction, failureToError(failure)),
    )
  }

  async listen(): Promise<void> {
    const { transport, network, replica, audit } = this.#options
    const acceptClient = (channel: Channel): void => void this.serve(channel, false)
    const relay = new ClientRelay(replica, network, this.quotas.relayedStreams, acceptClient)
    await transport.handle(CLIENT_PROTOCOL, acceptClient)
    await transport.handle(
      RELAY_PROTOCOL,
      (channel) => void this.#admit(channel, (login) => relay.accept(channel, login)),
    )
    await transport.handle(JOIN_PROTOCOL, (channel) => {
      const answer = (login: Login): void =>
        void answerJoinToken(channel, login, replica, network, audit)
      void this.#admit(channel, answer)
    })
    await transport.handle(SNAPSHOT_PROTOCOL, (channel) =>
      this.#admitMember(channel, () => replica.snapshots.accept(channel)),
    )
  }

  /** Authenticates a client stream, and serves it. */
  serve(channel: Channel, isInProcess: boolean): Promise<void> {
    return this.#admit(channel, (login) => this.#open(channel, login, isInProcess))
  }

  /** Adds queries to the metrics. They are those of the node's own client, which has the secret. */
  countQueries(queries: CallingThreadQueries): void {
    const nowMs = this.#options.replica.clock.nowMs()
    this.#metrics?.onCallingThreadQueries(queries)
    for (const [database, count] of queries.byDatabase) {
      this.#callingThreadQueries += count
      if (this.#usage) this.#usage.accountOf(database, SECRET_HOLDER, nowMs).reads += count
    }
  }

  #open(channel: Channel, login: Login, isInProcess: boolean): void {
    const { replica, network, audit } = this.#options
    const { transactions, quotas } = this
    const options = {
      id: this.#nextStreamId++,
      channel,
      login,
      audit,
      statementEvents: this.#statementEvents,
      replica,
      confirmed: network.confirmed,
      transactions,
      quotas,
      scheduler: this.#scheduler,
      metrics: this.#metrics,
      usage: this.#usage,
      load: this.#load,
      activity: this.#activity,
      archive: this.#archive,
      cascades: this.#cascades,
      fleet: this.#fleet,
      tokenClock: this.#tokenClock,
      isInProcess,
    }
    const connection = new ClientConnection(options)
    if (this.#isDraining) connection.refuseNewWork()
    if (this.#refusesRemoteWrites && !isInProcess) connection.refuseNewWrites()
    this.#connections.add(connection)
    void connection.ended.then(() => this.#connections.delete(connection))
  }

  /**
   * Notifies clients that subscribe to membership changes of a new member or address. Otherwise an
   * idle client would lose track of the cluster if all the members it knows were replaced at once.
   */
  announceMembers(): void {
    const { replica, network } = this.#options
    const recorded = replica.members.all().flatMap((member) => member.addresses)
    const addresses = network.confirmed.filter(recorded)
    const hasNews = addresses.some((address) => !this.#announced.has(address))
    this.#announced = new Set(addresses)
    if (!hasNews) return
    let status: NodeStatus | undefined
    const describe = (): NodeStatus => (status ??= replica.status({ withoutDatabases: true }))
    for (const connection of this.#connections) connection.announceMembers(describe)
  }

  /** Whether no transaction or read is open, and no large result is being sent. */
  get isIdle(): boolean {
    return (
      this.transactions.count === 0 && [...this.#connections].every(({ isReading }) => !isReading)
    )
  }

  /**
   * Refuses new work, because the node is about to stop. Clients can finish what they have begun,
   * and send everything else to other nodes.
   */
  refuseNewWork(): void {
    this.#isDraining = true
    for (const connection of this.#connections) connection.refuseNewWork()
  }

  /** As `refuseNewWork`, but only for the writes of other processes. */
  refuseRemoteWrites(): void {
    this.#refusesRemoteWrites = true
    for (const connection of this.#connections)
      if (!connection.responses.isInProcess) connection.refuseNewWrites()
  }

  /** Closes the client streams after their queued responses, which `close` would drop. */
  async flush(): Promise<void> {
    await Promise.all([...this.#connections].map((connection) => connection.flush()))
  }

  close(reason: Error): void {
    this.#closed = reason
    this.#statementEvents.close()
    for (const connection of this.#connections) connection.close(reason)
    this.#connections.clear()
  }

  async #admit(channel: Channel, accept: (login: Login) => void): Promise<void> {
    const login = await this.#authenticator.admit(channel)
    if (this.#closed) channel.abort(this.#closed)
    else if (login) accept(login)
  }

  /**
   * Authenticates a stream that only members may open. It accepts the cluster secret, and no token.
   */
  #admitMember(channel: Channel, accept: () => void): void {
    this.#options.network.admit(channel).then(
      () => (this.#closed ? channel.abort(this.#closed) : accept()),
      // `admit` has sent the reason and closed the stream.
      () => undefined,
    )
  }
}
