// Runs one seed of the fleet layer: the workload of the full layer on a database that keeps moving,
// under the faults of that layer and those of a fleet. ../README.md lists the invariants.

import { enableChanges } from '@quorumlite/feed'
import type { Fleet } from '@quorumlite/fleet'
import { DIRECTORY_DATABASE, PAGE_BYTES } from '@quorumlite/wire'
import { checkSet } from '../../checkers/set.ts'
import type { InlineClusterOptions } from '../../support/inline-cluster.ts'
import { InlineFleet } from '../../support/inline-fleet.ts'
import type { Coverage } from '../coverage.ts'
import {
  checkFinalState,
  type FinalState,
  readFinalState,
  toAddition,
} from '../full/checks/final-checks.ts'
import { MachineClock } from '../full/cluster/machine-clock.ts'
import { describe, Machines } from '../full/cluster/machines.ts'
import { NodeObserver } from '../full/cluster/node-observer.ts'
import { createSharedMemory } from '../full/cluster/shared-memory.ts'
import { createTracedClock } from '../full/cluster/traced-clock.ts'
import { FaultInjector } from '../full/faults/fault-injector.ts'
import { MessageReplay } from '../full/faults/message-replay.ts'
import { LEDGER, SCHEMA } from '../full/workload/schema.ts'
import { Workload } from '../full/workload/workload.ts'
import { SeededRandom } from '../random.ts'
import type { Trace } from '../trace.ts'
import { type FleetContext, pause } from './fleet-context.ts'
import { FleetFaults, SKIP_MS } from './fleet-faults.ts'
import { FLEET_CODES, FleetWorkload } from './fleet-workload.ts'
import { type CopyView, describeCopy, OwnershipChecker } from './ownership-checker.ts'
import { drawFleetPlan, type FleetPlan } from './plan.ts'
import { type Loss, recoverClusters } from './recover-clusters.ts'

/** The limit for everything that the fleet has to reach without faults. */
const RECOVERY_MS = 90_000
const POLL_MS = 50
/** The controller makes a pass in this time. */
const PASS_MS = 1_000
const HOUR_MS = 3_600_000
const REPLAY_SEED_OFFSET = 0x5eed
const ACKNOWLEDGED_MIN = 20

/** The errors that operations of the workload cause by themselves, or by meeting each other. */
const CALM_CODES: Readonly<Record<string, readonly string[]>> = {
  'copy read': ['DATABASE_EXISTS', 'DATABASE_NOT_FOUND'],
  'long read': ['SNAPSHOT_TOO_OLD', 'TRANSACTION_LOST', 'TRANSACTION_TIMEOUT'],
  'temporary database': ['DATABASE_NOT_FOUND'],
}

export async function runFleet(seed: number, trace: Trace, coverage: Coverage): Promise<void> {
  const random = new SeededRandom(seed)
  const plan = drawFleetPlan(random)
  const shown = { ...plan, clusters: [...plan.clusters], faults: [...new Set(plan.faults)] }
  trace.line(0, `plan ${JSON.stringify(shown)}`)
  const clock = createTracedClock(trace, () => coverage.count('event'))
  const owners = new OwnershipChecker(coverage)
  const watchers = new Map<string, Watchers>()
  let run: FleetRun | undefined
  const optionsOf = (name: string): Partial<InlineClusterOptions> => {
    const rateMax = Math.max(...plan.rates)
    const observer = new NodeObserver({ coverage, nowMs: () => clock.nowMs(), rateMax })
    const replay = new MessageReplay(new SeededRandom(seed + REPLAY_SEED_OFFSET), coverage)
    watchers.set(name, { observer, replay })
    return {
      nodes: plan.clusters.get(name)!,
      onDisk: (machine, disk) => observer.onDisk(machine, disk),
      observer: {
        onTransport: (machine, transport) => observer.onTransport(machine, transport),
        onStorage: (machine, storage, engine) => observer.onStorage(machine, storage, engine),
        onNode: (machine, node) => {
          observer.onNode(machine, node)
          replay.onNode(machine, node)
          owners.onNode(name, node)
          run?.watchAnswers(name, machine)
        },
      },
    }
  }
  const world = await InlineFleet.start({
    seed,
    clock,
    clusters: plan.clusters.size,
    optionsOf,
    node: plan.node,
    pipeline: plan.pipeline,
    fanOut: plan.fanOut,
    machineClock: (base, i) => new MachineClock(base, plan.rates[i]!),
    agentClock: (base) => new MachineClock(base, 1),
    diskDelayMs: () => plan.diskMs,
    createMemory: createSharedMemory,
  })
  const peerIds = Array.from({ length: plan.clients }, (_, i) => `application-${i}`)
  const timeoutsMs = peerIds.map(() => (plan.isCalm ? 6_000 : random.pick([2_000, 6_000])))
  const clients: Fleet[] = []
  for (const [i, peerId] of peerIds.entries())
    clients.push(await world.run(world.connecting({ timeoutMs: timeoutsMs[i]! }, peerId)))
  const parts = { world, clients, peerIds, owners, random, coverage }
  run = new FleetRun({ ...parts, plan, trace, watchers, timeoutsMs })
  try {
    await run.run()
  } finally {
    for (const cluster of world.clusters.values())
      for (const i of cluster.running()) cluster.crash(i)
  }
}

interface Watchers {
  readonly observer: NodeObserver
  readonly replay: MessageReplay
}

interface FleetRunOptions extends Omit<FleetContext, 'machines' | 'note' | 'until'> {
  readonly plan: FleetPlan
  readonly trace: Trace
  /** By the name of their cluster. */
  readonly watchers: ReadonlyMap<string, Watchers>
  readonly timeoutsMs: readonly number[]
}

class FleetRun {
  readonly #context: FleetContext
  readonly #plan: FleetPlan
  readonly #watchers: ReadonlyMap<string, Watchers>
  readonly #workload: Workload
  readonly #fleetWorkload: FleetWorkload
  readonly #faults: FleetFaults
  readonly #injectors = new Map<string, FaultInjector>()
  #hasFaults = false

  constructor({ plan, trace, watchers, timeoutsMs, ...parts }: FleetRunOptions) {
    const { world, clients, owners, random, coverage } = parts
    const all = [...world.clusters]
    const machines = new Map(
      all.map(([name, cluster]) => [name, new Machines(cluster, random, trace, coverage, name)]),
    )
    this.#context = {
      ...parts,
      machines,
      note: (event, details = '') => {
        coverage.count(event)
        trace.mixText(event)
        trace.line(world.clock.nowMs(), `${event}: ${details}`)
      },
      until: (...args) => this.#until(...args),
    }
    this.#plan = plan
    this.#watchers = watchers
    this.#workload = new Workload({
      ...plan,
      clients,
      timeoutsMs,
      clock: world.clock,
      random,
      trace,
      coverage,
      // A node id means another node in each cluster, so reads name only those that all have.
      nodes: () => {
        const [first, ...others] = [...machines.values()].map(({ nodeIds }) => nodeIds)
        return first!.filter((id) => others.every((ids) => ids.includes(id)))
      },
      serviceMs: Infinity,
      awakeNodes: () =>
        [...machines.values()].flatMap((each) =>
          each.present.flatMap((i) => (each.isAwake(i) ? [each.cluster.node(i)] : [])),
        ),
      isExpected: (code, operation) =>
        plan.isCalm
          ? code === 'ABORTED' || (CALM_CODES[operation]?.includes(code) ?? false)
          : FLEET_CODES.has(code),
    })
    this.#fleetWorkload = new FleetWorkload(this.#context, plan, this.#workload.history)
    this.#faults = new FleetFaults(this.#context)
    for (const [name, cluster] of all) for (const i of cluster.running()) this.watchAnswers(name, i)
    owners.onStep = (copy, before) => {
      trace.line(world.clock.nowMs(), describeCopy(copy))
      this.#onStep(copy, before)
    }
  }

  watchAnswers(name: string, machine: number): void {
    const { peerId, node } = this.#context.world.cluster(name).machines[machine]!
    this.#faults.onNode(name, peerId, node!)
  }

  async run(): Promise<void> {
    const { world, clients, owners, random, coverage } = this.#context
    const { isCalm, drains, durationMs, recovers } = this.#plan
    if (isCalm) coverage.count('calm seed')
    await world.run(this.#createLedger(clients[0]!))
    owners.neverDropped.push(LEDGER, 'main')
    if (this.#plan.faults.length > 0) await this.#createInjectors()
    this.#workload.start()
    this.#fleetWorkload.start()
    const draining = drains
      ? pause(this.#context, random.next() * durationMs).then(() => this.#fleetWorkload.drain())
      : undefined
    await this.#injectFaults()
    await this.#endFaults()
    if (draining) await this.#undrainAfter(draining)
    const moves = (): number => coverage.get('sealed becomes active')
    const [movesBefore, writesBefore] = [moves(), this.#workload.acknowledged]
    const writesMin = Math.max(writesBefore + 1, ACKNOWLEDGED_MIN)
    await this.#poll('move and write after the faults', async () => {
      // A node can still be shutting down after a disk error when the faults end.
      for (const each of this.#context.machines.values()) await this.#restart(each)
      return moves() >= Math.max(movesBefore + 1, 2) && this.#workload.acknowledged >= writesMin
    })
    const onLossy = (): void => {
      this.#fleetWorkload.mayForget = true
      owners.forgetRevocations()
    }
    const loss = recovers ? await recoverClusters(this.#context, onLossy) : undefined
    if (recovers) {
      const { acknowledged } = this.#workload
      await this.#until(
        () => this.#workload.acknowledged > acknowledged,
        'write after the recovery',
      )
    }
    await this.#finish(loss)
  }

  async #createLedger(client: Fleet): Promise<void> {
    await client.createDatabase(LEDGER)
    await client.database(LEDGER).batch(SCHEMA)
    await enableChanges(client.database(LEDGER), { tables: ['journal'] })
    if (this.#plan.isLedgerGlobal) await client.setGlobal(LEDGER, true)
  }

  async #createInjectors(): Promise<void> {
    const { peerIds, random, coverage } = this.#context
    for (const [name, machines] of this.#context.machines) {
      const { observer, replay } = this.#watchers.get(name)!
      const operator = `${name}-operator`
      const transport = machines.cluster.network.createTransport(operator, { listen: false })
      const injector = new FaultInjector({
        machines,
        client: await machines.cluster.connect({ transport, timeoutMs: 8_000 }),
        clients: [...peerIds, operator],
        random,
        coverage,
        replay,
        load: this.#workload,
        requestCollection: (i) => observer.requestCollection(i),
        repeatsRequests: this.#plan.faults.includes('repeat requests'),
      })
      observer.onRaftEvent = (i, event) => injector.onRaftEvent(i, event)
      this.#injectors.set(name, injector)
    }
  }

  #onStep(copy: CopyView, before: CopyView | undefined): void {
    const { world, random } = this.#context
    const { fleetFaults, faultySteps } = this.#plan
    if (copy.peer === undefined || copy.state.startsWith('mirror')) return
    // Random writes would rarely meet the few milliseconds in which a database changes hands.
    const isSwitching = copy.state !== before?.state || copy.state === 'arriving'
    if (copy.name === LEDGER && isSwitching && this.#workload.isRunning && random.chance(0.25))
      world.clock.setTimer(random.scale(0.1, 10), () => this.#workload.burst(1 + random.below(2)))
    const chance = faultySteps.includes(copy.state) ? 0.6 : 0.02
    if (this.#hasFaults && fleetFaults.length > 0 && random.chance(chance))
      this.#faults.injectAtStep(random.pick(fleetFaults), copy)
  }

  async #injectFaults(): Promise<void> {
    const { world, machines, random } = this.#context
    const { faults, fleetFaults, faultMs, durationMs } = this.#plan
    const endMs = world.clock.nowMs() + durationMs
    this.#hasFaults = true
    while (world.clock.nowMs() < endMs) {
      await this.#advance(POLL_MS)
      for (const name of this.#faults.restarts.splice(0)) await this.#restart(machines.get(name)!)
      if (!random.chance(POLL_MS / faultMs)) continue
      const name = random.pick([...machines.keys()])
      if (fleetFaults.length > 0 && random.chance(0.15))
        this.#faults.inject(random.pick(fleetFaults), name)
      else if (faults.length > 0) {
        const fault = random.pick(faults)
        // Otherwise a fleet would be down for longer than a single cluster.
        const names = fault === 'restart' ? [...machines.keys()] : [name]
        for (const each of names) await this.#injectors.get(each)!.inject(fault)
      }
    }
  }

  async #endFaults(): Promise<void> {
    const { machines, note } = this.#context
    note('all faults end')
    this.#hasFaults = false
    this.#faults.stop()
    const injectors = [...this.#injectors.values()]
    for (const injector of injectors) injector.stop()
    const all = [...machines.values()]
    for (const each of all) each.endFaults()
    const isWhole = (): boolean =>
      all.every((each) => each.present.every((i) => each.isRunning(i))) &&
      injectors.every(({ isRemoving }) => !isRemoving)
    await this.#poll('fleet in which all machines run', async () => {
      for (const each of all) await this.#restart(each)
      return isWhole()
    })
  }

  async #restart(machines: Machines): Promise<void> {
    for (const i of machines.down) await machines.start(i)
  }

  async #undrainAfter(draining: Promise<void>): Promise<void> {
    const { world, clients } = this.#context
    let isDrained = false
    void draining.then(() => (isDrained = true))
    await this.#poll('end of the drain', () => isDrained, SKIP_MS)
    await world.run(clients[0]!.undrain(this.#fleetWorkload.leaving!, { timeoutMs: RECOVERY_MS }))
    await world.awaitConfirmed()
    this.#fleetWorkload.leaving = undefined
  }

  /** Ends the workload, lets the fleet settle, and checks everything. */
  async #finish(loss: Loss | undefined): Promise<void> {
    const { world, coverage, note } = this.#context
    const { history } = this.#workload
    const followers = this.#fleetWorkload
    let isStopped = false
    void Promise.all([this.#workload.stop(), followers.stop()]).then(() => (isStopped = true))
    await this.#until(() => isStopped, 'end of all calls')
    note('all calls have ended')
    const operator = await world.connect({ timeoutMs: 20_000 })
    const movesBefore = coverage.get('sealed becomes active')
    if (this.#plan.fillsDisk) await this.#fillDisk()
    let unsettled: string[] = []
    const isSettled = async (): Promise<boolean> => {
      if (followers.mayForget) await world.run(this.#giveUpMissing(operator))
      return (unsettled = await world.run(this.#findUnsettled(operator))).length === 0
    }
    await this.#poll('settled fleet', isSettled, SKIP_MS).catch((error: Error) => {
      throw new Error(`${unsettled.join('; ')}: ${error.message}`)
    })
    if (this.#plan.fillsDisk)
      coverage.count('move of the balancer', coverage.get('sealed becomes active') - movesBefore)
    const final = await world.run(readFinalState(operator))
    coverage.count('transaction committed', final.journal.length)
    coverage.count('virtual second', Math.floor(world.clock.nowMs() / 1000))
    // Log indexes of different clusters have no order.
    history.journalEnds.length = 0
    const violations = loss ? this.#checkKept(final, loss) : await checkFinalState(history, final)
    if (violations.length > 0) throw new Error(violations.join('\n'))
    if (!loss) {
      const { length } = final.journal
      await this.#until(() => followers.liveCount === length, 'last result of the live query')
      await this.#until(() => followers.fed.length >= length, 'end of the change feed')
      if (String(followers.fed) !== String(final.journal))
        throw new Error(`the feed has ${followers.fed.join()}, the ledger ${final.journal.join()}`)
    }
    followers.stopFollowing()
  }

  /** Makes the disks of the ledger's cluster half full, an hour after the last move. */
  async #fillDisk(): Promise<void> {
    const { world, owners } = this.#context
    await this.#until(() => owners.ownerOf(LEDGER) !== undefined, 'owner of the ledger')
    const cluster = world.cluster(owners.ownerOf(LEDGER)!.cluster)
    const { state, limits } = cluster.node(cluster.running()[0]!).server.replica
    for (const { disk } of cluster.machines)
      disk.freeBytes = limits.diskReserveBytes + state.databases.pageCount * PAGE_BYTES
    world.skipAgentTime(HOUR_MS)
    await this.#advance(2 * PASS_MS)
  }

  /**
   * A recovery that loses entries may lose a whole database, whose name then stays taken. An operator
   * drops those that the fleet reports, so a loss that is not reported still fails the seed.
   */
  async #giveUpMissing(operator: Fleet): Promise<void> {
    const home = await operator.cluster('c1')
    const { fleet } = await home.status(await home.waitForLeader())
    for (const name of fleet?.observations?.missing ?? []) {
      if (this.#context.owners.neverDropped.includes(name)) continue
      this.#context.note('missing database given up', name)
      await operator.dropDatabase(name, { ifExists: true })
    }
  }

  /** Describes what keeps the fleet from being at rest. */
  async #findUnsettled(operator: Fleet): Promise<string[]> {
    const { copies } = this.#context.owners
    const isMirror = ({ name, state, cluster }: CopyView): boolean =>
      state === 'mirror' &&
      copies.filter((it) => it.name === name && it.cluster === cluster).length === 1
    const hidden = copies.filter((copy) => copy.state !== 'active' && !isMirror(copy))
    if (hidden.length > 0) return hidden.map(describeCopy)
    const sql = "select name || ' in ' || cluster || ' ' || generation from placement"
    const home = await operator.cluster('c1')
    const rows = await home.database(DIRECTORY_DATABASE).query(sql, [], { values: true })
    const listed = rows.flat().map(String)
    const actual = copies
      .filter(({ name, state }) => state === 'active' && name !== DIRECTORY_DATABASE)
      .map(({ name, cluster, generation }) => `${name} in ${cluster} ${generation}`)
    const { moves } = await operator.plan()
    return [
      ...listed.filter((it) => !actual.includes(it)).map((it) => `only the directory has ${it}`),
      ...actual.filter((it) => !listed.includes(it)).map((it) => `the directory lacks ${it}`),
      ...moves.map(({ database, reason }) => `the plan moves ${database}, because ${reason}`),
    ]
  }

  /** After a loss, the ledger must have all other acknowledged writes, and each of them once. */
  #checkKept({ journal }: FinalState, { fromMs, toMs }: Loss): string[] {
    const { writes } = this.#workload.history
    const additions = writes.map(toAddition).map((it) => {
      const mayBeLost = it.outcome === 'added' && it.return >= fromMs && it.call <= toMs
      return mayBeLost ? { ...it, outcome: 'unknown' as const } : it
    })
    const nowMs = this.#context.world.clock.nowMs()
    return [...checkSet(additions, [{ call: nowMs, return: nowMs, elements: journal }])]
  }

  #until(condition: () => boolean, what: string, limitMs?: number): Promise<void> {
    return this.#poll(what, condition, 0, limitMs)
  }

  /** With `skipMs`, the agents skip that time for each pass of the controller, which saves waiting. */
  async #poll(
    what: string,
    isDone: () => boolean | Promise<boolean>,
    skipMs = 0,
    limitMs = RECOVERY_MS,
  ): Promise<void> {
    const { world, machines, owners } = this.#context
    const deadlineMs = world.clock.nowMs() + limitMs
    while (!(await isDone())) {
      if (world.clock.nowMs() >= deadlineMs) {
        const nodes = [...machines].map(([name, each]) => `${name}: ${each.describe()}`)
        const lines = [...owners.copies.map(describeCopy), ...nodes, ...world.problems.slice(-5)]
        throw new Error([`no ${what}`, ...lines, this.#workload.openOperations].join('\n'))
      }
      world.skipAgentTime(skipMs)
      await this.#advance(skipMs > 0 ? PASS_MS : POLL_MS)
    }
  }

  async #advance(durationMs: number): Promise<void> {
    const { world, machines, owners } = this.#context
    await world.clock.advance(durationMs)
    const violations = [...owners.violations, ...this.#workload.history.violations]
    violations.push(...world.failures.map((error) => `an agent has failed: ${describe(error)}`))
    // An agent reports its own mistakes with their stack, and goes on.
    violations.push(...world.problems.filter((problem) => /^\w+: \w*Error\b/.test(problem)))
    for (const [name, each] of machines) {
      each.refresh()
      const found = [...each.violations, ...this.#watchers.get(name)!.observer.violations]
      violations.push(...found.map((what) => `${name}: ${what}`))
    }
    if (violations.length > 0) throw new Error(violations.slice(0, 5).join('\n'))
  }
}
