import { BlockPages } from '@quorumlite/pages'
import type { Engine } from '@quorumlite/sqlite'
import { createInlinePorts, type Clock, type PortDelay } from '@quorumlite/runtime'
import {
  importFunctions,
  type SqlCommand,
  type SqlReport,
  StatementRecorder,
} from '@quorumlite/sql'
import { createNodeEngine, SqlSupervisor, type StartSqlOptions } from '@quorumlite/sql/service'
import type { NodeStorage } from '@quorumlite/storage'
import { CLIENT_PROTOCOL, type Channel } from '@quorumlite/transport'
import type { NodeMetrics } from '@quorumlite/wire'
import type { LocalAccess, Node, NodeInfo } from '../api/node.ts'
import type { ResolvedNodeOptions } from '../api/options.ts'
import { resolveStopOptions, type StopOptions } from '../api/stop-options.ts'
import { NodeServer, type NodeServerEvents } from '../lifecycle/node-server.ts'
import { systemPlatform, type Platform } from '../lifecycle/platform.ts'
import type { StatementStatistics } from '../monitoring/statement-statistics.ts'
import { SharedLease } from '../replica/leases/shared-lease.ts'
import { CallingThreadReader } from './calling-thread-reader.ts'
import { InlineDatabases } from './inline-databases.ts'
import { QueryTally } from './query-tally.ts'
import { ReadConfirmations } from './read-confirmations.ts'
import { SharedTimeline } from './shared-timeline.ts'
import { createThreadChannel, type ThreadFrame } from './thread-channel.ts'

export interface InlinePlatform extends Platform {
  /** Delays messages between replica and SQL worker, in both directions. */
  readonly portDelayMs?: PortDelay
  /** For the messages to and from write threads. Default: `portDelayMs`. */
  readonly threadDelayMs?: PortDelay | undefined
  /**
   * The clock that delivers the messages between replica and SQL worker. Simulations stop it to
   * make the SQL worker hang.
   */
  readonly portClock?: Clock
  /**
   * An SQLite engine that is already loaded. Simulations pass one, because their virtual clock
   * cannot wait for the loading.
   */
  readonly engine?: Engine
  /** Lets simulations follow and delay the commands to each write thread. */
  readonly onWriteThread?: StartSqlOptions['onWriteThread']
}

/**
 * Opens a node whose replica and SQL worker run in the calling thread. For tests and simulations.
 */
export async function openInlineNode(
  options: ResolvedNodeOptions,
  platform: InlinePlatform = systemPlatform,
  listeners: Omit<NodeServerEvents, 'onFailure' | 'onApplied'> = {},
): Promise<InlineNode> {
  const { clock, random, portDelayMs, portClock = clock, scratchDisk } = platform
  const [replicaPort, sqlPort] = createInlinePorts<SqlCommand, SqlReport>(portClock, portDelayMs)
  const engine = platform.engine ?? (await createNodeEngine(clock, random))
  const functions = options.functions ? await importFunctions(options.functions) : []
  let statistics: StatementStatistics | undefined
  const statements = new StatementRecorder({
    limits: options.limits,
    isCallingThread: true,
    report: (counts) => statistics?.add(counts),
  })
  const databases: InlineDatabases = new InlineDatabases(
    clock,
    options.limits.connectionMemoryBytes,
    () => sql.openLocalReader(),
    statements,
  )
  const timeline = new SharedTimeline()
  const sharedLease = new SharedLease()
  let storage: NodeStorage | undefined
  const openStorage: Platform['openStorage'] = async (...given) =>
    (storage = await platform.openStorage(...given))
  const pageSource = new BlockPages((block) => storage?.readBlockSync(block))
  const sqlOptions = { port: sqlPort, options, functions, clock, random, storeListener: databases }
  const { threadDelayMs = portDelayMs, onWriteThread } = platform
  const threads = { scratchDisk, portDelayMs: threadDelayMs, onWriteThread }
  const sql = new SqlSupervisor({ ...sqlOptions, ...threads, pageSource }, engine)
  let fail: (cause: Error) => void = () => undefined
  const failed = new Promise<Error>((resolve) => (fail = resolve))
  try {
    const events: NodeServerEvents = {
      onFailure: fail,
      onApplied: (state) => timeline.update(state.timelineId),
      ...listeners,
    }
    const server = await NodeServer.start(options, replicaPort, events, {
      ...platform,
      openStorage,
      sharedLease,
    })
    statistics = server.replica.statements
    statistics.addSource(async () => statements.flush())
    const tally = new QueryTally(clock, (queries) => server.listener.countQueries(queries))
    // This thread cannot block for its own replica, so by default each read is confirmed.
    const request = (round: number): void =>
      server.replica.reads.confirm((index) => confirmations.onAnswer(round, index, 0))
    const confirmations = new ReadConfirmations({ request }, clock, options.readLeases)
    const reader = new CallingThreadReader(
      databases,
      timeline,
      sharedLease,
      confirmations,
      clock,
      tally,
    )
    return new InlineNode(server, sql, { databases, reader }, tally, failed, platform)
  } catch (cause) {
    sql.close()
    throw cause
  }
}

export class InlineNode implements Node {
  readonly info: NodeInfo
  readonly failed: Promise<Error>
  readonly server: NodeServer
  readonly #sql: SqlSupervisor
  readonly #local: LocalAccess
  readonly #tally: QueryTally
  readonly #platform: InlinePlatform

  constructor(
    server: NodeServer,
    sql: SqlSupervisor,
    local: LocalAccess,
    tally: QueryTally,
    failed: Promise<Error>,
    platform: InlinePlatform,
  ) {
    this.info = server.info
    this.failed = failed
    this.server = server
    this.#sql = sql
    this.#local = local
    this.#tally = tally
    this.#platform = platform
  }

  connect(peerId: string): Channel {
    const { clock } = this.#platform
    const [clientPort, serverPort] = createInlinePorts<ThreadFrame, ThreadFrame>(clock)
    // If the handshake fails, the client gets the reason on its channel.
    this.server
      .serveLocal(createThreadChannel(serverPort, peerId, CLIENT_PROTOCOL))
      .catch(() => undefined)
    return createThreadChannel(clientPort, this.info.peerId, CLIENT_PROTOCOL)
  }

  collectMetrics(): Promise<NodeMetrics> {
    this.#tally.flush()
    return this.server.replica.collectMetrics()
  }

  openLocalDatabases(): Promise<LocalAccess> {
    return Promise.resolve(this.#local)
  }

  announceStop(): void {
    this.server.announceStop()
  }

  endRemoteWrites(drainMs: number): Promise<void> {
    return this.server.endRemoteWrites(drainMs)
  }

  drain(options?: StopOptions): Promise<void> {
    return this.server.drain(resolveStopOptions(options))
  }

  async stop(): Promise<void> {
    this.#tally.flush()
    await this.server.stop().finally(() => this.#sql.close())
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop()
  }
}
