// Runs one seed of the full layer: whole nodes and clients under random faults. Then all faults end, the cluster has to recover within
// a bounded time, and its content is checked.

import type { Client } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { Coverage } from '../coverage.ts'
import { SeededRandom } from '../random.ts'
import type { Trace } from '../trace.ts'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { checkFinalState, readFinalState } from './checks/final-checks.ts'
import { ReplicaChecksums } from './checks/replica-checksums.ts'
import { MachineClock } from './cluster/machine-clock.ts'
import { Machines, type ReplicaState } from './cluster/machines.ts'
import { NodeObserver } from './cluster/node-observer.ts'
import { createSharedMemory } from './cluster/shared-memory.ts'
import { createTracedClock } from './cluster/traced-clock.ts'
import { EarlyCollections } from './faults/early-collections.ts'
import { FaultInjector } from './faults/fault-injector.ts'
import { checkFrozenMachine } from './faults/frozen-machine.ts'
import { MessageReplay } from './faults/message-replay.ts'
import { slowCheckpoints } from './faults/slow-checkpoints.ts'
import { checkStalledNode } from './faults/stalled-node.ts'
import type { FullPlan } from './plan.ts'
import { EXPECTED_CODES } from './workload/expected-errors.ts'
import { LEDGER, SCHEMA } from './workload/schema.ts'
import { Services } from './workload/services.ts'
import { Workload } from './workload/workload.ts'

const ELECTION_TIMEOUT_MS = 1_000
/** A write has to be acknowledged within so many election timeouts after the faults have ended. */
const TIMEOUTS_TO_COMMIT = 20
/** Limit for everything else that the cluster has to reach at the end. */
const RECOVERY_MS = 120_000
/** A scenario that has not reached its situation by then is stopped. */
const SCENARIO_MS = 12_000
const AFTER_SCENARIO_MS = 1_200
const BURSTS = 2
const BURST_MS = 100
const TRANSACTION_MS = 4
/** Gives the replayed messages a separate random sequence. */
const REPLAY_SEED_OFFSET = 0x5eed
const COLLECTION_SEED_OFFSET = 0xb10c
const DELAY_SEED_OFFSET = 0xde1a

export async function runFull(
  seed: number,
  trace: Trace,
  drawPlan: (random: SeededRandom) => FullPlan,
): Promise<Coverage> {
  const coverage = new Coverage()
  const random = new SeededRandom(seed)
  const plan = drawPlan(random)
  trace.line(0, `plan ${JSON.stringify({ ...plan, faults: [...new Set(plan.faults)] })}`)
  let run: FullRun | undefined
  const clock = createTracedClock(trace, () => {
    coverage.count('event')
    run?.checksums.compare()
  })
  const observer = new NodeObserver({
    coverage,
    nowMs: () => clock.nowMs(),
    rateMax: Math.max(...plan.rates),
  })
  const replay = new MessageReplay(new SeededRandom(seed + REPLAY_SEED_OFFSET), coverage)
  const collections = new EarlyCollections(
    clock,
    new SeededRandom(seed + COLLECTION_SEED_OFFSET),
    (i) => run?.checkpoint(i),
  )
  const delays = new SeededRandom(seed + DELAY_SEED_OFFSET)
  const clocks: MachineClock[] = []
  const cluster = await InlineCluster.start({
    seed,
    clock,
    nodes: plan.nodes,
    node: plan.node,
    pipeline: plan.pipeline,
    fanOut: plan.fanOut,
    onDisk: (machine, disk) => {
      collections.onDisk(machine, disk)
      observer.onDisk(machine, disk)
    },
    machineClock: (clusterClock, i) => (clocks[i] = new MachineClock(clusterClock, plan.rates[i]!)),
    diskDelayMs: () => plan.diskMs,
    createMemory: createSharedMemory,
    observer: {
      onTransport: (machine, transport) => observer.onTransport(machine, transport),
      onStorage: (machine, storage, engine) => {
        observer.onStorage(machine, storage, engine)
        collections.onStorage(machine, storage)
        slowCheckpoints(storage, clocks[machine]!, delays)
      },
      onNode: (machine, node) => {
        observer.onNode(machine, node)
        replay.onNode(machine, node)
      },
    },
  })
  run = new FullRun({ cluster, plan, random, trace, coverage, observer, replay })
  await run.run()
  return coverage
}

interface FullRunOptions {
  readonly cluster: InlineCluster
  readonly plan: FullPlan
  readonly random: SeededRandom
  readonly trace: Trace
  readonly coverage: Coverage
  readonly observer: NodeObserver
  readonly replay: MessageReplay
}

class FullRun {
  readonly checksums: ReplicaChecksums
  readonly #cluster: InlineCluster
  readonly #plan: FullPlan
  readonly #random: SeededRandom
  readonly #trace: Trace
  readonly #coverage: Coverage
  readonly #observer: NodeObserver
  readonly #replay: MessageReplay
  readonly #machines: Machines
  readonly #services: Services

  constructor({ cluster, plan, random, trace, coverage, observer, replay }: FullRunOptions) {
    this.#cluster = cluster
    this.#plan = plan
    this.#random = random
    this.#trace = trace
    this.#coverage = coverage
    this.#observer = observer
    this.#replay = replay
    this.#machines = new Machines(cluster, random, trace, coverage)
    this.checksums = new ReplicaChecksums(this.#machines, observer)
    this.#services = new Services(this.#machines, coverage, plan.cachedPages)
  }

  async run(): Promise<void> {
    const clients: Client[] = []
    const timeoutsMs = Array.from({ length: this.#plan.clients }, () =>
      this.#random.pick([2_000, 6_000]),
    )
    for (const timeoutMs of timeoutsMs) clients.push(await this.#cluster.connect({ timeoutMs }))
    const operator = await this.#cluster.connect({ timeoutMs: 8_000 })
    const workload = await this.#createWorkload(clients, timeoutsMs, operator)
    workload.start()
    const peers = [...clients, operator].map((_, i) => `client-${i}`)
    const { faults } = this.#plan
    const injector = new FaultInjector({
      machines: this.#machines,
      client: operator,
      clients: peers,
      random: this.#random,
      coverage: this.#coverage,
      replay: this.#replay,
      load: workload,
      requestCollection: (i) => this.#observer.requestCollection(i),
      repeatsRequests: faults.includes('repeat requests'),
    })
    this.#observer.onSnapshot = (i) => {
      if (faults.includes('transfer')) injector.onSnapshot()
      if (faults.includes('reset connections')) injector.breakSnapshot(i)
    }
    this.#observer.onRaftEvent = (i, event) => injector.onRaftEvent(i, event)
    await this.#injectFaults(injector, workload)
    await this.#recover(injector, workload)
    for (const name of this.#plan.scenarios) await this.#runScenario(name, injector, workload)
    const { runMsMin } = this.#plan
    await this.#waitFor(() => this.#cluster.clock.nowMs() >= runMsMin, 'end', runMsMin)
    await this.#finish(operator, workload)
    for (const client of [...clients, operator]) await this.#cluster.run(client.close())
    await this.#cluster.run(this.#services.close())
    await this.#cluster.close()
    this.#throwViolations()
  }

  async #createWorkload(
    clients: readonly Client[],
    timeoutsMs: readonly number[],
    operator: Client,
  ): Promise<Workload> {
    const cluster = this.#cluster
    await cluster.run(operator.createDatabase(LEDGER))
    await cluster.run(operator.database(LEDGER).batch(SCHEMA))
    return new Workload({
      ...this.#plan,
      clients,
      timeoutsMs,
      clock: cluster.clock,
      random: this.#random,
      trace: this.#trace,
      coverage: this.#coverage,
      nodes: (which) =>
        which === 'all'
          ? this.#machines.nodeIds
          : cluster.running().map((i) => cluster.node(i).info.nodeId),
      awakeNodes: () =>
        cluster.running().flatMap((i) => (this.#machines.isAwake(i) ? [cluster.node(i)] : [])),
      services: () => this.#services.awake(),
      // Services start transactions at a fixed rate, which overloads a cluster that faults slow down.
      isExpected: (code, operation) =>
        EXPECTED_CODES.has(code) ||
        (code === 'TOO_MANY_REQUESTS' && operation.startsWith('local ')),
    })
  }

  async #injectFaults(injector: FaultInjector, workload: Workload): Promise<void> {
    const { clock } = this.#cluster
    const endMs = clock.nowMs() + this.#plan.durationMs
    // A cluster that is often unavailable gets more time, so that there are enough writes to check.
    const lastMs = endMs + this.#plan.durationMs / 2
    const isOver = (): boolean =>
      clock.nowMs() >= lastMs ||
      (clock.nowMs() >= endMs && workload.acknowledged >= this.#plan.acknowledgedMin)
    while (!isOver()) {
      await clock.advance(this.#random.next() * 2 * this.#plan.faultMs)
      // The fault strikes while a service has the write lock, or waits for its commits.
      workload.runInService()
      await clock.advance(this.#random.next() * TRANSACTION_MS)
      this.#throwViolations()
      await injector.inject(this.#random.pick(this.#plan.faults))
    }
  }

  async checkpoint(machine: number): Promise<void> {
    await this.#cluster.machines[machine]!.node?.server.replica.checkpoint()
  }

  #throwViolations(): void {
    this.#machines.refresh()
    this.#observer.pollStatus(this.#cluster.running())
    const { statuses } = this.#machines
    const violations = [...this.#observer.violations, ...this.#machines.violations]
    for (const { machine, message } of this.#observer.corruptSnapshots) {
      if (!statuses[machine]!.isDamaged)
        violations.push(`snapshot on machine ${machine}: ${message}`)
    }
    if (violations.length > 0) throw new Error(violations.join('\n'))
  }

  /** Ends all faults. Soon after that, writes have to be acknowledged and all machines have to run. */
  async #recover(injector: FaultInjector, workload: Workload): Promise<void> {
    const cluster = this.#cluster
    const machines = this.#machines
    machines.log('all faults end')
    injector.stop()
    machines.endFaults()
    const beganMs = cluster.clock.nowMs()
    const known = workload.acknowledged
    await this.#waitFor(
      () => workload.acknowledged > known,
      'acknowledged write after the faults',
      TIMEOUTS_TO_COMMIT * ELECTION_TIMEOUT_MS,
    )
    const durationMs = cluster.clock.nowMs() - beganMs
    machines.log(`a write was acknowledged ${durationMs.toFixed(0)} ms after the faults`)
    await this.#waitFor(
      () => workload.acknowledged >= this.#plan.acknowledgedMin,
      'number of acknowledged writes',
      RECOVERY_MS,
    )
    await this.#waitFor(
      () => !injector.isRemoving && this.#areAllRunning(),
      'cluster in which all machines run',
      RECOVERY_MS,
    )
  }

  /** Afterwards, a write has to be acknowledged although machines that crashed are still down. */
  async #runScenario(
    name: FullPlan['scenarios'][number],
    injector: FaultInjector,
    workload: Workload,
  ): Promise<void> {
    const { network } = this.#cluster
    if (name === 'frozen machine') {
      const violations = await checkFrozenMachine(this.#machines, this.#random)
      if (violations.length > 0) throw new Error(violations.join('\n'))
    } else if (name === 'stalled node') {
      await checkStalledNode(this.#machines, this.#random, this.#coverage)
    } else if (name === 'write burst') {
      for (let i = 0; i < BURSTS; i++) {
        injector.closeSessionInBurst()
        await this.#advance(BURST_MS)
      }
    } else {
      const scenario = injector.startScenario(name)
      if (!scenario) return
      const deadlineMs = this.#cluster.clock.nowMs() + SCENARIO_MS
      while (!scenario.isDone && this.#cluster.clock.nowMs() < deadlineMs) await this.#advance(20)
      // Some scenarios inject a last fault after they are done.
      await this.#advance(AFTER_SCENARIO_MS)
      scenario.stop()
      network.heal()
      if (scenario.isDone) this.#coverage.count(`scenario ${name}`)
    }
    const known = workload.acknowledged
    const what = `acknowledged write after the scenario '${name}'`
    const limitMs = TIMEOUTS_TO_COMMIT * ELECTION_TIMEOUT_MS
    await this.#waitFor(() => workload.acknowledged > known, what, limitMs, { restarts: false })
    await this.#waitFor(
      () => this.#areAllRunning(),
      'cluster in which all machines run',
      RECOVERY_MS,
    )
  }

  async #advance(durationMs: number): Promise<void> {
    await this.#cluster.clock.advance(durationMs)
    this.#throwViolations()
  }

  /** Advances the clock until the condition holds. Machines that are down are started, unless `restarts` is false. */
  async #waitFor(
    condition: () => boolean,
    what: string,
    limitMs: number,
    { restarts }: { readonly restarts: boolean } = { restarts: true },
  ): Promise<void> {
    const { clock } = this.#cluster
    const deadlineMs = clock.nowMs() + limitMs
    while (!condition()) {
      if (clock.nowMs() >= deadlineMs) {
        throw new Error(`no ${what}: ${this.#machines.describe()}`)
      }
      if (restarts) for (const i of this.#machines.down) await this.#machines.start(i)
      await this.#advance(100)
    }
  }

  #areAllRunning(): boolean {
    return this.#machines.present.every((i) => this.#machines.isRunning(i))
  }

  /** Ends the workload, waits until all replicas agree, and checks everything. */
  async #finish(operator: Client, workload: Workload): Promise<void> {
    const cluster = this.#cluster
    const stopped = workload.stop().then(() => true)
    await cluster.run(Promise.race([stopped, this.#timeout()]))
    if (workload.openOperations) throw new Error(`never answered: ${workload.openOperations}`)
    this.#throwViolations()
    const final = await cluster.run(readFinalState(operator))
    await this.#waitFor(
      () => this.#areAllRunning() && this.#distinctStates().size === 1,
      'state that all replicas agree on',
      RECOVERY_MS,
    )
    const violations = await this.#checkIntegrity(operator)
    violations.push(...(await checkFinalState(workload.history, final)))
    if (workload.history.copies.length > 0) this.#coverage.count('copy checked')
    this.#coverage.count('transaction committed', final.journal.length)
    this.#coverage.count('virtual second', Math.floor(cluster.clock.nowMs() / 1000))
    if (violations.length > 0) throw new Error(violations.join('\n'))
  }

  /** Longer than any operation may take. */
  #timeout(): Promise<boolean> {
    return new Promise((resolve) => void this.#cluster.clock.setTimer(60_000, () => resolve(false)))
  }

  #members(): ReplicaState[] {
    const { statuses } = this.#machines
    return this.#machines.replicaStates().filter(({ machine }) => !statuses[machine]!.isRemoved)
  }

  #distinctStates(): Set<string> {
    return new Set(this.#members().map(({ index, checksums }) => `${index} ${checksums}`))
  }

  async #checkIntegrity(operator: Client): Promise<string[]> {
    const cluster = this.#cluster
    // Makes the client connect to all members.
    await cluster.run(clusterOf(operator).status())
    const violations: string[] = []
    for (const { machine } of this.#members()) {
      const { nodeId } = cluster.node(machine).info
      for (const name of ['main', LEDGER]) {
        const options = { values: true, readFrom: nodeId } as const
        const query = operator.database(name).query('pragma integrity_check', [], options)
        const found = (await cluster.run(query)).flat().join()
        if (found !== 'ok') violations.push(`integrity of ${name} on machine ${machine}: ${found}`)
      }
    }
    return violations
  }
}
