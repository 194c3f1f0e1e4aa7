import { join } from 'node:path'
import { connect, type Client, type ConnectOptions } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { createSecretFile } from '@quorumlite/transport'
import { freeAddresses } from 'quorumlite'
import { type NodeOptions, NodeSubprocess } from './node-subprocess.ts'
import { makeDirectory, removeDirectory } from './temporary-directory.ts'
import { until } from './wait.ts'

export interface StartOptions extends NodeOptions {
  /** Further options of `quorumlite start`. */
  readonly args?: readonly string[]
}

/**
 * Real node processes on loopback, each with its own directory, as `quorumlite start` creates them.
 * To inject a fault, call `kill`, `stop`, `freeze` or `resume` on a node, or `restart` or `wipe` here.
 */
export class ProcessCluster implements AsyncDisposable {
  readonly directory: string = makeDirectory('cluster')
  readonly nodes: NodeSubprocess[] = []
  /** For the next starts of node `i` that have no options of their own. */
  readonly startOptions: StartOptions[] = []
  readonly #clients: Client[] = []
  /** Node `i` listens on entry `i` at its next start. */
  peers: string[]
  /** The flag by which the nodes get `peers` at their next start. */
  peersFlag: '--peers' | '--fleet-peers' = '--peers'

  protected constructor(peers: string[]) {
    this.peers = peers
  }

  /** Chooses the addresses and the secret. Starts no node. */
  static async prepare(size: number): Promise<ProcessCluster> {
    const cluster = new ProcessCluster(await freeAddresses(size))
    await createSecretFile(cluster.secretFile)
    return cluster
  }

  /** Resolves when the nodes have bootstrapped a cluster and elected a leader. */
  static async start(
    size = 3,
    options: (i: number) => StartOptions = () => ({}),
  ): Promise<ProcessCluster> {
    const cluster = await ProcessCluster.prepare(size)
    try {
      cluster.startOptions.push(...cluster.peers.map((_, i) => options(i)))
      await Promise.all(cluster.peers.map((_, i) => cluster.startNode(i)))
      const client = await cluster.connect()
      await client.waitForLeader()
      await client.close()
      return cluster
    } catch (cause) {
      await cluster[Symbol.asyncDispose]()
      throw cause
    }
  }

  get secretFile(): string {
    return join(this.directory, 'cluster.secret')
  }

  get addresses(): string[] {
    return this.nodes.flatMap(({ ready }) => [...ready.addresses])
  }

  directoryOf(i: number): string {
    return join(this.directory, `node-${i}`)
  }

  /** The arguments of `quorumlite start` for node `i`. */
  argumentsOf(i: number): string[] {
    const own = ['--data', this.directoryOf(i), '--name', `node-${i}`]
    const shared = [this.peersFlag, this.peers.join(), '--secret', this.secretFile]
    return [...own, '--listen', this.peers[i] ?? '127.0.0.1:0', ...shared]
  }

  async startNode(
    i: number,
    options: StartOptions = this.startOptions[i] ?? {},
  ): Promise<NodeSubprocess> {
    const node = await NodeSubprocess.start([...this.argumentsOf(i), ...(options.args ?? [])], {
      // Nodes are killed and overloaded on purpose, so only errors are news.
      onOutput: (line) => {
        if (!/^\S+ (INFO|WARN) /.test(line)) console.error(line)
      },
      ...options,
    })
    this.nodes[i] = node
    return node
  }

  /** Kills the node if it is running, and starts it again with the same directory. */
  async restart(i: number, options?: StartOptions): Promise<NodeSubprocess> {
    await this.nodes[i]!.kill()
    return this.startNode(i, options)
  }

  /** Kills the node, and deletes its directory. */
  async wipe(i: number): Promise<void> {
    await this.nodes[i]!.kill()
    removeDirectory(this.directoryOf(i))
  }

  /** Removes the last node from the cluster, and deletes its directory. */
  async removeLast(client: Client): Promise<void> {
    await clusterOf(client).removeNode(this.nodes.at(-1)!.ready.nodeId)
    await this.wipe(this.nodes.length - 1)
    this.nodes.pop()
  }

  connect(options: Partial<ConnectOptions> = {}): Promise<Client> {
    return this.openClient(connect, options)
  }

  /** Opens a client that is closed with the cluster. */
  protected async openClient<T extends Client>(
    open: (options: ConnectOptions) => Promise<T>,
    options: Partial<ConnectOptions>,
  ): Promise<T> {
    const client = await open({
      addresses: this.addresses,
      secret: { file: this.secretFile },
      timeoutMs: 60_000,
      waitForMajority: true,
      ...options,
    })
    this.#clients.push(client)
    return client
  }

  /** Returns the index of the leader in `nodes`. */
  async leader(client: Client): Promise<number> {
    const leaderId = await clusterOf(client).waitForLeader()
    return this.nodes.findIndex(({ ready }) => ready.nodeId === leaderId)
  }

  /**
   * Returns the checksum of a database on every node, when all nodes have the same applied index.
   */
  async checksums(client: Client, database = 'main', timeoutMs = 60_000): Promise<string[]> {
    let found: string[] = []
    await until(
      async () => {
        const { nodes } = await clusterOf(client).status()
        const indexes = new Set(nodes.map(({ status }) => status?.appliedIndex))
        found = nodes.map(
          ({ status }) => status?.databases.find(({ name }) => name === database)?.checksum ?? '',
        )
        return indexes.size === 1 && !indexes.has(undefined)
      },
      'equal positions on all nodes',
      { timeout: timeoutMs },
    )
    return found
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()))
    // The array has holes for nodes that were never started.
    for (const node of this.nodes.filter(Boolean)) await node[Symbol.asyncDispose]()
    removeDirectory(this.directory)
  }
}
