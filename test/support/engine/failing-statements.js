// A service that embeds a node, and sends a statement in every way, for traps.test.ts. Prints the errors as JSON.
import { open } from 'quorumlite'

const [dataDir, sql] = process.argv.slice(2)
const ql = await open({ dataDir, bootstrap: true })
const { db } = ql
await db.execute('create table t (id integer primary key, v)')

const LAST = 'select id from t order by id desc limit 1'
const ways = {
  local: () => db.local.get(sql),
  write: () =>
    db.execute(`insert into t (v) ${sql}`, [], sql.includes('trap') ? {} : { timeoutMs: 1_000 }),
  transaction: () => db.transaction((tx) => tx.query(sql)),
  ...(sql.includes('trap') && {
    query: () => db.query(sql),
    readerThread: () => db.transaction((tx) => tx.query(sql), { readOnly: true }),
  }),
}
const errors = {}
let staleReads = 0
for (const [way, send] of Object.entries(ways)) {
  try {
    await send()
  } catch (error) {
    errors[way] = error.code
  }
  const { lastInsertRowid } = await db.execute('insert into t default values')
  await db.local.waitFor()
  const reads = [await readLocally(), ...(await db.query(LAST)), ...(await db.query(LAST))]
  staleReads += reads.filter(({ id }) => id !== lastInsertRowid).length
}
await ql.close()
console.log(JSON.stringify({ errors, staleReads }))

async function readLocally() {
  for (;;) {
    try {
      return db.local.get(LAST)
    } catch (error) {
      if (error.code !== 'UNAVAILABLE') throw error
      await new Promise((resolve) => setImmediate(resolve))
    }
  }
}
