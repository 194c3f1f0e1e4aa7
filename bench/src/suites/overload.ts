import type { Client, Database, TransactionOptions } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { startEmbeddedFollower } from '../cluster/embedded-follower.ts'
import { startCpuTimer } from '../cluster/process-usage.ts'
import { measureCalls } from '../load/measure-calls.ts'
import { OpenLoop } from '../load/open-loop.ts'
import { PreparedRequests } from '../load/prepared-requests.ts'
import { type Result, scaleSize, type Suite, type SuiteOptions } from '../suite.ts'

/** Each of these multiples of the capacity is offered for `--seconds`, followed by half of it. */
const FACTORS = [2, 5, 10]
const TIMEOUT_MS = 2000
/** The calls are slow enough that one thread can start ten times as many as the cluster serves. */
const QUERY = 'SELECT sum(v) FROM t'
const WRITE = `UPDATE total SET v = v + (${QUERY})`
const TRANSACTION = ['UPDATE total SET v = 0', WRITE]
/** Unlike those, the statements of a short transaction stay in the calling thread. */
const SHORT_QUERY = 'SELECT sum(v) FROM t WHERE rowid <= 2000'
const SHORT_QUERIES = 10
const ITEMS = 10_000
const SETUP = `CREATE TABLE total AS SELECT 0 AS v;
  CREATE TABLE t AS WITH RECURSIVE c(v) AS (SELECT 1 UNION ALL SELECT v + 1 FROM c LIMIT 150000) SELECT v FROM c;
  CREATE TABLE item (id INTEGER PRIMARY KEY, stock);
  INSERT INTO item SELECT v, 0 FROM t LIMIT ${ITEMS}`
/** The capacity is the best rate of these numbers of callers. More callers share more commits. */
const CALLERS = [8, 32]
const RECOVERY_SECONDS = 4
/** A second is normal if no call fails in it, and none takes longer than this. */
const NORMAL_MS = 250

const BURSTS = [64, 300, 5000]
/** A burst is compared with the same transactions in groups of this size. */
const GROUP_SIZE = 50

type Call = () => Promise<unknown>
type Calls = Readonly<Record<string, Call>>

export const overload: Suite = {
  name: 'overload',
  summary: 'goodput under open-loop load of 2 to 10 times the capacity, recovery, and bursts',
  defaults: { seconds: 30, warmUpSeconds: 8 },
  async run(options) {
    await using follower = await startEmbeddedFollower({ http: { listen: '127.0.0.1:0' } })
    const { cluster, service } = follower
    const client = await cluster.connect()
    await client.execute(SETUP)
    const { access } = clusterOf(client)
    await access.grant('load', 'write', 'main')
    const { token } = await access.createToken('load')
    using requests = new PreparedRequests(service.http!.url, token)
    using storm = new PreparedRequests(service.http!.url, token, { keepAlive: false })
    const interfaces = {
      embedded: driverCalls(service.db),
      connect: driverCalls(client),
      HTTP: httpCalls(requests),
      'new connections': httpCalls(storm),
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
    const pids = [process.pid, ...follower.others.map(({ pid }) => pid)]
    for (const [through, db] of Object.entries({ embedded: service.db, connect: client })) {
      for (const size of BURSTS) {
        const name = `burst of ${size}, ${through}`
        if (!options.selects(name)) continue
        options.progress(name)
        results.push({ name, extra: await measureBurst(db, scaleSize(size, options), pids) })
      }
    }
    return results
  },
}

async function measure(
  call: Call,
  client: Client,
  { seconds, warmUpSeconds }: SuiteOptions,
): Promise<Omit<Result, 'name'>> {
  const termOf = async (): Promise<number> => (await clusterOf(client).status()).term
  const term = await termOf()
  await measureCapacity(call, warmUpSeconds)
  let capacity = await measureCapacity(call, warmUpSeconds / 2)
  const extra: Record<string, number> = {}
  let [recoverySeconds, started, unknown, longestCallMs] = [0, 0, 0, 0]
  const loadSeconds = Math.ceil(seconds)
  for (const factor of FACTORS) {
    const load = new OpenLoop(call)
    await load.offer(factor * capacity, loadSeconds)
    await load.offer(capacity / 2, Math.min(RECOVERY_SECONDS, loadSeconds))
    await load.drain()
    // The nodes may have become faster still, which must not count as goodput.
    capacity = Math.max(capacity, await measureCapacity(call, warmUpSeconds / 2))
    const served = load.seconds.slice(0, loadSeconds).reduce((sum, each) => sum + each.served, 0)
    extra[`goodputAt${factor}xPercent`] = (100 * served) / loadSeconds / capacity
    const lastAbnormal = load.seconds
      .slice(loadSeconds)
      .findLastIndex(({ failed, slowestMs }) => failed > 0 || slowestMs > NORMAL_MS)
    recoverySeconds = Math.max(recoverySeconds, lastAbnormal + 1)
    started += load.started
    unknown += load.unknown
    longestCallMs = Math.max(longestCallMs, load.longestCallMs)
  }
  const unknownPercent = (100 * unknown) / started
  const elections = (await termOf()) - term
  return {
    opsPerSecond: capacity,
    extra: { ...extra, recoverySeconds, longestCallMs, unknownPercent, elections },
  }
}

/** Starts transactions on different rows at once, with the default timeouts. */
async function measureBurst(
  db: Database,
  size: number,
  pids: readonly number[],
): Promise<Record<string, number>> {
  const run = async (count: number, groupSize: number, concurrent: boolean) => {
    const call = shortTransactions(db, { concurrent }, ITEMS, 0)
    const cpuSeconds = startCpuTimer(() => pids)
    let committed = 0
    for (let first = 0; first < count; first += groupSize) {
      const group = Array.from({ length: Math.min(groupSize, count - first) }, call)
      for (const { status } of await Promise.allSettled(group))
        if (status === 'fulfilled') committed++
    }
    return { committed, cpuMs: (1000 * cpuSeconds()) / committed }
  }
  await run(Math.max(size, 20 * GROUP_SIZE), GROUP_SIZE, true)
  const grouped = await run(size, GROUP_SIZE, true)
  const burst = await run(size, size, true)
  return {
    committed: burst.committed,
    committedByDefault: (await run(size, size, false)).committed,
    cpuPerCommitMs: burst.cpuMs,
    cpuRelativeToGroups: burst.cpuMs / grouped.cpuMs,
  }
}

async function measureCapacity(call: Call, seconds: number): Promise<number> {
  let capacity = 0
  // The end of an overload may still refuse a call, which only lowers this measurement.
  let served = 0
  const attempt = (): Promise<unknown> =>
    call().then(
      () => served++,
      () => undefined,
    )
  for (const count of CALLERS) {
    const startMs = performance.now()
    served = 0
    await measureCalls(Array<typeof call>(count).fill(attempt), seconds / CALLERS.length)
    capacity = Math.max(capacity, (1000 * served) / (performance.now() - startMs))
  }
  return capacity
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
    'short transactions': shortTransactions(db, options),
    'concurrent transactions': shortTransactions(db, { ...options, concurrent: true }),
    'concurrent transactions on one row': shortTransactions(
      db,
      { ...options, concurrent: true },
      1,
    ),
    'read-only transactions': shortTransactions(db, { ...options, readOnly: true }),
  }
}

/** Each transaction runs some queries, and then reads and updates the next of `items` rows. */
function shortTransactions(
  db: Database,
  options: TransactionOptions,
  items: number = ITEMS,
  queries: number = SHORT_QUERIES,
): Call {
  let count = 0
  return () => {
    const id = 1 + (count++ % items)
    return db.transaction(async (tx) => {
      for (let i = 0; i < queries; i++) await tx.query(SHORT_QUERY)
      const [item] = await tx.query<{ stock: number }>('SELECT stock FROM item WHERE id = ?', [id])
      if (options.readOnly) return
      await tx.execute('UPDATE item SET stock = ? WHERE id = ?', [item!.stock + 1, id])
    }, options)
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
