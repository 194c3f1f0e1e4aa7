import type { Command } from '@commander-js/extra-typings'
import { MetricRegistry } from '@quorumlite/node'
import { openSupervisor, type SupervisorNode } from '@quorumlite/run'
import { AbortScope } from '@quorumlite/runtime'
import { toHostPort, toMultiaddr } from '@quorumlite/transport'
import { open, type OpenOptions, type Quorumlite } from 'quorumlite'
import { secretOf } from 'quorumlite/internal'
import { type DefineCommand, usage } from '../../command-types.ts'
import { applyEnvironment } from '../../environment.ts'
import { appVersion, durationFrom, integer, repeatable } from '../../option-parsers.ts'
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
const STARTUP_TIMEOUT_MS = 600_000
/** An HTTP check also fails while the program is merely busy, so it gets more time. */
const UNHEALTHY_TIMEOUT_MS = { tcp: 10_000, http: 30_000 }
const PASSED_SIGNALS = ['SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'] as const

export const define: DefineCommand = (command, io) => {
  const own = declareRunOptions(command)
  withNodeFlags(command.optionsGroup("Node options (same as 'quorumlite start'):"))
  own
    .usage(
      '--dir DIR --port PORT --app-port PORT --data DIR (--peers ADDRESS,... --secret FILE | --bootstrap) [options] -- COMMAND...',
    )
    .description(`Provides active-passive failover for an SQLite application written in any
language. Run the same command on every machine. The program runs on one machine, the primary, and
uses its own SQLite library on the files in --dir, which is replicated. If the primary fails,
another machine starts the program.

Clients connect to --port on any machine. Each response is held until everything that the program
wrote before it has been replicated to a majority. On first startup, the directory is imported from
the machine that already has files. Requires Linux. See docs/guides/existing-application.md and
'quorumlite program --help'.

SIGINT or SIGTERM stops the program gracefully and hands it over to another machine. SIGHUP,
SIGQUIT, SIGUSR1 and SIGUSR2 are forwarded to the program. Every option can also be set with an
environment variable. For example, --app-port is QUORUMLITE_APP_PORT.

With an S3 --archive, the program does not inherit AWS credentials. To set a variable NAME only for
the program, set QUORUMLITE_APP_ENV_NAME.`)
    .argument('<COMMAND...>', 'program to run; must stay in the foreground')
    .action(async (programCommand) => {
      applyEnvironment(command, process.env)
      const { dir: directory, port: listen, appPort, forwardPort, exclude = [], user } = own.opts()
      const flags = { ...own.opts(), ...(command.opts() as NodeFlags) }
      if (directory === undefined) throw usage('--dir DIR is required')
      if (listen === undefined) throw usage('--port PORT is required')
      if (appPort === undefined) throw usage('--app-port PORT is required')
      if (listen.port === appPort) throw usage('--port and --app-port must be different')
      // The gateway shares this flag, and its option parser rejects it unless --http is set.
      if (flags.http === undefined) command.setOptionValueWithSource('trustProxy', undefined, 'cli')
      const { open: options, stop } = readOptions(command, io.err)
      if (options.fleet)
        throw usage(
          "the fleet options cannot be used with 'quorumlite run', which supports only a single cluster",
        )

      const hasS3Archive = /^s3:/i.test(flags.archive ?? '')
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
          '--archive': hasS3Archive ? undefined : flags.archive?.replace(/^file:\/\//, ''),
        },
        excludes: exclude,
        unreplicated: flags.unreplicated ?? [],
        listen,
        appPort,
        appVersion: flags.appVersion,
        health: {
          path: flags.appHealth,
          startupTimeoutMs: flags.startupTimeout ?? STARTUP_TIMEOUT_MS,
          unhealthyTimeoutMs:
            flags.unhealthyTimeout ?? UNHEALTHY_TIMEOUT_MS[flags.appHealth ? 'http' : 'tcp'],
        },
        hasS3Archive,
        protocol: flags.tcp ? 'tcp' : 'http',
        trustProxy: flags.trustProxy === true,
        user,
        drainMs: stop.drainMs,
        monitor: createMonitor(registry, options.exposeUsage === true),
        log: (level, message) => options.logger[level]({ event: 'run' }, message),
      })
      // From here on, SIGHUP is meant for the program, which may reload its configuration.
      process.removeAllListeners('SIGHUP')
      for (const name of PASSED_SIGNALS) process.on(name, () => supervisor.signal(name))

      const { limits } = options
      const ql = await open({
        ...options,
        limits: limits?.memoryBytesMax ? limits : { pageMemoryBytes: PAGE_MEMORY_BYTES, ...limits },
        client: { waitForMajority: true, timeoutMs: MAJORITY_TIMEOUT_MS },
        extraMetrics: () => registry.collect(),
        whyNotReady: () => supervisor.whyNotReady(),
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
    .optionsGroup('Program options:')
    .option(
      '--dir <DIR>',
      "directory containing all of the program's data, such as databases, uploads and keys",
    )
    .option('--port <PORT>', 'port that clients connect to, as PORT or HOST:PORT', listenAddress)
    .option(
      '--app-port <PORT>',
      'port on 127.0.0.1 that the program listens on; passed to it in the PORT environment variable',
      integer(1, PORT_MAX),
    )
    .option(
      '--app-health <PATH>',
      'HTTP health check; the program is restarted if GET PATH keeps timing out or returning a status of 400 or higher (default: only check that the port is open)',
      urlPath,
    )
    .option(
      '--startup-timeout <DURATION>',
      'time that the program has to pass its first health check, including migrations (default: 10m)',
      durationFrom('1s'),
    )
    .option(
      '--unhealthy-timeout <DURATION>',
      'restart the program when health checks have failed for this long (default: 10s, or 30s with --app-health)',
      durationFrom('1s'),
    )
    .option(
      '--app-version <VERSION>',
      "the program's version, as numbers separated by dots, such as 5.1.2; once it has run, machines with an older version cannot become the primary",
      appVersion,
    )
    .option(
      '--exclude <PATTERN>',
      'do not replicate matching files, such as logs and caches (.gitignore syntax); repeatable',
      repeatable,
    )
    .option(
      '--unreplicated <DIR>',
      'let the program write to databases in this directory outside --dir, which a failover loses; repeatable',
      repeatable,
    )
    .option('--tcp', 'proxy raw TCP, for programs that do not use HTTP/1')
    .option(
      '--user <NAME>',
      'run the program as this user, so that it cannot read the cluster secret; required if the supervisor runs as root',
    )
    .option(
      '--forward-port <PORT>',
      `port for connections forwarded by the other machines (default: the node's port + ${FORWARD_PORT_OFFSET}; 0 picks a free port)`,
      integer(0, PORT_MAX),
    )
}

function urlPath(text: string): string {
  if (/^\/[!-~]*$/.test(text)) return text
  throw usage('It must be a URL path, such as /healthz.')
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
    (it) => toHostPort(toMultiaddr(it)) ?? [],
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
