// Runs one seed of the online layer: long writes beside small ones, with faults in their phases.

import assert from 'node:assert/strict'
import type { Client } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { enableChanges } from 'quorumlite/changes'
import { FeedCopy } from '../../support/feed-copy.ts'
import { HELP_DESK, helpDeskContents } from '../../support/help-desk.ts'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { ObservedThread, type WriteThread } from '../../support/write-phases.ts'
import type { Coverage } from '../coverage.ts'
import { ReplicaChecksums } from '../full/checks/replica-checksums.ts'
import { MachineClock } from '../full/cluster/machine-clock.ts'
import { describe, Machines } from '../full/cluster/machines.ts'
import { NodeObserver } from '../full/cluster/node-observer.ts'
import { createSharedMemory } from '../full/cluster/shared-memory.ts'
import { createTracedClock } from '../full/cluster/traced-clock.ts'
import { Services } from '../full/workload/services.ts'
import { SeededRandom } from '../random.ts'
import type { Trace } from '../trace.ts'
import { AimedFaults } from './aimed-faults.ts'
import { ORDER_TABLES, readOrder, replayHistory } from './history.ts'
import { drawPlan, type OnlinePlan } from './plan.ts'
import { GRANTED_TABLES, PRINCIPAL, Workload, type WorkloadOptions } from './workload.ts'

/** The limit for everything that has to happen, in virtual time. */
const WAIT_MS = 120_000
/** A node cleans up within this time, which is too short for the limits that end forgotten work. */
const CLEANUP_MS = 10_000
const STEP_MS = 20

export class OnlineRun {
  readonly #random: SeededRandom
  readonly #plan: OnlinePlan
  readonly #seed: number
  readonly #trace: Trace
  readonly #coverage: Coverage
  readonly #feeds = new Map<string, FeedCopy>()
  /** The write threads of each machine's present process. */
  readonly #threads: ObservedThread[][] = []
  #observer!: NodeObserver
  #machines!: Machines
  #checksums: ReplicaChecksums | undefined
  #workload: Workload | undefined
  #faults: AimedFaults | undefined

  constructor(seed: number, trace: Trace, coverage: Coverage) {
    this.#seed = seed
    this.#trace = trace
    this.#coverage = coverage
    this.#random = new SeededRandom(seed)
    this.#plan = drawPlan(this.#random)
  }

  async run(): Promise<void> {
    const [plan, random, coverage] = [this.#plan, this.#random, this.#coverage]
    const writes = plan.writes.map((it) => ({ ...it, write: it.write.name }))
    this.#trace.line(0, `plan ${JSON.stringify({ ...plan, writes })}`)
    const machines = await this.#startCluster()
    const { cluster } = machines
    const clients = await this.#createDatabases()
    const { operator } = clients
    const services = new Services(machines, coverage, plan.cachedPages)
    if (plan.senders.includes('service')) services.awake()
    const shared = { machines, plan, random, coverage }
    const faults = new AimedFaults({ ...shared, operator, abort: (it) => workload.abort(it) })
    const hadFault = (): boolean => faults.injected > 0
    const workload: Workload = new Workload({ ...shared, services, clients, hadFault })
    this.#faults = faults
    this.#workload = workload

    await this.#complete(workload.run(), 'end of the long writes')
    await this.#until(() => workload.openCalls + faults.active === 0, 'end of all calls and faults')
    // A write with an unknown outcome may still be on its way.
    const closing = [clients.long, clients.small, clients.token].map((it) => it?.close())
    await this.#complete(Promise.all([...closing, services.close()]), 'closing of the clients')
    await this.#until(() => cluster.running().length === plan.nodes, 'start of all nodes')
    await this.#checkLeftovers()
    for (const name of plan.databases)
      await this.#complete(this.#checkDatabase(operator, name), `check of ${name}`)
    await this.#complete(operator.close(), 'closing of the operator')
    await this.#checkLeftovers()
    await this.#until(() => this.#haveSameState(), 'state that all replicas agree on')
    await cluster.close()
  }

  async #startCluster(): Promise<Machines> {
    const { nodes, node, pipeline } = this.#plan
    const coverage = this.#coverage
    const clock = createTracedClock(this.#trace, () => this.#checksums?.compare())
    const observer = new NodeObserver({ coverage, nowMs: () => clock.nowMs(), rateMax: 1 })
    this.#observer = observer
    const cluster = await InlineCluster.start({
      seed: this.#seed,
      clock,
      nodes,
      node,
      pipeline,
      machineClock: (shared, i) => {
        this.#threads[i] = []
        return new MachineClock(shared, 1)
      },
      createMemory: createSharedMemory,
      onDisk: (machine, disk) => observer.onDisk(machine, disk),
      observer,
      onWriteThread: (machine, thread) => this.#observeThread(machine, thread),
    })
    this.#machines = new Machines(cluster, this.#random, this.#trace, coverage)
    this.#checksums = new ReplicaChecksums(this.#machines, observer)
    return this.#machines
  }

  #observeThread(machine: number, started: WriteThread): void {
    const { cluster } = this.#machines
    const thread: ObservedThread = new ObservedThread(
      started,
      cluster.machines[machine]!.clock!,
      (command) => {
        // SQLite counts steps across the runs of a statement, so some small writes get here, too.
        if (!this.#workload || thread.sql.some((sql) => sql.includes('ledger'))) return
        this.#machines.log(
          `machine ${machine}, ${thread.database}: ${command.kind} (${thread.phase})`,
        )
        if (command.kind === 'plan' && command.online.isRetry)
          this.#coverage.count('retry after a gap')
        if (command.kind === 'plan' && !command.online.mayReplay)
          this.#coverage.count('attempt without replays')
        if (command.kind === 'catchUp' && !command.draft)
          this.#coverage.count('round in a transaction')
        this.#workload.stir()
        // Statements take no virtual time.
        if (command.kind !== 'encode' && command.kind !== 'end')
          thread.holdFor(this.#random.next() * (command.kind === 'build' ? 30 : 3))
        this.#faults!.onCommand(machine, thread)
      },
    )
    this.#threads[machine]!.push(thread)
  }

  async #createDatabases(): Promise<WorkloadOptions['clients']> {
    const { cluster } = this.#machines
    const { databases, senders, hasFeed } = this.#plan
    const connect = (options = {}): Promise<Client> =>
      cluster.connect({ timeoutMs: 5_000, ...options })
    const operator = await connect({ timeoutMs: 30_000 })
    const clients = { operator, long: await connect(), small: await connect() }
    const { access } = clusterOf(operator)
    for (const name of databases) {
      const database = operator.database(name)
      if (name !== 'main') await cluster.run(operator.createDatabase(name))
      await cluster.run(database.execute(`${HELP_DESK}; ${ORDER_TABLES}`))
      for (const table of senders.includes('token') ? GRANTED_TABLES : [])
        await cluster.run(access.grant(PRINCIPAL, 'write', name, { table }))
      if (!hasFeed) continue
      const feed = new FeedCopy(database)
      await cluster.run(enableChanges(database).then(() => feed.follow()))
      this.#feeds.set(name, feed)
    }
    if (!senders.includes('token')) return clients
    const { token } = await cluster.run(access.createToken(PRINCIPAL))
    return { ...clients, token: await connect({ secret: undefined, token }) }
  }

  async #checkDatabase(operator: Client, name: string): Promise<void> {
    const { cluster } = this.#machines
    const database = operator.database(name)
    // This is a write, so it also shows that nothing holds the lock.
    await database.execute(`insert into search (search, rank) values ('integrity-check', 1)`)
    const order = await readOrder(database)
    const expected = await replayHistory(this.#workload!.calls.get(name)!, order).contents()
    this.#coverage.count('write checked', order.length)
    // Makes the client connect to all members.
    await clusterOf(operator).status()
    const compared = this.#random.pick(cluster.running())
    for (const i of cluster.running()) {
      const options = { values: true, readFrom: cluster.node(i).info.nodeId } as const
      const query = (sql: string): Promise<unknown[][]> => database.query(sql, [], options)
      assert.equal((await query('pragma integrity_check')).join(), 'ok', `machine ${i} is corrupt`)
      // The others have the same checksum.
      if (i === compared) assertSameRows(await helpDeskContents(query), expected, `machine ${i}`)
    }
    const feed = this.#feeds.get(name)
    if (!feed) return
    assertSameRows(...(await feed.contents()), 'the consumer of the feed')
    this.#coverage.count('feed checked')
  }

  async #checkLeftovers(): Promise<void> {
    const { cluster } = this.#machines
    const find = (): string[] =>
      cluster.running().flatMap((i) => {
        const { scratch, stores } = cluster.machines[i]!
        const { databases } = cluster.node(i).server.replica.state
        const counts = {
          drafts: databases.encodeDrafts().drafts.length,
          'page stores': stores.filter(({ closed }) => !closed).length - databases.size,
          pins: cluster.pins(i),
          'scratch files': scratch!.openFiles,
          threads: this.#threads[i]!.filter(({ phase }) => phase && phase !== 'adoption').length,
        }
        return Object.entries(counts).flatMap(([what, count]) =>
          count > 0 ? `${count} ${what} on machine ${i}` : [],
        )
      })
    await this.#until(() => cluster.leader() !== undefined, 'leader')
    await this.#until(
      () => find().length === 0,
      () => `end of ${find().join(', ')}`,
      CLEANUP_MS,
    )
  }

  #haveSameState(): boolean {
    const states = this.#machines.replicaStates()
    return new Set(states.map(({ index, checksums }) => `${index} ${checksums}`)).size === 1
  }

  async #complete(work: Promise<unknown>, what: string): Promise<void> {
    let isDone = false
    void work
      .catch((error: unknown) => this.#machines.violations.push(describe(error)))
      .finally(() => (isDone = true))
    await this.#until(() => isDone, what)
  }

  /** Advances the clock until the condition holds, and starts the machines that are due. */
  async #until(
    isMet: () => boolean,
    what: string | (() => string),
    limitMs = WAIT_MS,
  ): Promise<void> {
    const machines = this.#machines
    const deadlineMs = machines.clock.nowMs() + limitMs
    for (this.#throwViolations(); !isMet(); this.#throwViolations()) {
      if (machines.clock.nowMs() >= deadlineMs)
        throw new Error(`no ${typeof what === 'string' ? what : what()}: ${machines.describe()}`)
      for (const i of this.#faults!.due) await machines.start(i)
      await machines.clock.advance(STEP_MS)
    }
  }

  #throwViolations(): void {
    this.#machines.refresh()
    const { violations, corruptSnapshots } = this.#observer
    const snapshots = corruptSnapshots.map(
      (it) => `snapshot on machine ${it.machine}: ${it.message}`,
    )
    const all = [...violations, ...this.#machines.violations, ...snapshots]
    if (all.length > 0) throw new Error(all.join('\n'))
  }
}

type Rows = Readonly<Record<string, readonly string[]>>

function assertSameRows(found: Rows, expected: Rows, where: string): void {
  for (const table of new Set([...Object.keys(found), ...Object.keys(expected)])) {
    if (found[table]?.join('\n') === expected[table]?.join('\n')) continue
    const [own, other] = [new Set(found[table]), new Set(expected[table])]
    const list = (rows: Set<string>): string => [...rows].slice(0, 3).join(' | ') || 'nothing'
    assert.fail(
      `${table} differs in ${where}, which has ${list(own.difference(other))} instead of ${list(other.difference(own))}`,
    )
  }
}
