// A node with its archiver and its HTTP gateway, whose code is only loaded when they are used.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { get } from 'node:http'
import { resolve } from 'node:path'
import { open, generateSecret } from 'quorumlite'
import { openArchive } from 'quorumlite/archive'

const url = resolve('archive')
const ql = await open({
  dataDir: 'services-data',
  bootstrap: true,
  secret: generateSecret(),
  archive: { url },
  http: { listen: '127.0.0.1:0' },
})
try {
  await ql.cluster.access.grant('shop', 'write', 'main')
  const { token } = await ql.cluster.access.createToken('shop')
  const response = await fetch(`${ql.http.url}/db/execute`, {
    method: 'POST',
    headers: { authorization: `Bearer ${token}` },
    body: JSON.stringify(['create table city (name)', "insert into city values ('Oslo')"]),
  })
  assert.equal(response.status, 200, await response.text())
  assert.match(await (await fetch(`${ql.http.url}/console/`)).text(), /<html/)
  assert.match(await (await fetch(`${ql.http.url}/version`)).text(), /^quorumlite \d/)
  // The first WebSocket loads the package `ws`, without its optional native peers.
  const headers = {
    connection: 'upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': Buffer.alloc(16).toString('base64'),
  }
  const [, socket] = await once(get(ql.http.url, { headers }), 'upgrade')
  socket.destroy()
  const { position } = await ql.db.execute("insert into city values ('Bergen')")
  while (!((await ql.cluster.status()).archive?.to?.index >= position.index)) {
    await new Promise((later) => setTimeout(later, 100))
  }
} finally {
  await ql.close()
}
const past = await (await openArchive(url)).open('main')
assert.deepEqual(past.query('select name from city'), [{ name: 'Oslo' }, { name: 'Bergen' }])
past.close()
console.log('works')
