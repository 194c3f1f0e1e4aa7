import {
  createMetricsReader,
  HealthMonitor,
  inlineCompression,
  type InlinePlatform,
  type NodeWithMonitoring,
  NodeLog,
  openInlineNode,
  type RaftTiming,
  resolveNodeOptions,
  resolveTiming,
  type StopOptions,
  withFunctions,
} from '@quorumlite/node'
import {
  type Clock,
  createScopedClock,
  onAbort,
  systemRandom,
  whenAborted,
} from '@quorumlite/runtime'
import { openStorage } from '@quorumlite/storage'
import { createSimulatedDisk, SimulatedScratchDisk } from '@quorumlite/testing'
import { openSecretRing } from '@quorumlite/transport'
import { QuorumliteError } from '@quorumlite/wire'
import { connectToNode } from '../open-embedded.ts'
import { SharedNode } from '../process/shared-node.ts'
import { NodeWithServices } from '../process/node-with-services.ts'
import { InProcessTransport } from '../services/in-process-transport.ts'
import type { OpenOptions, Quorumlite } from '../open-types.ts'
import { type MemoryNetwork, nodePeerId } from './memory-network.ts'

/** These options of `open()` also apply in tests. */
export type MemoryMachineOptions = Pick<
  OpenOptions,
  'client' | 'functions' | 'limits' | 'timing' | 'onEvent' | 'logger'
>

/**
 * Raft's intervals are shorter than in production, because there is no disk or network to wait for.
 */
const TIMING: RaftTiming = { tickMs: 20, heartbeatMs: 40, electionTimeoutMs: 400 }
/**
 * The size of each journal file. It is small, because a file is allocated in full when it is
 * created.
 */
const SEGMENT_BYTES = 256 * 1024

/**
 * A machine with a simulated disk, which runs one node and its client. The disk is kept when they
 * are killed.
 */
export class MemoryMachine {
  /** The names of this machine's node and client in the simulated network. */
  readonly peerIds: readonly [node: string, client: string]
  readonly #network: MemoryNetwork
  readonly #options: OpenOptions
  readonly #disk = createSimulatedDisk({ random: systemRandom })
  #service: Quorumlite | undefined
  /** Set from the start of a node until its end. Aborting it kills the node. */
  #life: AbortController | undefined

  constructor(index: number, network: MemoryNetwork, options: MemoryMachineOptions) {
    const { addresses, secret, clock } = network
    this.peerIds = [nodePeerId(index), `client-${index}`]
    this.#network = network
    this.#options = {
      ...options,
      dataDir: 'memory',
      ...(addresses.length === 1 ? { bootstrap: true } : { peers: addresses }),
      secret,
      client: { ...options.client, clock },
      timing: resolveTiming(options.timing, TIMING),
    }
  }

  /** Undefined unless the node has started and is running. */
  get service(): Quorumlite | undefined {
    return this.#service
  }

  /**
   * The first start resolves when the node is ready. Later ones do not wait for a leader, since the
   * other nodes may be down.
   *
   * @throws QuorumliteError INVALID_ARGUMENT if the node is running, CLOSED if it is killed
   * meanwhile; the errors of `open`
   */
  async start(): Promise<Quorumlite> {
    const [peerId, clientId] = this.peerIds
    if (this.#life) throw new QuorumliteError('INVALID_ARGUMENT', `${peerId} is already running`)
    const { links } = this.#network
    const isNew = this.#disk.counters.writes === 0
    const clock = createScopedClock(this.#network.clock)
    const life = (this.#life = new AbortController())
    // Killing the node rejects this promise. The start of a node whose clock has stopped would
    // otherwise never settle.
    const killed = new Promise<never>((_, reject) => {
      onAbort(life.signal, () => {
        clock.close()
        links.kill(peerId)
        this.#disk.crash()
        this.#service = this.#life = undefined
        reject(killedError(peerId))
      })
    })
    try {
      const node = await Promise.race([this.#openNode(clock, life), killed])
      if (isNew) await node.whenReady()
      // The client of the previous node may still be closing.
      links.kill(clientId)
      const remote = links.createTransport(clientId, { listen: false })
      const local = await SharedNode.of(new NodeWithServices(node), this.#options)
      return (this.#service = await connectToNode(
        local,
        new InProcessTransport(local, remote),
        this.#options,
        life.signal,
      ))
    } catch (error) {
      life.abort()
      throw error
    }
  }

  /** Ends the node at once. Resolves when the pending operations of its client have ended. */
  async kill(): Promise<void> {
    const service = this.#service
    this.#life?.abort()
    await service?.close({ drainMs: 0 })
  }

  async #openNode(clock: Clock, life: AbortController): Promise<NodeWithMonitoring> {
    const [peerId] = this.peerIds
    const monitor = new HealthMonitor(clock, undefined)
    onAbort(life.signal, () => monitor.end(killedError(peerId)))
    const log = new NodeLog(clock, this.#options.logger)
    const emit: NodeWithMonitoring['emit'] = (event) => {
      log.onEvent(event)
      this.#options.onEvent?.(event)
    }
    const { client: _client, ...nodeOptions } = this.#options
    const options = await withFunctions(resolveNodeOptions(nodeOptions, peerId), nodeOptions)
    const node = await openInlineNode(options, this.#platform(clock, life.signal), {
      onHealth: (health) => monitor.update(health),
      onEvent: emit,
    })
    log.onStarted(node.info)
    const failed = new Promise<Error>((resolve) => {
      void node.failed.then((cause) => {
        monitor.end(cause)
        // The disk writes of a killed node fail, which is no failure of the service.
        if (!life.signal.aborted) resolve(cause)
      })
    })
    const connect = node.connect.bind(node)
    return Object.assign(node, {
      // A killed node cannot close its channels, because its clock has stopped.
      connect: (clientId: string) => {
        if (life.signal.aborted) throw killedError(peerId)
        const channel = connect(clientId)
        const listener = onAbort(life.signal, () => channel.abort(killedError(peerId)))
        void channel.closed.then(() => listener[Symbol.dispose]())
        return channel
      },
      failed,
      emit,
      health: () => monitor.health,
      metrics: createMetricsReader(node, monitor),
      watchHealth: (listener: () => void) => monitor.watch(listener),
      holdReadiness: (reason: string) => monitor.holdReadiness(reason),
      whenReady: () => monitor.whenReady(),
      announceStop: () => {
        monitor.beginStop()
        if (!life.signal.aborted) node.server.announceStop()
      },
      stop: async (stopOptions?: StopOptions) => {
        // A killed node is not drained: its clock has stopped, so it would never finish.
        if (life.signal.aborted) return
        await Promise.race([node.drain(stopOptions), whenAborted(life.signal)]).finally(() =>
          life.abort(),
        )
      },
    })
  }

  #platform(clock: Clock, life: AbortSignal): InlinePlatform {
    const { links, secret } = this.#network
    return {
      clock,
      random: systemRandom,
      compression: inlineCompression,
      scratchDisk: new SimulatedScratchDisk(),
      loadKey: () => openSecretRing(secret),
      resolveAddress: async (address) => [address],
      // A node that is killed while it starts must not take disk and address from the next one.
      openStorage: async () => {
        life.throwIfAborted()
        return openStorage({ ...this.#disk.open(), segmentBytes: SEGMENT_BYTES })
      },
      openTransport: async () => {
        life.throwIfAborted()
        return links.createTransport(this.peerIds[0])
      },
    }
  }
}

/**
 * Ends all machines of a network. The clients close first, which is fastest while their cluster
 * still answers.
 */
export async function closeMachines(
  machines: readonly MemoryMachine[],
  network: MemoryNetwork,
): Promise<void> {
  await Promise.all(machines.map(async ({ service }) => service?.client.close()))
  await Promise.all(machines.map((machine) => machine.kill()))
  network.clock.close()
}

function killedError(peerId: string): QuorumliteError {
  return new QuorumliteError('CLOSED', `${peerId} was killed`)
}
