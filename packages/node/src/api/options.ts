import { QuorumliteError } from '@quorumlite/wire'
import type { NodeEventListener } from './events.ts'
import { DEFAULT_NODE_LIMITS, checked, type NodeLimits } from './limits.ts'

/** Intervals of the Raft protocol, in milliseconds. */
export interface RaftTiming {
  /** Interval of the node's timer. */
  readonly tickMs: number
  /** Interval of the leader's heartbeats; a multiple of `tickMs`. */
  readonly heartbeatMs: number
  /**
   * A follower that hears from no leader campaigns after at most twice this; if heartbeats were punctual, after half of it and three
   * heartbeats. It should be twice the longest stall of a machine. The end of the leader's process is detected much earlier, by its
   * closed connection.
   */
  readonly electionTimeoutMs: number
}

export const DEFAULT_TIMING: RaftTiming = { tickMs: 50, heartbeatMs: 100, electionTimeoutMs: 1_000 }

/** Progress of a start. */
export interface StartProgress {
  /** Pages that are loaded into memory. */
  readonly pages: number
  readonly pagesTotal: number
}

export interface NodeOptions {
  /** The data directory of this node. Created with mode 0700 if it does not exist. */
  readonly dataDir: string
  /** Multiaddrs to listen on. Default: a free port on the loopback interface. */
  readonly listen?: readonly string[]
  /** Multiaddrs at which other nodes reach this one, if they differ from `listen` (behind NAT, in containers). */
  readonly advertise?: readonly string[]
  /** Begins a new cluster in an empty directory. Ignored when the directory already belongs to one. */
  readonly bootstrap?: boolean
  /** Addresses of members of the cluster to join from an empty directory. Ignored when it already belongs to one. */
  readonly join?: readonly string[]
  /** For a node that joins: becomes a voter as soon as it has caught up (default), or stays a learner until `promote`. */
  readonly role?: 'voter' | 'learner'
  /** Shown in `status`. Default: the host name. */
  readonly name?: string
  /** The cluster secret from `quorumlite secret`, or its file. Default: `cluster.secret` in the data directory, created at bootstrap. */
  readonly secret?: Uint8Array | string | { readonly file: string }
  /** `inline` runs everything in the calling thread, for tests. */
  readonly threads?: 'workers' | 'inline'
  /**
   * Maximum number of threads for long queries. Each is started when it is needed. Default: one less than the number of cores, but at
   * least 1 and at most 16. 0: long queries run in time slices between the writes, and are interrupted after a second.
   */
  readonly readerThreads?: number
  readonly timing?: Partial<RaftTiming>
  readonly limits?: Partial<NodeLimits>
  /** Called repeatedly while the node loads its pages. Afterwards it replays the log, and `open` resolves. */
  readonly onProgress?: (progress: StartProgress) => void
  /**
   * Called for events that matter to an operator: corrupt pages, repairs, and snapshots that cannot be sent. Its exceptions become
   * uncaught exceptions of the process.
   */
  readonly onEvent?: NodeEventListener
}

/** The options with all defaults, as the workers get them. */
export interface ResolvedNodeOptions {
  readonly dataDir: string
  readonly listen: readonly string[]
  readonly advertise: readonly string[]
  readonly bootstrap: boolean
  readonly join: readonly string[]
  readonly role: 'voter' | 'learner'
  readonly name: string
  readonly secret: Uint8Array | string | { readonly file: string } | undefined
  readonly readerThreads: number
  readonly timing: RaftTiming
  readonly limits: NodeLimits
  /** Tests set this to false: the writer then waits until each commit is published before it runs the next one. */
  readonly pipeline: boolean
}

export const READER_THREADS_MAX = 16

export const DEFAULT_LISTEN = '/ip4/127.0.0.1/tcp/0'

/** @throws QuorumliteError INVALID_ARGUMENT naming the option. */
export function resolveNodeOptions(options: NodeOptions, hostname: string): ResolvedNodeOptions {
  if (typeof options.dataDir !== 'string' || options.dataDir === '') {
    throw invalid('dataDir', 'must be the path of a directory')
  }
  if (options.bootstrap && options.join && options.join.length > 0) {
    throw invalid('bootstrap', 'begins a new cluster and cannot be combined with join')
  }
  const timing = { ...DEFAULT_TIMING, ...options.timing }
  const { tickMs, heartbeatMs, electionTimeoutMs } = timing
  if (!(tickMs > 0 && heartbeatMs >= tickMs && electionTimeoutMs >= 3 * heartbeatMs)) {
    throw invalid('timing', 'needs tickMs <= heartbeatMs <= electionTimeoutMs / 3')
  }
  const { readerThreads = 1 } = options
  if (!Number.isInteger(readerThreads) || readerThreads < 0 || readerThreads > READER_THREADS_MAX) {
    throw invalid('readerThreads', `must be an integer from 0 to ${READER_THREADS_MAX}`)
  }
  return {
    dataDir: options.dataDir,
    listen: options.listen ?? [DEFAULT_LISTEN],
    advertise: options.advertise ?? [],
    bootstrap: options.bootstrap ?? false,
    join: options.join ?? [],
    role: options.role ?? 'voter',
    name: options.name ?? hostname,
    secret: options.secret,
    readerThreads,
    timing,
    limits: checked({ ...DEFAULT_NODE_LIMITS, ...options.limits }),
    pipeline: true,
  }
}

function invalid(option: string, why: string): QuorumliteError {
  return new QuorumliteError('INVALID_ARGUMENT', `option ${option} ${why}`)
}

/** The file in the data directory that holds the secret, unless the option `secret` is given. */
export const SECRET_FILE = 'cluster.secret'
