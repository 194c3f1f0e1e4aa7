import { fileURLToPath } from 'node:url'
import { ProcessCluster } from '../../cluster/process-cluster.ts'
import { makeDirectory, removeDirectory } from '../../leftovers.ts'
import type { EmbeddedSettings } from '../../load/embedded-process.ts'
import { type LoadSummary, runForked } from '../../load/load.ts'
import type { ReplicaSettings, TenantsSummary } from '../../load/replica-process.ts'
import { interleaved, repeated, type Result, type SuiteOptions } from '../../suite.ts'

const ROWS = 10_000
const TENANTS = Number(process.env['QUORUMLITE_BENCH_REPLICAS'] ?? 1_000)
/** The table of embedded-process.ts. */
const FILL = `CREATE TABLE kv(k INTEGER PRIMARY KEY, v BLOB);
  INSERT INTO kv(k,v) WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i+1 FROM n WHERE i<${ROWS - 1})
  SELECT i, randomblob(100) FROM n`
const ON_REPLICA = 'read replica: point reads'
const ON_LOCAL = 'read replica: the same on db.local'
const OF_TENANTS = `read replicas of ${TENANTS} tenants: write, wait, read`

/** Point reads beside those of `db.local`, and the cost of a replica for each tenant. */
export async function readReplicas(options: SuiteOptions): Promise<Result[]> {
  const reads = await interleaved(options, [
    { label: ON_REPLICA, once: () => measureReplica(options) },
    { label: ON_LOCAL, once: () => measureLocal(options) },
  ])
  const [replica, local] = reads
  if (replica && local) {
    const ratio = replica.opsPerSecond! / local.opsPerSecond!
    reads[0] = { ...replica, extra: { ratio }, reference: 'goal: 0.9 of db.local' }
  }
  return [...reads, ...(await repeated(options, OF_TENANTS, () => measureTenants(options)))]
}

async function measureReplica(options: SuiteOptions): Promise<Result> {
  await using cluster = await ProcessCluster.start(1)
  await (await cluster.connect()).execute(FILL)
  return { name: ON_REPLICA, ...figuresOf(await runService(cluster, [], options)) }
}

async function measureLocal({ seconds, warmUpSeconds }: SuiteOptions): Promise<Result> {
  const directory = makeDirectory('bench')
  const load = { reads: 'local', callers: 1, rows: ROWS } as const
  const settings: EmbeddedSettings = { directory, ...load, seconds, warmUpSeconds }
  const summary = await runForked<LoadSummary>(pathOf('embedded-process'), settings)
  removeDirectory(directory)
  return { name: ON_LOCAL, ...figuresOf(summary) }
}

async function measureTenants(options: SuiteOptions): Promise<Result> {
  await using cluster = await ProcessCluster.start()
  const client = await cluster.connect({ timeoutMs: 60_000 })
  await client.execute('CREATE TABLE counter(n); INSERT INTO counter VALUES (0)')
  const tenants = Array.from({ length: TENANTS }, (_, i) => `tenant-${i}`)
  for (const name of tenants) await client.copyDatabase('main', name)
  const summary = await runService<TenantsSummary>(cluster, tenants, options)
  const { openMsEach, kibEach } = summary
  return { name: OF_TENANTS, ...figuresOf(summary), extra: { openMsEach, kibEach } }
}

function runService<Summary extends LoadSummary>(
  { addresses, secretFile }: ProcessCluster,
  tenants: readonly string[],
  { seconds, warmUpSeconds }: SuiteOptions,
): Promise<Summary> {
  const settings: ReplicaSettings = {
    addresses,
    secretFile,
    rows: ROWS,
    tenants,
    seconds,
    warmUpSeconds,
  }
  return runForked(pathOf('replica-process'), settings)
}

function pathOf(name: string): string {
  return fileURLToPath(new URL(`../../load/${name}.js`, import.meta.url))
}

function figuresOf({ opsPerSecond, p50Ms, p99Ms }: LoadSummary): Omit<Result, 'name'> {
  return { callers: 1, opsPerSecond, p50Ms, p99Ms }
}
