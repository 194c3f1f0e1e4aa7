import { spawn, type ChildProcess } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as pause } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { clusterOf } from '@quorumlite/cluster'
import { connect, type Client } from '@quorumlite/client'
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

  constructor(flags: readonly string[] = []) {
    this.#flags = flags
  }

  /** `flags`: further options of `quorumlite start`. */
  static async start(size = 3, flags: readonly string[] = []): Promise<BenchCluster> {
    const cluster = new BenchCluster(flags)
    try {
      for (let i = 0; i < size; i++) await cluster.startNode(i)
      await using client = await cluster.connect()
      for (;;) {
        const { nodes } = await clusterOf(client).status()
        if (nodes.filter(({ voter }) => voter).length === size) return cluster
        await pause(50)
      }
    } catch (error) {
      // Running nodes would keep this process alive.
      await cluster[Symbol.asyncDispose]()
      throw error
    }
  }

  get secretFile(): string {
    return join(this.directory, 'node-0', 'cluster.secret')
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

  async startNode(i: number): Promise<void> {
    const before = this.nodes[i]
    const directory = join(this.directory, `node-${i}`)
    const args = ['start', '--data', directory, ...this.#flags]
    if (i > 0) args.push('--secret', this.secretFile)
    if (before) args.push('--listen', before.addresses[0]!.replace(/\/p2p\/.*$/, ''))
    else if (i === 0) args.push('--bootstrap')
    else args.push('--join', this.nodes[0]!.addresses[0]!)
    const child = spawn(process.execPath, [...nodeFlags(), CLI, ...args], {
      stdio: ['ignore', 'pipe', 'inherit'],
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
