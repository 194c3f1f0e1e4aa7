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
import { type DeviceStorage, type MutationFunction, SyncError } from '@quorumlite/sync'
import { createSyncHandler, type SyncHandler } from '@quorumlite/sync/server'
import { QuorumliteError } from '@quorumlite/wire'
import { expect } from 'vitest'
import type { Device } from '../../../../packages/extensions/sync/src/api/device.ts'
import { openDevice } from '../../../../packages/extensions/sync/src/device/open-device.ts'
import { copyFiles } from '../copy-files.ts'
import type { Fetch } from '../links.ts'
import { FaultyNetwork, KillableStorage } from './faults.ts'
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
  /** The number of its mutations that it had queued, and that it had discarded. */
  readonly queued: number
  readonly discarded: number
}

/** The files of a device at one moment, and what its user had done by then. */
interface Backup {
  readonly files: DeviceStorage
  readonly queued: readonly Step[]
  readonly discarded: readonly Step[]
}

interface Surroundings {
  readonly clock: Clock
  readonly network: FaultyNetwork
  readonly count: (what: string) => void
  /** Starts a further device from a backup, unless there are too many. Returns whether it has. */
  readonly restore: (login: string, backup: Backup) => boolean
}

const DEVICES = 4
const RESTORES_MAX = 5
const KINDS = ['open', 'open', 'close', 'book', 'book', 'book', 'cancel', 'pay', 'pay'] as const
const SETTLE_MS = 60_000

/**
 * Lets each fault of the world and of the database happen `rounds` times, checks the result, and
 * resolves with how often everything has happened. The devices go on until each of the `awaited`
 * random events has happened more than `rounds` times.
 */
export async function runRandomSync(
  world: SyncWorld,
  seed: number,
  rounds: number,
  awaited: readonly string[] = [],
): Promise<Record<string, number>> {
  const { clock, clients } = world
  const random = createSeededRandom(seed)
  const counts: Record<string, number> = {}
  const count = (what: string): void => void (counts[what] = (counts[what] ?? 0) + 1)
  const db = clients[0]!.database('ledger')
  await db.execute(SCHEMA)
  await clients[0]!.createDatabase('other')
  await clients[0]!.database('other').execute(SCHEMA)

  const errors: unknown[] = []
  let outage: 'faulty release' | 'stopped service' | undefined
  const faultyRelease = new Error('faulty release')
  const step: MutationFunction<Step> = (...args) =>
    outage === 'faulty release' ? Promise.reject(faultyRelease) : mutations.step(...args)
  const createHandler = (client: Client): SyncHandler =>
    createSyncHandler(client, {
      mutations: { step },
      tables: TABLES,
      authorize: ({ headers }) => ({
        database: headers.get('x-tenant')!,
        user: headers.get('x-user')!,
        canWrite: true,
      }),
      onError: (error) => (error as Error).cause !== faultyRelease && errors.push(error),
    })
  let handlers = clients.map(createHandler)
  let ways = await Promise.all(handlers.map((it) => world.serve(it)))
  const send: Fetch = (url, init) => pick(random, ways)(url, init)
  const network = new FaultyNetwork(send, clock, random.fork('network'), count)
  const users: User[] = []
  const working: Promise<void>[] = []
  const addUser = (login: string, backup?: Backup): boolean => {
    if (users.length >= DEVICES + RESTORES_MAX || network.isCalm) return false
    const surroundings = { clock, network, count, restore: addUser }
    const id = users.length
    users.push(new User(id, login, random.fork(`user ${id}`), surroundings, backup))
    working.push(users[id]!.work())
    return true
  }
  // Two devices have the same login.
  for (let i = 0; i < DEVICES; i++) addUser(`user ${Math.max(1, i)}`)
  const interrupt = async (kind: typeof outage): Promise<void> => {
    outage = kind
    if (kind === 'stopped service') await Promise.all(handlers.map((it) => it.close()))
    await sleep(clock, 1000)
    outage = undefined
    if (kind !== 'stopped service') return
    handlers = clients.map(createHandler)
    ways = await Promise.all(handlers.map((it) => world.serve(it)))
  }

  let migrations = 0
  const faults = Object.entries({
    ...world.faults,
    'faulty release': () => interrupt('faulty release'),
    'stopped service': () => interrupt('stopped service'),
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
    for (const event of awaited) await until(clock, event, () => (counts[event] ?? 0) > rounds)
  }
  try {
    await Promise.all([disturb().finally(() => (network.isCalm = true)), ...working])
    await Promise.all([...working, ...network.strays])
    const running = users.filter(({ isLost }) => !isLost)
    // The queues grow with the rounds, so the time limit is for their progress and not for their end.
    const pending = (): number => running.reduce((sum, it) => sum + it.device.status.pending, 0)
    while (pending() > 0) {
      const before = pending()
      await until(clock, `fewer than ${before} pending mutations`, () => pending() < before)
    }
    for (const table of TABLES) {
      const sql = `select * from ${table} order by 1`
      const rows = JSON.stringify(await db.query(sql))
      for (const { device } of running)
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
    expect(new Set(history.map(idOf)).size, 'no step is applied twice').toBe(history.length)
    for (const user of users) await user.check(history)
    const foreign = await clients[0]!.database('other').query('select step from journal')
    expect([...foreign], 'no step reaches the other tenant').toEqual([])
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

/** The user of one device. */
class User {
  device!: Device
  /** Whether the device is gone for good, and a backup has taken its place. */
  isLost = false
  readonly #id: number
  readonly #login: string
  readonly #random: SeededRandom
  readonly #world: Surroundings
  readonly #storage: KillableStorage
  readonly #queued: Step[]
  readonly #discarded: Step[]
  readonly #sights: Sight[] = []
  /** The errors of its status that no fault explains, such as a change that does not fit the copy. */
  readonly #surprises = new Set<string>()
  #backup: Backup | undefined
  /** The headers of the requests for a while: of another user or tenant, or none without a network. */
  #disruption: { readonly untilMs: number; readonly headers: object | undefined } | undefined

  constructor(
    id: number,
    login: string,
    random: SeededRandom,
    world: Surroundings,
    backup?: Backup,
  ) {
    this.#id = id
    this.#login = login
    this.#random = random
    this.#world = world
    this.#storage = new KillableStorage(backup?.files)
    this.#queued = [...(backup?.queued ?? [])]
    this.#discarded = [...(backup?.discarded ?? [])]
  }

  async work(): Promise<void> {
    const random = this.#random
    const { clock, network, count } = this.#world
    await this.#open()
    while (!network.isCalm && !this.isLost) {
      const dice = randomInteger(random, 0, 59)
      const hasCopy = this.device.status.syncedAt !== undefined
      if (dice <= 1) this.#storage.killAfter(randomInteger(random, 0, 60))
      if (dice === 2 || (dice === 3 && hasCopy)) {
        const headers =
          dice === 2 ? undefined : pick(random, [{ 'x-user': 'eve' }, { 'x-tenant': 'other' }])
        if (headers) count('changed login')
        this.#disruption = { untilMs: clock.nowMs() + randomInteger(random, 100, 1000), headers }
        this.device.reconnect()
      }
      if (dice === 4) await this.#discard()
      if (dice === 5 && hasCopy) await this.#backUpOrRestore()
      else await (dice % 2 === 0 ? this.#mutate() : this.#look())
      await sleep(clock, randomInteger(random, 0, 30))
    }
    await this.#kill()
    await this.#open()
  }

  /** Compares the outcomes and the sights of this device with the order of the server. */
  async check(history: readonly Step[]): Promise<void> {
    const name = `device ${this.#id}`
    const { count } = this.#world
    expect([...this.#surprises], `${name} has had no other errors than outages`).toEqual([])
    const outcomes = await this.device.outcomes(this.#queued.map(idOf))
    const having = (status: string): Step[] =>
      this.#queued.filter(
        (_, i) => outcomes[i] === status || (outcomes[i] as { status?: string }).status === status,
      )
    const [applied, rejected, pending] = [having('applied'), having('rejected'), having('pending')]
    const among = (steps: readonly Step[], wanted: readonly Step[]): Step[] => {
      const ids = new Set(wanted.map(idOf))
      return steps.filter((it) => ids.has(idOf(it)))
    }
    expect(
      among(history, [...applied, ...rejected]),
      `the server has applied those of ${name} once, in order`,
    ).toEqual(applied)
    expect(applied.length + rejected.length + pending.length).toBe(this.#queued.length)
    const rejections = await this.device.rejections()
    const reported = rejected.filter((it) => !this.#discarded.includes(it))
    expect(
      among(
        rejections.map(({ args }) => args as Step),
        reported,
      ),
    ).toEqual(reported)
    for (const { error } of rejections)
      expect(error.message).toMatch(/constraint|no such row|discarded/)
    for (const step of this.#queued) count(applied.includes(step) ? 'applied' : 'rejected')

    let serverSteps = 0
    for (const { queued, discarded, ...seen } of this.#sights) {
      const length = seen.journal.filter(([, side]) => side === 'server').length
      expect(length, `${name} never goes back`).toBeGreaterThanOrEqual(serverSteps)
      serverSteps = length
      const base = history.slice(0, length)
      const steps = this.#queued.slice(0, queued)
      const [inBase, inHistory] = [new Set(base.map(idOf)), new Set(history.map(idOf))]
      const hidden = this.#discarded.slice(0, discarded)
      const expectedAfter = (handled: number): object => {
        const model = replay(base)
        const shown = steps.slice(handled).filter((it) => !hidden.includes(it) && model.apply(it))
        const journal = [...base.map((it) => [it, 'server']), ...shown.map((it) => [it, 'device'])]
        return { ...model.state, journal }
      }
      // The state has the outcomes up to the last applied step in it, and may have further rejections.
      let handled = steps.findLastIndex((it) => inBase.has(idOf(it))) + 1
      // Comparing texts first is many times faster.
      while (JSON.stringify(seen) !== JSON.stringify(expectedAfter(handled))) {
        if (handled === queued || inHistory.has(idOf(steps[handled]!)))
          expect(seen, `${name} shows a state of the server and its pending mutations`).toEqual(
            expectedAfter(handled),
          )
        handled++
      }
      count(seen.journal.length > length ? 'sight with pending' : 'sight')
    }
  }

  async #mutate(): Promise<void> {
    const random = this.#random
    const step: Step = {
      device: this.#id,
      user: this.#login,
      number: this.#queued.length + 1,
      kind: pick(random, KINDS),
      wallet: randomInteger(random, 1, 4),
      target: randomInteger(random, 1, 6),
      amount: randomInteger(random, 1, 60),
    }
    try {
      await this.#survive(() => this.device.mutate(idOf(step), 'step', step))
      this.#queued.push(step)
    } catch (error) {
      if (!(error instanceof SyncError && /^(CONSTRAINT|REJECTED|NOT_SYNCED)/.test(error.code)))
        throw error
    }
  }

  async #discard(): Promise<void> {
    const step = this.#queued.at(-1)
    if (!step) return
    await this.#survive(() => this.device.discard(idOf(step)))
    this.#discarded.push(step)
  }

  async #look(): Promise<void> {
    if (this.device.status.syncedAt === undefined) return
    const [row] = await this.#survive(() => this.device.query(`select ${OBSERVE} as it`, []))
    const seen = JSON.parse(row!['it'] as string) as Observation
    this.#sights.push({ ...seen, queued: this.#queued.length, discarded: this.#discarded.length })
  }

  /** A backup is restored beside its device, or in its place. */
  async #backUpOrRestore(): Promise<void> {
    const backup = this.#backup
    this.#backup = undefined
    if (backup && this.#world.restore(this.#login, backup)) {
      this.isLost = randomInteger(this.#random, 0, 1) === 0
      return this.#world.count('restored backup')
    }
    await this.#kill()
    const files = await copyFiles(this.#storage.files, 'ledger')
    this.#backup = { files, queued: [...this.#queued], discarded: [...this.#discarded] }
    await this.#open()
  }

  async #kill(): Promise<void> {
    this.#storage.killAfter(0)
    await Promise.race([
      this.device.rejections().then(() => this.#storage.dead),
      this.#storage.dead,
    ])
    void this.device.close()
  }

  /** Repeats a call after each death of the device, in a new process. */
  async #survive<T>(call: () => Promise<T>): Promise<T> {
    for (;;) {
      const result = await Promise.race([call().then((value) => ({ value })), this.#storage.dead])
      if (result) return result.value
      this.#world.count('killed device')
      void this.device.close()
      await this.#open()
    }
  }

  async #open(): Promise<void> {
    const { clock, network } = this.#world
    const disruption = () =>
      clock.nowMs() < (this.#disruption?.untilMs ?? 0) ? this.#disruption : undefined
    let pulls = 0
    const device = await openDevice(
      {
        url: 'http://service/sync',
        name: 'ledger',
        mutations,
        generatedKeys: ['journal'],
        storage: this.#storage,
        headers: () => ({ 'x-user': this.#login, 'x-tenant': 'ledger', ...disruption()?.headers }),
        fetch: (url, init) =>
          this.isLost || (disruption() && !disruption()!.headers)
            ? Promise.reject(new TypeError('offline'))
            : network.fetch(url, init),
        retryMaxMs: 100,
      },
      clock,
      // Some pulls may not stay open, as in a browser that is short of connections.
      () => Promise.resolve(++pulls % 8 === 0 ? undefined : () => undefined),
    )
    device.subscribe(() => {
      const { error } = device.status
      if (error && !/^(UNAVAILABLE|WRONG_|MUTATION_FAILED)/.test(error.code))
        this.#surprises.add(error.message)
    })
    this.device = device
  }
}

function idOf({ device, number }: Step): string {
  return `${device}-${number}`
}

function replay(steps: readonly Step[]): LedgerModel {
  const model = new LedgerModel()
  const failing = steps.filter((it) => !model.apply(it))
  if (failing.length > 0) expect(failing, 'the server applies no step that must fail').toEqual([])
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
