// Random operations on a fleet whose clusters come back restored, empty or on older disks, beside
// restore drills, full disks and clusters that lack the archive. Once the clusters have met, one copy
// of a name accepts writes. It has each acknowledged write, unless the status has reported the loss.

import type { Client } from '@quorumlite/client'
import { nodeRequestsOf } from '@quorumlite/client/internal'
import type { Fleet } from '@quorumlite/fleet'
import { expect, test } from 'vitest'
import { SeededRandom } from '../../sim/random.ts'
import type { InlineCluster } from '../../support/inline-cluster.ts'
import { scaled } from '../../support/scale.mjs'
import { seeds } from '../../support/seed.ts'
import {
  prepareOlderDisks,
  prepareRestore,
  replaceByEmptyNode,
  type Rewind,
  takeOffline,
} from './lose-cluster.ts'
import { startFleet, type TestFleet } from './start-fleet.ts'

const SEEDS = scaled(1, { nightly: 300 })
const CLUSTERS = ['c1', 'c2', 'c3']
const NAMES = ['a', 'b', 'c', 'd']
/** All agents have asked each other within this time. */
const MEET_MS = 8_000
/** The writes that a cluster has acknowledged in this time before it stopped may have no mark yet. */
const UNMARKED_MS = 3_500
const CALL = { timeoutMs: 2_000 }

test.each(seeds(SEEDS))('no failure loses a write silently, with seed %i', async (seed) => {
  await runSeed(seed)
})

// These seeds find the mutants.
test('no failure loses a write silently, in the first seeds', { tags: ['nightly'] }, async () => {
  for (let seed = 1; seed <= 12; seed++) await runSeed(seed)
})

// A database moves to c2, returns, and is dropped. Then c2 is replaced, and the home is restored.
test('a restored home fences no cluster for an old move', { tags: ['nightly'] }, () =>
  runSeed(712310093),
)

// A database moves between c3 and c1 three times. Then c3 is restored, and c1 is replaced by an
// empty cluster, which must not be fenced again because of the first move.
test('a replaced cluster is not fenced for an old move', () => runSeed(270105325))

async function runSeed(seed: number): Promise<void> {
  const random = new SeededRandom(seed)
  const large = random.chance(0.15) ? random.pick(CLUSTERS) : ''
  const started = await startFleet({
    seed,
    clusters: 3,
    optionsOf: (it) => ({ nodes: it === large ? 3 : 1 }),
  })
  const run = new Run(started, random)
  await run.run().catch((cause: Error) => {
    const lines = [
      `seed ${seed}: ${cause.message}`,
      ...run.log,
      ...started.world.problems.slice(-8),
    ]
    throw new Error(lines.join('\n'), { cause })
  })
}

interface Tenant {
  /** When each value was acknowledged. A value whose loss was reported is deleted. */
  readonly values: Map<number, number>
  /** Whether a principal must have a grant for it. */
  hasGrant: boolean
}

class Run {
  readonly log: string[] = []
  readonly #test: TestFleet
  readonly #random: SeededRandom
  /** The databases that were created and not dropped. */
  readonly #tenants = new Map<string, Tenant>()
  #fleet: Fleet
  #nextValue = 1

  constructor(started: TestFleet, random: SeededRandom) {
    this.#test = started
    this.#fleet = started.fleet
    this.#random = random
  }

  async run(): Promise<void> {
    await this.#test.run(this.#fleet.setPolicy({ balance: 'off' }))
    await this.#work(4)
    for (let round = 0; round < 3; round++) {
      const cluster = this.#random.pick(CLUSTERS)
      const scenario = this.#random.pick([
        'older',
        'older',
        'older',
        'empty',
        'restored',
        'drill',
        'drill',
        'full',
        'options',
      ] as const)
      this.#note(`--- ${scenario} ${cluster}`)
      if (scenario === 'drill') await this.#drill(cluster)
      else if (scenario === 'full') await this.#fillDisk(cluster)
      else if (scenario === 'options') await this.#withoutArchive(cluster)
      else await this.#setBack(cluster, scenario)
      await this.#check()
    }
  }

  /** Creates, writes, moves and drops databases. Each call has to succeed. */
  async #work(steps: number): Promise<void> {
    const { run } = this.#test
    for (let i = 0; i < steps; i++) {
      const [name, cluster] = [this.#random.pick(NAMES), this.#random.pick(CLUSTERS)]
      const action = !this.#tenants.has(name)
        ? 'create'
        : this.#random.pick(['move', 'move', 'move', 'drop', 'write'])
      this.#note(`${action} ${name} ${cluster}`)
      if (action === 'move') await run(this.#fleet.move(name, cluster))
      if (action === 'drop') {
        await run(this.#fleet.dropDatabase(name))
        this.#tenants.delete(name)
        continue
      }
      if (action === 'create') {
        await run(this.#fleet.createDatabase(name, { cluster }))
        await run(this.#fleet.database(name).execute('create table t (v)'))
        await run(this.#fleet.access.grant('shop', 'write', name))
        this.#tenants.set(name, { values: new Map(), hasGrant: true })
      }
      expect(await this.#write(this.#fleet, name)).toBe(true)
    }
  }

  async #move(name: string, cluster: string): Promise<void> {
    this.#note(`move ${name} ${cluster}`)
    await this.#test.run(this.#fleet.move(name, cluster))
    expect(await this.#write(this.#fleet, name)).toBe(true)
  }

  async #write(client: Client, name: string): Promise<boolean> {
    const value = this.#nextValue++
    const writing = client.database(name).execute('insert into t values (?)', [value], CALL)
    if ((await this.#test.codeOf(writing)) !== 'ok') return false
    this.#note(`wrote ${value} to ${name}`)
    this.#tenants.get(name)?.values.set(value, this.#test.world.clock.nowMs())
    return true
  }

  /** Sends a write of each name straight to each cluster, and checks that at most one accepts it. */
  async #expectOneWriter(): Promise<void> {
    const { world, run } = this.#test
    const writers = new Map<string, string[]>()
    for (const [owner, cluster] of [...world.clusters, ...world.duplicates]) {
      if (cluster.running().length === 0) continue
      const client = await cluster.connect()
      const listed = await run(client.databases({ timeoutMs: 500 }).catch(() => []))
      for (const { name } of listed) {
        if (name === 'main' || (await this.#write(client, name)))
          writers.set(name, [...(writers.get(name) ?? []), owner])
      }
      await run(client.close())
    }
    expect([...writers].filter(([, owners]) => owners.length > 1)).toEqual([])
  }

  /** Starts a cluster with less than it had. Later its own disks return, or the operator accepts it. */
  async #setBack(name: string, how: 'older' | 'empty' | 'restored'): Promise<void> {
    const { world, run } = this.#test
    const random = this.#random
    const cluster = world.cluster(name)
    const prepare = { older: prepareOlderDisks, restored: prepareRestore, empty: prepareEmpty }[how]
    const [leaving, arriving] = random.some([...this.#tenants.keys()], 0.8)
    if (leaving) await this.#move(leaving, name)
    const rewind = await prepare(cluster)
    const copiedAtMs = how === 'empty' ? -1 : world.clock.nowMs()
    if (leaving) await this.#move(leaving, random.pick(CLUSTERS))
    if (arriving) await this.#move(arriving, name)
    await this.#work(random.pick([0, 0, 2, 4]))
    // After a minute, the sources of moves have dropped their copies.
    if (random.chance(0.3)) await this.#skipMinute()
    await world.clock.advance(random.pick([0, 0, UNMARKED_MS]))
    const owned = (await run(this.#fleet.databases()))
      .filter((it) => it.cluster === name)
      .map((it) => it.name)
    const stoppedAtMs = world.clock.nowMs()
    const bringBack = takeOffline(cluster)
    await rewind()
    const early = await (random.chance(0.7) ? cluster : world).connect()
    for (const tenant of random.some([...this.#tenants.keys()], 0.7))
      await this.#write(early, tenant)
    await run(early.close())
    await world.clock.advance(MEET_MS)
    const wrongUntilMs = world.clock.nowMs()
    await this.#expectOneWriter()
    const { problems } = await run(this.#fleet.overview())
    const isReported = problems.some((it) => it.startsWith(`cluster ${name} is fenced`))
    this.#note(`reported: ${problems.join(' | ')}`)
    if (how !== 'older') expect(isReported).toBe(true)
    if (isReported && random.chance(0.5)) {
      this.#note('its own disks return')
      await bringBack()
      // These writes are on the disks that the problem has named.
      if (how === 'older') this.#exempt(NAMES, stoppedAtMs + 1, wrongUntilMs)
      await world.clock.advance(MEET_MS)
      return
    }
    this.#exempt(
      owned,
      isReported ? copiedAtMs : Math.max(copiedAtMs, stoppedAtMs - UNMARKED_MS),
      stoppedAtMs,
    )
    // The permissions are in the home.
    if (name === 'c1' && isReported)
      for (const tenant of this.#tenants.values()) tenant.hasGrant = false
    if (isReported) {
      this.#note('replace')
      const { clusters } = await run(this.#fleet.replace(name))
      expect(clusters.map(({ state }) => state)).toEqual(CLUSTERS.map(() => 'serving'))
    }
    await world.clock.advance(MEET_MS)
    // A client reports a new timeline once, and a failed call makes it forget a route.
    this.#fleet = await world.connect()
    await this.#mend(name, owned)
  }

  /** Does what the problems ask for, and checks that they explain everything that is absent. */
  async #mend(cluster: string, owned: readonly string[]): Promise<void> {
    const { run, codeOf } = this.#test
    const fleet = this.#fleet
    const problems = (await run(fleet.overview())).problems.join('\n')
    const names = (await run(fleet.databases())).map(({ name }) => name)
    this.#note(`after it: ${names.join()}; ${problems}`)
    for (const kept of names.filter((it) => it.includes('.conflict-'))) {
      expect(problems).toContain(`'${kept}'`)
      const values = this.#tenants.get(kept.split('.')[0]!)?.values
      for (const value of await this.#valuesOf(kept)) values?.delete(value)
      await run(fleet.dropDatabase(kept))
    }
    for (const name of [...NAMES, 'main']) {
      const isMissing = problems
        .split('\n')
        .some((it) => it.includes('missing from every cluster') && it.includes(`'${name}'`))
      if (isMissing) expect(await codeOf(fleet.createDatabase(name))).toBe('DATABASE_EXISTS')
      // Only the loss of the directory itself can make the fleet forget a name.
      const isForgotten = cluster === 'c1' && owned.includes(name) && !names.includes(name)
      // A database that was dropped in the lost part of the log is back, perhaps with an old content.
      const isBack = names.includes(name) && name !== 'main' && !this.#tenants.has(name)
      if (isMissing && this.#tenants.has(name)) expect(owned).toContain(name)
      if (isMissing || isBack) await run(fleet.dropDatabase(name))
      if (isMissing || isForgotten) this.#tenants.delete(name)
      // An earlier database of the name has come back in place of a lost one, which had its own grant.
      if (owned.includes(name) && this.#tenants.get(name)?.values.size === 0)
        this.#tenants.get(name)!.hasGrant = false
    }
  }

  /** Starts a backup of a cluster beside the fleet. The fleet must not notice. */
  async #drill(name: string): Promise<void> {
    const { world, codeOf } = this.#test
    const restore = await prepareRestore(world.cluster(name))
    await this.#work(2)
    const drill = world.addDuplicate(name)
    await restore({ into: drill })
    for (let i = 0; i < 3; i++) {
      await world.clock.advance(MEET_MS / 2)
      await this.#work(1)
    }
    await this.#expectOneWriter()
    const addresses = drill.node(0).info.addresses
    expect(await codeOf(this.#fleet.replace(name, { addresses }))).toBe('INVALID_ARGUMENT')
    await this.#check()
    drill.crash(0)
  }

  /** Leaves a cluster less than its reserve. Its databases can still leave. */
  async #fillDisk(name: string): Promise<void> {
    const { world, run } = this.#test
    const { machines } = world.cluster(name)
    const before = machines.map(({ disk }) => disk.freeBytes)
    for (const { disk } of machines) disk.freeBytes = 1 << 20
    await world.clock.advance(MEET_MS)
    const others = CLUSTERS.filter((it) => it !== name)
    for (const database of await run(this.#fleet.databases())) {
      if (!this.#tenants.has(database.name)) continue
      if (database.cluster === name)
        expect(await this.#write(this.#fleet, database.name)).toBe(false)
      await run(this.#fleet.move(database.name, this.#random.pick(others)))
    }
    await run(this.#fleet.createDatabase('new'))
    await run(this.#fleet.dropDatabase('new'))
    await this.#skipMinute()
    expect((await run(this.#fleet.overview())).moves).toEqual([])
    for (const [i, { disk }] of machines.entries()) disk.freeBytes = before[i]!
    await world.clock.advance(MEET_MS)
  }

  /** Lets the nodes of all other clusters report an archive, and then restarts them without one. */
  async #withoutArchive(name: string): Promise<void> {
    const { world, run, codeOf } = this.#test
    const others = CLUSTERS.filter((it) => it !== name).map((it) => world.cluster(it))
    for (const cluster of others) {
      const client = await cluster.connect()
      const value = { status: undefined, check: { name: 'node', error: '' } }
      for (const i of cluster.running()) {
        const { nodeId } = cluster.node(i).info
        await run(
          nodeRequestsOf(client).requestNode(nodeId, { kind: 'reportArchive', value }, 'done'),
        )
      }
      await run(client.close())
    }
    await world.clock.advance(MEET_MS / 4)
    const { problems } = await run(this.#fleet.overview())
    expect(problems).toEqual([
      expect.stringMatching(`${name} is not accepting new databases.*no archive configured`),
    ])
    expect(await codeOf(this.#fleet.createDatabase('new', { cluster: name, ...CALL }))).toBe(
      'TIMEOUT',
    )
    for (const database of await run(this.#fleet.databases()))
      if (database.cluster !== name)
        expect(await codeOf(this.#fleet.move(database.name, name))).toBe('UNAVAILABLE')
    for (const cluster of others) await takeOffline(cluster)()
    await world.clock.advance(MEET_MS)
  }

  /** Checks that the fleet has no problem, and that nothing is lost or doubled. */
  async #check(): Promise<void> {
    const { world, run } = this.#test
    await world.clock.advance(MEET_MS / 2)
    expect((await run(this.#fleet.overview())).problems).toEqual([])
    await this.#expectOneWriter()
    const names = (await run(this.#fleet.databases())).map(({ name }) => name)
    expect(names.filter((it) => it !== 'main').toSorted()).toEqual(
      [...this.#tenants.keys()].toSorted(),
    )
    const [shop] = await run(this.#fleet.access.principals())
    for (const [name, { values, hasGrant }] of this.#tenants) {
      const found = await this.#valuesOf(name)
      expect(new Set(found).size).toBe(found.length)
      expect(
        [...values.keys()].filter((it) => !found.includes(it)),
        `lost in ${name}`,
      ).toEqual([])
      if (hasGrant) expect(shop?.grants.map(({ database }) => database)).toContain(name)
    }
  }

  async #valuesOf(name: string): Promise<number[]> {
    const rows = await this.#test.run(
      this.#fleet.database(name).query<{ v: number }>('select v from t'),
    )
    return rows.map(({ v }) => v)
  }

  /** Allows the loss of the writes that these databases have acknowledged in this time. */
  #exempt(names: readonly string[], fromMs: number, toMs: number): void {
    for (const { values } of names.flatMap((name) => this.#tenants.get(name) ?? []))
      for (const [value, atMs] of values) if (atMs >= fromMs && atMs <= toMs) values.delete(value)
  }

  async #skipMinute(): Promise<void> {
    const { world } = this.#test
    await world.clock.advance(2_500)
    world.skipAgentTime(61_000)
    await world.clock.advance(2_500)
  }

  #note(line: string): void {
    this.log.push(`${Math.round(this.#test.world.clock.nowMs())}: ${line}`)
  }
}

function prepareEmpty(cluster: InlineCluster): Promise<Rewind> {
  return Promise.resolve(() => replaceByEmptyNode(cluster))
}
