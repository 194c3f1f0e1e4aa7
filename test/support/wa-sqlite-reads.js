// A service with three nodes that reads the copy of a follower by wa-sqlite: for local-reads.test.ts. Prints what it saw, as JSON.
import { join as joinPath } from 'node:path'
import { freeAddresses, open, generateSecret } from 'quorumlite'

const directory = process.argv[2]
const limits = { pageMemoryBytes: 64 * 1024 }
const shared = { peers: await freeAddresses(3), secret: generateSecret() }
const [a, b, c] = await Promise.all(
  shared.peers.map((address, i) =>
    open({
      ...shared,
      dataDir: joinPath(directory, `${i}`),
      listen: [address],
      ...(i === 1 && { limits }),
    }),
  ),
)
await a.cluster.transferLeadership(a.node.nodeId)

await a.db.execute('create table account (id integer primary key, balance integer)')
await a.db.execute(
  `with recursive n(i) as (select 1 union all select i + 1 from n where i < 1000)
   insert into account select i, 0 from n`,
)
await b.db.query('select 1')
await b.db.local.waitFor()

const local = await b.db.local.waSqlite()
const { SQLite, sqlite3, db } = local
sqlite3.create_function(db, 'twice', 1, SQLite.SQLITE_UTF8, 0, (context, [value]) =>
  sqlite3.result(context, sqlite3.value(value) * 2),
)

// Transfers leave the total as it is. Each statement below is open while others are committed.
let isOver = false
let transfers = 0
const transferring = (async () => {
  while (!isOver) {
    const [from, to] = [1 + (transfers % 1000), 1 + ((transfers * 7) % 1000)]
    await a.db.batch([
      { sql: 'update account set balance = balance - 1 where id = ?', params: [from] },
      { sql: 'update account set balance = balance + 1 where id = ?', params: [to] },
    ])
    transfers++
  }
})()
let wrong = 0
for (let i = 0; i < 20; i++) {
  let total = 0
  let rows = 0
  const before = transfers
  for await (const statement of sqlite3.statements(db, 'select twice(balance) from account')) {
    while ((await sqlite3.step(statement)) === SQLite.SQLITE_ROW) {
      total += sqlite3.row(statement)[0]
      if (++rows === 500) {
        while (transfers < before + 2) await new Promise((resolve) => setImmediate(resolve))
      }
    }
  }
  if (total !== 0 || rows !== 1000) wrong++
}
isOver = true
await transferring

const codeOf = (work) =>
  work.then(
    () => undefined,
    (error) => error.code,
  )
const writing = await codeOf(sqlite3.exec(db, 'delete from account'))

// Another database, whose pages leave the memory of this node while the connection is open.
await a.client.createDatabase('rare')
await a.client.database('rare').batch(['create table t (v)', "insert into t values ('here')"])
const rare = b.database('rare')
await rare.query('select 1')
await rare.local.waitFor()
const evictable = await rare.local.waSqlite()
const readRare = async () => {
  const found = await evictable.sqlite3.execWithParams(evictable.db, 'select v from t', [])
  return found.rows
}
const first = await readRare()
const evictions = async () => {
  const { nodes } = await b.cluster.status()
  return nodes.find(({ member }) => member.nodeId === b.node.nodeId).status.memory.evictions
}
await a.db.execute('create table filler (v)')
for (const goal = (await evictions()) + 100; (await evictions()) < goal;) {
  await a.db.execute('insert into filler values (zeroblob(100000))')
}
const again = await readRare()
await a.client.dropDatabase('rare')
while ((await codeOf(readRare())) === undefined)
  await new Promise((resolve) => setImmediate(resolve))
const dropped = await codeOf(readRare())

await b.close()
const closed = await codeOf(sqlite3.exec(db, 'select 1'))
await c.close()
await a.close()
console.log(JSON.stringify({ wrong, writing, first, again, dropped, closed }))
