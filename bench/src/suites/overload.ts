import { Agent, request } from 'node:http'
import { text } from 'node:stream/consumers'
import type { Client, Database } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { open } from 'quorumlite'
import { measureCalls } from '../load/measure-calls.ts'
import { OpenLoop } from '../load/open-loop.ts'
import type { Result, Suite, SuiteOptions } from '../suite.ts'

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
    await using cluster = await ProcessCluster.prepare(3)
    const { peers, secretFile } = cluster
    const starting = Promise.all([cluster.startNode(0), cluster.startNode(1)])
    await using service = await open({
      dataDir: cluster.directoryOf(2),
      listen: peers.slice(2),
      peers,
      secret: { file: secretFile },
      http: { listen: '127.0.0.1:0' },
    })
    await starting
    const client = await cluster.connect()
    await client.execute(SETUP)
    const { access } = clusterOf(client)
    await access.grant('load', 'write', 'main')
    const { token } = await access.createToken('load')
    const agent = new Agent({ keepAlive: true })
    const interfaces = {
      embedded: driverCalls(service.db),
      connect: driverCalls(client),
      HTTP: httpCalls(service.http!.url, token, agent),
    }
    const results: Result[] = []
    for (const [through, calls] of Object.entries(interfaces)) {
      for (const [kind, call] of Object.entries(calls)) {
        for (const factor of FACTORS) {
          const name = `${kind}, ${through}, ${factor}x`
          if (!options.selects(name)) continue
          options.progress(name)
          results.push({ name, ...(await measure(call, factor, client, options)) })
        }
      }
    }
    agent.destroy()
    return results
  },
}

async function measure(
  call: () => Promise<unknown>,
  factor: number,
  client: Client,
  { seconds, warmUpSeconds }: SuiteOptions,
): Promise<Omit<Result, 'name'>> {
  const termOf = async (): Promise<number> => (await clusterOf(client).status()).term
  const callers = Array.from({ length: 8 }, () => call)
  await measureCalls(callers, warmUpSeconds / 3)
  const { opsPerSecond: capacity } = await measureCalls(callers, (2 * warmUpSeconds) / 3)
  const term = await termOf()
  const heavySeconds = Math.ceil(seconds)
  const load = new OpenLoop(call)
  await load.offer(factor * capacity, heavySeconds)
  await load.offer(capacity / 2, RECOVERY_SECONDS)
  await load.drain()
  const served = load.seconds.slice(0, heavySeconds).reduce((sum, it) => sum + it.served, 0)
  const lastAbnormal = load.seconds
    .slice(heavySeconds)
    .findLastIndex(({ failed, slowestMs }) => failed > 0 || slowestMs > NORMAL_MS)
  return {
    opsPerSecond: served / heavySeconds,
    extra: {
      goodputPercent: (100 * served) / heavySeconds / capacity,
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

function httpCalls(url: string, token: string, agent: Agent): Calls {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
  const post = async (path: string, statements: readonly string[]): Promise<void> => {
    const body = await new Promise<string>((resolve, reject) => {
      const target = `${url}/db/${path}timeout=${TIMEOUT_MS}ms`
      request(target, { method: 'POST', headers, agent }, (response) => resolve(text(response)))
        .on('error', reject)
        .end(JSON.stringify(statements))
    })
    if (body.includes('"error"')) throw Object.assign(new Error(body), JSON.parse(body))
  }
  return {
    writes: () => post('execute?', [WRITE]),
    queries: () => post('query?', [QUERY]),
    transactions: () => post('execute?transaction&', TRANSACTION),
  }
}
