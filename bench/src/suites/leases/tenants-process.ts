// Reads and writes many tenants on one embedded node. Each tenant is a copy of a template with 40
// tables and 80 indexes, whose schema is expensive to parse and to keep.

import { DEFAULT_NODE_LIMITS } from '@quorumlite/node'
import { open, type Quorumlite } from 'quorumlite'
import { anonymousBytes } from '../../cluster/process-usage.ts'
import { serveFork } from '../../load/load.ts'
import type { Result } from '../../suite.ts'
import type { EmbeddedSettings } from './embedded.ts'
import { metricOf } from './metric-of.ts'
import { compareProcessorTime } from './processor-time.ts'
import { rowOf } from './rounds.ts'

const TENANTS = Number(process.env['QUORUMLITE_BENCH_TENANTS'] ?? 1_000)
/** A cluster has at most 10,000 databases, and the template is one of them. */
const TENANTS_FOR_MEMORY = Math.min(10 * TENANTS, 9_999)
const CALLERS = 16
const MIB = 1024 * 1024
const { connectionMemoryBytes } = DEFAULT_NODE_LIMITS
const SCHEMA = Array.from(
  { length: 40 },
  (_, i) => `
    CREATE TABLE t${i}(id INTEGER PRIMARY KEY, owner INTEGER REFERENCES t0,
      name TEXT NOT NULL DEFAULT '', state TEXT CHECK (state IN ('a', 'b')),
      made TEXT DEFAULT CURRENT_TIMESTAMP);
    CREATE INDEX t${i}_owner ON t${i}(owner);
    CREATE INDEX t${i}_state ON t${i}(state, made);
    INSERT INTO t${i}(id) VALUES(1);`,
).join('')

type Call = (service: Quorumlite, tenant: number) => Promise<unknown>

const create: Call = ({ client }, tenant) => client.copyDatabase('main', `tenant-${tenant}`)
const read: Call = (service, tenant) =>
  service.database(`tenant-${tenant}`).query('SELECT * FROM t7 WHERE id = ?', [1])
const write: Call = (service, tenant) =>
  service.database(`tenant-${tenant}`).execute("INSERT INTO t7(name, state) VALUES('x', 'a')")

const COSTS = [
  { name: 'tenants: reads', call: read, bar: 2 },
  { name: 'tenants: writes', call: write, bar: 3 },
]

await serveFork<EmbeddedSettings>(async (settings) => {
  const { directory: dataDir, names, warmUpSeconds } = settings
  await using service = await open({
    dataDir,
    bootstrap: true,
    client: { timeoutMs: 60_000 },
    // The default would be lower on a machine with little memory.
    limits: { experimental: { connectionMemoryBytes } },
  })
  await service.db.execute(SCHEMA)
  const emptyBytes = await bytesBesidePages(service)
  await forTenants(service, 0, TENANTS, create)
  const results: Result[] = []
  for (const { name, call, bar } of COSTS.filter((cost) => names.includes(cost.name))) {
    // The first call of a tenant opens its connection, which is not what is measured.
    await forTenants(service, 0, TENANTS, call)
    const longer = { ...settings, warmUpSeconds: 2 * warmUpSeconds }
    const rounds = await compareProcessorTime(longer, CALLERS, [
      (n) => call(service, (n * 7919) % TENANTS),
      () => call(service, 0),
    ])
    const label = `${name} of ${TENANTS.toLocaleString('en')} (CPU µs)`
    results.push(rowOf(label, rounds, 'one tenant', { of: 'ratio', is: 'at most', value: bar }))
  }
  if (names.includes('tenants: memory')) results.push(...(await measureMemory(service, emptyBytes)))
  return results
})

/** This is measured only once, because a node does not give memory back. */
async function measureMemory(service: Quorumlite, emptyBytes: number): Promise<Result[]> {
  await forTenants(service, TENANTS, TENANTS_FOR_MEMORY, create)
  for (const call of [read, write]) await forTenants(service, 0, TENANTS_FOR_MEMORY, call)
  const workerBytes = metricOf((await service.metrics()).metrics, 'memory_bytes', 'sqlite')
  const growthBytes = (await bytesBesidePages(service)) - emptyBytes
  const row = (what: string, bytes: number, budgets: number): Result =>
    rowOf(
      `tenants: memory of ${TENANTS_FOR_MEMORY.toLocaleString('en')}, ${what} (MiB)`,
      [[bytes / MIB, connectionMemoryBytes / MIB]],
      'connectionMemoryBytes',
      { of: 'ratio', is: 'at most', value: budgets },
    )
  // The SQL worker, the replica worker and the calling thread each have the budget.
  return [row('SQL worker', workerBytes, 1), row('process', growthBytes, 3)]
}

async function bytesBesidePages(service: Quorumlite): Promise<number> {
  const { metrics } = await service.metrics()
  return anonymousBytes(process.pid) - metricOf(metrics, 'memory_bytes', 'pages')
}

async function forTenants(
  service: Quorumlite,
  first: number,
  end: number,
  call: Call,
): Promise<void> {
  let next = first
  const caller = async (): Promise<void> => {
    while (next < end) await call(service, next++)
  }
  await Promise.all(Array.from({ length: CALLERS }, caller))
}
