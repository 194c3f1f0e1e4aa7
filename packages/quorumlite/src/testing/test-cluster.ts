import type { Client, OperationOptions } from '@quorumlite/client'
import { REPORT } from '@quorumlite/client/internal'
import { migrate } from '@quorumlite/migrations'
import { sleep, systemClock } from '@quorumlite/runtime'
import { LEASE_MS, QuorumliteError, checkOptions, rule } from '@quorumlite/wire'
import { connect } from '../connect.ts'
import type { Quorumlite } from '../open-types.ts'
import { closeMachines, MemoryMachine } from './memory-machine.ts'
import { createMemoryNetwork, type MemoryNetwork } from './memory-network.ts'
import { type TestDatabaseOptions, TEST_DATABASE_RULES } from './test-database.ts'

export interface TestClusterOptions extends TestDatabaseOptions {
  /** The number of nodes, from 1 to 7. Default: 3. */
  readonly nodes?: number
}

/**
 * An in-memory cluster whose nodes a test can kill, restart and partition. Nodes are identified by
 * their zero-based index. Methods throw QuorumliteError INVALID_ARGUMENT for an invalid index, and
 * CLOSED after `close`.
 */
export interface TestCluster extends AsyncDisposable {
  /**
   * A standalone client, like the one returned by `connect()`. It can reach all running nodes, even
   * during a partition.
   */
  readonly db: Client
  /**
   * Returns the object that `open()` would return in this node's process. Restarting the node
   * creates a new object.
   *
   * @throws QuorumliteError INVALID_ARGUMENT if there is no such node; CLOSED after `close`, or if
   * the node has been killed and not restarted
   * @example
   * await using cluster = await createTestCluster()
   * await cluster.node(0).db.execute('create table job (id integer primary key)')
   */
  node(index: number): Quorumlite
  /**
   * Waits for a leader that is confirmed by a majority, and returns its index.
   *
   * @throws QuorumliteError the same errors as `query`, such as TIMEOUT, if there is no leader
   * @example
   * await using cluster = await createTestCluster()
   * const { db } = cluster.node(await cluster.leader())
   */
  leader(options?: OperationOptions): Promise<number>
  /**
   * Simulates a node crash, and closes the node's client. Data that was flushed to its disk is
   * preserved. Killing the node again has no further effect.
   *
   * @throws QuorumliteError INVALID_ARGUMENT if there is no such node; CLOSED after `close`
   * @example
   * await using cluster = await createTestCluster()
   * await cluster.kill(await cluster.leader())
   */
  kill(index: number): Promise<void>
  /**
   * Restarts a node from its disk, killing it first if it is running. Does not wait for a leader or
   * for the node to catch up.
   *
   * @throws QuorumliteError INVALID_ARGUMENT if there is no such node; CLOSED after `close`
   * @example
   * await using cluster = await createTestCluster()
   * const { db } = await cluster.restart(0)
   */
  restart(index: number): Promise<Quorumlite>
  /**
   * Creates a network partition that isolates these nodes and their clients from the other nodes.
   * Existing partitions remain in place. Neither side is notified.
   *
   * @throws QuorumliteError INVALID_ARGUMENT if there is no such node; CLOSED after `close`
   * @example
   * await using cluster = await createTestCluster()
   * cluster.partition(await cluster.leader())
   */
  partition(...indexes: readonly number[]): void
  /**
   * Heals all network partitions.
   *
   * @example
   * await using cluster = await createTestCluster()
   * cluster.partition(0)
   * cluster.heal()
   */
  heal(): void
  /**
   * Stops all nodes and discards their data. Until then, the cluster keeps the process running.
   * Closing again has no further effect.
   *
   * @example
   * const cluster = await createTestCluster()
   * await cluster.close()
   */
  close(): Promise<void>
}

const OPTIONS_RULE = rule.object<TestClusterOptions>({
  ...TEST_DATABASE_RULES,
  nodes: rule.integer(1, 7),
})

/**
 * Starts a cluster of real nodes with simulated disks and a simulated network. The nodes run in the
 * calling thread, in real time. Resolves when all nodes are ready.
 *
 * @throws QuorumliteError INVALID_ARGUMENT; any error from `migrate`
 * @example
 * await using cluster = await createTestCluster({ nodes: 3 })
 * await cluster.kill(await cluster.leader())
 * await cluster.db.execute('create table job (id integer primary key)')
 */
export async function createTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  checkOptions(options, OPTIONS_RULE)
  const { nodes = 3, migrations, migrationOverrides: overrides = {}, ...machineOptions } = options
  const network = createMemoryNetwork(nodes)
  const { addresses, secret, clock, links } = network
  const machines = addresses.map((_, index) => new MemoryMachine(index, network, machineOptions))
  try {
    const services = await Promise.all(machines.map((machine) => machine.start()))
    const transport = links.createTransport('client', { listen: false })
    const db = await connect({ ...options.client, addresses, secret, transport, clock })
    if (migrations !== undefined) await migrate(db, migrations, { overrides })
    // Waiting for every node makes local and stale reads see the schema from the start.
    const { position } = await db.query('select 1')
    await Promise.all(services.map((service) => service.db.local.waitFor(position)))
    return new MemoryCluster(db, machines, network)
  } catch (error) {
    await closeMachines(machines, network)
    throw error
  }
}

class MemoryCluster implements TestCluster {
  readonly db: Client
  readonly #machines: readonly MemoryMachine[]
  readonly #network: MemoryNetwork
  readonly #nodeIds: readonly number[]
  #partitionedMs = -Infinity
  #closing: Promise<void> | undefined

  constructor(db: Client, machines: readonly MemoryMachine[], network: MemoryNetwork) {
    this.db = db
    this.#machines = machines
    this.#network = network
    this.#nodeIds = machines.map((_, index) => this.node(index).node.nodeId)
  }

  node(index: number): Quorumlite {
    const { service } = this.#machine(index)
    if (service) return service
    throw new QuorumliteError('CLOSED', `node ${index} is not running`, {
      hint: `Start it with restart(${index}).`,
    })
  }

  async leader(given?: OperationOptions): Promise<number> {
    const options = REPORT.pick('leader()', given)
    // A former leader that is cut off still reports itself, but cannot answer a linearizable read
    // once its lease has expired.
    const { clock } = this.#network
    const leaseEndMs = this.#partitionedMs + LEASE_MS
    while (!this.#closing && clock.nowMs() < leaseEndMs)
      await sleep(systemClock, leaseEndMs - clock.nowMs())
    for (;;) {
      // The client can confirm a query itself, but for a stream, the leader has to reach a majority.
      const stream = this.db.stream('select 1', [], { ...options, readFrom: 'leader' })
      const { nodeId } = await stream.head().finally(() => stream.close())
      if (nodeId === this.db.leaderId) return this.#nodeIds.indexOf(nodeId)
    }
  }

  async kill(index: number): Promise<void> {
    await this.#machine(index).kill()
  }

  async restart(index: number): Promise<Quorumlite> {
    await this.kill(index)
    return this.#machine(index).start()
  }

  partition(...indexes: readonly number[]): void {
    const { links, clock } = this.#network
    this.#partitionedMs = clock.nowMs()
    const inside = indexes.flatMap((index) => this.#machine(index).peerIds)
    const outside = this.#machines
      .flatMap(({ peerIds }) => peerIds)
      .filter((peerId) => !inside.includes(peerId))
    for (const a of inside) {
      for (const b of outside) {
        links.partition(a, b)
        links.partition(b, a)
      }
    }
  }

  heal(): void {
    this.#network.links.heal()
  }

  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  async #close(): Promise<void> {
    this.heal()
    await this.db.close()
    await closeMachines(this.#machines, this.#network)
  }

  #machine(index: number): MemoryMachine {
    if (this.#closing) throw new QuorumliteError('CLOSED', 'the test cluster was closed')
    const machine = this.#machines[index]
    if (machine) return machine
    throw new QuorumliteError(
      'INVALID_ARGUMENT',
      `invalid node index: expected 0 to ${this.#machines.length - 1}, got ${index}`,
    )
  }
}
