import assert from 'node:assert/strict'
import { freeAddresses, generateSecret, open } from 'quorumlite'

const peers = await freeAddresses(3)
const secret = generateSecret()
const nodes = await Promise.all(
  peers.map((address, i) => open({ dataDir: `cluster/${i}`, peers, secret, listen: [address] })),
)
await nodes[0].db.execute("create table note as select 'hello' as text")
for (const { db } of nodes) assert.equal((await db.query('select * from note'))[0].text, 'hello')
await Promise.all(nodes.map((node) => node.close()))
console.log('works')
