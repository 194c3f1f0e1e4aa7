import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, mkdirSync, realpathSync, statSync } from 'node:fs'
import { createServer, type Server } from 'node:net'
import { basename, dirname, join, resolve } from 'node:path'
import type { Client } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { listenLocally } from '@quorumlite/transport'
import { QuorumliteError, toFileError } from '@quorumlite/wire'
import { assertLocalFileSystem, inodeOf, isWithin } from '../directory/file-system.ts'
import { type Gate, openGate } from '../gate/gate.ts'
import type { Log } from '../log.ts'
import { type Account, chooseAccount } from '../program/account.ts'
import {
  APP_VARIABLE_PREFIX,
  ARCHIVE_VARIABLE,
  programEnvironment,
} from '../program/environment.ts'
import { type Launcher, startLauncher } from '../program/launcher.ts'
import { assertUnused } from '../store/import-directory.ts'
import { Store } from '../store/store.ts'
import type { HealthOptions } from './context.ts'
import { Machine } from './machine.ts'
import type { Monitor } from './monitor.ts'
import { SIDE_COMMAND_SOCKET } from './side-commands.ts'

/** The flags of `quorumlite run` that do not concern the node. */
export interface SupervisorOptions {
  readonly command: readonly string[]
  readonly directory: string
  readonly dataDir: string
  /** The node's other files, such as its secret, by the flags that name them. */
  readonly nodeFiles: Readonly<Record<string, string | undefined>>
  readonly excludes: readonly string[]
  /** Directories outside `directory` whose databases need not be replicated. */
  readonly unreplicated: readonly string[]
  readonly listen: { readonly host?: string | undefined; readonly port: number }
  readonly appPort: number
  /** Numbers separated by dots. A machine never runs an older version than the files have seen. */
  readonly appVersion: string | undefined
  readonly health: HealthOptions
  /** Whether the AWS variables belong to the archive, and must be hidden from the program. */
  readonly hasS3Archive: boolean
  readonly protocol: 'http' | 'tcp'
  readonly trustProxy: boolean
  readonly user: string | undefined
  readonly drainMs: number
  readonly monitor: Monitor
  readonly log: Log
}

/** The node that a supervisor embeds. */
export interface SupervisorNode {
  /**
   * The calls of this client must wait while the cluster has no majority, and not fail at once.
   * Their time limit is how long the program keeps running without a majority.
   */
  readonly client: Client
  readonly nodeId: number
  /** How many machines the options name. The first start waits for all of them. */
  readonly machineCount: number
  readonly isLeader: () => boolean
  readonly forwarding: Parameters<Gate['joinCluster']>[0]
}

interface Resources {
  readonly directory: string
  readonly account: Account | undefined
  readonly lock: Server
  readonly launcher: Launcher
  readonly gate: Gate
}

/** @throws QuorumliteError INVALID_ARGUMENT on another system than Linux */
export function assertLinux(): void {
  if (process.platform === 'linux') return
  throw new QuorumliteError(
    'INVALID_ARGUMENT',
    `this command requires Linux, and is not supported on ${process.platform}`,
    {
      hint: 'The command relies on inotify and /proc. Run it in a Linux container or virtual machine.',
    },
  )
}

/**
 * Checks the set-up, and opens the gate, at which requests then wait. It has to be called before
 * the node opens its files, so that the program does not inherit them.
 *
 * @throws QuorumliteError INVALID_ARGUMENT, DIRECTORY_REFUSED, LISTEN_FAILED
 */
export async function openSupervisor(options: SupervisorOptions): Promise<Supervisor> {
  assertLinux()
  const { command, appPort, user, hasS3Archive } = options
  explainEnvironment(options)
  const account = chooseAccount(user)
  const directory = prepareDirectory(options)
  const lock = await lockDirectory(directory)
  let launcher: Launcher | undefined
  try {
    assertUnused(directory)
    const environment = { ...programEnvironment(process.env, hasS3Archive), PORT: String(appPort) }
    launcher = await startLauncher({ command, account, environment })
    const gate = await openGate(options)
    return new Supervisor(options, { directory, account, lock, launcher, gate })
  } catch (error) {
    lock.close()
    await launcher?.close()
    throw error
  }
}

/** Runs a program on one machine of a cluster, and keeps its directory on all of them. */
export class Supervisor implements AsyncDisposable {
  readonly #options: SupervisorOptions
  readonly #resources: Resources
  #machine: Machine | undefined

  constructor(options: SupervisorOptions, resources: Resources) {
    this.#options = options
    this.#resources = resources
  }

  /** Resolves with the error if the supervisor can no longer start the program. */
  get failed(): Promise<Error> {
    return this.#resources.launcher.failed
  }

  /**
   * Takes part until the signal aborts. A primary then stops the program, commits the last snapshot,
   * and hands over.
   *
   * @throws an error that needs an operator, or that of the last snapshot
   */
  async run(node: SupervisorNode, signal: AbortSignal): Promise<void> {
    const { dataDir } = this.#options
    const { client, nodeId } = node
    const address = await this.#resources.gate.joinCluster(node.forwarding)
    const context = {
      ...this.#options,
      ...this.#resources,
      ownDirectory: join(dataDir, 'run'),
      nodeId,
      cluster: clusterOf(client),
      store: new Store(client),
      signal,
    }
    const machine = new Machine(context, { ...node, address })
    this.#machine = machine
    const socket = await listenLocally(
      dataDir,
      (channel) => machine.acceptSideCommand(channel),
      SIDE_COMMAND_SOCKET,
    )
    await machine.run().finally(() => socket?.close())
  }

  /** Returns the reason unless a request to this machine's gate would be served now. */
  whyNotReady(): string | undefined {
    return this.#resources.gate.isProgramHealthy ? undefined : 'the program is not serving requests'
  }

  /** Passes a signal on to the program, if it runs here. */
  signal(name: NodeJS.Signals): void {
    this.#machine?.signal(name)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const { gate, launcher, lock } = this.#resources
    await Promise.all([gate.close(0), launcher.close()])
    lock.close()
  }
}

function explainEnvironment({ hasS3Archive, log }: SupervisorOptions): void {
  // Node can wait only for its own children, and not for the orphans that PID 1 adopts.
  if (process.pid === 1) {
    log(
      'warn',
      "quorumlite is running as PID 1, and cannot reap the program's orphaned processes, so zombies will accumulate. Add an init process with 'docker run --init', tini, or shareProcessNamespace in Kubernetes",
    )
  }
  const hidden = Object.keys(process.env).filter((name) => ARCHIVE_VARIABLE.test(name))
  if (!hasS3Archive || hidden.length === 0) return
  log(
    'info',
    `these variables belong to the archive, and are not passed to the program: ${hidden.join(', ')}. To give the program its own, prefix their names with ${APP_VARIABLE_PREFIX}`,
  )
}

/** Creates the directory if it is missing, and returns its path without links. */
function prepareDirectory({ directory: given, dataDir, nodeFiles }: SupervisorOptions): string {
  const directory = resolveLinks(given)
  for (const [flag, path] of Object.entries({ '--data': dataDir, ...nodeFiles })) {
    if (path === undefined) continue
    const isInside =
      isWithin(directory, resolveLinks(path)) || isWithin(resolve(given), resolve(path))
    if (!isInside) continue
    throw new QuorumliteError('INVALID_ARGUMENT', `${flag} ${path} is inside --dir ${directory}`, {
      hint: "Everything in --dir is copied to the other machines and to the archive. Store the node's files elsewhere.",
    })
  }
  if (isWithin(resolveLinks(dataDir), directory)) {
    throw new QuorumliteError(
      'INVALID_ARGUMENT',
      `--dir ${directory} is inside --data ${dataDir}`,
      {
        hint: 'Use separate directories for --dir and --data, with neither inside the other.',
      },
    )
  }
  try {
    mkdirSync(directory, { recursive: true })
  } catch (error) {
    throw toFileError(directory, error)
  }
  assertLocalFileSystem(directory)
  return directory
}

/** As `realpath`, for a path whose last parts may not exist yet. */
function resolveLinks(path: string): string {
  const absolute = resolve(path)
  if (existsSync(absolute)) return realpathSync(absolute)
  return join(resolveLinks(dirname(absolute)), basename(absolute))
}

/** The lock is an abstract socket, because the program's directory must get no file of ours. */
async function lockDirectory(directory: string): Promise<Server> {
  const identity = `${directory}\0${inodeOf(statSync(directory, { bigint: true }))}`
  const name = `\0quorumlite-run-${createHash('sha256').update(identity).digest('hex')}`
  const lock = createServer((socket) => socket.destroy()).listen(name)
  await once(lock, 'listening').catch((cause: unknown) => {
    throw new QuorumliteError('DIRECTORY_REFUSED', `another supervisor is using ${directory}`, {
      cause,
      hint: 'Use a separate directory for each supervisor, or wait for the other supervisor to exit.',
    })
  })
  return lock
}
