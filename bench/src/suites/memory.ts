import { setTimeout as pause } from 'node:timers/promises'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { connect, openReadReplica } from 'quorumlite'
import { anonymousBytes } from '../cluster/process-usage.ts'
import { runLoad } from '../load/load.ts'
import { CREATE_TABLE, insertRows } from '../load/rows.ts'
import { scaleSize, type Result, type Suite, type SuiteOptions } from '../suite.ts'

const ROWS = 1_000_000
const REPLICAS = 1_000
const LOAD = { callers: 16, connections: 16 }
const SETTLE_MS = 3_000

/** The results include garbage, because no collection is forced. */
export const memory: Suite = {
  name: 'memory',
  summary: 'memory usage of a node with 1 million rows, and of a read replica',
  async run(options) {
    return [
      ...(options.selects('node') ? await measureNodes(options) : []),
      ...(options.selects('read replicas') ? [await measureReplicas(options)] : []),
    ]
  },
}

async function measureNodes(options: SuiteOptions): Promise<Result[]> {
  const { seconds, progress } = options
  const rows = scaleSize(ROWS, options)
  await using cluster = await ProcessCluster.start()
  await using client = await cluster.connect()
  const measure = async (name: string): Promise<Result> => {
    const leader = await cluster.leader(client)
    const megabytes = cluster.nodes.map(({ ready }) => anonymousBytes(ready.pid) / 1e6)
    return { name, extra: { mostMb: Math.max(...megabytes), leaderMb: megabytes[leader]! } }
  }

  progress('filling')
  await client.execute(CREATE_TABLE)
  await insertRows(client, 0, rows)
  await pause(SETTLE_MS)
  const filled = await measure('node after filling')

  progress('inserting')
  const { addresses, secretFile } = cluster
  const settings = { ...LOAD, addresses, secretFile, seconds, warmUpSeconds: 0, firstKey: rows }
  const { opsPerSecond, p50Ms, p99Ms } = await runLoad(settings)
  const loaded = { ...(await measure('node after inserts')), ...LOAD, opsPerSecond, p50Ms, p99Ms }

  progress('restarting')
  for (const i of cluster.nodes.keys()) await cluster.restart(i)
  await cluster.leader(client)
  await pause(SETTLE_MS)
  return [filled, loaded, await measure('node after a restart')]
}

/** Opens a replica of each of many small databases in this process. */
async function measureReplicas(options: SuiteOptions): Promise<Result> {
  const count = scaleSize(REPLICAS, options)
  const name = `read replicas of ${count} databases`
  options.progress(name)
  await using cluster = await ProcessCluster.start(1)
  await using client = await connect({
    addresses: cluster.addresses,
    secret: { file: cluster.secretFile },
    timeoutMs: 60_000,
  })
  await client.execute(CREATE_TABLE)
  const names = Array.from({ length: count }, (_, i) => `tenant-${i}`)
  for (const each of names) await client.copyDatabase('main', each)
  // The first replica loads the code and the WebAssembly module that all replicas share.
  await using _first = await openReadReplica(client, 'main')

  const bytesBefore = anonymousBytes(process.pid)
  const replicas = await Promise.all(names.map((each) => openReadReplica(client, each)))
  for (const replica of replicas) replica.get('SELECT count(*) FROM kv')
  const kibEach = (anonymousBytes(process.pid) - bytesBefore) / 1024 / count
  await Promise.all(replicas.map((replica) => replica.close()))
  return { name, extra: { kibEach } }
}
