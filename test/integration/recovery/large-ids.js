// Opens a recovered node with threads: its ids above 2^32 pass through messages and shared memory.
import assert from 'node:assert/strict'
import { open } from 'quorumlite'

const ql = await open({ dataDir: process.argv[2], bootstrap: true, client: { timeoutMs: 120_000 } })
await ql.client.copyDatabase('main', 'copy')
const copy = ql.database('copy')
const { position } = await copy.execute('insert into t values (10)')
assert(position.index > 2 ** 32)
for (let i = 0; i < 3; i++) {
  const stale = await copy.query('select a from t where rowid = 3', [], { consistency: 'stale' })
  assert(stale[0].a === 10 && stale.position.index >= position.index)
}
console.log(copy.local.prepare('select group_concat(a) as list from t').get().list)
await ql.close()
