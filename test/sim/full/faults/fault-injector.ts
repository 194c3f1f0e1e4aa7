// Injects faults into a cluster of whole nodes, one at a time.

import type { Client } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import type { Coverage } from '../../coverage.ts'
import type { SeededRandom } from '../../random.ts'
import { HANGING_MS, type Machines, PLENTY_BYTES } from '../cluster/machines.ts'
import type { RaftEvent } from '../cluster/node-observer.ts'
import type { Fault } from '../plan.ts'
import { crashInCheckpoint, failSyncs, flipBit } from './disk-faults.ts'
import { isolateLeader } from './isolated-leader.ts'
import { laggingVoter } from './lagging-voter.ts'
import { reelectLeader } from './leader-reelection.ts'
import type { MessageReplay } from './message-replay.ts'
import { openDraft } from './open-draft.ts'
import type { ClientLoad, Scenario } from './scenario.ts'
import { closeSessionDuringWrite } from './session-close.ts'
import { splitRecord } from './split-record.ts'

const MACHINES_MAX = 8
const VOTERS_MIN = 3
const DAY_MS = 86_400_000
const LOW_BYTES = 1 << 20
const BURST = 25
/** A session that closes during a burst does so within this time. */
const CLOSE_WITHIN_MS = 5

/** `done` is the counter for a scenario that reached the situation that it aims at. */
const SCENARIOS = {
  're-elect leader': { scenario: reelectLeader, done: 'leader re-elected' },
  'lagging voter': { scenario: laggingVoter, done: 'lagging voter met an incomplete commit' },
  'isolate leader': { scenario: isolateLeader, done: 'isolated leader returned' },
  'open draft': { scenario: openDraft, done: 'checkpoint of an open draft' },
  'split record': { scenario: splitRecord, done: 'restart after a split record' },
} as const satisfies Partial<Record<Fault, { scenario: Scenario; done: string }>>
export type ScenarioName = keyof typeof SCENARIOS

const RAFT_EVENTS = ['commit', 'configuration', 'conflict', 'election', 'install', 'vote'] as const

export interface RunningScenario {
  readonly isDone: boolean
  stop(): void
}

export interface FaultInjectorOptions {
  readonly machines: Machines
  /** Sends the management commands. */
  readonly client: Client
  /** Peer ids of all clients; `client` is the last one. */
  readonly clients: readonly string[]
  readonly random: SeededRandom
  readonly coverage: Coverage
  readonly replay: MessageReplay
  readonly load: ClientLoad
  /** Makes a pass of the garbage collection due on a machine that runs. */
  readonly requestCollection: (machine: number) => void
  /** Whether new leaders get the latest requests again. */
  readonly repeatsRequests: boolean
}

export class FaultInjector {
  readonly #options: FaultInjectorOptions
  readonly #machines: Machines
  readonly #client: Client
  readonly #clients: readonly string[]
  readonly #random: SeededRandom
  readonly #coverage: Coverage
  readonly #replay: MessageReplay
  /** The next machine with such an event crashes right after it. */
  readonly #crashAfter = new Set<RaftEvent>()
  /** A machine that is lost and still a member. There is never a second one. */
  #lost: number | undefined
  #isOver = false

  constructor(options: FaultInjectorOptions) {
    const { machines, client, clients, random, coverage, replay } = options
    this.#options = options
    this.#machines = machines
    this.#client = client
    this.#clients = clients
    this.#random = random
    this.#coverage = coverage
    this.#replay = replay
  }

  async inject(fault: Fault): Promise<void> {
    const machines = this.#machines
    const random = this.#random
    const { network } = machines.cluster
    const i = random.pick(machines.present)
    switch (fault) {
      case 'heal':
        return this.#run('heal', () => network.heal())
      case 'restart':
        return this.#restartOne()
      case 'crash all':
        return this.#crashAll()
      case 'one way':
      case 'isolate machine':
      case 'split':
      case 'ring':
        return this.#partition(fault)
      case 'isolate client':
        return this.#isolateClient(i)
      case 'delay':
        return this.#run('delay', () => {
          network.setDelay({ minMs: 0.1, maxMs: random.pick([1, 20, 120]) })
        })
      case 'transfer':
        return this.#transferLeadership()
      case 'add machine':
        return this.#addMachine()
      case 'wipe':
      case 'bit flip':
        return this.#loseDisk(i, fault)
      case 're-elect leader':
      case 'lagging voter':
      case 'isolate leader':
      case 'open draft':
      case 'split record':
        return void this.startScenario(fault)
      case 'crash at event':
        return this.#run(fault, () => this.#crashAfter.add(random.pick(RAFT_EVENTS)))
      case 'write burst':
        return this.closeSessionInBurst()
      default:
        if (machines.isRunning(i)) this.#injectAt(i, fault)
    }
  }

  /** Machine `i` has to run. */
  #injectAt(i: number, fault: Fault): void {
    const machines = this.#machines
    const random = this.#random
    const status = machines.statuses[i]!
    const { network, machines: all } = machines.cluster
    switch (fault) {
      case 'crash':
        return this.#run('crash', () => machines.crash(i))
      case 'power loss':
        return this.#run('power loss', () =>
          machines.crash(i, random.pick(['all', 'suffix', 'any'] as const)),
        )
      case 'crash at write':
        status.stepsToCrash = 1 + random.below(random.pick([12, 12, 40]))
        return
      case 'disk EIO':
      case 'disk ENOSPC':
        return this.#run(fault, () => {
          status.mayFail = true
          all[i]!.disk.failNextSync(fault === 'disk EIO' ? 'EIO' : 'ENOSPC')
        })
      case 'failing syncs':
        return this.#run(fault, () => failSyncs(machines, i, random))
      case 'crash in checkpoint':
        return this.#run(fault, () => crashInCheckpoint(machines, i, random))
      case 'disk low':
        return this.#run('disk low', () => {
          all[i]!.disk.freeBytes = random.pick([PLENTY_BYTES, LOW_BYTES])
        })
      case 'checkpoint':
        return this.#run('checkpoint requested', () =>
          this.#inBackground(all[i]!.node!.server.replica.checkpoint()),
        )
      case 'repeat frames':
        return this.#run(fault, () => this.#replay.repeatFrames(i, all[i]!.node!))
      case 'repeat requests':
        return this.#run(fault, () => this.#repeatRequests(i))
      case 'slow disk':
        return this.#run(fault, () => {
          status.slowMs = random.pick([0, 5, 60, HANGING_MS])
          if (status.slowMs === HANGING_MS) status.mayStallUntilMs = Infinity
        })
      case 'hung disk':
      case 'hung worker':
        return this.#run(fault, () => {
          machines.hang(i, fault)
          machines.clock.setTimer(random.between(500, HANGING_MS), () => {
            if (!this.#isOver) machines.endHang(i)
          })
        })
      case 'pause':
      case 'suspend':
      case 'frozen network':
        return this.#run(fault, () => {
          if (fault === 'pause') machines.pause(i)
          else if (fault === 'suspend') machines.suspend(i)
          else machines.freezeNetwork(i)
          machines.clock.setTimer(random.scale(50, 8_000), () => machines.resume(i))
        })
      case 'clock jump':
        return this.#run(fault, () => machines.shiftWall(i, random.pick([-1, 1]) * DAY_MS))
      case 'reset connections': {
        const other = random.pick(machines.present)
        return this.#run(fault, () => network.resetConnections(all[i]!.peerId, all[other]!.peerId))
      }
      case 'demote':
      case 'promote':
      case 'remove machine':
        return this.#changeMembership(fault, i)
      default:
        throw new Error(`${fault} does not affect a single machine`)
    }
  }

  /**
   * The leader has begun to send a snapshot: sometimes another node becomes leader before it ends.
   */
  onSnapshot(): void {
    const random = this.#random
    if (this.#isOver || !random.chance(0.3)) return
    this.#machines.clock.setTimer(random.scale(2, 2_000), () => {
      if (!this.#isOver) this.#transferLeadership()
    })
  }

  /** Machine `i` has begun to send a snapshot: sometimes its connections break, which leaves a staged one behind. */
  breakSnapshot(i: number): void {
    if (this.#isOver || !this.#random.chance(0.4)) return
    const {
      clock,
      cluster: { network, machines },
    } = this.#machines
    clock.setTimer(this.#random.scale(1, 500), () => {
      if (this.#isOver) return
      this.#run('reset connections', () => {
        for (const { peerId } of machines) network.resetConnections(machines[i]!.peerId, peerId)
      })
    })
  }

  onRaftEvent(i: number, event: RaftEvent): void {
    if (this.#isOver) return
    if (event === 'election') this.#repeatToNewLeader(i)
    // Configuration changes are too rare to wait until this fault is drawn for one.
    const isDrawnNow = event === 'configuration' && this.#random.chance(0.05)
    if (!this.#crashAfter.delete(event) && !isDrawnNow) return
    const { cluster, clock } = this.#machines
    const { node } = cluster.machines[i]!
    clock.setTimer(this.#random.scale(0.01, 20), () => {
      if (this.#isOver || !node || cluster.machines[i]!.node !== node) return
      const loss = this.#random.pick([undefined, 'all', 'suffix', 'any'] as const)
      this.#run(`crash at ${event}`, () => this.#machines.crash(i, loss))
    })
  }

  /** The new leader may get a repeated request before it has applied the entry that answers it. */
  #repeatToNewLeader(i: number): void {
    if (!this.#options.repeatsRequests || this.#random.chance(0.3)) return
    const { cluster, clock } = this.#machines
    clock.setTimer(this.#random.scale(0.01, 20), () => {
      const { node } = cluster.machines[i]!
      if (node && !this.#isOver) this.#replay.repeatLatest(node)
    })
  }

  #transferLeadership(): void {
    this.#run('transfer', () =>
      this.#inBackground(clusterOf(this.#client).transferLeadership(undefined, SOON)),
    )
  }

  /** Ends all faults that are planned or running. Scenarios may still be started. */
  stop(): void {
    this.#crashAfter.clear()
    this.#isOver = true
  }

  /** Undefined if the cluster is not in a state that allows the scenario. */
  startScenario(name: ScenarioName): RunningScenario | undefined {
    const { scenario, done } = SCENARIOS[name]
    let isDone = false
    let isStopped = false
    const wasOver = this.#isOver
    const isStarted = scenario({
      ...this.#options,
      clients: this.#clients.slice(0, -1),
      isOver: () => isStopped || this.#isOver !== wasOver,
      onDone: () => this.#run(done, () => (isDone = true)),
    })
    if (!isStarted) return undefined
    this.#run(name, () => undefined)
    return {
      get isDone() {
        return isDone
      },
      stop: () => (isStopped = true),
    }
  }

  /** Sends many writes, and closes the session of one of them while they are in flight. */
  closeSessionInBurst(): void {
    const { cluster, clock } = this.#machines
    const leader = cluster.leader()
    if (leader === undefined) return
    const setTimer = (delayMs: number, run: () => void): void => void clock.setTimer(delayMs, run)
    closeSessionDuringWrite(cluster.node(leader), setTimer, () => {
      this.#run('session closed during a write', () => this.#options.load.burst(BURST))
      return this.#random.next() * CLOSE_WITHIN_MS
    })
  }

  /** Mostly to the leader, as other nodes refuse them. */
  #repeatRequests(i: number): void {
    const { cluster } = this.#machines
    const to = this.#random.chance(0.8) ? (cluster.leader() ?? i) : i
    this.#replay.repeatRequests(cluster.node(to))
  }

  /** Counts and logs a fault, then executes it. */
  #run(name: string, act: () => void): void {
    this.#coverage.count(name)
    this.#machines.log(name)
    act()
  }

  async #restartOne(): Promise<void> {
    const mayJoin = this.#machines.cluster.leader() !== undefined
    const down = this.#machines.down.filter((i) => mayJoin || this.#machines.statuses[i]!.hasJoined)
    if (down.length > 0) await this.#machines.start(this.#random.pick(down))
  }

  #crashAll(): void {
    this.#run('crash all', () => {
      for (const i of this.#machines.present) {
        if (this.#machines.isRunning(i)) {
          this.#machines.crash(i, this.#random.pick(['all', 'suffix', 'any'] as const))
        }
      }
    })
  }

  #partition(kind: 'one way' | 'isolate machine' | 'split' | 'ring'): void {
    const { cluster, present } = this.#machines
    const random = this.#random
    const order = present.map((i) => [random.next(), i] as const).sort((a, b) => a[0] - b[0])
    const peers = order.map(([, i]) => cluster.machines[i]!.peerId)
    const cut = (a: number, b: number): void => cluster.network.partition(peers[a]!, peers[b]!)
    const half = 1 + random.below(Math.max(1, peers.length - 1))
    const count = peers.length
    const isCut = (a: number, b: number): boolean => {
      if (kind === 'one way') return a === 0 && b === count - 1
      if (kind === 'isolate machine') return (a === 0) !== (b === 0)
      if (kind === 'split') return a < half !== b < half
      return Math.min((a - b + count) % count, (b - a + count) % count) > 1
    }
    this.#run(kind, () => {
      for (let a = 0; a < count; a++) {
        for (let b = 0; b < count; b++) if (a !== b && isCut(a, b)) cut(a, b)
      }
    })
  }

  #isolateClient(i: number): void {
    const { network, machines } = this.#machines.cluster
    const [client, { peerId }] = [this.#random.pick(this.#clients), machines[i]!]
    this.#run('isolate client', () => {
      if (this.#random.chance(0.7)) network.partition(client, peerId)
      if (this.#random.chance(0.7)) network.partition(peerId, client)
    })
  }

  async #addMachine(): Promise<void> {
    const { cluster, present, statuses } = this.#machines
    if (present.length >= 5 || statuses.length >= MACHINES_MAX) return
    if (cluster.leader() === undefined) return
    this.#coverage.count('machine added')
    await this.#machines.add()
  }

  #changeMembership(what: 'demote' | 'promote' | 'remove machine', i: number): void {
    const { cluster, statuses } = this.#machines
    const { nodeId } = cluster.node(i).info
    const conf = this.#stableConfiguration()
    if (!conf || this.#lost !== undefined) return
    const management = clusterOf(this.#client)
    if (what === 'promote') {
      if (conf.learners.length === 0) return
      const learner = this.#random.pick(conf.learners)
      this.#run('promote', () => this.#inBackground(management.setRole(learner, 'voter', SOON)))
      return
    }
    if (conf.voters.length <= VOTERS_MIN) return
    if (what === 'demote') {
      const voter = this.#random.pick(conf.voters)
      this.#run('demote', () =>
        this.#inBackground(management.setRole(voter, 'standby', { ...SOON, force: true })),
      )
      return
    }
    if (!conf.voters.includes(nodeId)) return
    this.#run('machine removed', () => {
      statuses[i]!.isRemoved = true
      this.#lost = i
      this.#removeInBackground(i, nodeId)
    })
  }

  /** The configuration, if the leader and a majority agree on it and no change is in progress. */
  #stableConfiguration(): { voters: readonly number[]; learners: readonly number[] } | undefined {
    const { cluster } = this.#machines
    const leader = cluster.leader()
    if (leader === undefined) return undefined
    const { confState } = cluster.node(leader).server.replica.state
    const { voters, votersOutgoing } = confState
    const agreeing = cluster.running().filter((i) => {
      const { info, server } = cluster.node(i)
      const known = server.replica.state.confState.voters
      return voters.includes(info.nodeId) && known.join() === voters.join()
    })
    return votersOutgoing.length > 0 || agreeing.length * 2 <= voters.length ? undefined : confState
  }

  /**
   * Destroys the disk of a machine, or damages it. Only if all other voters run: the cluster has to survive the loss of a minority
   * only.
   */
  async #loseDisk(i: number, how: 'wipe' | 'bit flip'): Promise<void> {
    const machines = this.#machines
    const { cluster, statuses } = machines
    const conf = this.#stableConfiguration()
    if (!conf || this.#lost !== undefined || !machines.isRunning(i)) return
    if (statuses.length >= MACHINES_MAX || conf.voters.length < VOTERS_MIN) return
    const { nodeId } = cluster.node(i).info
    const others = machines.present.filter((other) => other !== i && machines.isRunning(other))
    const ids = new Set(others.map((other) => cluster.node(other).info.nodeId))
    if (conf.voters.some((voter) => voter !== nodeId && !ids.has(voter))) return
    this.#coverage.count(how)
    machines.log(`${how} of machine ${i}`)
    this.#lost = i
    if (how === 'bit flip') {
      await this.#damage(i)
      machines.clock.setTimer(this.#random.between(500, 5_000), () => {
        if (!statuses[i]!.isRemoved) {
          statuses[i]!.isRemoved = true
          machines.crash(i)
          this.#removeInBackground(i, nodeId)
        }
      })
    } else {
      machines.crash(i, 'all')
      statuses[i]!.isRemoved = true
      this.#removeInBackground(i, nodeId)
    }
  }

  /** A node does not start with a damaged page map, so only one that runs can meet it in a collection. */
  async #damage(i: number): Promise<void> {
    const machines = this.#machines
    if (this.#random.chance(0.35)) {
      this.#run('bit flip in a map', () => flipBit(machines, i, this.#random, 'in a map'))
      return this.#options.requestCollection(i)
    }
    machines.crash(i, 'all')
    flipBit(machines, i, this.#random, 'anywhere')
    await machines.start(i)
  }

  /** Removes the node from the cluster, and tries again until it succeeds. */
  #removeInBackground(i: number, nodeId: number): void {
    const attempt = (): void => {
      clusterOf(this.#client)
        .removeNode(nodeId, { timeoutMs: 10_000, force: true })
        .then(
          () => {
            this.#machines.log(`node ${nodeId} is removed`)
            if (this.#lost === i) this.#lost = undefined
          },
          () => {
            this.#machines.clock.setTimer(100, attempt)
          },
        )
    }
    attempt()
  }

  /** Whether a lost machine is still a member. */
  get isRemoving(): boolean {
    return this.#lost !== undefined
  }

  #inBackground(change: Promise<unknown>): void {
    change.catch(() => undefined)
  }
}

const SOON = { timeoutMs: 3_000 }
