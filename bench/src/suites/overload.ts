import type { Client, Database } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { startEmbeddedFollower } from '../cluster/embedded-follower.ts'
import { measureCalls } from '../load/measure-calls.ts'
import { OpenLoop } from '../load/open-loop.ts'
import { PreparedRequests } from '../load/prepared-requests.ts'
import type { Result, Suite, SuiteOptions } from '../suite.ts'

/** The load rises through these multiples of the capacity, each for an equal part of the time. */
const FACTORS = [2, 5, 10]
const TIMEOUT_MS = 2000
/** The calls are slow enough that one thread can start ten times as many as the cluster serves. */
const QUERY = 'SELECT sum(v) FROM t'
const WRITE = `UPDATE total SET v = v + (${QUERY})`
const TRANSACTION = ['UPDATE total SET v = 0', WRITE]
const SETUP = `CREATE TABLE total AS SELECT 0 AS v;
  CREATE TABLE t AS WITH RECURSIVE c(v) AS (SELECT 1 UNION ALL SELECT v + 1 FROM c LIMIT 150000) SELECT v FROM c`
const RECOVERY_SECONDS = 4
/** A second is normal if no call fails in it, and none takes longer than this. */
const NORMAL_MS = 250

type Calls = Readonly<Record<'writes' | 'queries' | 'transactions', () => Promise<unknown>>>

export const overload: Suite = {
  name: 'overload',
  summary: 'goodput under open-loop load of 2 to 10 times the capacity, and the time to recover',
  defaults: { seconds: 30, warmUpSeconds: 3 },
  async run(options) {
    await using follower = await startEmbeddedFollower({ http: { listen: '127.0.0.1:0' } })
    const { cluster, service } = follower
    const client = await cluster.connect()
    await client.execute(SETUP)
    const { access } = clusterOf(client)
    await access.grant('load', 'write', 'main')
    const { token } = await access.createToken('load')
    using requests = new PreparedRequests(service.http!.url, token)
    const interfaces = {
      embedded: driverCalls(service.db),
      connect: driverCalls(client),
      HTTP: httpCalls(requests),
    }
    const results: Result[] = []
    for (const [through, calls] of Object.entries(interfaces)) {
      for (const [kind, call] of Object.entries(calls)) {
        const name = `${kind}, ${through}`
        if (!options.selects(name)) continue
        options.progress(name)
        results.push({ name, ...(await measure(call, client, options)) })
      }
    }
    return results
  },
}

async function measure(
  call: () => Promise<unknown>,
  client: Client,
  { seconds, warmUpSeconds }: SuiteOptions,
): Promise<Omit<Result, 'name'>> {
  const termOf = async (): Promise<number> => (await clusterOf(client).status()).term
  const callers = Array.from({ length: 8 }, () => call)
  await measureCalls(callers, warmUpSeconds / 3)
  const { opsPerSecond: capacity } = await measureCalls(callers, (2 * warmUpSeconds) / 3)
  const term = await termOf()
  const stepSeconds = Math.ceil(seconds / FACTORS.length)
  const load = new OpenLoop(call)
  for (const factor of FACTORS) await load.offer(factor * capacity, stepSeconds)
  await load.offer(capacity / 2, RECOVERY_SECONDS)
  await load.drain()
  const goodput = FACTORS.map((factor, step) => {
    const during = load.seconds.slice(step * stepSeconds, (step + 1) * stepSeconds)
    const served = during.reduce((sum, second) => sum + second.served, 0)
    return [`goodputAt${factor}xPercent`, (100 * served) / stepSeconds / capacity] as const
  })
  const lastAbnormal = load.seconds
    .slice(FACTORS.length * stepSeconds)
    .findLastIndex(({ failed, slowestMs }) => failed > 0 || slowestMs > NORMAL_MS)
  return {
    opsPerSecond: capacity,
    extra: {
      ...Object.fromEntries(goodput),
      recoverySeconds: lastAbnormal + 1,
      unknownPercent: (100 * load.unknown) / load.started,
      elections: (await termOf()) - term,
    },
  }
}

function driverCalls(db: Database): Calls {
  const options = { timeoutMs: TIMEOUT_MS }
  return {
    writes: () => db.execute(WRITE, [], options),
    queries: () => db.query(QUERY, [], options),
    transactions: () =>
      db.transaction(async (tx) => {
        for (const sql of TRANSACTION) await tx.execute(sql)
      }, options),
  }
}

function httpCalls(requests: PreparedRequests): Calls {
  const timeout = `timeout=${TIMEOUT_MS}ms`
  return {
    writes: requests.post(`/db/execute?${timeout}`, [WRITE]),
    queries: requests.post(`/db/query?${timeout}`, [QUERY]),
    transactions: requests.post(`/db/execute?transaction&${timeout}`, TRANSACTION),
  }
}
