// A service that reads its own copy of an evicted database, for local-reads.test.ts. Prints the
// results as JSON.
import { open } from 'quorumlite'

const dataDir = process.argv[2]
const EVICT_IDLE_MS = 100
const ql = await open({
  dataDir,
  bootstrap: true,
  limits: { evictIdleMs: EVICT_IDLE_MS, experimental: { checkpointIntervalMs: 50 } },
})
await ql.client.createDatabase('rare')
const rare = ql.database('rare')
await rare.batch(['create table t (v)', "insert into t values ('here')"])
await rare.local.waitFor()
const first = rare.local.get('select v from t')

const until = async (isSo) => {
  while (!(await isSo())) await new Promise((resolve) => setImmediate(resolve))
}
const statusOfNode = async () => (await ql.cluster.status()).nodes[0].status
const isEvicted = async () => {
  const { databases, evictedDatabases } = await statusOfNode()
  return evictedDatabases.includes(databases.find(({ name }) => name === 'rare').id)
}
// Reads in this thread keep the database in memory, although they send no messages.
const endsMs = performance.now() + 5 * EVICT_IDLE_MS
let lastMs = performance.now()
let longestMs = 0
let evictedInUse = false
await until(async () => {
  rare.local.get('select v from t')
  const nowMs = performance.now()
  longestMs = Math.max(longestMs, nowMs - lastMs)
  lastMs = nowMs
  // If the machine paused for that long, the database was really idle.
  evictedInUse ||= (await isEvicted()) && longestMs < EVICT_IDLE_MS / 2
  return nowMs > endsMs
})
await until(isEvicted)
const loadsBefore = (await statusOfNode()).storage.databaseLoads
// Without a return to the event loop: only this thread can request the pages, and it waits for
// them.
const again = rare.local.get('select v from t')
const { databaseLoads } = (await statusOfNode()).storage

await until(isEvicted)
const inSnapshot = rare.local.snapshot(() => rare.local.query('select v from t'))
await until(isEvicted)
const prepared = rare.local.prepare('select v from t')
const rows = [...prepared.iterate()]
await until(isEvicted)
await ql.client.dropDatabase('rare')
let dropped
try {
  rare.local.get('select 1')
} catch (error) {
  dropped = error.code
}
await ql.close()
const loads = databaseLoads - loadsBefore
console.log(JSON.stringify({ first, evictedInUse, again, loads, inSnapshot, rows, dropped }))
