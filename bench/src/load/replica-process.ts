// A service without a node, which measures its read replicas.

import { setImmediate } from 'node:timers/promises'
import { type Client, connect, openReadReplica } from 'quorumlite'
import { Latencies } from './latencies.ts'
import { type LoadSummary, serveFork } from './load.ts'

export interface ReplicaSettings {
  readonly addresses: readonly string[]
  readonly secretFile: string
  /** Of the table kv in `main`. */
  readonly rows: number
  /** None: point reads of `main`. Otherwise writes to these databases, each read back from its replica. */
  readonly tenants: readonly string[]
  readonly seconds: number
  readonly warmUpSeconds: number
}

export interface TenantsSummary extends LoadSummary {
  readonly openMsEach: number
  readonly kibEach: number
}

/** As for `db.local` in embedded-process.ts. */
const READS_PER_LOOK = 100
/** A replica follows the cluster between turns of the event loop. */
const TURN_MS = 100

await serveFork<ReplicaSettings>(async (settings) => {
  const { addresses, secretFile, tenants } = settings
  await using client = await connect({ addresses, secret: { file: secretFile } })
  return await (tenants.length > 0 ? measureTenants : measureReads)(client, settings)
})

async function measureReads(client: Client, settings: ReplicaSettings): Promise<LoadSummary> {
  await using replica = await openReadReplica(client, 'main')
  const select = replica.prepare('SELECT v FROM kv WHERE k=?')
  const { rows } = settings
  let n = 0
  const readForOneTurn = (latencies: Latencies): void => {
    for (let now = performance.now(), endsMs = now + TURN_MS; now < endsMs;) {
      for (let i = 0; i < READS_PER_LOOK; i++) select.get([(n++ * 7919) % rows])
      const then = now
      now = performance.now()
      latencies.add(now - then, READS_PER_LOOK)
    }
  }
  return await repeatFor(settings, (latencies) => (readForOneTurn(latencies), setImmediate()))
}

async function measureTenants(client: Client, settings: ReplicaSettings): Promise<TenantsSummary> {
  const { tenants } = settings
  const [beganMs, bytes] = [performance.now(), process.memoryUsage.rss()]
  const replicas = await Promise.all(tenants.map((name) => openReadReplica(client, name)))
  const openMsEach = (performance.now() - beganMs) / tenants.length
  for (const replica of replicas) replica.get('SELECT n FROM counter')
  const kibEach = (process.memoryUsage.rss() - bytes) / 1024 / tenants.length
  let n = 0
  const summary = await repeatFor(settings, async (latencies) => {
    const replica = replicas[++n % replicas.length]!
    const startedMs = performance.now()
    await client.database(replica.name).execute('UPDATE counter SET n = ?', [n])
    await replica.waitFor()
    if (replica.get('SELECT n FROM counter')?.['n'] !== n) throw new Error('a write is missing')
    latencies.add(performance.now() - startedMs, 1)
  })
  return { ...summary, openMsEach, kibEach }
}

async function repeatFor(
  { warmUpSeconds, seconds }: ReplicaSettings,
  step: (latencies: Latencies) => Promise<void>,
): Promise<LoadSummary> {
  const run = async (durationSeconds: number): Promise<LoadSummary> => {
    const latencies = new Latencies()
    const endsMs = performance.now() + durationSeconds * 1000
    while (performance.now() < endsMs) await step(latencies)
    return latencies.summary()
  }
  await run(warmUpSeconds)
  return await run(seconds)
}
