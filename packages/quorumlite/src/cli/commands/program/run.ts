import type { Command } from '@commander-js/extra-typings'
import { MetricRegistry } from '@quorumlite/node'
import { openSupervisor, type SupervisorNode } from '@quorumlite/run'
import { AbortScope } from '@quorumlite/runtime'
import { toHostPort, toMultiaddr } from '@quorumlite/transport'
import type { OpenOptions, Quorumlite } from '../../../open-types.ts'
import { open } from '../../../open.ts'
import { secretOf } from '../../../process/service.ts'
import { type DefineCommand, usage } from '../../command-types.ts'
import { applyEnvironment } from '../../environment.ts'
import { integer, repeatable } from '../../option-parsers.ts'
import { readOptions, unlessAborted, withNodeFlags } from '../node/start.ts'
import { createMonitor } from './run-metrics.ts'

/** The flags of the node that also concern the supervisor. */
interface NodeFlags {
  readonly secret?: string
  readonly joinToken?: string
  readonly tlsKey?: string
  readonly archive?: string
  readonly archiveKeys?: { readonly file: string }
  readonly http?: string
  readonly trustProxy?: true
}

const PORT_MAX = 65_535
const FORWARD_PORT_OFFSET = 1_000
/** The stored blocks are rarely read, since the program has its own files. */
const PAGE_MEMORY_BYTES = 32 * 1_024 * 1_024
/** A primary kills its program when it has had no majority for this long. */
const MAJORITY_TIMEOUT_MS = 10_000
const PASSED_SIGNALS = ['SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'] as const

export const define: DefineCommand = (command, io) => {
  const own = declareRunOptions(command)
  withNodeFlags(command.optionsGroup("The node, as for 'quorumlite start':"))
  own
    .usage(
      '--dir DIR --port PORT --app-port PORT --data DIR (--peers ADDRESS,... --secret FILE | --bootstrap) [options] -- COMMAND...',
    )
    .description(`Lets a program on SQLite, in any language, survive the loss of its machine. Run the
same command on every machine. The program runs on one of them, with its own SQLite on the files in
--dir, which is replicated. Clients connect to --port of any machine, and get an answer only when a
majority has what the program had written by then. If its machine fails, another one starts the
program. The first start imports the directory of the machine that has files. It needs Linux: see
docs/guides/existing-application.md, and 'quorumlite program --help'.

SIGINT and SIGTERM stop the program in order, and hand it over. SIGHUP, SIGQUIT, SIGUSR1 and SIGUSR2
are passed on. Each option can also be a variable: --app-port is QUORUMLITE_APP_PORT.`)
    .argument('<COMMAND...>', 'the program, which has to stay in the foreground')
    .action(async (programCommand) => {
      applyEnvironment(command, process.env)
      const { dir: directory, port: listen, appPort, forwardPort, exclude = [], user } = own.opts()
      const flags = { ...own.opts(), ...(command.opts() as NodeFlags) }
      if (directory === undefined) throw usage('--dir DIR is missing')
      if (listen === undefined) throw usage('--port PORT is missing')
      if (appPort === undefined) throw usage('--app-port PORT is missing')
      if (listen.port === appPort) throw usage('--port and --app-port have to differ')
      // The flag also concerns the gateway, which refuses it if there is none.
      if (flags.http === undefined) command.setOptionValueWithSource('trustProxy', undefined, 'cli')
      const { open: options, stop } = readOptions(command, io.err)
      if (options.fleet) throw usage('a program runs on one cluster, and not on a fleet')

      const registry = new MetricRegistry(options.metrics)
      await using supervisor = await openSupervisor({
        command: programCommand,
        directory,
        dataDir: options.dataDir,
        nodeFiles: {
          '--secret': flags.secret,
          '--join-token': flags.joinToken,
          '--tls-key': flags.tlsKey,
          '--archive-keys': flags.archiveKeys?.file,
          '--archive': flags.archive?.startsWith('s3:')
            ? undefined
            : flags.archive?.replace(/^file:\/\//, ''),
        },
        excludes: exclude,
        listen,
        appPort,
        protocol: flags.tcp ? 'tcp' : 'http',
        trustProxy: flags.trustProxy === true,
        user,
        drainMs: stop.drainMs,
        monitor: createMonitor(registry, options.exposeUsage === true),
        log: (level, message) => options.logger[level]({ event: 'run' }, message),
      })
      for (const name of PASSED_SIGNALS) process.on(name, () => supervisor.signal(name))

      const { limits } = options
      const ql = await open({
        ...options,
        limits: limits?.memoryBytesMax ? limits : { pageMemoryBytes: PAGE_MEMORY_BYTES, ...limits },
        client: { waitForMajority: true, timeoutMs: MAJORITY_TIMEOUT_MS },
        extraMetrics: () => registry.collect(),
        signal: io.signal,
      }).catch(unlessAborted)
      if (!ql) return
      using running = new AbortScope(io.signal)
      let failure: Error | undefined
      const fail = (cause: Error): void => {
        failure ??= cause
        running.abort()
      }
      void Promise.race([ql.failed, supervisor.failed]).then(fail)
      await supervisor.run(describeNode(ql, options, forwardPort), running.signal).catch(fail)
      await ql.close({ ...stop, leave: !failure && stop.leave })
      if (failure) throw failure
    })
}

function declareRunOptions(command: Command) {
  return command
    .optionsGroup('The program:')
    .option('--dir <DIR>', "the directory with all of the program's data: databases, uploads, keys")
    .option('--port <PORT>', 'where clients connect, as PORT or HOST:PORT', listenAddress)
    .option(
      '--app-port <PORT>',
      'where the program listens, on 127.0.0.1; it gets this in the variable PORT',
      integer(1, PORT_MAX),
    )
    .option(
      '--exclude <PATTERN>',
      'leaves logs and caches out, with the syntax of .gitignore; repeatable',
      repeatable,
    )
    .option('--tcp', 'passes plain TCP on, for a program that does not speak HTTP/1')
    .option('--user <NAME>', "runs the program as this user, who cannot read the cluster's secret")
    .option(
      '--forward-port <PORT>',
      `where the other machines forward connections to (default: the node's port + ${FORWARD_PORT_OFFSET}; 0: any)`,
      integer(0, PORT_MAX),
    )
}

function listenAddress(text: string): { host?: string | undefined; port: number } {
  const [, host, port = ''] = /^(?:\[?(.*?)\]?:)?([^:]*)$/.exec(text) ?? []
  return { host: host || undefined, port: integer(1, PORT_MAX)(port) }
}

function describeNode(
  ql: Quorumlite,
  options: OpenOptions,
  forwardPort: number | undefined,
): SupervisorNode {
  const { nodeId, clusterId, addresses } = ql.node
  const { peers = [], listen = [], size = peers.length } = options
  const [advertised = { host: '127.0.0.1', port: 0 }] = addresses.flatMap(
    (it) => toHostPort(it) ?? [],
  )
  const [listening] = listen.flatMap((it) => toHostPort(toMultiaddr(it)) ?? [])
  const allInterfaces = advertised.host.includes(':') ? '::' : '0.0.0.0'
  const defaultPort = advertised.port + FORWARD_PORT_OFFSET
  return {
    client: ql.client,
    nodeId,
    machineCount: size,
    isLeader: () => ql.health().leader,
    forwarding: {
      secret: secretOf(options),
      clusterId,
      listenHost: listening?.host ?? (peers.length > 0 ? allInterfaces : advertised.host),
      advertisedHost: advertised.host,
      port: forwardPort ?? (defaultPort <= PORT_MAX ? defaultPort : 0),
      isDefaultPort: forwardPort === undefined,
    },
  }
}
