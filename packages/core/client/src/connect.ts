import { type Clock, type Random, systemClock, systemRandom } from '@quorumlite/runtime'
import { openLibp2pTransport, toMultiaddr } from '@quorumlite/transport'
import { QuorumliteError, checkOptions, OptionError, type PageCache } from '@quorumlite/wire'
import { CONNECT_RULE } from './api/check-options.ts'
import type { Client } from './api/client.ts'
import type { ConnectOptions } from './api/options.ts'
import { CallAdmission } from './connections/call-admission.ts'
import { ClusterTopology } from './connections/cluster-topology.ts'
import { ConnectionPool } from './connections/connection-pool.ts'
import { LeaderSearch } from './connections/leader-search.ts'
import { MajorityWatch } from './connections/majority-watch.ts'
import { MemberRefresh } from './connections/member-refresh.ts'
import { PositionTracker } from './connections/position-tracker.ts'
import { Router } from './connections/request-router.ts'
import { type CredentialSource, openCredentialSource } from './connections/credential-source.ts'
import type { GatewayHooks } from './gateway-hooks.ts'
import { DIALS_MAX, OPERATION_TIMEOUT_MS, OUTCOME_GRACE_MS, ROWS_BYTES_MAX } from './limits.ts'
import { OpenCalls } from './open-calls.ts'
import { type EmbeddedNode, EmbeddedReads } from './reads/embedded-reads.ts'
import { ReadRequests } from './reads/read-requests.ts'
import { TermWitnesses } from './reads/term-witnesses.ts'
import { RemoteClient } from './remote-client.ts'
import { Deadline } from './timing/deadline.ts'
import { Semaphore } from './timing/semaphore.ts'
import { OptionalPageCache } from './transactions/optional-page-cache.ts'
import { TransactionRunner } from './transactions/transaction-runner.ts'
import { ExactlyOnceRequests } from './writes/exactly-once-requests.ts'
import { OutcomeResolver } from './writes/outcome-resolver.ts'
import { WriteSessions } from './writes/write-sessions.ts'

const DEFAULT_DATABASE = 'main'
const dialsOfProcess = new Semaphore(DIALS_MAX)

/**
 * Connects to a cluster. Resolves once any node has proven that it belongs to the cluster and has
 * returned the member list.
 *
 * @throws QuorumliteError UNAVAILABLE, with the error for each address, if no node responds in
 * time; AUTHENTICATION_FAILED, WRONG_CLUSTER or PROTOCOL_VERSION without waiting for the timeout;
 * INVALID_ARGUMENT, ABORTED
 * @throws OptionError for an unknown option or an invalid value
 * @example
 * const client = await connect({
 *   addresses: ['db-1:4100', 'db-2:4100'],
 *   token: { file: '/etc/service/shop.token' },
 * })
 * const rows = await client.query('select 1 + 1 as two')
 * await client.close()
 */
export function connect(options: ConnectOptions): Promise<Client> {
  return createClient(options, undefined, undefined)
}

/** As `connect`, for a process that embeds a node. Short queries run in the calling thread. */
export function connectEmbedded(options: ConnectOptions, node: EmbeddedNode): Promise<Client> {
  return createClient(options, undefined, node)
}

/** As `connect`, for the package `http`. */
export function connectWithHooks(options: ConnectOptions, hooks: GatewayHooks): Promise<Client> {
  return createClient(options, hooks, undefined)
}

async function createClient(
  options: ConnectOptions,
  hooks: GatewayHooks | undefined,
  node: EmbeddedNode | undefined,
): Promise<Client> {
  checkOptions(options, CONNECT_RULE)
  const { addresses, database = DEFAULT_DATABASE, timeoutMs = OPERATION_TIMEOUT_MS } = options
  if (addresses.length === 0)
    throw new OptionError('addresses', 'must contain at least one address')
  const seeds = addresses.map(toMultiaddr)
  const { clock = systemClock, random = systemRandom } = options
  const { outcomeGraceMs: graceMs = OUTCOME_GRACE_MS } = options
  const pageCache = createPageCache(options, clock, random)
  const { loadPageCache, purgeListeners = new Set() } = options
  const optionalCache =
    loadPageCache && options.pageCacheBytes === undefined
      ? new OptionalPageCache(clock, () => loadPageCache(clock, random))
      : undefined
  const keys = await openCredentialSource(options)
  const credential: CredentialSource = hooks
    ? async () => ({ ...(await keys()), forwardedFor: hooks.forwardedFor() })
    : keys
  const transport = options.transport ?? (await openLibp2pTransport())
  const lifetime = new Deadline({ clock })
  const clearCache = (): void => (pageCache ?? optionalCache)?.clear()
  purgeListeners.add(clearCache)
  lifetime.onEnd(() => purgeListeners.delete(clearCache))
  const topology = new ClusterTopology(seeds, clock)
  const positions = new PositionTracker()
  const dials = options.transport ? new Semaphore(DIALS_MAX) : dialsOfProcess
  const pool = new ConnectionPool({
    transport,
    credential,
    topology,
    positions,
    clock,
    random,
    lifetime,
    dials,
    onClosed: hooks?.onConnectionClosed,
    onPurge: () => purgeListeners.forEach((listener) => listener()),
    meter: hooks?.meter,
  })
  const operations = new Deadline({ clock, parent: lifetime })
  const { waitForMajority = false } = options
  const majority = new MajorityWatch({ topology, pool, clock, operations, waitForMajority })
  const search = new LeaderSearch({ topology, pool, majority, clock, random, lifetime })
  const router = new Router(topology, pool, search, random)
  const members = new MemberRefresh(topology, pool, router, clock, lifetime)
  // Writes and COMMITs have separate sessions: a write may wait for a transaction, whose COMMIT
  // must not wait for that write.
  const createWrites = (): Writes => {
    const sessions = new WriteSessions({ router, clock, lifetime, timeoutMs })
    const outcomes = new OutcomeResolver({
      router,
      topology,
      sessions,
      positions,
      clock,
      lifetime,
      graceMs,
    })
    const requests = new ExactlyOnceRequests({ router, sessions, outcomes, positions })
    return { sessions, outcomes, requests }
  }
  const writes = createWrites()
  const commits = createWrites()
  const witnesses = new TermWitnesses({ pool, topology, clock, random, lifetime })
  const reads = new ReadRequests(router, positions, topology, witnesses, hooks?.meter)
  const admission = new CallAdmission(clock)
  const transactions = new TransactionRunner({
    admission,
    router,
    pool,
    reads,
    commitSessions: commits.sessions,
    commits: commits.requests,
    majority,
    clock,
  })
  const client = new RemoteClient(database, {
    clock,
    random,
    reads,
    embedded: node && new EmbeddedReads(node, positions, topology),
    pageCache,
    optionalCache,
    lacksPageCache: !node && !hooks && options.pageCacheBytes === undefined,
    writes: writes.requests,
    transactions,
    calls: new OpenCalls(operations, majority),
    admission,
    timeoutMs,
    integers: options.integers ?? 'number',
    rowsBytesMax: options.rowsBytesMax ?? ROWS_BYTES_MAX,
    tracing: options.tracing ?? true,
    concurrent: options.concurrent ?? false,
    pipelined: options.pipelined ?? true,
    paramsInErrors: options.paramsInErrors ?? false,
    meter: hooks?.meter,
    topology,
    pool,
    router,
    members,
    positions,
    outcomes: writes.outcomes,
    commits: commits.requests,
    sessions: [writes.sessions, commits.sessions],
    lifetime,
    ownTransport: options.transport ? undefined : transport,
  })

  using deadline = new Deadline({ clock, timeoutMs, signal: options.signal, parent: lifetime })
  try {
    await reads.tryNodes(undefined, deadline, async (connection) => {
      await router.discover(connection, deadline)
      void members.run(connection)
    })
  } catch (error) {
    const cause = router.connectionErrors ?? error
    await client.close()
    throw deadline.reason?.code === 'TIMEOUT' ? noAnswer(timeoutMs, cause) : error
  }
  return client
}

interface Writes {
  readonly sessions: WriteSessions
  readonly outcomes: OutcomeResolver
  readonly requests: ExactlyOnceRequests
}

function createPageCache(
  options: ConnectOptions,
  clock: Clock,
  random: Random,
): PageCache | undefined {
  if (!options.pageCacheBytes) return undefined
  if (options.createPageCache) return options.createPageCache(options.pageCacheBytes, clock, random)
  throw new OptionError(
    'pageCacheBytes',
    "requires SQLite, which this entry point does not include. Import connect from 'quorumlite' instead",
  )
}

function noAnswer(timeoutMs: number, cause: unknown): QuorumliteError {
  const why = cause instanceof Error ? cause.message : String(cause)
  const message = `could not connect to any cluster node within ${timeoutMs} ms: ${why}`
  return new QuorumliteError('UNAVAILABLE', message, { cause })
}
