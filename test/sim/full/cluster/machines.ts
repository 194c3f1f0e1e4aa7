// The machines of a simulated cluster: starts, crashes and pauses them, and decides whether a failure of a node was caused by an
// injected fault.

import type { CrashLoss, WriteStep, VirtualClock } from '@quorumlite/testing'
import type { Coverage } from '../../coverage.ts'
import type { SeededRandom } from '../../random.ts'
import type { Trace } from '../../trace.ts'
import { address, type InlineCluster } from '../../../support/inline-cluster.ts'
import type { MachineClock } from './machine-clock.ts'

export interface MachineStatus {
  /** Has been a member of the cluster: it can start without the others. */
  hasJoined: boolean
  isStarting: boolean
  /** A disk error was injected, after which the node may fail. */
  mayFail: boolean
  /** Bytes on its disk were changed: it has to be replaced. */
  isDamaged: boolean
  /** It was removed or lost its disk, and never starts again. */
  isRemoved: boolean
  isPaused: boolean
  /** Number of disk writes until it crashes. */
  stepsToCrash: number
  /** Longest delay of a disk write. */
  slowMs: number
  isDiskHung: boolean
  /** It may report a stall until this time; Infinity while it hangs. */
  mayStallUntilMs: number
}

export type Hang = 'hung disk' | 'hung worker'

/** The applied index of a replica, and the checksums of its databases there. */
export interface ReplicaState {
  readonly machine: number
  readonly index: number
  readonly checksums: string
}

const INITIAL_STATUS: MachineStatus = {
  hasJoined: false,
  isStarting: false,
  mayFail: false,
  isDamaged: false,
  isRemoved: false,
  isPaused: false,
  stepsToCrash: Infinity,
  slowMs: 0,
  isDiskHung: false,
  mayStallUntilMs: -Infinity,
}

/** `slowMs` of a disk that hangs. */
export const HANGING_MS = 20_000
export const PLENTY_BYTES: number = 2 ** 40
/** A delayed disk write checks so often whether the disk is fast again. */
const POLL_MS = 200
/** After a hang, a node has noticed its end within this time. */
const AFTER_HANG_MS = 1_000

export class Machines {
  readonly cluster: InlineCluster
  readonly statuses: MachineStatus[] = []
  readonly violations: string[] = []
  readonly #trace: Trace
  readonly #prefix: string
  readonly #coverage: Coverage
  readonly #random: SeededRandom
  readonly #nodeIds: number[] = []
  #handledFailures = 0
  #handledEvents = 0

  /** The `name` of the cluster begins its lines in the trace. */
  constructor(
    cluster: InlineCluster,
    random: SeededRandom,
    trace: Trace,
    coverage: Coverage,
    name?: string,
  ) {
    this.#prefix = name ? `${name}: ` : ''
    this.cluster = cluster
    this.#random = random
    this.#trace = trace
    this.#coverage = coverage
    for (const i of cluster.machines.keys()) this.#register(i, true)
  }

  get clock(): VirtualClock {
    return this.cluster.clock
  }

  log(text: string): void {
    this.#trace.mixText(text)
    this.#trace.line(this.clock.nowMs(), this.#prefix + text)
  }

  isRunning(i: number): boolean {
    return this.cluster.machines[i]!.node !== undefined
  }

  /** Node ids of the machines in `present` that have ever run. */
  get nodeIds(): number[] {
    return this.present.flatMap((i) => this.#nodeIds[i] ?? [])
  }

  /** All machines that are not removed. */
  get present(): number[] {
    return [...this.statuses.keys()].filter((i) => !this.statuses[i]!.isRemoved)
  }

  get down(): number[] {
    return this.present.filter((i) => !this.isRunning(i) && !this.statuses[i]!.isStarting)
  }

  /** Starts a new machine that joins the cluster. */
  async add(): Promise<number> {
    const i = this.cluster.addMachine()
    this.#register(i, false)
    await this.start(i)
    return i
  }

  #register(i: number, hasJoined: boolean): void {
    this.statuses[i] = { ...INITIAL_STATUS, hasJoined }
    this.cluster.machines[i]!.disk.onStep = (step) => this.#onDiskStep(i, step)
  }

  #onDiskStep(i: number, step: WriteStep): Promise<void> | undefined {
    const status = this.statuses[i]!
    if (--status.stepsToCrash <= 0) {
      this.#coverage.count(`crash at ${step.kind}`)
      this.crash(i, this.#random.pick(['all', 'suffix', 'any'] as const))
      return undefined
    }
    if (status.isDiskHung) return this.#delayDisk(() => status.isDiskHung, Infinity)
    const { slowMs } = status
    if (slowMs === 0) return undefined
    return this.#delayDisk(() => status.slowMs >= slowMs, this.#random.next() * slowMs)
  }

  /** Ends early if the disk becomes faster. */
  async #delayDisk(isSlow: () => boolean, delayMs: number): Promise<void> {
    for (let leftMs = delayMs; leftMs > 0 && isSlow(); leftMs -= POLL_MS) {
      const pauseMs = Math.min(leftMs, POLL_MS)
      await new Promise<void>((resolve) => void this.clock.setTimer(pauseMs, resolve))
    }
  }

  async start(i: number): Promise<void> {
    const status = this.statuses[i]!
    this.log(`machine ${i} starts`)
    status.isStarting = true
    const peers = this.present.flatMap((other) =>
      other === i ? [] : [address(this.cluster.machines[other]!.peerId)],
    )
    const { clock } = this.cluster.machines[i]!
    await this.cluster.launchNode(i, i === 0 ? {} : { peers }, (cause) => {
      // Ignores the failure of a start that a crash interrupted.
      if (clock !== this.cluster.machines[i]!.clock && status.isStarting) {
        this.#onStartFailed(i, cause)
      }
    })
  }

  #onStartFailed(i: number, cause: Error): void {
    const status = this.statuses[i]!
    const { code } = cause as { code?: string }
    this.log(`machine ${i} does not start: ${cause.message}`)
    this.crash(i)
    if (code === 'STORAGE_DAMAGED' && status.isDamaged) this.#coverage.count('bit flip refused')
    else if (code === 'REMOVED' && !status.hasJoined) this.#coverage.count('join of a removed node')
    else if (!status.mayFail) {
      this.violations.push(`machine ${i} does not start: ${describe(cause)}`)
    }
  }

  /** Kills the process; with `loss`, the power fails and unsynced writes are lost. */
  crash(i: number, loss?: CrashLoss): void {
    // Otherwise a failure that has just happened would be judged by the status after the crash.
    this.#handleFailures()
    const status = this.statuses[i]!
    this.log(`machine ${i} crashes${loss ? `, losing ${loss}` : ''}`)
    this.cluster.crash(i, loss)
    status.isStarting = false
    status.mayFail = false
    status.isPaused = false
    status.stepsToCrash = Infinity
  }

  /** Until `endHang`, no write of its disk ends, or its SQL worker does nothing. A restart ends only the latter. */
  hang(i: number, what: Hang): void {
    this.log(`machine ${i} has a ${what}`)
    this.statuses[i]!.mayStallUntilMs = Infinity
    if (what === 'hung disk') this.statuses[i]!.isDiskHung = true
    else this.cluster.machines[i]!.isWorkerHung = true
  }

  endHang(i: number): void {
    this.statuses[i]!.isDiskHung = false
    this.cluster.machines[i]!.isWorkerHung = false
  }

  pause(i: number): void {
    this.#clockOf(i)?.pause()
    this.freezeNetwork(i)
  }

  /** As `pause`, and its monotonic clock stands still. */
  suspend(i: number): void {
    this.#clockOf(i)?.suspend()
    this.freezeNetwork(i)
  }

  /** Whether the process runs, so that its application can read. It may be cut off. */
  isAwake(i: number): boolean {
    return this.isRunning(i) && !this.#clockOf(i)?.isPaused
  }

  /** Until `resume`, neither nodes nor clients hear from the machine. Its timers go on. */
  freezeNetwork(i: number): void {
    this.statuses[i]!.isPaused = true
    this.cluster.network.freeze(this.cluster.machines[i]!.peerId)
  }

  resume(i: number): void {
    const status = this.statuses[i]!
    if (!status.isPaused) return
    status.isPaused = false
    this.cluster.network.thaw(this.cluster.machines[i]!.peerId)
    this.#clockOf(i)?.resume()
  }

  shiftWall(i: number, byMs: number): void {
    this.#clockOf(i)?.shiftWall(byMs)
  }

  /** Ends the faults of the network, the disks and the processes. Machines that are down stay so. */
  endFaults(): void {
    const { network, machines } = this.cluster
    network.heal()
    network.setDelay({ minMs: 0.1, maxMs: 1 })
    for (const [i, status] of this.statuses.entries()) {
      status.slowMs = 0
      status.stepsToCrash = Infinity
      const { disk } = machines[i]!
      disk.freeBytes = PLENTY_BYTES
      disk.failNextSync(undefined)
      disk.brokenPart = undefined
      this.resume(i)
      this.endHang(i)
    }
  }

  /** The layers give every machine a `MachineClock`. */
  #clockOf(i: number): MachineClock | undefined {
    return this.cluster.machines[i]!.clock as MachineClock | undefined
  }

  /** Updates the status of machines that have started or failed. */
  refresh(): void {
    for (const [i, status] of this.statuses.entries()) {
      if (this.isRunning(i)) this.#nodeIds[i] = this.cluster.node(i).info.nodeId
      if (!status.isStarting || !this.isRunning(i)) continue
      status.isStarting = false
      status.hasJoined = true
      this.#coverage.count('machine started')
    }
    this.#handleFailures()
    this.#checkEvents()
  }

  /** Only a node that hangs may call itself stalled: no other fault and no load makes it so. The same holds for damage. */
  #checkEvents(): void {
    const { events, machines } = this.cluster
    for (const { machine, event } of events.slice(this.#handledEvents)) {
      if (event.kind === 'damaged' && !this.statuses[machine]!.isDamaged)
        this.violations.push(`machine ${machine} is damaged without a reason: ${event.message}`)
      if (event.kind === 'stallEnded') this.#coverage.count('stall ended')
      if (event.kind !== 'stalled') continue
      this.#coverage.count(`stalled ${event.part}`)
      if (event.part === 'apply loop' || this.statuses[machine]!.mayStallUntilMs === -Infinity)
        this.violations.push(`machine ${machine} is stalled without a reason: ${event.message}`)
    }
    this.#handledEvents = events.length
    const nowMs = this.clock.nowMs()
    for (const [i, status] of this.statuses.entries()) {
      const { isDiskHung, slowMs, isPaused, mayStallUntilMs: untilMs } = status
      const hangs = isDiskHung || slowMs === HANGING_MS || machines[i]!.isWorkerHung
      if (hangs || (isPaused && untilMs > -Infinity)) status.mayStallUntilMs = Infinity
      else if (untilMs < nowMs) status.mayStallUntilMs = -Infinity
      else status.mayStallUntilMs = Math.min(untilMs, nowMs + AFTER_HANG_MS)
    }
  }

  /** A node may fail only after a disk error, after its disk was damaged, or when it was removed. */
  #handleFailures(): void {
    const { failures } = this.cluster
    while (this.#handledFailures < failures.length) {
      const { machine, cause } = failures[this.#handledFailures++]!
      const { mayFail, isRemoved, isDamaged } = this.statuses[machine]!
      const { code } = cause as { code?: string }
      this.log(`machine ${machine} has failed: ${cause.message}`)
      if (mayFail) this.#coverage.count('node stopped after a disk error')
      else if (code === 'REMOVED' && isRemoved) this.#coverage.count('removed node stopped')
      else if (!(code === 'STORAGE_DAMAGED' && isDamaged)) {
        this.violations.push(`machine ${machine} failed without a reason: ${describe(cause)}`)
      }
      this.crash(machine)
    }
  }

  /** The state of all machines as text, for failures. */
  describe(): string {
    return this.statuses
      .map(({ isRemoved, isStarting }, i) => {
        if (isRemoved) return `${i} is removed`
        if (!this.isRunning(i)) return `${i} is ${isStarting ? 'starting' : 'down'}`
        const { state, raft } = this.cluster.node(i).server.replica
        const { role, term, leader, lastIndex } = raft
        const { voters, learners } = state.confState
        return (
          `${i} (${this.cluster.node(i).info.nodeId}) is ${role} of term ${term}, follows ${leader}, ` +
          `log to ${lastIndex}, applied ${state.appliedIndex}, voters ${voters.join()}, learners ${learners.join()}`
        )
      })
      .join('; ')
  }

  /** Of all running replicas. */
  replicaStates(): ReplicaState[] {
    return this.cluster.running().map((machine) => this.replicaState(machine))
  }

  replicaState(machine: number): ReplicaState {
    const { appliedIndex, databases } = this.cluster.node(machine).server.replica.state
    const checksums = [...databases.all()].map(({ name, checksum }) => `${name} ${checksum}`)
    return { machine, index: appliedIndex, checksums: checksums.join(', ') }
  }
}

export function describe(cause: unknown): string {
  return cause instanceof Error ? (cause.stack ?? cause.message) : String(cause)
}
