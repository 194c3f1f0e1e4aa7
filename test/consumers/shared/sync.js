// The package for devices that work offline, with the wa-sqlite that npm installs for it.

import assert from 'node:assert/strict'
import { defineMutations } from 'quorumlite/sync'
import { file, openSynced } from 'quorumlite/sync/node'
import { createSyncHandler } from 'quorumlite/sync/server'
import { open } from 'quorumlite'

const mutations = defineMutations({
  add: (tx, name) => tx.execute('insert into city values (?)', [name]),
})
const ql = await open({ dataDir: 'sync-data', bootstrap: true })
await ql.db.execute('create table city (name text)')
const authorize = () => ({ database: 'main', user: 'ann', canWrite: true })
const handler = createSyncHandler(ql.client, { mutations, tables: ['city'], authorize })
const device = await openSynced({
  url: 'http://localhost/sync',
  name: 'cities',
  mutations,
  storage: file('sync-device'),
  fetch: (url, init) => handler.fetch(new Request(url, init)),
})
try {
  const { settled } = await device.mutate.add('Oslo')
  assert.deepEqual(await settled, { status: 'applied' })
  assert.deepEqual([...(await ql.db.query('select name from city'))], [{ name: 'Oslo' }])
} finally {
  await device.close()
  await handler.close()
  await ql.close()
}
console.log('works')
