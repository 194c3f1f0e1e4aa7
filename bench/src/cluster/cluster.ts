import { execFile, spawn, type ChildProcess } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { clusterOf } from '@quorumlite/cluster'
import { connect, type Client } from '@quorumlite/client'
import { freeAddresses, generateSecret } from 'quorumlite'
import { endWithUs, makeDirectory, removeDirectory } from '../leftovers.ts'

interface BenchNode {
  readonly child: ChildProcess
  readonly nodeId: number
  readonly addresses: readonly string[]
  readonly directory: string
}

const CLI = fileURLToPath(new URL('./cli/main.js', import.meta.resolve('quorumlite')))

/** Three node processes on loopback with default settings, started like a user starts them. */
export class BenchCluster implements AsyncDisposable {
  readonly directory: string = makeDirectory('bench')
  readonly nodes: BenchNode[] = []
  readonly #flags: readonly string[]
  readonly #execArgv: readonly string[]
  /** Node `i` listens on entry `i` at its next start. */
  peers: string[]

  private constructor(peers: string[], flags: readonly string[], execArgv: readonly string[]) {
    this.#execArgv = execArgv
    this.#flags = flags
    this.peers = peers
    writeFileSync(this.secretFile, generateSecret(), { mode: 0o600 })
  }

  /** `flags`: further options of `quorumlite start`. `execArgv`: of Node.js. */
  static async start(
    size = 3,
    flags: readonly string[] = [],
    execArgv: readonly string[] = [],
  ): Promise<BenchCluster> {
    const cluster = new BenchCluster(await freeAddresses(size), flags, execArgv)
    try {
      await Promise.all(cluster.peers.map((_, i) => cluster.startNode(i)))
      await using client = await cluster.connect()
      await client.waitForLeader()
      return cluster
    } catch (error) {
      // Running nodes would keep this process alive.
      await cluster[Symbol.asyncDispose]()
      throw error
    }
  }

  get secretFile(): string {
    return join(this.directory, 'cluster.secret')
  }

  get addresses(): string[] {
    return this.nodes.flatMap(({ addresses }) => [...addresses])
  }

  connect(): Promise<Client> {
    return connect({
      addresses: this.addresses,
      secret: { file: this.secretFile },
      timeoutMs: 60_000,
    })
  }

  async startNode(i: number, flags: readonly string[] = []): Promise<void> {
    const directory = join(this.directory, `node-${i}`)
    const args = ['start', '--data', directory, ...this.#flags, ...flags]
    args.push('--peers', this.peers.join(), '--secret', this.secretFile)
    args.push('--listen', this.peers[i] ?? '127.0.0.1:0')
    const child = spawn(process.execPath, [...nodeFlags(), ...this.#execArgv, CLI, ...args], {
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    // Suites kill and overload nodes on purpose, so only errors are news.
    createInterface({ input: child.stderr }).on('line', (line) => {
      if (!/^\S+ (INFO|WARN) /.test(line)) console.error(line)
    })
    endWithUs(child)
    const line = await new Promise<string>((resolve, reject) => {
      // V8 prints additional lines with flags such as --trace-gc.
      createInterface({ input: child.stdout }).on('line', (line) => {
        if (line.startsWith('{')) resolve(line)
        else console.error(line)
      })
      child.once('exit', (code) => reject(new Error(`a node ended with code ${code}`)))
    })
    const { nodeId, addresses } = JSON.parse(line) as BenchNode
    this.nodes[i] = { child, nodeId, addresses, directory }
  }

  async leader(client: Client): Promise<number> {
    const leaderId = await clusterOf(client).waitForLeader()
    return this.nodes.findIndex(({ nodeId }) => nodeId === leaderId)
  }

  async kill(i: number): Promise<void> {
    await end(this.nodes[i]!.child, 'SIGKILL')
  }

  /** Stops the node normally: it closes its directory. */
  async stop(i: number): Promise<void> {
    await end(this.nodes[i]!.child, 'SIGTERM')
  }

  /** Kills the node, and deletes its directory. */
  async wipe(i: number): Promise<void> {
    await this.kill(i)
    removeDirectory(this.nodes[i]!.directory)
  }

  /** Removes the last node from the cluster, and deletes its directory. */
  async removeLast(client: Client): Promise<void> {
    const { child, nodeId, directory } = this.nodes.at(-1)!
    await clusterOf(client).removeNode(nodeId)
    await end(child, 'SIGKILL')
    removeDirectory(directory)
    this.nodes.pop()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const i of this.nodes.keys()) await this.stop(i)
    removeDirectory(this.directory)
  }
}

/** Runs the command line, and returns its standard output. */
export async function runCommand(...args: string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, [CLI, ...args])).stdout
}

async function end(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return
  const exited = new Promise((resolve) => child.once('exit', resolve))
  child.kill(signal)
  await exited
}

/** QUORUMLITE_BENCH_NODE_FLAGS='--cpu-prof --cpu-prof-dir=profiles' profiles the nodes. */
function nodeFlags(): string[] {
  return (process.env['QUORUMLITE_BENCH_NODE_FLAGS'] ?? '').split(' ').filter(Boolean)
}
