// One seed of the recovery layer. An operator recovers the wrong node, several nodes, twice, or
// while the cluster works, and a supervisor restarts what has stopped. The invariants are listed in
// ../README.md.

import assert from 'node:assert/strict'
import type { Client } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import type { Engine } from '@quorumlite/sqlite'
import type { InlineClusterOptions } from '../../support/inline-cluster.ts'
import { ListedCluster, type Server } from '../../support/listed-cluster.ts'
import type { Coverage } from '../coverage.ts'
import { checkBlocks, FAN_OUTS } from '../full/checks/block-checker.ts'
import { createSharedMemory } from '../full/cluster/shared-memory.ts'
import { createTracedClock } from '../full/cluster/traced-clock.ts'
import { SeededRandom } from '../random.ts'
import type { Trace } from '../trace.ts'
import { Application, type Note, type Records } from './application.ts'
import { Ledger } from './ledger.ts'
import { Servers } from './servers.ts'

const ROUNDS = 2
const CALL_TIMEOUT_MS = 2_500
/** Surveys back off while their addresses do not answer. */
const CONVERGENCE_MS = 40_000
/**
 * A sole voter surveys its peers on startup, and reveals its timeline only afterward. An empty node
 * may take longer, because it waits for a leader.
 */
const STARTUP_MS = 5_000
/** A leader without a majority has stepped down by then. */
const STEP_DOWN_MS = 2_500
const ELECTION_MS = 6_000

export class RecoveryRun {
  readonly #random: SeededRandom
  readonly #cluster: ListedCluster
  readonly #servers: Servers
  readonly #note: Note
  readonly #records: Records = { ledger: new Ledger(), revoked: new Map(), nextValue: 1 }
  /** By the peer ids of their clients. */
  readonly #applications = new Map<string, Application>()
  readonly #violations: string[] = []
  #clients = 0

  constructor(seed: number, engine: Engine, trace: Trace, coverage: Coverage) {
    const random = new SeededRandom(seed)
    this.#random = random
    const diskMs = random.scale(0.1, 20)
    const options: InlineClusterOptions = {
      seed,
      nodes: random.pick([3, 3, 3, 3, 5]),
      clock: createTracedClock(trace, () => undefined),
      createMemory: createSharedMemory,
      diskDelayMs: () => random.next() * diskMs,
      fanOut: random.pick(FAN_OUTS),
      onDisk: (i, disk) =>
        checkBlocks(disk, coverage, (what) => this.#violations.push(`machine ${i}: ${what}`)),
    }
    this.#cluster = new ListedCluster(options, random.pick(['addresses', 'names'] as const))
    const { clock, network } = this.#cluster.inline
    network.setDelay({ minMs: 0.1, maxMs: random.scale(0.5, 20) })
    this.#note = (event, details = '') => {
      coverage.count(event)
      trace.mixText(event + details)
      trace.line(clock.nowMs(), `${event}: ${details}`)
    }
    this.#servers = new Servers(this.#cluster, engine, this.#records.ledger, this.#note)
  }

  async run(): Promise<void> {
    const cluster = this.#cluster
    try {
      await cluster.startAll()
      const client = await cluster.connect()
      await this.#servers.run(client.execute('create table t (a)'))
      await this.#servers.run(clusterOf(client).access.grant('api', 'read', 'main'))
      await this.#servers.run(client.close())
      await this.#advance(500)
      for (let round = 0; round < ROUNDS; round++) {
        await this.#connectApplications()
        await this.#makeMistakes()
        await this.#meet()
        await this.#repair()
      }
    } finally {
      for (const server of cluster.servers) cluster.kill(server)
    }
    const damage = cluster.inline.events.filter(({ event }) => event.kind === 'damaged')
    const violations = [...this.#violations, ...damage.map(({ event }) => event.message)]
    assert(violations.length === 0, violations.join('\n'))
  }

  async #makeMistakes(): Promise<void> {
    const random = this.#random
    const servers = this.#servers
    const survivor = random.pick(this.#cluster.servers)
    const others = this.#cluster.servers.filter((server) => server !== survivor)
    await this.#work((each) => each.changeToken())
    await this.#advance(random.scale(1, 500))
    if (random.chance(0.4)) servers.kill(survivor, 'any')
    else if (random.chance(0.5)) this.#isolate(survivor)
    await this.#work((each) => each.write())
    if (random.chance(0.7)) await this.#work((each) => each.changeToken())
    // In the other rounds, the cluster still works.
    for (const server of random.some(others, random.pick([0, 0.5, 1, 1]))) {
      if (random.chance(0.25)) servers.wipe(server, false)
      else servers.kill(server, random.pick([undefined, 'any'] as const))
    }
    await this.#recover(survivor)
    for (let steps = 2 + random.below(5); steps > 0; steps--) {
      const server = random.pick(this.#cluster.servers)
      await random.pick<() => unknown>([
        () => this.#work((each) => each.write()),
        () => this.#work((each) => (random.chance(0.5) ? each.write() : each.read())),
        () => this.#restartAll(),
        () => servers.start(server),
        () => servers.kill(survivor, 'any'),
        () => servers.kill(server),
        () => (random.chance(0.5) ? this.#isolate(server) : servers.partition([], [])),
        () => this.#recover(server),
        () => server !== survivor && servers.wipe(server, true),
      ])()
      await this.#advance(random.scale(1, 3_000))
    }
  }

  async #recover(server: Server): Promise<void> {
    const random = this.#random
    for (let runs = random.chance(0.2) ? 2 : 1; runs > 0; runs--) {
      const crashStep = random.chance(0.2) ? random.below(12) : undefined
      await this.#servers.recover(server, random.chance(0.3), crashStep)
    }
    if (random.chance(0.9)) await this.#servers.start(server)
  }

  /** Ends the faults. Nodes of different timelines then have to meet. */
  async #meet(): Promise<void> {
    const { servers, inline } = this.#cluster
    this.#servers.partition([], [])
    await this.#restartAll()
    const timelines = (): Set<string> =>
      new Set(servers.flatMap((server) => this.#servers.progressOf(server)?.timeline || []))
    const isStarting = (server: Server): boolean => server.isUp && !this.#servers.progressOf(server)
    await this.#advance(500)
    await this.#advance(STARTUP_MS, () => !servers.some(isStarting))
    await this.#advance(CONVERGENCE_MS, () => timelines().size <= 1)
    assert(timelines().size <= 1, `timelines run side by side: ${[...timelines()].join()}`)
    await this.#advance(STEP_DOWN_MS)
    await this.#advance(ELECTION_MS, () => inline.leader() !== undefined)
    const isOpen = ({ machine }: Server): boolean =>
      (inline.machines[machine]!.node?.server.replica.status().conflicts?.length ?? 0) > 0
    if (inline.leader() === undefined || !servers.some(isOpen)) return
    const client = await this.#connect()
    const { healthy, problems } = await this.#servers.run(clusterOf(client).status())
    await this.#servers.run(client.close())
    // A machine that joins meanwhile ends its conflict.
    if (!servers.some(isOpen)) return
    assert(
      !healthy && problems.some((each) => each.includes('--rejoin')),
      'status hides a conflict',
    )
    this.#note('conflict in status')
  }

  /** Follows the documentation, which has to result in a healthy cluster. */
  async #repair(): Promise<void> {
    const cluster = this.#cluster
    const servers = this.#servers
    if (cluster.inline.leader() === undefined) await this.#recoverBest()
    for (const server of cluster.servers) if (!server.isUp) servers.wipe(server, true)
    await this.#restartAll()
    await this.#advance(CONVERGENCE_MS, () => cluster.isComplete())
    const states = cluster.servers.map((server) => [
      server.name,
      cluster.nodeIdOf(server),
      cluster.healthOf(server),
    ])
    assert(cluster.isComplete(), `not all nodes vote: ${JSON.stringify(states)}`)
    await this.#work((each) => each.read())
    const client = await this.#connect()
    const rows = await servers.run(client.query('select a from t'))
    const values = new Set(rows.map(({ a }) => a))
    const timeline = Buffer.from(rows.position.timelineId).toString('hex')
    const lost = this.#records.ledger.valuesOf(timeline).filter((value) => !values.has(value))
    assert.deepEqual(lost, [], 'the remaining timeline has lost writes')
    await this.#advance(300)
    const { healthy, problems } = await servers.run(clusterOf(client).status())
    assert(healthy, `the repaired cluster is not healthy: ${problems.join('; ')}`)
    await servers.run(client.close())
    await this.#checkTokens()
    this.#note('repaired')
  }

  async #recoverBest(): Promise<void> {
    const { servers } = this.#cluster
    const found = []
    for (const server of servers) found.push({ server, log: await this.#servers.inspect(server) })
    const [best] = found
      .flatMap(({ server, log }) => (log ? [{ server, ...log }] : []))
      .toSorted((a, b) => b.term - a.term || b.index - a.index)
    await this.#servers.recover(best!.server, false)
    await this.#servers.start(best!.server)
    assert(best!.server.isUp, 'the best log cannot be recovered')
  }

  async #checkTokens(): Promise<void> {
    const { inline, peers } = this.#cluster
    for (const [id, token] of this.#records.revoked) {
      if (this.#servers.keptTokens.has(id)) continue
      const connecting = inline.connecting({ addresses: peers, secret: undefined, token })
      await assert.rejects(
        this.#servers.run(connecting),
        { code: 'AUTHENTICATION_FAILED' },
        'a revoked token is valid again',
      )
      this.#note('revoked token refused')
    }
    this.#records.revoked.clear()
  }

  /** A supervisor starts what does not run. */
  async #restartAll(): Promise<void> {
    const { servers } = this.#cluster
    const first = this.#random.below(servers.length)
    for (const i of servers.keys())
      await this.#servers.start(servers[(first + i) % servers.length]!)
  }

  /** The first application stays with the server. */
  #isolate(server: Server): void {
    const clients = [...this.#applications.keys()]
    this.#servers.partition([server, clients[0]!], clients)
  }

  /** New ones in each round: a client does not leave a timeline for an earlier one. */
  async #connectApplications(): Promise<void> {
    for (const { client } of this.#applications.values()) await this.#servers.run(client.close())
    this.#applications.clear()
    for (let i = 0; i < 2; i++) {
      const peerId = `application-${this.#clients++}`
      const transport = this.#cluster.inline.network.createTransport(peerId, { listen: false })
      const client = await this.#connect({
        transport,
        timeoutMs: CALL_TIMEOUT_MS,
        outcomeGraceMs: 200,
      })
      this.#applications.set(peerId, new Application(client, this.#records, this.#note))
    }
  }

  #connect(options = {}): Promise<Client> {
    const { inline, peers } = this.#cluster
    return this.#servers.run(inline.connecting({ addresses: peers, ...options }))
  }

  async #work(call: (application: Application) => Promise<void>): Promise<void> {
    await this.#servers.run(Promise.all([...this.#applications.values()].map(call)))
  }

  async #advance(durationMs: number, isDone = (): boolean => false): Promise<void> {
    let isOver = false
    this.#cluster.inline.clock.setTimer(durationMs, () => (isOver = true))
    await this.#servers.until(() => isOver || isDone(), 'end of a pause')
  }
}
