// Several devices make random mutations while everything between them and the database fails. In the
// end, all that they have seen is compared with a model.

import type { Client } from '@quorumlite/client'
import { disableChanges, trimChanges } from '@quorumlite/feed'
import {
  type Clock,
  createSeededRandom,
  randomInteger,
  type SeededRandom,
  sleep,
} from '@quorumlite/runtime'
import { SyncError } from '@quorumlite/sync'
import { createSyncHandler, type SyncHandler } from '@quorumlite/sync/server'
import { QuorumliteError } from '@quorumlite/wire'
import { expect } from 'vitest'
import type { Device } from '../../../../packages/extensions/sync/src/api/device.ts'
import { openDevice } from '../../../../packages/extensions/sync/src/device/open-device.ts'
import { FaultyNetwork, type Fetch, KillableStorage } from './faults.ts'
import {
  LedgerModel,
  MIGRATIONS,
  mutations,
  type Observation,
  OBSERVE,
  SCHEMA,
  type Step,
  TABLES,
} from './ledger.ts'

/** A cluster or a fleet, in real or in virtual time. */
export interface SyncWorld {
  readonly clock: Clock
  /** Each serves one handler. They have a database `ledger`. */
  readonly clients: readonly Client[]
  /** Faults of the cluster, by name. Each resolves when it is over. */
  readonly faults: Readonly<Record<string, () => Promise<unknown>>>
  /** Returns the way to a handler. */
  serve(handler: SyncHandler): Promise<Fetch>
}

/** What a device has shown at one moment. */
interface Sight extends Observation {
  /** The number of its mutations that it had queued, and that its copy had the outcome of. */
  readonly queued: number
  readonly handled: number
}

const DEVICES = 4
const KINDS = ['open', 'open', 'close', 'book', 'book', 'book', 'cancel', 'pay', 'pay'] as const
const SETTLE_MS = 60_000

/**
 * Lets each fault of the world and of the database happen `rounds` times, checks the result, and
 * resolves with how often everything has happened.
 */
export async function runRandomSync(
  world: SyncWorld,
  seed: number,
  rounds: number,
): Promise<Record<string, number>> {
  const { clock, clients } = world
  const random = createSeededRandom(seed)
  const counts: Record<string, number> = {}
  const count = (what: string): void => void (counts[what] = (counts[what] ?? 0) + 1)
  const db = clients[0]!.database('ledger')
  await db.execute(SCHEMA)

  const errors: unknown[] = []
  const handlers = clients.map((client) =>
    createSyncHandler(client, {
      mutations,
      tables: TABLES,
      authorize: (request) => ({
        database: db.name,
        user: request.headers.get('x-user')!,
        canWrite: true,
      }),
      onError: (error) => errors.push(error),
    }),
  )
  const ways = await Promise.all(handlers.map((it) => world.serve(it)))
  const send: Fetch = (url, init) => pick(random, ways)(url, init)
  const network = new FaultyNetwork(send, clock, random.fork('network'), count)
  const users = Array.from(
    { length: DEVICES },
    (_, i) => new User(i, clock, random.fork(`user ${i}`), network, count),
  )

  let migrations = 0
  const faults = Object.entries({
    ...world.faults,
    'trimmed feed': () => trimChanges(db),
    'disabled feed': () => disableChanges(db),
    'hidden write': () => db.execute('insert into hidden values (1)'),
  }).concat(MIGRATIONS.map((it) => ['migration', () => db.execute(it(++migrations))]))
  const disturb = async (): Promise<void> => {
    for (let round = 0; round < rounds; round++) {
      for (const left = [...faults]; left.length > 0;) {
        await sleep(clock, randomInteger(random, 100, 400))
        const [name, fault] = left.splice(randomInteger(random, 0, left.length - 1), 1)[0]!
        await fault().then(() => count(name), ignoreDisabledFeed)
      }
    }
  }
  try {
    await Promise.all([
      disturb().finally(() => (network.isCalm = true)),
      ...users.map((it) => it.work()),
    ])
    await Promise.all(network.strays)
    await until(clock, 'empty queues', () =>
      users.every(({ device }) => device.status.pending === 0),
    )
    for (const table of TABLES) {
      const sql = `select * from ${table} order by 1`
      const rows = JSON.stringify(await db.query(sql))
      for (const { device } of users)
        await until(
          clock,
          `equal ${table}`,
          async () => JSON.stringify(await device.query(sql, [])) === rows,
        )
    }
    const [row] = await db.query<{ it: string }>(`select ${OBSERVE} as it`)
    const { journal, ...state } = JSON.parse(row!.it) as Observation
    const history = journal.map(([step]) => step)
    expect(replay(history).state, 'the server has the result of its journal').toEqual(state)
    for (const user of users) await user.check(history)
    expect(errors.filter((it) => (it as QuorumliteError).code !== 'CHANGES_NOT_ENABLED')).toEqual(
      [],
    )
    return counts
  } finally {
    network.isCalm = true
    for (const { device } of users) void device.close()
    await Promise.all(handlers.map((it) => it.close()))
  }
}

/** The user of one device. Two devices have the same login. */
class User {
  device!: Device
  readonly #id: number
  readonly #clock: Clock
  readonly #random: SeededRandom
  readonly #network: FaultyNetwork
  readonly #count: (what: string) => void
  readonly #storage = new KillableStorage()
  readonly #queued: Step[] = []
  readonly #sights: Sight[] = []
  /** The errors of its status that no fault explains, such as a change that does not fit the copy. */
  readonly #surprises = new Set<string>()
  #offlineUntilMs = 0

  constructor(
    id: number,
    clock: Clock,
    random: SeededRandom,
    network: FaultyNetwork,
    count: (what: string) => void,
  ) {
    this.#id = id
    this.#clock = clock
    this.#random = random
    this.#network = network
    this.#count = count
  }

  async work(): Promise<void> {
    const random = this.#random
    await this.#open()
    while (!this.#network.isCalm) {
      const dice = randomInteger(random, 0, 59)
      if (dice <= 1) this.#storage.killAfter(randomInteger(random, 0, 60))
      if (dice === 2) {
        this.#offlineUntilMs = this.#clock.nowMs() + randomInteger(random, 100, 1000)
        this.device.reconnect()
      }
      await (dice % 2 === 0 ? this.#mutate() : this.#look())
      await sleep(this.#clock, randomInteger(random, 0, 30))
    }
    this.#storage.killAfter(0)
    await this.#survive(() => this.device.rejections())
  }

  /** Compares the outcomes and the sights of this device with the order of the server. */
  async check(history: readonly Step[]): Promise<void> {
    const name = `device ${this.#id}`
    expect([...this.#surprises], `${name} has had no other errors than outages`).toEqual([])
    const outcomes = await this.device.outcomes(this.#queued.map(({ number }) => String(number)))
    const having = (status: string): Step[] =>
      this.#queued.filter((_, i) => (outcomes[i] as { status?: string }).status === status)
    const [applied, rejected] = [having('applied'), having('rejected')]
    const own = (steps: readonly Step[]): Step[] =>
      steps.filter(({ device }) => device === this.#id)
    expect(own(history), `the server has applied those of ${name} once, in order`).toEqual(applied)
    expect(applied.length + rejected.length).toBe(this.#queued.length)
    expect((await this.device.rejections()).map(({ args }) => args)).toEqual(rejected)
    for (const step of this.#queued) this.#count(applied.includes(step) ? 'applied' : 'rejected')

    let serverSteps = 0
    for (const { queued, handled, ...seen } of this.#sights) {
      const length = seen.journal.filter(([, side]) => side === 'server').length
      expect(length, `${name} never goes back`).toBeGreaterThanOrEqual(serverSteps)
      serverSteps = length
      const base = history.slice(0, length)
      expect(own(base), `${name} learns outcomes with their effects`).toEqual(
        applied.filter(({ number }) => number <= handled),
      )
      const model = replay(base)
      const pending = this.#queued.slice(handled, queued).filter((step) => model.apply(step))
      const journal = [...base.map((it) => [it, 'server']), ...pending.map((it) => [it, 'device'])]
      // Comparing texts first is many times faster.
      const expected = { ...model.state, journal }
      if (JSON.stringify(seen) !== JSON.stringify(expected))
        expect(seen, `${name} shows a state of the server and its pending mutations`).toEqual(
          expected,
        )
      this.#count(pending.length > 0 ? 'sight with pending' : 'sight')
    }
  }

  async #mutate(): Promise<void> {
    const random = this.#random
    const step: Step = {
      device: this.#id,
      number: this.#queued.length + 1,
      kind: pick(random, KINDS),
      wallet: randomInteger(random, 1, 4),
      target: randomInteger(random, 1, 6),
      amount: randomInteger(random, 1, 60),
    }
    try {
      await this.#survive(() => this.device.mutate(String(step.number), 'step', step))
      this.#queued.push(step)
    } catch (error) {
      if (!(error instanceof SyncError && /^(CONSTRAINT|REJECTED|NOT_SYNCED)/.test(error.code)))
        throw error
    }
  }

  async #look(): Promise<void> {
    if (this.device.status.syncedAt === undefined) return
    const sql = `select ${OBSERVE} as it, json ->> 'last' as handled from sync_state`
    const [row] = await this.#survive(() => this.device.query(sql, []))
    const seen = JSON.parse(row!['it'] as string) as Observation
    this.#sights.push({ ...seen, queued: this.#queued.length, handled: row!['handled'] as number })
  }

  /** Repeats a call after each death of the device, in a new process. */
  async #survive<T>(call: () => Promise<T>): Promise<T> {
    for (;;) {
      const result = await Promise.race([call().then((value) => ({ value })), this.#storage.dead])
      if (result) return result.value
      this.#count('killed device')
      void this.device.close()
      await this.#open()
    }
  }

  async #open(): Promise<void> {
    let pulls = 0
    const device = await openDevice(
      {
        url: 'http://service/sync',
        name: 'ledger',
        mutations,
        storage: this.#storage,
        headers: () => ({ 'x-user': `user ${Math.max(1, this.#id)}` }),
        fetch: (url, init) =>
          this.#clock.nowMs() < this.#offlineUntilMs
            ? Promise.reject(new TypeError('offline'))
            : this.#network.fetch(url, init),
        retryMaxMs: 100,
      },
      this.#clock,
      // Some pulls may not stay open, as in a browser that is short of connections.
      () => Promise.resolve(++pulls % 4 === 0 ? undefined : () => undefined),
    )
    device.subscribe(() => {
      const { error } = device.status
      if (error && error.code !== 'UNAVAILABLE') this.#surprises.add(error.message)
    })
    this.device = device
  }
}

function replay(steps: readonly Step[]): LedgerModel {
  const model = new LedgerModel()
  expect(
    steps.filter((it) => !model.apply(it)),
    'the server applies no step that must fail',
  ).toEqual([])
  return model
}

async function until(
  clock: Clock,
  what: string,
  condition: () => boolean | Promise<boolean>,
): Promise<void> {
  for (const startMs = clock.nowMs(); !(await condition()); await sleep(clock, 20))
    if (clock.nowMs() - startMs > SETTLE_MS) throw new Error(`the devices never have ${what}`)
}

/** The feed may be trimmed before a handler has turned it on again. */
function ignoreDisabledFeed(error: unknown): void {
  if (!(error instanceof QuorumliteError && error.code === 'CHANGES_NOT_ENABLED')) throw error
}

function pick<T>(random: SeededRandom, items: readonly T[]): T {
  return items[randomInteger(random, 0, items.length - 1)]!
}
