// npm run demo:fleet: grows a fleet from three to nine processes under load, kills a leader during
// a move, drains a cluster, and checks every acknowledged write. The exit code is 0 if that works.

import { setTimeout as pause } from 'node:timers/promises'
import { clusterOf } from '@quorumlite/cluster'
import { removeLeftoversAtExit } from '@quorumlite/harness/leftovers'
import { medianOf } from '@quorumlite/harness/median'
import { type Audit, NumberedWrites } from '@quorumlite/harness/numbered-writes'
import { ProcessFleet } from '@quorumlite/harness/process-fleet'
import { createProgressLine } from '@quorumlite/harness/progress'
import { fillDatabase } from '@quorumlite/harness/sample-database'
import type { Fleet } from 'quorumlite/fleet'

const FIRST_TENANTS = 12
const TENANTS_OF_NEW_CLUSTER = 3
/** Each tenant writes about four times a second, so that ten processes fit on two cores. */
const REST_MS = 250
/** The busy tenant writes often enough to observe every pause. */
const BUSY = 'tenant-1'
const BUSY_REST_MS = 10
/** Copying this much takes long enough to kill a leader meanwhile. */
const LARGE_MIB = 12
/** The number of moves and of leadership transfers whose pauses are compared. */
const ROUNDS = 5
const WARM_UP_MS = 3_000
const PROGRESS_MS = 250

class FleetDemo {
  readonly #processes: ProcessFleet
  readonly #fleet: Fleet
  readonly #tenants = new Map<string, NumberedWrites>()
  #activity = ''

  constructor(processes: ProcessFleet, fleet: Fleet) {
    this.#processes = processes
    this.#fleet = fleet
  }

  async run(): Promise<boolean> {
    const progress = setInterval(() => this.#showProgress(), PROGRESS_MS)
    try {
      await this.#addTenants(FIRST_TENANTS)
      display.good(`${FIRST_TENANTS} tenants are now writing, each to its own database`)
      await this.#grow('c2')
      await this.#grow('c3')
      await this.#spread()
      await this.#comparePauses()
      await this.#killDuringMove()
      await this.#drain('c2')
    } finally {
      clearInterval(progress)
    }
    return this.#audit()
  }

  async #addTenants(count: number): Promise<string[]> {
    const names = Array.from({ length: count }, (_, i) => `tenant-${this.#tenants.size + i + 1}`)
    for (const name of names) {
      await this.#fleet.createDatabase(name)
      const db = this.#fleet.database(name)
      this.#tenants.set(
        name,
        await NumberedWrites.start(db, 1, name === BUSY ? BUSY_REST_MS : REST_MS),
      )
    }
    return names
  }

  async #grow(cluster: string): Promise<void> {
    display.title(`Starting three more processes as cluster ${cluster}`)
    await startCluster(this.#processes)
    await this.#processes.untilJoined(this.#fleet)
    display.good(`${cluster} joined the fleet without restarting any running process`)
    const places = []
    for (const name of await this.#addTenants(TENANTS_OF_NEW_CLUSTER))
      places.push(`${name} in ${(await this.#fleet.locate(name)).cluster}`)
    display.good(`new tenants were placed automatically: ${places.join(', ')}`)
  }

  /** The balancer would leave clusters alone that are as empty as these. */
  async #spread(): Promise<void> {
    display.title('Spreading tenants evenly across the clusters while they keep writing')
    for (let moves = 0; ; moves++) {
      const clusters = [...(await this.#tenantsByCluster())]
      clusters.sort(([, a], [, b]) => a.length - b.length)
      const [[target, few], [, many]] = [clusters[0]!, clusters.at(-1)!]
      if (many.length - few.length <= 1)
        return display.good(`after ${moves} moves: ${await this.#describePlacement()}`)
      await this.#fleet.move(
        many.find((name) => name !== BUSY)!,
        target,
      )
    }
  }

  async #comparePauses(): Promise<void> {
    display.title(`Measuring write pauses for ${BUSY}, which writes every ${BUSY_REST_MS} ms`)
    const writes = this.#tenants.get(BUSY)!
    const [inMoves, inTransfers]: [number[], number[]] = [[], []]
    await pause(WARM_UP_MS)
    for (let round = 0; round < ROUNDS; round++) {
      const target = round % 2 === 0 ? 'c2' : 'c1'
      inMoves.push((await writes.pausesDuring(() => this.#fleet.move(BUSY, target))).longestMs)
      const cluster = clusterOf(await this.#fleet.cluster(target))
      inTransfers.push((await writes.pausesDuring(() => cluster.transferLeadership())).longestMs)
      // The new leader starts the thread that moves databases, which would slow the next round.
      await pause(WARM_UP_MS / 3)
    }
    const describe = (pausesMs: number[]): string =>
      `max ${Math.round(Math.max(...pausesMs))} ms, median ${Math.round(medianOf(pausesMs))} ms`
    display.good(`during ${ROUNDS} moves to another cluster: ${describe(inMoves)}`)
    display.good(`during ${ROUNDS} leadership transfers:     ${describe(inTransfers)}`)
  }

  async #killDuringMove(): Promise<void> {
    display.title('Killing a leader during a move')
    const [fleet, processes] = [this.#fleet, this.#processes]
    await fillDatabase(fleet.database(BUSY), LARGE_MIB, () => undefined)
    const { cluster: source } = await fleet.locate(BUSY)
    display.step(`${BUSY} has grown to ${LARGE_MIB} MiB and is moving from ${source} to c3`)
    const victim = await processes.leaderOf(fleet, 'c3')
    let killing: Promise<void> | undefined
    const onProgress = (): void => {
      if (killing) return
      killing = processes.nodes[victim]!.kill()
      display.step(
        `killed node-${victim}, the leader of c3, with SIGKILL while it was copying pages`,
      )
    }
    const writes = this.#tenants.get(BUSY)!
    const { longestMs } = await writes.pausesDuring(() => fleet.move(BUSY, 'c3', { onProgress }))
    if (!killing) throw new Error('the move finished before the leader could be killed')
    await killing
    const leader = await processes.leaderOf(fleet, 'c3')
    const waited = `no write to ${BUSY} took more than ${Math.ceil(longestMs)} ms`
    display.good(`node-${leader} took over as leader and finished the move; ${waited}`)
    await processes.startNode(victim)
    display.good('the killed node has restarted')
  }

  async #drain(cluster: string): Promise<void> {
    display.title(`Draining ${cluster}`)
    display.step(`before: ${await this.#describePlacement()}`)
    let isEmpty = false
    await this.#fleet.drain(cluster, {
      onProgress: ({ databases }) => {
        this.#activity = `databases remaining in ${cluster}: ${databases}`
        if (databases === 0 && !isEmpty)
          display.step(`all tenants have moved; ${cluster} retains the old copies for a minute`)
        isEmpty = databases === 0
      },
    })
    this.#activity = ''
    const { nodes } = this.#processes
    await Promise.all(this.#processes.indexesOf(cluster).map((i) => nodes[i]!.stop()))
    await pause(WARM_UP_MS)
    display.good(`stopped all ${cluster} processes: ${await this.#describePlacement()}`)
  }

  async #audit(): Promise<boolean> {
    display.title('Verifying every acknowledged write')
    const audits = await Promise.all([...this.#tenants.values()].map((writes) => writes.stop()))
    const sum = (of: (audit: Audit) => number): number => audits.reduce((n, it) => n + of(it), 0)
    const [lost, doubled] = [sum((it) => it.lost), sum((it) => it.doubled)]
    const failures = audits.flatMap((it) => it.failures)
    for (const failure of failures.slice(0, 3)) display.plain(String(failure))
    const holds = lost + doubled + failures.length === 0
    const writes = `${sum((it) => it.acknowledged)} writes acknowledged across ${audits.length} tenants`
    const words = `${writes}: ${lost} lost, ${doubled} duplicated, ${failures.length} failed`
    display[holds ? 'good' : 'bad'](words)
    return holds
  }

  async #tenantsByCluster(): Promise<Map<string, string[]>> {
    const tenants = (await this.#fleet.databases()).filter(({ name }) => this.#tenants.has(name))
    const namesIn = (cluster: string): string[] =>
      tenants.filter((it) => it.cluster === cluster).map(({ name }) => name)
    return new Map(this.#processes.clusterNames.map((cluster) => [cluster, namesIn(cluster)]))
  }

  async #describePlacement(): Promise<string> {
    const clusters = [...(await this.#tenantsByCluster())]
    return clusters.map(([cluster, { length }]) => `${length} tenants in ${cluster}`).join(', ')
  }

  #showProgress(): void {
    const total = [...this.#tenants.values()].reduce((sum, it) => sum + it.acknowledged, 0)
    display.live(`${String(total).padStart(7)} writes acknowledged   ${this.#activity}`)
  }
}

async function startCluster(processes: ProcessFleet): Promise<void> {
  await processes.grow()
  for (const i of processes.indexesOf(processes.clusterNames.at(-1)!))
    display.step(`node-${i} (pid ${processes.nodes[i]!.ready.pid}) at ${processes.peers[i]}`)
}

async function main(): Promise<boolean> {
  display.title('Starting three processes as c1, the home cluster of a new fleet')
  await using processes = await ProcessFleet.create()
  await startCluster(processes)
  return await new FleetDemo(processes, await processes.connect()).run()
}

const progress = createProgressLine(process.stdout)
const print = (line: string): void => {
  progress.clear()
  console.log(line)
}
const display = {
  title: (text: string) => print(`\n${text}`),
  step: (text: string) => print(`  > ${text}`),
  good: (text: string) => print(`  ok: ${text}`),
  bad: (text: string) => print(`  FAILED: ${text}`),
  plain: (text: string) => print(`    ${text}`),
  live: (text: string) => process.stdout.isTTY && progress.show(`    ${text}`),
}
removeLeftoversAtExit()
process.exitCode = (await main().finally(progress.clear)) ? 0 : 1
