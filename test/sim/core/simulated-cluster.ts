// A cluster of Raft nodes in virtual time, with simulated clocks, disks and network. Every event is followed by a check of all invariants.

import {
  type ConfState,
  type Message,
  MessageType,
  RaftError,
  type StepOutcome,
} from '@quorumlite/raft'
import type { Coverage } from '../coverage.ts'
import type { SeededRandom } from '../random.ts'
import { EventQueue } from '../event-queue.ts'
import type { Trace } from '../trace.ts'
import { formatMessage, messageName } from './format.ts'
import { check, Invariants } from './invariants.ts'
import { type Delivery, type Event, Machine, type Work } from './machine.ts'
import { Links } from './network.ts'
import { type CorePlan, drawOptions } from './plan.ts'
import { SimulatedNode } from './simulated-node.ts'

const OUTAGE_MS = { min: 10, max: 5_000 }
const REPEAT_MS = { min: 1, max: 300_000 }
const NO_CONF: ConfState = {
  voters: [],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
}

export class SimulatedCluster {
  readonly plan: CorePlan
  readonly random: SeededRandom
  readonly trace: Trace
  readonly coverage: Coverage
  readonly queue = new EventQueue<Event>()
  readonly links = new Links()
  readonly machines = new Map<number, Machine>()
  readonly invariants: Invariants
  readonly #nodes = new Map<number, SimulatedNode>()
  /** All faults have ended. */
  isHealed = false
  steps = 0

  constructor(plan: CorePlan, random: SeededRandom, trace: Trace, coverage: Coverage) {
    this.plan = plan
    this.random = random
    this.trace = trace
    this.coverage = coverage
    const voters = Array.from({ length: plan.voters }, (_, i) => i + 1)
    const first: ConfState = { ...NO_CONF, voters }
    this.invariants = new Invariants(this.#nodes, first)
    for (let i = 0; i < plan.voters + plan.spares; i++) {
      this.addMachine(i < plan.voters ? first : NO_CONF)
    }
  }

  get ids(): number[] {
    return [...this.machines.values()].filter(({ isLost }) => !isLost).map(({ id }) => id)
  }

  get leaders(): Machine[] {
    return [...this.machines.values()].filter(
      ({ isUp, node }) => isUp && node.raw.role === 'leader',
    )
  }

  machine(id: number): Machine {
    return this.machines.get(id)!
  }

  /** Adds a running machine with an empty disk. */
  addMachine(conf: ConfState = NO_CONF): Machine {
    const { plan, random } = this
    const node = new SimulatedNode(this.machines.size + 1, conf, drawOptions(plan, random), {
      written: (at, ready) => this.invariants.written(at, ready),
      applied: (at, entry, state) => this.invariants.applied(at, entry, state),
      installed: (at, state) => {
        this.coverage.count('snapshot installed')
        this.invariants.installed(at, state)
      },
    })
    const machine = new Machine(node, plan.tickMs * random.between(1 - plan.drift, 1 + plan.drift))
    this.machines.set(machine.id, machine)
    this.#nodes.set(machine.id, node)
    this.#planFor(machine, 'tick', random.next() * machine.tickMs)
    return machine
  }

  call(delayMs: number, act: () => void): void {
    this.queue.plan(delayMs, { kind: 'call', act })
  }

  /** Processes the next event. */
  step(): void {
    const event = this.queue.next()!
    this.steps++
    this.trace.mix(this.queue.nowMs * 1000)
    if (event.kind === 'call') {
      event.act()
    } else if (event.kind === 'deliver') {
      this.#deliver(event)
    } else if (event.incarnation === event.machine.incarnation) {
      this.#happen(event.kind, event.machine)
    }
  }

  log(text: string): void {
    this.trace.line(this.queue.nowMs, text)
  }

  /** Called after every change of a node: checks the invariants and schedules the work that the node has now. */
  update(machine: Machine): void {
    const { node } = machine
    this.invariants.observe(node)
    for (const read of node.readStates) {
      this.coverage.count('read confirmed')
      this.invariants.readConfirmed(node, read)
    }
    if (node.readStates.length > 0) {
      node.readStates = []
    }
    if (node.droppedReads.length > 0) {
      this.coverage.count('read dropped', node.droppedReads.length)
      node.droppedReads = []
    }
    if (!machine.isWorkPlanned && node.raw.hasReady()) {
      machine.isWorkPlanned = true
      this.#planFor(machine, 'work', this.random.next())
    }
    if (!machine.isWriting && node.writes.length > 0) {
      machine.isWriting = true
      const longMs = this.isHealed ? 1 : this.plan.writeMs * machine.diskFactor
      this.#planFor(machine, 'written', this.random.next() * longMs)
    }
    if (!machine.isApplying && node.applies.length > 0) {
      machine.isApplying = true
      this.#planFor(
        machine,
        'applied',
        this.random.next() * (this.isHealed ? 1 : this.plan.applyMs),
      )
    }
  }

  /** Returns false if the node refused the call with a `RaftError`. */
  attempt(machine: Machine, act: () => unknown): boolean {
    try {
      act()
      return true
    } catch (error) {
      if (!(error instanceof RaftError)) {
        throw error
      }
      this.coverage.count(`refused ${error.code}`)
      return false
    } finally {
      this.update(machine)
    }
  }

  crash(machine: Machine): void {
    const { random, plan } = this
    const { node } = machine
    const survivingWrites = random.below(node.writes.length + 1)
    const losesCommit = random.chance(0.5)
    this.coverage.count('crash')
    if (node.writes.length > 0) {
      this.coverage.count(
        survivingWrites < node.writes.length ? 'crash loses a write' : 'crash keeps a write',
      )
    }
    this.log(`crash of ${machine.id} with ${survivingWrites} of ${node.writes.length} writes kept`)
    // The end of the connection fails the transfers that were waiting for a paused machine.
    for (const event of machine.deferred)
      if (
        event.kind === 'deliver' &&
        event.message.type === MessageType.snapshot &&
        !event.isRepeat
      )
        this.#reportLoss(event.message)
    machine.stop()
    node.stop(survivingWrites)
    if (machine.isLost) {
      return
    }
    this.call(random.scale(OUTAGE_MS.min, OUTAGE_MS.max), () => {
      this.restart(machine, losesCommit, plan.losesState && random.chance(0.8))
    })
  }

  crashAll(): void {
    for (const id of this.ids) {
      if (this.machine(id).isUp) {
        this.crash(this.machine(id))
      }
    }
  }

  restart(machine: Machine, losesCommit = false, losesState = false): void {
    if (machine.isUp || machine.isLost) {
      return
    }
    this.log(`${machine.id} starts`)
    machine.isUp = true
    machine.node.restart(losesCommit, 0, losesState)
    this.invariants.restarted(machine.node)
    this.#planFor(machine, 'tick', this.random.next() * machine.tickMs)
    this.update(machine)
  }

  pause(machine: Machine): void {
    if (!machine.isRunning) {
      return
    }
    this.log(`${machine.id} is paused`)
    this.coverage.count('pause')
    machine.isPaused = true
    this.#planFor(machine, 'resume', this.random.scale(OUTAGE_MS.min, OUTAGE_MS.max))
  }

  resume(machine: Machine): void {
    if (!machine.isPaused) {
      return
    }
    this.log(`${machine.id} continues`)
    machine.isPaused = false
    for (const event of machine.deferred.splice(0)) {
      this.queue.plan(0, event)
    }
  }

  /** Destroys the disk. A new machine with a new id takes its place. */
  wipe(machine: Machine): Machine {
    this.coverage.count('wipe')
    this.log(`${machine.id} loses its disk`)
    machine.isLost = true
    this.crash(machine)
    return this.addMachine()
  }

  #planFor(machine: Machine, kind: Work, delayMs: number): void {
    this.queue.plan(delayMs, { kind, machine, incarnation: machine.incarnation })
  }

  #happen(kind: Work, machine: Machine): void {
    const { node } = machine
    if (machine.isPaused && kind !== 'resume') {
      this.#postpone(kind, machine)
      return
    }
    this.trace.mix(kind.charCodeAt(0) * 64 + machine.id)
    switch (kind) {
      case 'tick':
        node.raw.tick()
        node.storeRollbackState()
        this.#planFor(machine, 'tick', machine.tickMs)
        break
      case 'work':
        machine.isWorkPlanned = false
        this.#take(machine)
        break
      case 'written': {
        machine.isWriting = false
        const messages = node.write()
        this.invariants.sentAfterAppend(node, messages)
        this.#send(messages)
        break
      }
      case 'applied':
        machine.isApplying = false
        // They may have been replaced by a snapshot.
        if (node.applies.length > 0) {
          node.apply()
        }
        break
      case 'resume':
        this.resume(machine)
        break
    }
    this.update(machine)
  }

  /** Ticks that fall into a pause are skipped. All other events are deferred. */
  #postpone(kind: Work, machine: Machine): void {
    if (kind === 'tick') {
      this.#planFor(machine, 'tick', machine.tickMs)
    } else {
      machine.deferred.push({ kind, machine, incarnation: machine.incarnation })
    }
  }

  #take(machine: Machine): void {
    const { node } = machine
    if (!node.raw.hasReady()) {
      return
    }
    const messages = node.take()
    this.invariants.observe(node)
    this.invariants.sentAtOnce(messages)
    this.#send(messages)
  }

  #send(messages: readonly Message[]): void {
    const { plan, random } = this
    const sentAtMs = this.queue.nowMs
    for (const message of messages) {
      if (!this.isHealed && random.chance(plan.lossRate)) {
        this.coverage.count('message lost')
        this.#reportLoss(message)
        continue
      }
      this.queue.plan(this.#delayMs(), { kind: 'deliver', message, sentAtMs, isRepeat: false })
      if (!this.isHealed && random.chance(plan.repeatRate)) {
        const lateMs = random.scale(REPEAT_MS.min, REPEAT_MS.max)
        this.queue.plan(lateMs, { kind: 'deliver', message, sentAtMs, isRepeat: true })
      }
    }
  }

  #delayMs(): number {
    const { plan, random } = this
    if (!this.isHealed && plan.tailRate > 0 && random.chance(plan.tailRate)) {
      this.coverage.count('message delayed')
      return random.next() * plan.tailMs
    }
    return random.next() * (this.isHealed ? 2 : plan.delayMs)
  }

  #deliver(delivery: Delivery): void {
    const { message, sentAtMs, isRepeat } = delivery
    const sender = this.machine(message.from)
    // The connections of a machine have ended by the time its disk is restored.
    if (sentAtMs <= sender.restoredAtMs) {
      return
    }
    const { trace, coverage } = this
    const machine = this.machines.get(message.to)
    if (machine?.isPaused) {
      machine.deferred.push(delivery)
      return
    }
    if (machine === undefined || !machine.isUp || this.links.isCut(message.from, message.to)) {
      this.#reportLoss(message)
      return
    }
    const heard = this.#fromFurtherBack(message)
    const outcome = machine.node.raw.step(heard)
    trace.mix((message.type * 64 + message.from) * 64 + message.to)
    trace.mix(message.term * 4096 + message.index)
    if (trace.isRead) {
      this.log(`${formatMessage(heard)}${isRepeat ? ' (again)' : ''}: ${outcome}`)
    }
    this.#judge(heard, outcome)
    if (isRepeat) {
      coverage.count('message repeated')
    }
    this.update(machine)
    if (message.type === MessageType.snapshot && !isRepeat) {
      this.#report(message.from, (sender) => sender.node.raw.reportSnapshot(message.to, 'finished'))
    }
  }

  /**
   * Extends an append with earlier entries. A leader may do so at any time, and followers must not depend on ours never
   * doing it.
   */
  #fromFurtherBack(message: Message): Message {
    if (message.type !== MessageType.append || this.isHealed) {
      return message
    }
    const { random, plan } = this
    if (plan.rewindRate === 0 || !random.chance(plan.rewindRate)) {
      return message
    }
    const { isUp, node } = this.machine(message.from)
    const { raw, storage } = node
    const index = message.index - 1 - random.below(4)
    const last = index + random.below(3)
    const isIts = isUp && raw.role === 'leader' && raw.term === message.term
    if (!isIts || index < storage.firstIndex() || last > storage.lastIndex()) {
      return message
    }
    // Uncommitted entries on its disk may be about to be truncated.
    if (!this.invariants.hasCommitted(last, storage.term(last))) {
      return message
    }
    this.coverage.count('append from further back')
    const entries = last > index ? storage.entries(index + 1, last + 1, Infinity) : []
    return { ...message, index, logTerm: storage.term(index), entries }
  }

  #judge(message: Message, outcome: StepOutcome): void {
    check(
      outcome !== 'diverged' && outcome !== 'malformed' && outcome !== 'misrouted',
      () => `in a correct cluster a message was ${outcome}: ${formatMessage(message)}`,
    )
    if (outcome === 'accepted') {
      this.coverage.count(ACCEPTED[message.type]!)
    } else {
      this.coverage.count(`message ${outcome}`)
    }
  }

  #reportLoss(message: Message): void {
    if (message.type === MessageType.snapshot) {
      this.#report(message.from, ({ node }) => node.raw.reportSnapshot(message.to, 'failed'))
    } else if (this.random.chance(0.3)) {
      this.#report(message.from, ({ node }) => node.raw.reportUnreachable(message.to))
    }
  }

  /** Reports in a later event, as a transport would do. */
  #report(sender: number, act: (machine: Machine) => void): void {
    const machine = this.machine(sender)
    const { incarnation } = machine
    const report = (): void => {
      if (machine.incarnation !== incarnation || !machine.isUp) {
        return
      }
      if (machine.isPaused) {
        machine.deferred.push({ kind: 'call', act: report })
        return
      }
      act(machine)
      this.update(machine)
    }
    this.call(1, report)
  }
}

/** Counter names by message type, built once. */
const ACCEPTED: readonly string[] = Array.from(
  { length: Math.max(...Object.values(MessageType)) + 1 },
  (_, type) => `accepted ${messageName(type as MessageType)}`,
)
export const ACCEPTED_COUNTERS: readonly string[] = Object.values(MessageType).map(
  (type) => ACCEPTED[type]!,
)
