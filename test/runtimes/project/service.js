// Uses each thread of a node, and large messages between processes. run.mjs runs it under each runtime.

import assert from 'node:assert/strict'
import { connect, open } from 'quorumlite'

const numbers = (count) => `with n(i) as (select 1 union all select i + 1 from n limit ${count})`
const options = {
  dataDir: 'data',
  bootstrap: true,
  functions: new URL('./functions.js', import.meta.url),
  http: { listen: '127.0.0.1:0' },
}

const ql = await open(options)
const client = await connect({
  addresses: ql.node.addresses,
  secret: { file: 'data/cluster.secret' },
})

await client.execute('create table file (content blob)')
for (const bytes of [1_000, 1_500, 70_000, 3_000_000]) {
  const content = Uint8Array.from({ length: bytes }, (_, i) => i % 251)
  const { lastInsertRowid } = await client.execute('insert into file values (?)', [content])
  const [row] = await client.query('select content from file where rowid = ?', [lastInsertRowid])
  assert.deepEqual(new Uint8Array(row.content), content)
}

const threadOf = async (statement) => (await statement).rows[0].thread
const [{ thread: host }] = ql.db.local.query('select thread() as thread')
const worker = await threadOf(client.execute('select thread() as thread'))
const [{ thread: reader }] = await client.query(
  `${numbers(1e6)} select thread() as thread, max(i) from n`,
)
const writer = await threadOf(
  client.transaction(
    (tx) => tx.execute('insert into file values (1) returning thread() as thread'),
    { long: true },
  ),
)
assert.equal(new Set([host, worker, reader, writer]).size, 4, 'each kind of thread has run SQL')

await client.importDatabase('copy', () => client.export())
assert.equal((await client.database('copy').query('select * from file')).length, 5)

await ql.cluster.access.grant('app', 'read', 'main')
const { token } = await ql.cluster.access.createToken('app')
const response = await fetch(new URL('/db/query?q=select count(*) from file', ql.http.url), {
  headers: { authorization: `Bearer ${token}` },
})
assert.deepEqual((await response.json()).results[0].values, [[5]])

await client.close()
await ql.close()
const again = await open(options)
assert.equal(again.db.local.get('select count(*) as count from file').count, 5)
await again.close()
console.log('done')
