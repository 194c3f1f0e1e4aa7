import type { Command } from '@commander-js/extra-typings'
import {
  LOG_LEVELS,
  resolveStopOptions,
  type LimitOptions,
  type Logger,
  parseLimit,
} from '@quorumlite/node'
import {
  AGAIN,
  isDescriptorShortage,
  lacksDescriptors,
  retry,
  whenAborted,
} from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import type { ArchiveOptions, OpenOptions } from 'quorumlite'
import { awaitDescriptors, startNodeWithServices, withAbsolutePaths } from 'quorumlite/internal'
import {
  EVERY_HELP,
  KEEP_HELP,
  keyFile,
  KEYS_HELP,
  LTX_EVERY_HELP,
  SINGLE_ARCHIVER_HELP,
  VERIFY_EVERY_HELP,
} from '../../archive-flags.ts'
import { createLogger } from '../../create-logger.ts'
import { applyEnvironment } from '../../environment.ts'
import { toFleetOptions, withFleetFlags } from '../../fleet/index.ts'
import { toHttpOptions, withHttpFlags } from '../../http-flags.ts'
import { usage, type DefineCommand } from '../../command-types.ts'
import {
  commaSeparated,
  duration,
  durationFrom,
  durationOrNever,
  integer,
  oneOf,
  repeatable,
} from '../../option-parsers.ts'
import { toJson } from '../../output.ts'

const DRAIN_MS = resolveStopOptions().drainMs

type StartFlags = ReturnType<ReturnType<typeof declareOptions>['opts']>

const MIB = 1024 * 1024

export const define: DefineCommand = (command, io) => {
  declareOptions(command).action(async () => {
    const { open, stop } = readOptions(command, io.err)
    const all = { ...open, signal: io.signal }
    let isRestart = false
    /** Returns AGAIN if the node has to be started again. */
    const run = async (): Promise<typeof AGAIN | void> => {
      const started = await startNodeWithServices(all, isRestart).catch((cause: Error) => {
        if (isRestart && lacksDescriptors(cause)) return cause
        throw cause
      })
      if (started instanceof Error) return restartAfter(started)
      if (!started)
        throw new QuorumliteError('STORAGE_LOCKED', `the data directory ${all.dataDir} is in use`)
      const { node, httpUrl: http } = started
      const { nodeId, peerId, addresses, clusterId } = node.info
      io.out(
        toJson({ started: true, nodeId, peerId, addresses, clusterId, http, pid: process.pid }),
      )
      const failed = started.whenReady().then(
        () => node.failed,
        (cause: Error) => cause,
      )
      const failure = await Promise.race([failed, whenAborted(io.signal)])
      await started.stop({ ...stop, leave: !failure && stop.leave })
      // If the node was removed while it was offline, it rejoins on its next startup.
      if ((failure as QuorumliteError | undefined)?.details?.mayRejoin) return AGAIN
      if (failure && isDescriptorShortage(failure)) return restartAfter(failure)
      if (failure) throw failure
    }
    const restartAfter = async (shortage: Error): Promise<typeof AGAIN> => {
      isRestart = true
      await awaitDescriptors(shortage, open.logger, io.signal)
      return AGAIN
    }
    await retry(run, { signal: io.signal }).catch(unlessAborted)
  })
}

/** The options of a node, as this command reads them. */
export interface StartOptions {
  readonly open: OpenOptions & { readonly logger: Logger }
  readonly stop: { readonly drainMs: number; readonly leave: boolean }
}

/** `print` gets the lines of the log. @throws a usage error */
export function readOptions(command: Command, print: (line: string) => void): StartOptions {
  applyEnvironment(command, process.env)
  const options = command.opts() as StartFlags
  const { data: dataDir, peers, advertise = [], listen, size, health, secret, name } = options
  if (dataDir === undefined) throw usage('--data DIR is required')
  const { joinToken: file, drainTimeout: drainMs = DRAIN_MS, fixedRole, functions } = options
  const joinToken = file === undefined ? process.env['QUORUMLITE_JOIN_TOKEN'] : { file }
  const logger = createLogger(options, { err: print })
  const open = withAbsolutePaths({
    dataDir,
    ...(peers && { peers }),
    advertise,
    joinOnly: options.joinOnly === true,
    bootstrap: options.bootstrap === true,
    ...(size !== undefined && { size }),
    ...(health !== undefined && { health }),
    ...(fixedRole && { fixedRole }),
    ...(functions !== undefined && { functions }),
    ...(listen && { listen }),
    ...(secret !== undefined && { secret: { file: secret } }),
    ...(name !== undefined && { name }),
    ...(joinToken && { joinToken }),
    failureDomain: options.failureDomain ?? '',
    keyGeneration: options.keyGeneration,
    limits: toLimits(options),
    ...(options.readLeases !== undefined && { readLeases: options.readLeases }),
    metrics: options.metrics,
    exposeUsage: options.exposeUsage ?? false,
    archive: toArchiveOptions(options),
    http: toHttpOptions(options.http, options),
    fleet: toFleetOptions(options),
  })
  return { open: { ...open, logger }, stop: { drainMs, leave: options.leaveOnStop === true } }
}

/** Adds the flags of a node to another command, which then calls `readOptions`. */
export function withNodeFlags(command: Command): void {
  declareOptions(command)
}

function declareOptions(command: Command) {
  const declared = command
    .usage('--data DIR (--peers ADDRESS,... --secret FILE | --bootstrap) [options]')
    .description(`Runs a node that stores its data in DIR. Pass the same --peers on every machine,
every time you start it. If all data directories are empty, the nodes bootstrap a new cluster once
they are all reachable. If one node already has data, the others join it. An ADDRESS is host:port or
a multiaddr.

Once the node is a cluster member, whether or not there is a leader, it prints one line of JSON:
{"started":true,"nodeId":..,"addresses":[..],..}. It logs to standard error, reporting what it is
waiting for, leader and membership changes, snapshots, slow statements and corruption.

SIGINT, SIGTERM or SIGHUP shuts the node down gracefully: it hands over its voting role and leadership, and
finishes in-flight requests. Send the same signal again to exit immediately. The exit code is 1 if
the node failed.

Every option can also be set with an environment variable. For example, --memory-mib is
QUORUMLITE_MEMORY_MIB, and --no-metrics is QUORUMLITE_NO_METRICS=1. The exceptions to this naming
are --secret (QUORUMLITE_SECRET_FILE) and --join-token (QUORUMLITE_JOIN_TOKEN_FILE). Separate list
values with commas. Command-line options take precedence. Unknown QUORUMLITE_ variables are rejected.`)
    .option('-d, --data <DIR>', 'data directory; created if it does not exist')
    .option(
      '-p, --peers <LIST>',
      'addresses of all nodes, including this one; repeatable',
      commaSeparated,
    )
    .option(
      '--size <N>',
      'number of nodes, if a hostname in --peers resolves to more than one node',
      integer(1),
    )
    .option(
      '--join-only',
      'only join an existing cluster, never bootstrap one; use for new, empty disks',
    )
    .option(
      '-b, --bootstrap',
      'create a single-node cluster, and generate its secret file if it does not exist',
    )
    .option(
      '-l, --listen <ADDRESS>',
      'address to listen on; repeatable (default: all interfaces on the --peers port, or a free loopback port without --peers)',
      repeatable,
    )
    .option(
      '-a, --advertise <ADDRESS>',
      "address that other nodes and clients connect to; repeatable (default: this node's entry in --peers)",
      repeatable,
    )
    .option(
      '--health <ADDRESS>',
      'serve /metrics and the /live, /ready and /leader health checks over HTTP; the checks return 200 or 503, even during startup',
    )
    .option('--functions <FILE>', 'JavaScript module whose exports become SQL functions')
    .option(
      '--failure-domain <NAME>',
      "this node's zone, rack or host; voters are spread across failure domains",
    )
    .option(
      '--fixed-role <ROLE>',
      "fix a new node's role as standby or spare (default: assigned by the policy)",
      oneOf(['standby', 'spare']),
    )
    .option(
      '--drain-timeout <DURATION>',
      `how long to wait for open transactions and reads on shutdown (default: ${DRAIN_MS / 1000}s)`,
      durationFrom('0s'),
    )
    .option(
      '--leave-on-stop',
      'hand over the voting role and leave the cluster on shutdown; use for nodes that will not be restarted',
    )
    .option('-n, --name <NAME>', 'node name shown in the cluster status (default: the hostname)')
    .option('-s, --secret <FILE>', 'cluster secret file (default: cluster.secret in DIR)')
    .option(
      '--join-token <FILE>',
      "file containing a token from 'quorumlite join-token', for joining without the secret (default: the value of $QUORUMLITE_JOIN_TOKEN)",
    )
    .option(
      '--key-generation <N>',
      'rotate the node key if N is higher than on any previous startup',
      integer(1, Number.MAX_SAFE_INTEGER),
      1,
    )
    .option(
      '--log-level <LEVEL>',
      'debug, info, warn or error; audit events are always logged',
      oneOf(LOG_LEVELS),
      'info',
    )
    .option(
      '--json',
      'write logs as one JSON object per line, with time, level, msg, event and event-specific fields',
    )
    .option(
      '--read-leases',
      "serve linearizable reads without a round trip; only if this machine's clocks never stop",
    )
    .option(
      '--no-read-leases',
      'confirm every linearizable read with a majority, without relying on clocks',
    )
    .option('--no-metrics', 'disable metrics collection')
    .option(
      '--expose-usage',
      'include usage metrics in /metrics, which exposes database and principal names',
    )
    .optionsGroup('Limits:')
    .option(
      '--checkpoint-mib <N>',
      'log size that triggers a checkpoint, which bounds the restart time; large entries can fill up to 8 times as much (default: 16)',
      integer(1),
    )
    .option(
      '--memory-mib <N>',
      'memory limit for all databases combined (default: up to 4096, depending on the container size). Three quarters of it is used as a page cache, so databases can be larger. Must be the same on all nodes',
      integer(32, 4096),
    )
    .option(
      '--disk-reserve-mib <N>',
      'reject writes if the leader has less free disk space than this (default: 256; 0 disables)',
      integer(0),
    )
    .option(
      '--scrub-kib <N>',
      'maximum rate of background page verification in memory and on disk, in KiB per second (default: 1024; 0 disables)',
      integer(0),
    )
    .option(
      '--slow-threshold <DURATION>',
      'log statements that take at least this long, with their query plans (default: 100ms; 0s disables)',
      durationFrom('0s'),
    )
    .option(
      '--limit <NAME=VALUE>',
      'set a limit from docs/reference/limits.md, such as transactionTotalMs=60000 or experimental.sessionsMax=1000; repeatable',
      repeatable,
    )
    .optionsGroup('Continuous backup (docs/guides/archive.md; use the same options on all nodes):')
    .option(
      '--archive <URL>',
      'have the leader archive every commit to s3://BUCKET/PATH, or to a directory shared by all nodes',
    )
    .option('--archive-every <DURATION>', EVERY_HELP, duration)
    .option('--archive-ltx-every <DURATION>', LTX_EVERY_HELP, duration)
    .option('--archive-keep <DURATION>', KEEP_HELP, duration)
    .option('--archive-verify-every <DURATION>', VERIFY_EVERY_HELP, durationOrNever)
    .option(
      '--archive-if-exists <ACTION>',
      "what to do if all nodes are empty but the archive is not, or if a single node's disk is older than the archive: refuse (default), restore, or start-anew",
      oneOf(['refuse', 'restore', 'start-anew'] as const),
    )
    .option(
      '--archive-if-unavailable <ACTION>',
      'what to do if the archive cannot be read before a bootstrap, or when a single node starts: wait (default), or in an emergency, start with data that may be empty or outdated',
      oneOf(['wait', 'start'] as const),
    )
    .option(
      '--archive-silence-timeout <DURATION>',
      'how long an automatic restore waits for a heartbeat from a cluster that did not shut down gracefully (default: 30s)',
      duration,
    )
    .option('--archive-keep-tokens', 'keep client tokens valid after an automatic restore')
    .option(
      '--archive-close-timeout <DURATION>',
      'how long to wait on shutdown for the final commits to be archived (default: 10s)',
      duration,
    )
    .option('--archive-keys <FILE>', KEYS_HELP, keyFile)
    .option('--single-archiver', SINGLE_ARCHIVER_HELP)
  const withHttpAddress = withFleetFlags(declared)
    .optionsGroup('HTTP gateway (docs/guides/http.md):')
    .option(
      '--http <ADDRESS>',
      'serve the libSQL and rqlite protocols and the web console at host:port or :port',
    )
  return withHttpFlags(withHttpAddress)
}

export function unlessAborted(cause: unknown): undefined {
  if (!(cause instanceof QuorumliteError) || cause.code !== 'ABORTED') throw cause
}

function toArchiveOptions(options: StartFlags): ArchiveOptions | undefined {
  const settings = {
    everyMs: options.archiveEvery,
    ltxEveryMs: options.archiveLtxEvery,
    keepMs: options.archiveKeep,
    verifyEveryMs: options.archiveVerifyEvery,
    ifExists: options.archiveIfExists,
    ifUnavailable: options.archiveIfUnavailable,
    keepTokens: options.archiveKeepTokens,
    silenceTimeoutMs: options.archiveSilenceTimeout,
    closeTimeoutMs: options.archiveCloseTimeout,
    keys: options.archiveKeys,
    singleArchiver: options.singleArchiver,
  }
  if (options.archive !== undefined) return { url: options.archive, ...settings }
  if (Object.values(settings).every((value) => value === undefined)) return undefined
  throw usage('the archive options require --archive URL')
}

function toLimits(options: StartFlags): LimitOptions {
  const { memoryMib, checkpointMib, slowThreshold: slowMs, diskReserveMib, scrubKib } = options
  const limits: LimitOptions = {
    ...(memoryMib !== undefined && { memoryBytesMax: memoryMib * MIB }),
    ...(checkpointMib !== undefined && { checkpointLogBytes: checkpointMib * MIB }),
    ...(slowMs !== undefined && { slowStatementMs: slowMs || Infinity }),
    ...(diskReserveMib !== undefined && { diskReserveBytes: diskReserveMib * MIB }),
    ...(scrubKib !== undefined && { experimental: { scrubBytesPerSecond: scrubKib * 1_024 } }),
  }
  const twice = Object.keys({ ...limits, ...limits.experimental }).find((name) =>
    options.limit?.some((setting) => setting.split(/[.=]/).at(-2) === name),
  )
  if (twice) throw usage(`${twice} is set both by --limit and by its own option`)
  return (options.limit ?? []).reduce((all, setting) => parseLimit(setting, all), limits)
}
