import { connect, type Client, type ConnectOptions } from '@quorumlite/client'
import { connectEmbedded } from '@quorumlite/client/internal'
import {
  createNodeEngine,
  inlineCompression,
  loadInlineNode,
  openInlineNode,
  resolveNodeOptions,
  type Compression,
  type InlineNode,
  type NodeEvent,
  type NodeHealth,
  type NodeLimits,
  type NodeOptions,
  type NodeKeyFiles,
  type TokenUseFile,
} from '@quorumlite/node'
import { inspectFunctions } from '@quorumlite/sql'
import type { Engine, PageStore, WebAssemblyMemory } from '@quorumlite/sqlite'
import {
  createSimulatedDisk,
  type CrashLoss,
  type SimulatedDisk,
  createSimulatedNetwork,
  createVirtualClock,
  type SimulatedNetwork,
  SimulatedScratchDisk,
  type VirtualClock,
} from '@quorumlite/testing'
import { openStorage, type NodeStorage } from '@quorumlite/storage'
import { createSeededRandom, type Clock, type SeededRandom } from '@quorumlite/runtime'
import {
  type Dialer,
  generateSecretFrom,
  type Transport,
  loadSecrets,
  SecretRing,
} from '@quorumlite/transport'
import { type LocalWriter, STABLE_LIMITS } from '@quorumlite/wire'
import { createStoppableClock, type StoppableClock } from './stoppable-clock.ts'
import type { WriteThread } from './write-phases.ts'

/** Size of journal files: small, so that nodes often begin new ones. */
const SEGMENT_BYTES = 64 * 1024

export interface InlineNodeOptions extends Partial<Omit<NodeOptions, 'limits'>> {
  /** Stable limits are set as a user does. All others replace the resolved value, unchecked. */
  readonly limits?: Partial<NodeLimits>
  /** Starts the node as a guest does after the end of its owner. */
  readonly isTakeover?: boolean
}

export interface InlineClusterOptions {
  readonly seed: number
  readonly nodes?: number
  readonly node?: InlineNodeOptions
  /** False: each node waits until a commit is published before it executes the next one. */
  readonly pipeline?: boolean
  /** The clock of the cluster; a new one by default. */
  readonly clock?: VirtualClock
  /** Another cluster, whose clock, network and secret this one shares. It needs a `prefix`. */
  readonly beside?: InlineCluster
  /** Begins the names of its machines and clients, such as `c2-peer-0`. */
  readonly prefix?: string
  /** Its nodes resolve a name `db` of `peers` as `db.NAMESPACE`, as pods do. */
  readonly namespace?: string | undefined
  /**
   * Creates the clock of a machine at each start of its process. By default it has the time of the
   * cluster.
   */
  readonly machineClock?: (clock: VirtualClock, machine: number) => StoppableClock
  /** Compresses the chunks of snapshots; by default in this thread. */
  readonly compression?: Compression
  /** Creates the WebAssembly memory for the SQLite of each node. */
  readonly createMemory?: () => WebAssemblyMemory
  /** The clock of time limits in SQLite. By default that of the machine, which stands still while a statement runs. */
  readonly engineNowMs?: () => number
  /** Defines the SQL function `spend(ms)`, which keeps the SQL worker busy for that virtual time. */
  readonly hasSqlTime?: boolean
  /** The total time in which the replica worker of a machine has been active. By default none. */
  readonly activeMs?: (machine: number) => number
  /** The least delay of a message to or from a write thread. It takes up to twice as long. */
  readonly threadDelayMs?: number
  /** Duration of one disk write of a machine, in milliseconds. */
  readonly diskDelayMs?: (machine: number) => number
  /** Entries in a block of a page map, on new disks. */
  readonly fanOut?: number
  /** Called with the empty disk of each new machine. */
  readonly onDisk?: (machine: number, disk: SimulatedDisk) => void
  readonly observer?: ClusterObserver
  readonly onWriteThread?: (machine: number, thread: WriteThread) => void
}

/** Called as soon as the parts of a node exist. */
export interface ClusterObserver {
  /** A process of this machine has its network. */
  onTransport(machine: number, transport: Transport): void
  /** It has opened its storage, and is not connected yet. */
  onStorage(machine: number, storage: NodeStorage, engine: Engine): void
  /** The node runs. */
  onNode(machine: number, node: InlineNode): void
}

/** One simulated machine. Its disk is kept when its process ends. */
interface Machine {
  peerId: string
  /** The peer id of the machine whose key it has, because its disk is a copy. */
  readonly keyOf?: string
  /** Where its next process listens; by default the peer id. */
  host?: string
  /** The content of its file of secrets; by default `key`. */
  secretFile?: string
  /** For rotations of its key. Without them, `peerId` is only a name. */
  keyFiles?: NodeKeyFiles
  /** Without it, the last uses of tokens end with the process. */
  tokenUseFile?: TokenUseFile
  /** As its last process has reported it. */
  health?: NodeHealth
  /** While set, its SQL worker gets no commands and sends no reports. */
  isWorkerHung?: boolean
  readonly disk: SimulatedDisk
  /** Of the last node that was started. */
  scratch?: SimulatedScratchDisk
  readonly random: SeededRandom
  clock: StoppableClock | undefined
  node: InlineNode | undefined
  /** Of the last process that was started. */
  transport?: Transport
  /** All page stores that the running node has created. */
  readonly stores: PageStore[]
  /** The engine of the last node that was started. */
  engine: Engine | undefined
}

const ROUTINE_EVENT =
  /^((leader|members)Changed|peer(C|Disc)onnected|snapshot(Sent|Installed)|checkpointWritten)$/
const LIMIT_MS = 120_000
const HELD_POLL_MS = 50
const IDLE_TURNS_MAX = 10_000

/**
 * A cluster in one thread with a virtual clock. It has real nodes, SQLite and protocols, a
 * simulated network, and simulated disks that lose unsynced writes in a crash.
 */
export class InlineCluster {
  readonly clock: VirtualClock
  readonly network: SimulatedNetwork
  readonly machines: Machine[] = []
  readonly #random: SeededRandom
  readonly #options: InlineClusterOptions
  readonly key: Uint8Array
  readonly #prefix: string
  #clients = 0
  #probes = 0
  #isBootstrapped = false

  /** Creates the machines, and starts no node. */
  constructor(options: InlineClusterOptions) {
    this.#options = options
    const { beside, prefix = '' } = options
    this.#prefix = prefix
    this.clock = beside?.clock ?? options.clock ?? createVirtualClock()
    const random = createSeededRandom(options.seed)
    this.#random = beside ? random.fork(prefix) : random
    this.key = beside?.key ?? new TextEncoder().encode(generateSecretFrom(this.#random.fork('key')))
    this.network =
      beside?.network ??
      createSimulatedNetwork({ clock: this.clock, random: this.#random.fork('network') })
    for (let i = 0; i < (options.nodes ?? 3); i++) this.addMachine()
  }

  /** Adds a machine with an empty disk and no process. Returns its index in `machines`. */
  addMachine(): number {
    const i = this.machines.length
    const random = this.#random.fork(`machine ${i}`)
    const delayMs = (): number => this.#options.diskDelayMs?.(i) ?? 0.05
    const schedule = (resume: () => void): void => void this.clock.setTimer(delayMs(), resume)
    const disk = createSimulatedDisk({ random: random.fork('disk'), schedule })
    this.#options.onDisk?.(i, disk)
    this.machines.push({
      peerId: `${this.#prefix}peer-${i}`,
      disk,
      random,
      clock: undefined,
      node: undefined,
      stores: [],
      engine: undefined,
    })
    return i
  }

  /** The first machine bootstraps, the others join and become voters. */
  static async start(options: InlineClusterOptions): Promise<InlineCluster> {
    const cluster = new InlineCluster(options)
    await cluster.startNode(0)
    for (let i = 1; i < cluster.machines.length; i++) await cluster.startNode(i)
    const voters = (): number => cluster.node(0).server.replica.state.confState.voters.length
    await cluster.until(() => voters() === cluster.machines.length, 'all nodes are voters')
    return cluster
  }

  node(i: number): InlineNode {
    const { node } = this.machines[i]!
    if (!node) throw new Error(`machine ${i} runs no node`)
    return node
  }

  running(): number[] {
    return this.machines.flatMap(({ node }, i) => (node ? [i] : []))
  }

  /** The machine whose node accepts writes, if there is one. */
  leader(): number | undefined {
    return this.running().find((i) => this.node(i).server.replica.writes.isOpen)
  }

  async awaitLeader(): Promise<number> {
    await this.until(() => this.leader() !== undefined, 'a leader')
    return this.leader()!
  }

  async startNode(i: number, overrides: InlineNodeOptions = {}): Promise<void> {
    const open = await this.#prepare(i, overrides)
    await this.run(open())
  }

  /**
   * As `startNode`, but does not advance the clock, so that a crash may interrupt the start.
   * `onFailure` gets the error of a failed start.
   */
  async launchNode(
    i: number,
    overrides: InlineNodeOptions = {},
    onFailure: (cause: Error) => void = () => undefined,
  ): Promise<void> {
    const open = await this.#prepare(i, overrides)
    open().catch(onFailure)
  }

  async #prepare(i: number, overrides: InlineNodeOptions): Promise<() => Promise<void>> {
    const machine = this.machines[i]!
    const clock = this.#options.machineClock?.(this.clock, i) ?? createStoppableClock(this.clock)
    machine.clock = clock
    delete machine.health
    delete machine.isWorkerHung
    const { isTakeover = false, ...given } = { ...this.#options.node, ...overrides }
    const stable = Object.entries(given.limits ?? {}).filter(([name]) => name in STABLE_LIMITS)
    const resolved = resolveNodeOptions(
      {
        dataDir: `/machine-${i}`,
        bootstrap: i === 0 && !this.#isBootstrapped,
        ...(i > 0 && { peers: [address(`${this.#prefix}peer-0`)] }),
        ...given,
        limits: Object.fromEntries(stable),
      },
      `machine-${i}`,
    )
    // Without a size, a node that has bootstrapped accepts no members. With this one, five vote.
    const size = resolved.peers.length === 0 ? 5 : resolved.size
    // A test that shortens the log wants it to be cut.
    const { trailingEntries, trailingBytes } = given.limits ?? {}
    const history = (trailingEntries ?? trailingBytes) !== undefined && { commitHistoryMs: 0 }
    const limits = { ...resolved.limits, ...history, ...given.limits }
    const options = {
      ...resolved,
      size,
      limits,
      isTakeover,
      pipeline: this.#options.pipeline ?? true,
      ...(given.functions && { functions: await inspectFunctions(given.functions) }),
    }
    const life = machine.random.fork(`life ${this.clock.nowMs()}`)
    // Loading modules and compiling WebAssembly take real time, during which the virtual clock
    // does not advance.
    await loadInlineNode()
    const { engineNowMs: nowMs = () => clock.nowMs() } = this.#options
    const engineClock = { nowMs, wallMs: () => clock.wallMs() }
    const engine = await createNodeEngine(engineClock, life, this.#options.createMemory?.())
    machine.engine = engine
    let busyUntilMs = 0
    const spend = (ms: unknown): number =>
      (busyUntilMs = Math.max(busyUntilMs, clock.nowMs()) + Number(ms))
    if (this.#options.hasSqlTime)
      engine.defineFunctions([{ name: 'spend', argumentCount: 1, call: spend }])
    const createStore = engine.createStore.bind(engine)
    engine.createStore = (name) => {
      const store = createStore(name)
      machine.stores.push(store)
      return store
    }
    machine.scratch = new SimulatedScratchDisk(() => machine.disk.freeBytes)
    const { threadDelayMs } = this.#options
    const platform = {
      scratchDisk: machine.scratch,
      readActiveMs: () => this.#options.activeMs?.(i) ?? 0,
      clock,
      engine,
      random: life,
      compression: this.#options.compression ?? inlineCompression,
      portDelayMs: () => life.next() * 0.2,
      threadDelayMs: threadDelayMs ? () => (1 + life.next()) * threadDelayMs : undefined,
      onWriteThread: (thread: WriteThread) => this.#options.onWriteThread?.(i, thread),
      portClock: heldClock(clock, () =>
        machine.isWorkerHung ? HELD_POLL_MS : busyUntilMs - clock.nowMs(),
      ),
      openStorage: async () => {
        const storage = await openStorage({
          ...machine.disk.open(),
          segmentBytes: SEGMENT_BYTES,
          ...(this.#options.fanOut && { fanOut: this.#options.fanOut }),
          random: life,
        })
        // After a crash, this process is gone and must not be observed.
        if (machine.clock === clock) this.#options.observer?.onStorage(i, storage, engine)
        return storage
      },
      openTransport: () => {
        const { peerId, host = peerId, keyOf } = machine
        const transport = (machine.transport = this.network.createTransport(peerId, {
          host,
          keyOf,
        }))
        this.#options.observer?.onTransport(i, transport)
        return Promise.resolve(transport)
      },
      openProbeTransport: async () =>
        this.network.createTransport(`${this.#prefix}probe-${this.#probes++}`, { listen: false }),
      resolveAddress: async (name: string) => {
        const { namespace } = this.#options
        return this.network.resolve(namespace ? name.replace('/tcp/', `.${namespace}/tcp/`) : name)
      },
      ...(machine.keyFiles && { keyFiles: () => machine.keyFiles! }),
      ...(machine.tokenUseFile && { tokenUseFile: () => machine.tokenUseFile! }),
      readFreeBytes: () => Promise.resolve(machine.disk.freeBytes),
      loadKey: async (_: unknown, redeem?: () => Promise<readonly Uint8Array[]>) => {
        if (redeem)
          machine.secretFile ??= (await redeem()).map((key) => Buffer.from(key)).join('\n')
        const load = (): Promise<Uint8Array[]> => loadSecrets(machine.secretFile ?? this.key)
        return new SecretRing(await load(), load)
      },
    }
    return async () => {
      const onEvent = (event: NodeEvent): void => {
        const events = ROUTINE_EVENT.test(event.kind) ? this.routineEvents : this.events
        events.push({ machine: i, event })
      }
      const onHealth = (health: NodeHealth): void => {
        // Dials of a crashed process still end.
        if (machine.clock === clock) machine.health = health
      }
      const node = await openInlineNode(options, platform, {
        onEvent,
        onHealth,
        signal: overrides.signal,
      })
      // The startup of a crashed process can still complete, when its dials end.
      if (machine.clock !== clock) return
      machine.node = node
      this.#isBootstrapped = true
      this.#options.observer?.onNode(i, node)
      void node.failed.then((cause) => {
        // A crashed process cannot fail.
        if (machine.node === node) this.failures.push({ machine: i, cause })
      })
    }
  }

  /** Nodes that failed. A test that expects none checks this list at its end. */
  readonly failures: { machine: number; cause: Error }[] = []

  /** Events that occur in most runs. */
  readonly routineEvents: { machine: number; event: NodeEvent }[] = []

  /** All other events that nodes reported to their services. */
  readonly events: { machine: number; event: NodeEvent }[] = []

  /** Kills the process. With `loss`, the power fails and unsynced writes are lost. */
  crash(i: number, loss?: CrashLoss): void {
    const machine = this.machines[i]!
    machine.clock?.stop()
    machine.node = undefined
    machine.stores.length = 0
    if (loss) this.network.loseMachine(machine.peerId)
    else this.network.kill(machine.peerId)
    machine.disk.crash(loss ?? 'suffix')
  }

  async stopNode(i: number): Promise<void> {
    const { node } = this.machines[i]!
    if (node) await this.run(node.stop())
    this.machines[i]!.node = undefined
  }

  /** Number of page versions that readers hold on a machine. */
  pins(i: number): number {
    const open = this.machines[i]!.stores.filter(({ closed }) => !closed)
    return open.reduce((sum, store) => sum + store.info().pinnedVersions, 0)
  }

  connect(options: Partial<ConnectOptions> = {}): Promise<Client> {
    return this.run(this.connecting(options))
  }

  /** As `connect`, for tests that advance the clock themselves. */
  connecting(options: Partial<ConnectOptions> = {}): Promise<Client> {
    const name = `${this.#prefix}client-${this.#clients++}`
    const transport = this.network.createTransport(name, { listen: false })
    return connect({
      addresses: this.machines.map(({ peerId }) => address(peerId)),
      secret: this.key,
      transport,
      clock: this.clock,
      random: this.#random.fork(name),
      ...options,
    })
  }

  /**
   * Connects the client that `open()` gives to the process of a machine. It shares the clock and the
   * network of that process, and so its faults. `override` replaces methods of each connection on
   * which its transactions write. With `guest`, the client cannot read the node's memory.
   */
  async connectingEmbedded(
    i: number,
    options: Partial<ConnectOptions> = {},
    override?: ((writer: LocalWriter) => Partial<LocalWriter>) | 'guest',
  ): Promise<Client> {
    const machine = this.machines[i]!
    const { peerId, clock, transport: network } = machine
    const node = this.node(i)
    const { nodeId } = node.info
    const transport: Dialer = {
      peerId,
      inProcessNodeId: nodeId,
      distrustsClocks: !node.info.trustsClocks,
      open: async (to, ...rest) =>
        to.endsWith(`/p2p/${peerId}`) ? node.connect(peerId) : network!.open(to, ...rest),
      close: () => Promise.resolve(),
    }
    const addresses = [machine, ...this.machines].map((each) => address(each.peerId))
    const random = machine.random.fork(`client ${this.clock.nowMs()}`)
    const own = (await node.openLocalDatabases()).reader
    const reader = override === 'guest' ? GUEST_READER : override ? withWriters(own, override) : own
    return connectEmbedded(
      { addresses, secret: this.key, transport, clock: clock!, random, ...options },
      { nodeId, reader, health: () => machine.health ?? { ready: false, leader: false } },
    )
  }

  /** Advances the clock until the promise is settled. */
  async run<T>(promise: Promise<T>, limitMs: number = LIMIT_MS): Promise<T> {
    let settled = false
    const settle = (): void => {
      settled = true
    }
    promise.then(settle, settle)
    await this.until(() => settled, 'outcome of an operation', limitMs)
    return promise
  }

  async until(condition: () => boolean, what: string, limitMs: number = LIMIT_MS): Promise<void> {
    const deadlineMs = this.clock.nowMs() + limitMs
    for (let idleTurns = 0; idleTurns < IDLE_TURNS_MAX;) {
      const leftMs = deadlineMs - this.clock.nowMs()
      if (leftMs >= 0 && (await this.clock.runUntil(condition, leftMs))) return
      if (this.clock.nowMs() >= deadlineMs) break
      // No timer is scheduled: a library waits for the real event loop.
      await new Promise((resolve) => setImmediate(resolve))
      idleTurns++
    }
    const failures = this.failures.map(({ machine, cause }) => `machine ${machine}: ${cause}`)
    throw new Error([`seed ${this.#options.seed}: no ${what}`, ...failures].join('\n'))
  }

  async close(): Promise<void> {
    for (const i of this.running()) await this.stopNode(i)
  }
}

type LocalReader = Awaited<ReturnType<InlineNode['openLocalDatabases']>>['reader']

const GUEST_READER: LocalReader = {
  timelineId: undefined,
  query: () => 'guest',
  countPath: () => undefined,
}

function withWriters(
  reader: LocalReader,
  override: (writer: LocalWriter) => Partial<LocalWriter>,
): LocalReader {
  const thread = reader.transactions!
  return {
    get timelineId() {
      return reader.timelineId
    },
    query: (...given) => reader.query(...given),
    countPath: (...given) => reader.countPath(...given),
    transactions: {
      isDiskSlow: false,
      beginReading: (...given) => thread.beginReading(...given),
      beginUnlocked: (...given) => thread.beginUnlocked(...given),
      inTimeSlice: (work) => thread.inTimeSlice(work),
      stepInTimeSlices: (step) => thread.stepInTimeSlices(step),
      tablesOf: (...given) => thread.tablesOf(...given),
      beginWriting: async (...given) => {
        const writer = await thread.beginWriting(...given)
        if (typeof writer === 'string') return writer
        return Object.assign(Object.create(writer) as LocalWriter, override(writer))
      },
    },
  }
}

/** A clock whose timers are held back while `heldMs` is positive. They cannot be cancelled then. */
function heldClock(clock: Clock, heldMs: () => number): Clock {
  const hold = (callback: () => void) => (): void =>
    heldMs() > 0 ? void clock.setTimer(heldMs(), hold(callback)) : callback()
  return {
    nowMs: () => clock.nowMs(),
    wallMs: () => clock.wallMs(),
    setTimer: (delayMs, callback) => clock.setTimer(delayMs, hold(callback)),
    setImmediate: (callback) => clock.setImmediate(hold(callback)),
  }
}

export function address(peerId: string): string {
  return `/memory/${peerId}/p2p/${peerId}`
}
