// A service whose database is many times its page memory, for local-reads.test.ts. Prints the
// results as JSON.
import { open } from 'quorumlite'

const MIB = 2 ** 20
const TOTAL = 'select count(*) as n, sum(v) as sum from t'
const dataDir = process.argv[2]
const start = (pageMemoryBytes) => open({ dataDir, bootstrap: true, limits: { pageMemoryBytes } })
const memoryOf = async (ql) => (await ql.cluster.status()).nodes[0].status.memory
/** Read-only transactions run in reader threads. */
const inReader = (db, sql) => db.transaction((tx) => tx.query(sql), { readOnly: true })
const totalsOf = async (db) => {
  const [queried] = await db.query(TOTAL)
  await db.local.waitFor()
  return [queried, ...(await inReader(db, TOTAL)), db.local.get(TOTAL)]
}

let ql = await start(MIB / 2)
await ql.db.execute('create table t (id integer primary key, v, filler)')
for (let i = 0; i < 40; i++) {
  await ql.db.execute(
    `with recursive n(i) as (select 1 union all select i + 1 from n limit 25)
     insert into t select null, 1, randomblob(3000) from n`,
  )
}
await ql.client.copyDatabase('main', 'clone')
await ql.db.execute('update t set v = 2 where id % 20 = 0')
const main = await totalsOf(ql.db)
const clone = await totalsOf(ql.database('clone'))
let byKey = 0
for (let id = 1; id <= 1_000; id += 5) {
  const [{ v }] = await ql.db.query('select v from t where id = ?', [id], { consistency: 'stale' })
  byKey += v
}
let exported = 0
for await (const chunk of ql.db.export()) exported += chunk.length
const isBounded = (await memoryOf(ql)).pageBytes < 0.6 * MIB
await ql.close()

// Now everything fits. Other threads load nothing themselves.
ql = await start(64 * MIB)
const atStart = (await memoryOf(ql)).pageBytes
const untilLoaded = async (bytes) => {
  while ((await memoryOf(ql)).pageBytes < bytes) await new Promise(setImmediate)
}
ql.db.local.get('select v from t where id = 1')
await untilLoaded(exported)
await inReader(ql.database('clone'), 'select v from t where id = 1')
await untilLoaded(2 * exported)
const restarted = await totalsOf(ql.db)
await ql.client.dropDatabase('clone')
await ql.db.local.waitFor()
let dropped
try {
  ql.database('clone').local.get('select 1')
} catch (error) {
  dropped = error.code
}
await ql.close()
console.log(JSON.stringify({ main, clone, byKey, isBounded, atStart, restarted, dropped }))
