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

/** The bytes in use, without the pages of the databases. */
type Memory = Record<'SQL worker' | 'process', number>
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
  await forTenants(service, 0, TENANTS, create)
  const unused = await memoryOf(service)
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
  if (names.includes('tenants: memory')) results.push(...(await measureMemory(service, unused)))
  return results
})

/**
 * Measures what connections add to the memory. That is done only once, because a node does not give
 * memory back. `unused` is the memory with the first tenants, before any of them was read or written.
 */
async function measureMemory(service: Quorumlite, unused: Memory): Promise<Result[]> {
  const before = await memoryOf(service)
  await forTenants(service, TENANTS, TENANTS_FOR_MEMORY, create)
  const created = await memoryOf(service)
  for (const call of [read, write]) await forTenants(service, 0, TENANTS_FOR_MEMORY, call)
  const used = await memoryOf(service)
  const row = (what: keyof Memory, budgets: number): Result => {
    const bytes = before[what] - unused[what] + used[what] - created[what]
    return rowOf(
      `tenants: connections of ${TENANTS_FOR_MEMORY.toLocaleString('en')}, ${what} (MiB)`,
      [[bytes / MIB, connectionMemoryBytes / MIB]],
      'connectionMemoryBytes',
      { of: 'ratio', is: 'at most', value: budgets },
    )
  }
  // The SQL worker, the replica worker and the calling thread each have the budget.
  return [row('SQL worker', 1), row('process', 3)]
}

async function memoryOf(service: Quorumlite): Promise<Memory> {
  const { metrics } = await service.metrics()
  return {
    'SQL worker': metricOf(metrics, 'memory_bytes', 'sqlite'),
    process: anonymousBytes(process.pid) - metricOf(metrics, 'memory_bytes', 'pages'),
  }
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
