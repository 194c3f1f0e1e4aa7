import {
  DEFAULT_NODE_LIMITS,
  openNode,
  type NodeLimits,
  type NodeOptions,
  resolveStopOptions,
} from '@quorumlite/node'
import { QuorumliteError } from '@quorumlite/wire'
import { count, text, texts, usage, type Command, type OptionValues } from '../../command.ts'
import { toJson } from '../../output.ts'
import { createStartLog } from './start-log.ts'

export const startCommand: Command = {
  name: 'start',
  help: `Usage: quorumlite start --data DIR (--peers ADDRESS,... --secret FILE | --bootstrap)

Runs a node that stores its data in DIR. Use the same --peers on every machine, at every start. The nodes found a cluster when
all of them answer, each with an empty directory. If one has data, the others join it. An ADDRESS is host:port or a multiaddr.
When the node is a member, with or without a leader, it prints one line of JSON: {"started":true,"nodeId":..,"addresses":[..],..}.
Its log goes to standard error: what it waits for, leaders, members, snapshots, slow statements, corruption.
SIGINT and SIGTERM stop the node, after it has transferred the leadership and finished open calls. The same signal again ends it at once.
The exit code is 1 if the node has failed.

  -d, --data DIR           the node's directory; created if it does not exist
  -p, --peers ADDRESS,...  all nodes, including this one; repeatable
      --size N             the number of nodes, if a name in --peers stands for several
  -b, --bootstrap          creates a cluster of one node, and its secret if the file does not exist
  -l, --listen ADDRESS     default: all interfaces, at the port of --peers; without --peers, a free loopback port; repeatable
  -a, --advertise ADDRESS  the address that other nodes and clients use (default: this node's entry in --peers); repeatable
      --health ADDRESS     answers /live, /ready and /leader over HTTP with 200 or 503, from the beginning; and /metrics
      --failure-domain NAME  the zone, rack or host of this node; voters are spread over failure domains
      --fixed-role ROLE    a new node stays a standby or a spare (default: the policy decides); --role learner means standby
      --drain-ms N         how long a stop waits for open transactions and reads (default: 5000)
      --leave-on-stop      for a node that will not return: a stop hands its vote over, and removes it from the cluster
  -n, --name NAME          shown in status (default: the host's name)
  -s, --secret FILE        the cluster's secret (default: cluster.secret in DIR)
      --join-token FILE    for a new node without the secret: a token of 'quorumlite join-token' (default: $QUORUMLITE_JOIN_TOKEN)
      --key-generation N   the node replaces its key when N is higher than at its earlier starts (default: 1)
      --checkpoint-mib N   log size that starts a checkpoint (default: 16); a restart replays about that much at most
      --memory-mib N       memory for all databases (default: 4096); they can grow to 7/8 of it. Must be the same on all nodes
      --evict-idle-seconds N  unused databases are evicted from memory after this time (default: 60; 0: never)
      --disk-reserve-mib N a leader with less free disk space rejects writes (default: 256; 0: no limit)
      --scrub-kib N        pages whose hashes are checked each second, in memory and on disk (default: 1024; 0: none)
      --log-level LEVEL    debug, info (default), warn or error; audit events are written at every level
      --json               logs one object in each line, with time, level, msg, event and its facts
      --slow-ms N          logs statements that run so long, with their plans (default: 100; 0: none)
      --no-metrics         measures nothing
      --limit NAME=N       any limit that docs/limits.md marks with *, or clusterVersionMax (docs/upgrades.md); repeatable
  -h, --help               this text`,
  options: {
    data: { type: 'string', short: 'd' },
    listen: { type: 'string', short: 'l', multiple: true },
    advertise: { type: 'string', short: 'a', multiple: true },
    bootstrap: { type: 'boolean', short: 'b' },
    peers: { type: 'string', short: 'p', multiple: true },
    size: { type: 'string' },
    health: { type: 'string' },
    role: { type: 'string' },
    'fixed-role': { type: 'string' },
    'failure-domain': { type: 'string' },
    'drain-ms': { type: 'string' },
    'leave-on-stop': { type: 'boolean' },
    name: { type: 'string', short: 'n' },
    secret: { type: 'string', short: 's' },
    'join-token': { type: 'string' },
    'key-generation': { type: 'string' },
    'checkpoint-mib': { type: 'string' },
    'evict-idle-seconds': { type: 'string' },
    'disk-reserve-mib': { type: 'string' },
    'memory-mib': { type: 'string' },
    'scrub-kib': { type: 'string' },
    'log-level': { type: 'string' },
    json: { type: 'boolean' },
    'slow-ms': { type: 'string' },
    'no-metrics': { type: 'boolean' },
    limit: { type: 'string', multiple: true },
    help: { type: 'boolean', short: 'h' },
  },
  async run({ options, io }) {
    const dataDir = text(options, 'data')
    if (dataDir === undefined) throw usage('--data DIR is missing', 'start')
    const listen = texts(options, 'listen')
    const secret = text(options, 'secret')
    const tokenFile = text(options, 'join-token')
    const joinToken =
      tokenFile === undefined ? process.env['QUORUMLITE_JOIN_TOKEN'] : { file: tokenFile }
    const name = text(options, 'name')
    const health = text(options, 'health')
    const drainMs = count(options, 'drain-ms', resolveStopOptions().drainMs, 'start')
    const node = await openNode({
      dataDir,
      advertise: texts(options, 'advertise'),
      bootstrap: options['bootstrap'] === true,
      peers: texts(options, 'peers').flatMap((list) => list.split(',')),
      ...(options['size'] !== undefined && { size: count(options, 'size', 0, 'start') }),
      ...(health !== undefined && { health }),
      ...toPlacement(options),
      ...(listen.length > 0 && { listen }),
      ...(secret !== undefined && { secret: { file: secret } }),
      ...(name !== undefined && { name }),
      ...(joinToken && { joinToken }),
      keyGeneration: count(options, 'key-generation', 1, 'start'),
      limits: toLimits(options),
      onProgress: ({ pages, pagesTotal }) =>
        io.progress?.(`loading: ${pages} of ${pagesTotal} pages`),
      logger: createStartLog(options, io),
      metrics: options['no-metrics'] !== true,
      signal: io.signal,
    }).catch((cause: unknown) => {
      if (cause instanceof QuorumliteError && cause.code === 'ABORTED') return undefined
      throw cause
    })
    if (!node) return 0
    io.progress?.('')
    const { nodeId, peerId, addresses, clusterId } = node.info
    io.out(toJson({ started: true, nodeId, peerId, addresses, clusterId, pid: process.pid }))
    const stopped = new Promise<undefined>((resolve) => {
      if (io.signal.aborted) resolve(undefined)
      io.signal.addEventListener('abort', () => resolve(undefined))
    })
    const failure = await Promise.race([node.failed, stopped])
    await node.stop({ drainMs, leave: !failure && options['leave-on-stop'] === true })
    if (failure) throw failure
    return 0
  },
}

function toPlacement(
  options: OptionValues,
): Pick<NodeOptions, 'role' | 'fixedRole' | 'failureDomain'> {
  const role = text(options, 'role') ?? 'voter'
  if (role !== 'voter' && role !== 'learner')
    throw usage('--role was replaced by --fixed-role', 'start')
  const fixedRole = text(options, 'fixed-role')
  if (fixedRole !== undefined && fixedRole !== 'standby' && fixedRole !== 'spare') {
    throw usage(`--fixed-role must be standby or spare, not '${fixedRole}'`, 'start')
  }
  return {
    role,
    ...(fixedRole && { fixedRole }),
    failureDomain: text(options, 'failure-domain') ?? '',
  }
}

const MIB = 1024 * 1024
const MEMORY_MIB_MIN = 32
const MEMORY_MIB_MAX = 4096

function toLimits(options: OptionValues): Partial<NodeLimits> {
  const checkpointMib = count(options, 'checkpoint-mib', 0, 'start')
  const memoryMib = count(options, 'memory-mib', MEMORY_MIB_MAX, 'start')
  if (memoryMib < MEMORY_MIB_MIN || memoryMib > MEMORY_MIB_MAX) {
    throw usage(`--memory-mib must be from ${MEMORY_MIB_MIN} to ${MEMORY_MIB_MAX}`, 'start')
  }
  const hasIdle = text(options, 'evict-idle-seconds') !== undefined
  const hasReserve = text(options, 'disk-reserve-mib') !== undefined
  const hasScrub = text(options, 'scrub-kib') !== undefined
  return {
    memoryBytesMax: memoryMib * MIB,
    ...(checkpointMib > 0 && { checkpointLogBytes: checkpointMib * MIB }),
    ...(options['slow-ms'] !== undefined && {
      slowStatementMs: count(options, 'slow-ms', 0, 'start') || Infinity,
    }),
    ...(hasIdle && {
      evictIdleMs: count(options, 'evict-idle-seconds', 0, 'start') * 1_000 || Infinity,
    }),
    ...(hasReserve && {
      diskReserveBytes: count(options, 'disk-reserve-mib', 0, 'start') * MIB,
    }),
    ...(hasScrub && { scrubBytesPerSecond: count(options, 'scrub-kib', 0, 'start') * 1_024 }),
    ...Object.fromEntries(texts(options, 'limit').map(parseLimit)),
  }
}

function parseLimit(setting: string): [name: string, value: number] {
  const [, name = '', value] = /^(\w+)=(\d+)$/.exec(setting) ?? []
  if (Object.hasOwn(DEFAULT_NODE_LIMITS, name)) return [name, Number(value)]
  throw usage(
    `--limit needs the name of a limit and a number, as in sessionsMax=1000, not '${setting}'`,
    'start',
  )
}
