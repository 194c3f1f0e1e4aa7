// The users of the service. Each kind runs at a fixed rate, so that the load is the same in every hour.

import { setTimeout as pause } from 'node:timers/promises'
import { clusterOf } from '@quorumlite/cluster'
import { until } from '@quorumlite/harness/wait'
import type { SyncedDatabase } from '@quorumlite/sync'
import { memory, openSynced } from '@quorumlite/sync/node'
import { type Client, connect, type QuorumliteError } from 'quorumlite'
import { openArchive } from 'quorumlite/archive'
import { changes, enableChanges } from 'quorumlite/changes'
import type { ListStep } from '../checkers/list-append.ts'
import { SeededRandom } from '../sim/random.ts'
import {
  COUNTER,
  DOCUMENTS,
  KEEP_MS,
  type ListRequest,
  MAIN_SCHEMA,
  mutations,
  runSteps,
  statementOf,
  TENANT_SCHEMA,
} from './application.ts'
import { Arrivals } from './arrivals.ts'
import type { Deployment } from './deployment.ts'
import type { Journal } from './journal.ts'
import { ListHistory } from './list-history.ts'

type Device = SyncedDatabase<typeof mutations>

/** Whatever has been acknowledged must have its effect within this time, also during faults. */
const TIMEOUT_MS = 120_000
/** One statement, so that it reads one state. */
const DIGEST = `select (select group_concat(epoch || ':' || list || ':' || value) from item) as items,
  (select group_concat(id) from arrival) as arrivals, (${COUNTER}) as counter,
  (select group_concat(hex(substr(body, 1, 4)), '') from document) as documents`

export class Workload {
  readonly #deployment: Deployment
  readonly #client: Client
  readonly #journal: Journal
  readonly #seed: number
  readonly #lists: ListHistory
  readonly #arrivals: Arrivals
  #tenants = 0

  constructor(deployment: Deployment, client: Client, journal: Journal, seed: number) {
    this.#deployment = deployment
    this.#client = client
    this.#journal = journal
    this.#seed = seed
    this.#lists = new ListHistory(client, journal)
    this.#arrivals = new Arrivals(journal)
  }

  async createTables(): Promise<void> {
    const client = this.#client
    await client.execute(MAIN_SCHEMA)
    await enableChanges(client, { tables: ['event', 'counter'], keepMs: KEEP_MS })
    for await (const { cursor } of changes(client, { follow: false }))
      await client.execute('insert into feed_cursor values (?)', [cursor])
  }

  /**
   * Runs until `signal` aborts, and then checks that nothing is missing.
   *
   * @param rate the transactions on lists that write, in a second. All other rates follow from it
   */
  async run(rate: number, signal: AbortSignal): Promise<void> {
    const [deployment, lists, arrivals, client] = [
      this.#deployment,
      this.#lists,
      this.#arrivals,
      this.#client,
    ]
    let seed = this.#seed
    const repeat = async (
      perSecond: number,
      callers: number,
      work: (random: SeededRandom) => Promise<unknown>,
    ): Promise<unknown> =>
      Promise.all(
        Array.from({ length: callers }, async () => {
          const random = new SeededRandom(++seed)
          for (let dueMs = performance.now(); !signal.aborted;) {
            await work(random)
            dueMs = Math.max(
              performance.now() - 1000,
              dueMs + ((500 + random.below(1000)) * callers) / perSecond,
            )
            await pause(Math.max(0, dueMs - performance.now()), undefined, { signal }).catch(
              () => undefined,
            )
          }
        }),
      )
    const onLists = (kind: 'write' | 'read') => async (random: SeededRandom) => {
      const instance = await deployment.pick(random)
      await lists.transact(random, kind, true, (request) => instance.ask('lists', request))
    }
    const send = (kind: 'job' | 'event') => async (random: SeededRandom) => {
      const instance = await deployment.pick(random)
      await arrivals.send(kind, (id) => instance.ask(kind, id))
    }
    const readDocument = async (random: SeededRandom): Promise<unknown> =>
      (await deployment.pick(random))
        .ask('document', 1 + random.below(DOCUMENTS))
        .catch((error: unknown) => this.#journal.fail('a local read', error))
    await using device = await this.#openDevice('main', new SeededRandom(++seed))
    await Promise.all([
      repeat(rate, 8, onLists('write')),
      repeat(rate / 2, 4, onLists('read')),
      repeat(rate / 2, 1, readDocument),
      repeat(rate / 30, 1, send('job')),
      repeat(rate / 30, 1, send('event')),
      repeat(rate / 60, 1, () => this.#mutate(device)),
      repeat(1 / 5, 2, (random) => this.#hostTenant(random)),
      repeat(1 / 10, 1, (random) => this.#visit(random)),
      repeat(1 / 60, 1, () => this.#restore()),
      repeat(1, 1, () => arrivals.collect(client)),
    ])
    await lists.endEpoch()
    await this.#until(
      async () => (await arrivals.collect(client), arrivals.missing.length === 0),
      () => `lost: ${arrivals.missing.slice(0, 20).join(', ')}`,
    )
    const [{ n }] = (await client.query<{ n: number }>(COUNTER)) as unknown as [{ n: number }]
    await this.#until(
      async () => (await device.query(COUNTER))[0]!['n'] === n,
      () => 'a device lacks the last commit',
    )
    for (const instance of deployment.instances)
      await this.#until(
        async () => (await instance.ask('state')).liveCount === n,
        () => `the live query of ${instance.name} lacks the last commit`,
      )
    await this.#restore()
  }

  /** A tenant gets a database, a token, a device and a live query, sends messages, and leaves again. */
  async #hostTenant(random: SeededRandom): Promise<void> {
    const [client, arrivals, deployment] = [this.#client, this.#arrivals, this.#deployment]
    const tenant = `tenant-${++this.#tenants}`
    const db = client.database(tenant)
    await client.createDatabase(tenant)
    await db.execute(TENANT_SCHEMA)
    await this.#withToken(tenant, tenant, async (token) => {
      await using device = await this.#openDevice(tenant, random)
      const watcher = await deployment.pick(random)
      const watching = watcher
        .ask('watch', { tenant, n: 3 })
        .catch((error: unknown) => this.#journal.fail('a live query', error))
      for (let i = 0; i < 3; i++) {
        await this.#mutate(device)
        const instance = await deployment.pick(random)
        await arrivals.send('message', (id) => instance.ask('message', { tenant, id }))
        await arrivals.send('gateway call', (id) =>
          this.#callGateway(random, token, `/d/${tenant}/db/execute`, [
            'insert into arrival values (?)',
            id,
          ]),
        )
      }
      await this.#inTime(watching, `a live query of ${tenant}`)
    })
    await this.#until(
      async () => (await db.query('select 1 from quorumlite_outbox')).length === 0,
      () => `${tenant} keeps its messages`,
    )
    await arrivals.collect(db)
    // The handlers close their readers of its feed meanwhile, which would report the drop as an error.
    await pause(6000)
    await client.dropDatabase(tenant)
    this.#journal.count('tenants')
  }

  /** A program gets a token, uses the lists through the gateway and a client of its own, and leaves. */
  #visit(random: SeededRandom): Promise<void> {
    return this.#withToken(`visitor-${random.below(1e9)}`, 'main', async (token) => {
      const overHttp = async (request: ListRequest): Promise<ListStep[]> => {
        const [step] = request.steps as [ListStep]
        const { sql, params } = statementOf(request, step)
        const rows = await this.#callGateway(
          random,
          token,
          step.kind === 'read' ? '/db/query' : '/db/execute',
          [sql, ...params],
        )
        return [step.kind === 'read' ? { ...step, values: rows.flat() } : step]
      }
      const { addresses } = this.#deployment
      await using client = await connect({ addresses, token }).catch(
        (error: unknown) => void this.#journal.fail('a new client', error),
      )
      for (let i = 0; i < 40; i++) {
        const kind = i % 2 === 0 ? 'write' : 'read'
        await this.#lists.transact(random, kind, false, overHttp)
        if (client)
          await this.#lists.transact(random, kind, true, (request) => runSteps(client, request))
      }
      this.#journal.count('clients')
    })
  }

  async #withToken(
    principal: string,
    database: string,
    use: (token: string) => Promise<void>,
  ): Promise<void> {
    const { access } = clusterOf(this.#client)
    await access.grant(principal, 'write', database)
    const { token } = await access.createToken(principal)
    await use(token)
    await access.removePrincipal(principal)
  }

  async #callGateway(
    random: SeededRandom,
    token: string,
    path: string,
    statement: unknown[],
  ): Promise<number[][]> {
    const url = (await this.#deployment.pick(random)).urls.gatewayUrl + path
    const init = {
      method: 'POST',
      headers: { authorization: `Bearer ${token}` },
      body: JSON.stringify([statement]),
    }
    const text = await fetch(url, init)
      .then((it) => it.text())
      .catch((cause: Error) => {
        throw Object.assign(new Error(`${url}: ${String(cause.cause)}`), { code: 'NETWORK' })
      })
    const answer = JSON.parse(text) as {
      code?: string
      results?: [{ error?: string; values?: number[][] }]
    }
    const [result] = answer.results ?? []
    if (result && !result.error) return result.values ?? []
    throw Object.assign(new Error(`${url}: ${text}`), {
      code: answer.code ?? result?.error?.split(':')[0],
    })
  }

  /** Each of its requests may reach another instance. */
  #openDevice(name: string, random: SeededRandom): Promise<Device> {
    const send = async (url: string, init: RequestInit): Promise<Response> =>
      fetch((await this.#deployment.pick(random)).urls.syncUrl + url, init)
    return openSynced({
      url: '',
      name,
      mutations,
      storage: memory(),
      fetch: send,
      retryMaxMs: 2000,
    })
  }

  async #mutate(device: Device): Promise<void> {
    await this.#until(
      () => device.status.syncedAt !== undefined,
      () => `a device has no copy: ${device.status.error?.message}`,
    )
    await this.#arrivals.send('mutation', async (id) => {
      const outcome = await this.#inTime((await device.mutate.count(id)).settled, 'a mutation')
      if (outcome.status === 'rejected') throw new Error(outcome.error.message)
    })
  }

  /** Reads the database, and later restores that position from the archive, and compares the two. */
  async #restore(): Promise<void> {
    const expected = await this.#client.query(DIGEST)
    const { position } = expected
    let problem = ''
    const compare = async (): Promise<boolean> => {
      await pause(2000)
      const archive = await openArchive(this.#deployment.archiveUrl)
      using past =
        (await archive.open('main', { at: position }).catch((error: QuorumliteError) => {
          if (error.code !== 'NOT_IN_ARCHIVE') throw error
          problem = error.message
        })) ?? undefined
      if (past && JSON.stringify(past.query(DIGEST)) !== JSON.stringify(expected))
        this.#journal.violate(`the restore of position ${position.index} differs from the database`)
      return past !== undefined
    }
    await this.#until(compare, () => problem)
    this.#journal.count('restores')
  }

  async #until(condition: () => boolean | Promise<boolean>, describe: () => string): Promise<void> {
    const check = async (): Promise<boolean> => {
      if (await condition()) return true
      if (this.#journal.violations.length > 0) throw new Error('the run ends early')
      return false
    }
    const what = (): string => `a check to pass: ${describe()}`
    await until(check, what, { timeout: TIMEOUT_MS, interval: 100 })
  }

  async #inTime<T>(work: Promise<T>, subject: string): Promise<T> {
    const done = new AbortController()
    const hang = async (): Promise<never> => {
      await pause(TIMEOUT_MS, undefined, done)
      throw new Error(`${subject} has had no result for ${TIMEOUT_MS / 1000} s`)
    }
    return Promise.race([work, hang()]).finally(() => done.abort())
  }
}
