// The faults that only a fleet has. The steps of a move are a few milliseconds apart, so most of
// these faults are injected right at one of them.

import type { InlineNode } from '@quorumlite/node'
import type { InlineFleet } from '../../support/inline-fleet.ts'
import type { MachineClock } from '../full/cluster/machine-clock.ts'
import { disconnect, reconnect } from '../full/faults/scenario.ts'
import { LEDGER } from '../full/workload/schema.ts'
import type { FleetContext } from './fleet-context.ts'
import type { CopyView } from './ownership-checker.ts'

export const FLEET_FAULTS = [
  'agent killed',
  'agent cut off',
  'clock of the agents skips',
  'home down',
  'lagging follower',
  'late mover',
  'late request',
  'leader killed',
  'lost answers',
  'second mover',
] as const
export type FleetFault = (typeof FLEET_FAULTS)[number]

/** Longer than hidden copies are kept. */
export const SKIP_MS = 61_000
/** Around the two seconds after which a frozen database thaws. */
const OUTAGE_MS = { min: 300, max: 4_000 }
/** A frozen database is active again after this time, even on a slow clock. */
const THAWED_MS = 2_400

type Agent = ReturnType<InlineFleet['startAgent']>

export class FleetFaults {
  /** The clusters whose machines are due to start. Only the caller may do that, between events. */
  readonly restarts: string[] = []
  readonly #context: FleetContext
  /** Each ends one fault that is in force. */
  readonly #undos = new Set<() => void>()
  #answersToLose = 0
  /** The clusters in which the next pages of a mover are held back, with the time for that. */
  readonly #holdsMs = new Map<string, number>()

  constructor(context: FleetContext) {
    this.#context = context
  }

  /** `copy` is in a move. The fault strikes its source or its target. */
  injectAtStep(fault: FleetFault, { cluster, peer = cluster, state }: CopyView): void {
    const { random } = this.#context
    const isAtSource = state === 'frozen' || state === 'released'
    const [source, target] = isAtSource ? [cluster, peer] : [peer, cluster]
    const either = random.pick([source, target])
    const name = fault === 'leader killed' ? either : fault === 'lagging follower' ? source : target
    this.#after(random.scale(0.01, state === 'arriving' ? 20 : 1), () => this.inject(fault, name))
  }

  inject(fault: FleetFault, cluster: string): void {
    const { world, random, note } = this.#context
    const machines = this.#context.machines.get(cluster)!
    const durationMs = random.between(OUTAGE_MS.min, OUTAGE_MS.max)
    const agents = machines.cluster.machines.flatMap(({ peerId }) => world.agents.get(peerId) ?? [])
    note(fault, cluster)
    switch (fault) {
      case 'agent killed':
        return world.killAgents(cluster)
      case 'agent cut off':
        return this.#cutOff(agents, durationMs)
      case 'clock of the agents skips':
        return world.skipAgentTime(SKIP_MS)
      case 'home down':
        return this.#crash('c1', world.home.running(), durationMs)
      case 'lagging follower':
        return this.#isolateFollower(cluster, durationMs)
      case 'late mover':
        for (const agent of agents) this.#pause(agent, THAWED_MS + random.between(100, 700))
        return this.#after(random.pick([0, THAWED_MS, THAWED_MS]), () =>
          this.#addAgent(cluster, durationMs),
        )
      case 'late request':
        return void this.#holdsMs.set(cluster, durationMs)
      case 'leader killed': {
        const leader = machines.cluster.leader()
        return this.#crash(cluster, leader === undefined ? [] : [leader], durationMs)
      }
      case 'lost answers':
        this.#answersToLose += 3
        return
      case 'second mover':
        return this.#addAgent(cluster, durationMs)
    }
  }

  onNode(cluster: string, peerId: string, node: InlineNode): void {
    this.#loseAnswers(peerId, node)
    this.#holdPages(cluster, node)
  }

  /** Lets a node take the pages of a mover only after another mover has had time to finish. */
  #holdPages(cluster: string, { server: { replica } }: InlineNode): void {
    const { writes, clock } = replica
    const submit = writes.submit.bind(writes)
    writes.submit = (key, operation, respond) => {
      const holdMs = this.#holdsMs.get(cluster)
      if (operation.kind !== 'putCommit' || !holdMs) return submit(key, operation, respond)
      this.#holdsMs.delete(cluster)
      this.#context.note('pages held back', cluster)
      clock.setTimer(holdMs, () => submit(key, operation, respond))
      this.#after(0, () => this.#addAgent(cluster, holdMs))
      return true
    }
  }

  /** Lets the connections to a node break right after it has answered a write with DATABASE_MOVED. */
  #loseAnswers(peerId: string, { server: { replica } }: InlineNode): void {
    const { world, peerIds, note } = this.#context
    const { writes } = replica
    const submit = writes.submit.bind(writes)
    writes.submit = (key, operation, respond) =>
      submit(key, operation, (outcome, position) => {
        respond(outcome, position)
        const isMoved = outcome.kind === 'failure' && outcome.error.code === 'DATABASE_MOVED'
        if (!isMoved || this.#answersToLose === 0) return
        this.#answersToLose--
        this.#after(0.05, () => {
          note('DATABASE_MOVED lost')
          for (const client of peerIds) world.network.resetConnections(client, peerId)
        })
      })
  }

  /** Ends all faults. Machines that are down stay so. */
  stop(): void {
    this.#answersToLose = 0
    this.#holdsMs.clear()
    for (const undo of this.#undos) undo()
    this.#undos.clear()
  }

  #addAgent(cluster: string, durationMs: number): void {
    this.#during(durationMs, this.#context.world.startAgent(cluster).kill)
  }

  /** The agent later goes on with what it knew before. */
  #pause({ peerId, clock }: Agent, durationMs: number): void {
    const { network } = this.#context.world
    network.freeze(peerId)
    ;(clock as MachineClock).pause()
    this.#during(durationMs, () => {
      network.thaw(peerId)
      ;(clock as MachineClock).resume()
    })
  }

  /** Separates the agents from one cluster, which may be their own. */
  #cutOff(agents: readonly Agent[], durationMs: number): void {
    const machines = this.#context.random.pick([...this.#context.machines.values()])
    const left = agents.map(({ peerId }) => peerId)
    const right = machines.cluster.machines.map(({ peerId }) => peerId)
    disconnect(machines, left, right)
    this.#during(durationMs, () => reconnect(machines, left, right))
  }

  #crash(cluster: string, victims: readonly number[], durationMs: number): void {
    const machines = this.#context.machines.get(cluster)!
    for (const i of victims)
      machines.crash(i, this.#context.random.pick([undefined, 'any'] as const))
    this.#after(durationMs, () => this.restarts.push(cluster))
  }

  /** Clients still reach the follower, which keeps an old copy while the ledger leaves and returns. */
  #isolateFollower(cluster: string, durationMs: number): void {
    const { owners, random, note } = this.#context
    const machines = this.#context.machines.get(cluster)!
    const followers = machines.cluster.running().filter((i) => i !== machines.cluster.leader())
    if (followers.length === 0) return
    const peers = machines.cluster.machines.map(({ peerId }) => peerId)
    const lagging = [peers[random.pick(followers)]!]
    const before = owners.ownerOf(LEDGER)
    disconnect(machines, lagging, peers)
    this.#during(durationMs, () => {
      const now = owners.ownerOf(LEDGER)
      if (before?.cluster === cluster && now?.cluster === cluster && now.id !== before.id)
        note('follower missed a move and its return')
      reconnect(machines, lagging, peers)
    })
  }

  /** Calls `undo` after this time, or at `stop`. */
  #during(durationMs: number, undo: () => void): void {
    this.#undos.add(undo)
    this.#context.world.clock.setTimer(durationMs, () => this.#undos.delete(undo) && undo())
  }

  /** Calls `act` after this time, unless `stop` comes first. */
  #after(delayMs: number, act: () => void): void {
    const timer = this.#context.world.clock.setTimer(delayMs, act)
    this.#during(delayMs, () => timer.cancel())
  }
}
