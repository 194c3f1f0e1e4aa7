import type { Command } from '@commander-js/extra-typings'
import {
  LOG_LEVELS,
  resolveStopOptions,
  type LimitOptions,
  type Logger,
  parseLimit,
} from '@quorumlite/node'
import { whenAborted } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import type { ArchiveOptions } from '../../../archive/archive-options.ts'
import type { FleetOptions } from '../../../fleet/fleet-layout.ts'
import type { OpenOptions } from '../../../open-types.ts'
import { withAbsolutePaths } from '../../../process/absolute-paths.ts'
import { startNodeProcess } from '../../../process/node-process.ts'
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
import { toHttpOptions, withHttpFlags } from '../../http-flags.ts'
import { usage, type DefineCommand } from '../../command-types.ts'
import {
  commaSeparated,
  duration,
  durationOrNever,
  integer,
  oneOf,
  repeatable,
} from '../../option-parsers.ts'
import { toJson } from '../../output.ts'

type StartFlags = ReturnType<ReturnType<typeof declareOptions>['opts']>

const MIB = 1024 * 1024

export const define: DefineCommand = (command, io) => {
  declareOptions(command).action(async () => {
    const { open, stop } = readOptions(command, io.err)
    const all = { ...open, signal: io.signal }
    const run = async (): Promise<void> => {
      const started = await startNodeProcess(all)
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
      // A node that was removed while it was away joins again at its next start.
      if ((failure as QuorumliteError | undefined)?.details?.mayRejoin) return run()
      if (failure) throw failure
    }
    await run().catch(unlessAborted)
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
  if (dataDir === undefined) throw usage('--data DIR is missing')
  const { joinToken: file, drainMs, fixedRole, functions } = options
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
    readLeases: options.readLeases,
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
    .description(`Runs a node that stores its data in DIR. Use the same --peers on every machine,
at every start. The nodes found a cluster when all of them answer, each with an empty directory.
If one has data, the others join it. An ADDRESS is host:port or a multiaddr. When the node is a
member, with or without a leader, it prints one line of JSON:
{"started":true,"nodeId":..,"addresses":[..],..}. Its log goes to standard error: what it waits
for, leaders, members, snapshots, slow statements, corruption. SIGINT and SIGTERM stop the node,
after it has handed over vote and leadership, and finished open calls. The same signal again ends it at
once. The exit code is 1 if the node has failed.

Each option can also be a variable: --memory-mib is QUORUMLITE_MEMORY_MIB, and --no-metrics is
QUORUMLITE_NO_METRICS=1. Lists have commas. --secret is QUORUMLITE_SECRET_FILE, and --join-token is
QUORUMLITE_JOIN_TOKEN_FILE. The command line has priority.`)
    .option('-d, --data <DIR>', "the node's directory; created if it does not exist")
    .option('-p, --peers <LIST>', 'all nodes, including this one; repeatable', commaSeparated)
    .option('--size <N>', 'the number of nodes, if a name in --peers has several', integer(1))
    .option('--join-only', 'joins a running cluster, and never founds one; for new, empty disks')
    .option(
      '-b, --bootstrap',
      'creates a cluster of one node, and its secret if the file does not exist',
    )
    .option(
      '-l, --listen <ADDRESS>',
      'default: all interfaces, at the port of --peers; without --peers, a free loopback port; repeatable',
      repeatable,
    )
    .option(
      '-a, --advertise <ADDRESS>',
      "the address that other nodes and clients use (default: this node's entry in --peers); repeatable",
      repeatable,
    )
    .option(
      '--health <ADDRESS>',
      'answers /live, /ready and /leader over HTTP with 200 or 503, from the beginning; and /metrics',
    )
    .option('--functions <FILE>', 'a JavaScript module whose exports become SQL functions')
    .option('--failure-domain <NAME>', 'the zone, rack or host; voters are spread over them')
    .option(
      '--fixed-role <ROLE>',
      'a new node stays a standby or a spare (default: the policy decides)',
      oneOf(['standby', 'spare']),
    )
    .option(
      '--drain-ms <N>',
      'how long a stop waits for open transactions and reads',
      integer(0),
      resolveStopOptions().drainMs,
    )
    .option(
      '--leave-on-stop',
      'for a node that will not return: a stop hands its vote over, and removes it from the cluster',
    )
    .option('-n, --name <NAME>', "shown in status (default: the host's name)")
    .option('-s, --secret <FILE>', "the cluster's secret (default: cluster.secret in DIR)")
    .option(
      '--join-token <FILE>',
      "for a new node without the secret: a token of 'quorumlite join-token' (default: $QUORUMLITE_JOIN_TOKEN)",
    )
    .option(
      '--key-generation <N>',
      'the node replaces its key when N is higher than at its earlier starts',
      integer(1, Number.MAX_SAFE_INTEGER),
      1,
    )
    .option(
      '--log-level <LEVEL>',
      'debug, info, warn or error; audit events are written at every level',
      oneOf(LOG_LEVELS),
      'info',
    )
    .option('--json', 'logs one object in each line, with time, level, msg, event and its facts')
    .option('--no-read-leases', 'asks the leader for each linearizable read, which needs no clock')
    .option('--no-metrics', 'measures nothing')
    .option('--expose-usage', '/metrics also has the usage, with names of databases and principals')
    .optionsGroup('Limits:')
    .option(
      '--checkpoint-mib <N>',
      'log size that starts a checkpoint (default: 16); a restart replays about that much at most',
      integer(1),
    )
    .option(
      '--memory-mib <N>',
      'memory for all databases (default: up to 4096, by the size of the container). Three quarters cache pages; databases may be larger. Must be the same on all nodes',
      integer(32, 4096),
    )
    .option(
      '--disk-reserve-mib <N>',
      'a leader with less free disk space rejects writes (default: 256; 0: no limit)',
      integer(0),
    )
    .option(
      '--scrub-kib <N>',
      'most pages whose hashes are checked each second, in memory and on disk (default: 1024; 0: none)',
      integer(0),
    )
    .option(
      '--slow-ms <N>',
      'logs statements that run so long, with their plans (default: 100; 0: none)',
      integer(0),
    )
    .option(
      '--limit <NAME=VALUE>',
      'a limit of docs/reference/limits.md, as in transactionTotalMs=60000 or experimental.sessionsMax=1000; repeatable',
      repeatable,
    )
    .optionsGroup('Archive (docs/guides/archive.md; the same on all nodes):')
    .option(
      '--archive <URL>',
      'the leader archives every commit to s3://BUCKET/PATH, or to a directory that all nodes share',
    )
    .option('--archive-every <DURATION>', EVERY_HELP, duration)
    .option('--archive-ltx-every <DURATION>', LTX_EVERY_HELP, duration)
    .option('--archive-keep <DURATION>', KEEP_HELP, duration)
    .option('--archive-verify-every <DURATION>', VERIFY_EVERY_HELP, durationOrNever)
    .option(
      '--archive-if-exists <ACTION>',
      'if all nodes are empty but the archive is not, or the disk of a single node is older than the archive: refuse (default), restore, or start-anew',
      oneOf(['refuse', 'restore', 'start-anew'] as const),
    )
    .option(
      '--archive-silence-timeout <DURATION>',
      'how long such a restore waits for a sign of life from a cluster that has not closed (default: 30s)',
      duration,
    )
    .option('--archive-keep-tokens', 'the tokens of clients stay valid after such a restore')
    .option(
      '--archive-close-timeout <DURATION>',
      'how long a node that stops waits until the archive has its last commits (default: 10s)',
      duration,
    )
    .option('--archive-keys <FILE>', KEYS_HELP, keyFile)
    .option('--single-archiver', SINGLE_ARCHIVER_HELP)
    .optionsGroup('Fleet (docs/guides/fleet.md):')
    .option(
      '--fleet-peers <LIST>',
      'replaces --peers: all nodes of the fleet, in the same order everywhere. Each three form a cluster; only ever append',
      commaSeparated,
    )
    .option('--fleet', 'for other layouts, beside --peers: this cluster is the home of a fleet')
    .option(
      '--fleet-home <LIST>',
      'this cluster joins the fleet whose home has these nodes',
      commaSeparated,
    )
    .option('--fleet-cluster <NAME>', 'with --fleet-home: the name of this cluster')
    .optionsGroup('HTTP gateway (docs/guides/http.md):')
    .option(
      '--http <ADDRESS>',
      'serves the protocols of libSQL and rqlite, and the console, at host:port or :port',
    )
  return withHttpFlags(declared)
}

export function unlessAborted(cause: unknown): undefined {
  if (!(cause instanceof QuorumliteError) || cause.code !== 'ABORTED') throw cause
}

function toFleetOptions(options: StartFlags): FleetOptions | undefined {
  const { fleet, fleetPeers: peers, fleetHome: home, fleetCluster: cluster } = options
  if (!(fleet ?? peers ?? home ?? cluster)) return undefined
  return { ...(peers && { peers }), ...(home && { home }), ...(cluster && { cluster }) }
}

function toArchiveOptions(options: StartFlags): ArchiveOptions | undefined {
  const settings = {
    every: options.archiveEvery,
    ltxEvery: options.archiveLtxEvery,
    keep: options.archiveKeep,
    verifyEvery: options.archiveVerifyEvery,
    ifExists: options.archiveIfExists,
    keepTokens: options.archiveKeepTokens,
    silenceTimeout: options.archiveSilenceTimeout,
    closeTimeout: options.archiveCloseTimeout,
    keys: options.archiveKeys,
    singleArchiver: options.singleArchiver,
  }
  if (options.archive !== undefined) return { url: options.archive, ...settings }
  if (Object.values(settings).every((value) => value === undefined)) return undefined
  throw usage('the options of the archive need --archive URL')
}

function toLimits(options: StartFlags): LimitOptions {
  const { memoryMib, checkpointMib, slowMs, diskReserveMib, scrubKib } = options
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
