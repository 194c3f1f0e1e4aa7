// Opens the streams of commits and of pages, and chooses their nodes.

import {
  checkDatabaseName,
  checkOption,
  type CommitsRequest,
  type ErrorCode,
  type LogPosition,
  OptionError,
  QuorumliteError,
  rule,
} from '@quorumlite/wire'
import { READ_RULES } from '../api/call-rules.ts'
import type { CommitStreamOptions } from '../api/commit-stream-types.ts'
import type { ChunkedReadOptions } from '../api/options.ts'
import type { PageStreamOptions } from '../api/page-stream-types.ts'
import type { ClusterTopology } from '../connections/cluster-topology.ts'
import { expectAnswer, type NodeConnection } from '../connections/node-connection.ts'
import type { Router } from '../connections/request-router.ts'
import { STREAM_WINDOW } from '../limits.ts'
import { ChunkStream, type ChunkStreamOptions } from '../reads/chunk-stream.ts'
import type { ReadRequests, StreamTimeouts } from '../reads/read-requests.ts'
import type { Deadline } from '../timing/deadline.ts'
import { type CommitChunks, RemoteCommitStream } from './remote-commit-stream.ts'
import { RemotePageStream } from './remote-page-stream.ts'

export interface FeedContext {
  readonly reads: ReadRequests
  readonly router: Router
  readonly topology: ClusterTopology
  /** Ends when the client begins to close. */
  readonly closing: Deadline
  /** Validates the options of a stream, and returns its timeouts. */
  readonly timeoutsOf: (options: ChunkedReadOptions) => StreamTimeouts
}

type Attempt = (connection: NodeConnection) => Promise<void>

/**
 * The default timeout for a stream of pages. It is long because the node writes a checkpoint
 * before it sends anything.
 */
const PAGES_TIMEOUT_MS = 60_000
/**
 * After one node has answered POSITION_TOO_OLD, the client waits this long for the nodes that have
 * not answered yet.
 */
const OTHER_NODES_MS = 3_000
/** After an error with one of these codes, a stream of commits does not move to another node. */
const FINAL_CODES: ReadonlySet<ErrorCode> = new Set(['CANCELLED', 'MALFORMED', 'INTERNAL'])

const SINCE_RULE = rule.where(
  'a Map of database IDs to log indexes',
  (it) => it instanceof Map && [...it].flat().every(rule.integer(0).accepts),
)

export function openCommitStream(
  context: FeedContext,
  { after, database, pages = true, promptProgress = false, onResume, ...call }: CommitStreamOptions,
): RemoteCommitStream {
  const timeouts = context.timeoutsOf(call)
  checkOption('after', after, READ_RULES.position)
  checkOption('pages', pages, rule.boolean)
  checkOption('onResume', onResume, rule.callback)
  checkOption('promptProgress', promptProgress, rule.boolean)
  const selection = { ...selectDatabases(database), promptProgress }
  const { reads, router } = context
  const { readFrom, window = STREAM_WINDOW } = call
  const tryNodes = (scope: Deadline, attempt: Attempt): Promise<void> => {
    const first = (): Promise<NodeConnection> => router.reader(readFrom, new Set(), scope)
    return tryFirst(reads, first, scope, askingAllNodes(context.topology, scope, attempt))
  }
  // A stream of commits never ends by itself, so it ends as soon as the client begins to close.
  // Otherwise `close` would wait for it until `drainMs` is over.
  const openScope = (): Deadline => {
    const scope = timeouts.openScope()
    scope.endWith(context.closing)
    return scope
  }
  const open = (position: LogPosition | undefined): CommitChunks => {
    const value = { after: position, ...selection, pages, window }
    return new ChunkStream({
      timeoutMs: timeouts.timeoutMs,
      openScope,
      window,
      tryNodes: (scope, attempt) =>
        tryNodes(scope, (to) => attempt(to, { kind: 'commits', value })),
      createDecoder: () => (body) => ({ ...expectAnswer(body, 'commitsChunk'), last: false }),
    })
  }
  const canMove = (error: unknown): boolean =>
    error instanceof QuorumliteError && !FINAL_CODES.has(error.code)
  const observe = (position: LogPosition): LogPosition => reads.observe(position)
  return new RemoteCommitStream({ after, pages, open, canMove, observe, onResume })
}

export function openPageStream(
  { reads, router, topology, timeoutsOf }: FeedContext,
  { since, unlisted, database, preferFollower, ...call }: PageStreamOptions,
): RemotePageStream {
  const timeouts = timeoutsOf({ ...call, timeoutMs: call.timeoutMs ?? PAGES_TIMEOUT_MS })
  checkOption('since', since, SINCE_RULE)
  checkOption('unlisted', unlisted, rule.oneOf('skip', 'all'))
  checkOption('preferFollower', preferFollower, rule.boolean)
  if (database !== undefined) checkDatabaseName(database)
  const { readFrom, window = STREAM_WINDOW } = call
  const value = {
    ...reads.requirement(call),
    database: database ?? '',
    databases: [...(since?.keys() ?? [])],
    since: [...(since?.values() ?? [])],
    sendsUnlisted: !since || unlisted === 'all',
    window,
  }
  const tryNodes: ChunkStreamOptions<never>['tryNodes'] = (scope, send) => {
    const attempt: Attempt = (connection) => send(connection, { kind: 'pages', value })
    if (!preferFollower || readFrom !== undefined) return reads.tryNodes(readFrom, scope, attempt)
    const leader = new Set([topology.leader?.nodeId ?? 0])
    return tryFirst(reads, () => router.reader(undefined, leader, scope), scope, attempt)
  }
  const chunks = new ChunkStream({
    ...timeouts,
    window,
    tryNodes,
    createDecoder: () => (body) => expectAnswer(body, 'pagesChunk'),
  })
  return new RemotePageStream(chunks, (position) => reads.observe(position))
}

function selectDatabases(
  names: CommitStreamOptions['database'],
): Pick<CommitsRequest, 'database' | 'databases'> {
  if (names === undefined) return { database: '' }
  const databases = [names].flat()
  for (const name of databases) checkDatabaseName(name)
  if (databases.length === 0)
    throw new OptionError('database', 'must specify at least one database')
  return databases.length === 1 ? { database: databases[0]! } : { database: '', databases }
}

/** Tries the node that `connect` returns first, and then all nodes. */
async function tryFirst(
  reads: ReadRequests,
  connect: () => Promise<NodeConnection>,
  scope: Deadline,
  attempt: Attempt,
): Promise<void> {
  const connection = await connect().catch(() => undefined)
  if (!connection) return reads.tryNodes(undefined, scope, attempt)
  try {
    await attempt(connection)
  } catch (error) {
    await reads.tryNodes(undefined, scope, attempt, { connection, error })
  }
}

/**
 * Wraps `attempt` so that POSITION_TOO_OLD is retryable until all nodes have answered with it, or
 * `OTHER_NODES_MS` has passed. Nodes keep different parts of the log, so another one may have the
 * position.
 */
function askingAllNodes(topology: ClusterTopology, { clock }: Deadline, attempt: Attempt): Attempt {
  const lacking = new Set<number>()
  let untilMs = Infinity
  return (connection) =>
    attempt(connection).catch((error: unknown) => {
      if (!(error instanceof QuorumliteError) || error.code !== 'POSITION_TOO_OLD') throw error
      lacking.add(connection.nodeId)
      untilMs = Math.min(untilMs, clock.nowMs() + OTHER_NODES_MS)
      const areAll = topology.members.every(({ nodeId, spare }) => spare || lacking.has(nodeId))
      if (areAll || clock.nowMs() >= untilMs) throw error
      throw new QuorumliteError(error.code, error.message, { retryable: true })
    })
}
