// One seed of the rollback layer: among other faults, the disk of one server is restored to a random
// earlier point. The checks are listed in ../README.md.

import assert from 'node:assert/strict'
import { clusterOf } from '@quorumlite/cluster'
import type { SimulatedDisk } from '@quorumlite/testing'
import { QuorumliteError } from '@quorumlite/wire'
import type { Server } from '../../support/listed-cluster.ts'
import type { Coverage } from '../coverage.ts'
import { SeededRandom } from '../random.ts'
import type { Note } from '../recovery/application.ts'
import type { Trace } from '../trace.ts'
import { FaultyCluster } from './faulty-cluster.ts'

const WRITE_TIMEOUT_MS = 500
const SETTLE_MS = 60_000
/** A follower has received and stored the high-water marks within this time. */
const WITNESS_MS = 1_500
/** Restoring and booting a machine takes longer than its peers' marks count as current. */
const RESTORE_MS_MIN = 2_000
/** Nodes start together if all start within this time. */
const TOGETHER_MS = 2_500
/** The probation after startup, and one election. */
const COLD_START_MS = 6_500

interface DiskImage {
  readonly disk: SimulatedDisk
  readonly lastIndex: number
}

export class RollbackRun {
  readonly #random: SeededRandom
  readonly #cluster: FaultyCluster
  readonly #note: Note
  readonly #restoresDisk: boolean
  readonly #victim: Server
  readonly #voterCount: number
  readonly #images: DiskImage[] = []
  /** How far each server must have seen the victim get. This does not read the product's marks. */
  readonly #witnessed = new Map<Server, number>()
  readonly #acknowledged: number[] = []
  #nextValue = 1

  constructor(seed: number, restoresDisk: boolean, trace: Trace, coverage: Coverage) {
    const random = new SeededRandom(seed)
    this.#random = random
    this.#restoresDisk = restoresDisk
    this.#note = (event, details = '') => {
      coverage.count(event)
      trace.mixText(event + details)
      trace.line(this.#cluster.inline.clock.nowMs(), `${event}: ${details}`)
    }
    this.#cluster = new FaultyCluster(seed, random, trace, this.#note)
    this.#victim = random.pick(this.#cluster.servers)
    // With standbys, faults also cause promotions and joint configurations.
    this.#voterCount = random.chance(0.3) ? 3 : this.#cluster.servers.length
  }

  async run(): Promise<void> {
    const cluster = this.#cluster
    try {
      await this.#setUp()
      await this.#workUnderFaults(1 + this.#random.below(4))
      const lagging = await this.#leaveMinorityBehind()
      const mayLoseWrites = await this.#restore(lagging)
      await this.#workUnderFaults(this.#random.below(4))
      await this.#bringAllBack()
      await this.#checkWrites(mayLoseWrites && this.#restoresDisk)
      await this.#rejoinDiverged()
      if (!this.#restoresDisk) await this.#checkMajorityElects()
      this.#checkEvents(mayLoseWrites && this.#restoresDisk)
    } finally {
      for (const server of cluster.servers) cluster.kill(server)
    }
  }

  async #setUp(): Promise<void> {
    const cluster = this.#cluster
    const voters = this.#voterCount
    await cluster.startAll()
    await cluster.withClient(SETTLE_MS, async (client) => {
      await client.execute('create table t (a)')
      await clusterOf(client).setPolicy({ voters, replaceAfterMs: 2_000 })
    })
    await cluster.inline.until(() => cluster.voters.length === voters, 'voters')
    this.#note(`${voters} voters of ${cluster.servers.length} nodes`)
    this.#takeImage()
  }

  async #workUnderFaults(steps: number): Promise<void> {
    for (let step = 0; step < steps; step++) {
      if (this.#random.chance(0.7)) await this.#cluster.injectFault()
      // The image may catch the disk in the middle of a write.
      this.#cluster.inline.clock.setTimer(this.#random.scale(1, 500), () => this.#takeImage())
      await this.#write()
      if (this.#random.chance(0.5)) await this.#letPeersWitness()
      else await this.#cluster.advance(this.#random.scale(1, 2_000))
    }
  }

  /** Returns servers that miss the last writes, and that form a majority with the victim. */
  async #leaveMinorityBehind(): Promise<Server[]> {
    const cluster = this.#cluster
    const others = this.#shuffled(cluster.servers.filter((server) => server !== this.#victim))
    const lagging = others.slice(0, others.length / 2)
    if (this.#random.chance(0.2)) return lagging
    for (const server of lagging) cluster.crash(server)
    await cluster.advance(2_000, () => cluster.inline.leader() !== undefined)
    if (this.#random.chance(0.3)) this.#takeImage()
    await this.#write()
    return lagging
  }

  /** Returns whether this is the documented case in which writes may be lost. */
  async #restore(lagging: readonly Server[]): Promise<boolean> {
    const cluster = this.#cluster
    const random = this.#random
    const victim = this.#victim
    const { disk, lastIndex } = random.pick(this.#images)
    const unaware = cluster.servers.filter(
      (server) => server === victim || (this.#witnessed.get(server) ?? 0) <= lastIndex,
    )
    for (const server of [victim, ...random.some(cluster.servers, random.pick([0, 0.5, 1, 1]))])
      cluster.crash(server)
    await cluster.advance(random.scale(RESTORE_MS_MIN, 2 * RESTORE_MS_MIN))
    if (this.#restoresDisk) {
      this.#note('disk restored', `${victim.name} to index ${lastIndex}`)
      Object.assign(cluster.inline.machines[victim.machine]!, { disk })
    }
    if (random.chance(0.3)) {
      this.#note('started together')
      await this.#bringAllBack()
      return false
    }
    if (random.chance(0.7)) cluster.heal()
    for (const server of [victim, ...lagging]) await cluster.start(server)
    await cluster.advance(COLD_START_MS, () => cluster.healthOf(victim)?.ready === true)
    await this.#write()
    if (random.chance(0.5)) cluster.checkpoint()
    const isProtected = unaware.length * 2 < this.#voterCount
    if (isProtected) this.#note('protected by a witness')
    return !isProtected
  }

  async #bringAllBack(): Promise<void> {
    const cluster = this.#cluster
    const { servers } = cluster
    cluster.heal()
    for (const server of this.#shuffled(servers.filter(({ isUp }) => !isUp))) {
      await cluster.start(server)
      await cluster.advance(this.#random.scale(1, TOGETHER_MS / servers.length))
    }
    const isSettled = (): boolean => {
      const running = servers.filter(({ isUp }) => isUp)
      const states = running.map((server) => cluster.replicaOf(server)?.state)
      return (
        cluster.voters.length > 0 &&
        running.every((server) => cluster.healthOf(server)?.ready) &&
        new Set(states.map((state) => `${state?.appliedIndex}/${state?.appliedTerm}`)).size === 1
      )
    }
    await cluster.advance(SETTLE_MS, isSettled)
    const reasons = servers.map((server) => server.isUp && cluster.healthOf(server))
    assert(isSettled(), `the cluster needs manual steps: ${JSON.stringify(reasons)}`)
  }

  async #checkWrites(mayLoseWrites: boolean): Promise<void> {
    const cluster = this.#cluster
    const [rows, { healthy, problems }] = await cluster.withClient(
      SETTLE_MS,
      async (client) =>
        [await client.query('select a from t'), await clusterOf(client).status()] as const,
    )
    let lost = this.#acknowledged.filter((value) => !rows.some(({ a }) => a === value))
    assert(mayLoseWrites || lost.length === 0, `acknowledged writes are lost: ${lost.join()}`)
    if (lost.length > 0)
      this.#note(cluster.diverged.size > 0 ? 'loss reported' : 'last write lost unnoticed')
    for (const server of cluster.servers.filter((each) => cluster.diverged.has(each))) {
      const isReported = problems.some((each) => each.includes(`(${server.name}) has diverged`))
      assert(!healthy && isReported, `status hides that ${server.name} has diverged`)
      const kept = await this.#readAlone(server)
      lost = lost.filter((value) => !kept.includes(value))
    }
    // The disk of a node may not say that its last entry was committed.
    assert(lost.length <= 1, `acknowledged writes are on no disk: ${lost.join()}`)
  }

  /** Returns the committed values on the disk of a stopped server. */
  async #readAlone(server: Server): Promise<number[]> {
    const cluster = this.#cluster
    cluster.isolate(server)
    await cluster.start(server)
    await cluster.advance(SETTLE_MS, () => cluster.replicaOf(server) !== undefined)
    const { databases } = await cluster.inline.node(server.machine).openLocalDatabases()
    using connection = databases.connect('main')
    const [json] = connection.cached('select json_group_array(a) from t').get()!
    cluster.crash(server)
    return JSON.parse(json as string) as number[]
  }

  /** Follows the documentation, which has to result in a healthy cluster. */
  async #rejoinDiverged(): Promise<void> {
    const cluster = this.#cluster
    for (const server of cluster.servers) if (!server.isUp) cluster.wipe(server, { keepsKey: true })
    await this.#bringAllBack()
    const { healthy, problems } = await cluster.withClient(SETTLE_MS, (client) =>
      clusterOf(client).status(),
    )
    assert(healthy, `the cluster is not healthy: ${problems.join('; ')}`)
    this.#note('healthy')
  }

  async #checkMajorityElects(): Promise<void> {
    const cluster = this.#cluster
    const voters = cluster.servers.filter((each) =>
      cluster.voters.includes(cluster.nodeIdOf(each)!),
    )
    for (const server of cluster.servers) cluster.crash(server)
    for (const server of this.#shuffled(voters).slice(Math.floor(voters.length / 2)))
      await cluster.start(server)
    await cluster.advance(SETTLE_MS, () => cluster.inline.leader() !== undefined)
    assert(cluster.inline.leader() !== undefined, 'a majority elects no leader')
    this.#note('majority elected a leader')
  }

  #checkEvents(mayDiverge: boolean): void {
    const { inline, servers } = this.#cluster
    for (const { machine, event } of inline.events) {
      assert(event.kind !== 'timelineConflict' || mayDiverge, event.message)
      if (event.kind !== 'rolledBack') continue
      const isRestored = this.#restoresDisk && machine === servers.indexOf(this.#victim)
      assert(isRestored, `machine ${machine} is falsely marked as rolled back`)
      this.#note('rollback detected')
    }
  }

  async #write(): Promise<void> {
    try {
      await this.#cluster.withClient(WRITE_TIMEOUT_MS, async (client) => {
        for (let count = 1 + this.#random.below(4); count > 0; count--) {
          const value = this.#nextValue++
          await client.execute('insert into t values (?)', [value])
          this.#acknowledged.push(value)
          this.#note('write acknowledged', String(value))
        }
      })
    } catch (error) {
      if (!(error instanceof QuorumliteError)) throw error
      this.#note('write failed', error.code)
    }
  }

  #takeImage(): void {
    const replica = this.#cluster.replicaOf(this.#victim)
    const { disk } = this.#cluster.inline.machines[this.#victim.machine]!
    if (replica) this.#images.push({ disk: disk.copy(), lastIndex: replica.raft.lastIndex })
  }

  /** A server that follows one leader throughout a quiet period learns what that leader knew. */
  async #letPeersWitness(): Promise<void> {
    const cluster = this.#cluster
    const leader = cluster.inline.leader()
    if (leader === undefined) return cluster.advance(WITNESS_MS)
    const { raft } = cluster.inline.node(leader).server.replica
    const { term, commit } = raft
    const index = Math.min(commit, raft.matchOf(cluster.nodeIdOf(this.#victim) ?? 0) ?? 0)
    const follows = (server: Server): boolean => {
      const replica = cluster.replicaOf(server)
      return (
        !cluster.isPaused(server) &&
        replica?.raft.term === term &&
        replica.messages.stalenessMs < 200
      )
    }
    const followers = cluster.servers.filter(follows)
    await cluster.advance(WITNESS_MS)
    for (const server of followers.filter(follows))
      this.#witnessed.set(server, Math.max(index, this.#witnessed.get(server) ?? 0))
  }

  #shuffled(servers: readonly Server[]): Server[] {
    const drawn = servers.map((server) => ({ server, key: this.#random.next() }))
    return drawn.toSorted((a, b) => a.key - b.key).map(({ server }) => server)
  }
}
