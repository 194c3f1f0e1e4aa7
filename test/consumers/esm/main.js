// A service in ES modules that uses what the README describes.

import assert from 'node:assert/strict'
import { open, sql } from 'quorumlite'
// All entry points have to share their classes.
import { QuorumliteError } from 'quorumlite/client'

const service = await open({
  dataDir: process.argv[2],
  bootstrap: true,
  http: { listen: '127.0.0.1:0' },
})
await service.db.execute('create table job (id integer primary key, state text unique)')
await service.db.execute(sql`insert into job (state) values (${'new'})`)
assert.deepEqual([...(await service.db.query('select * from job'))], [{ id: 1, state: 'new' }])
await assert.rejects(service.db.execute("insert into job (state) values ('new')"), QuorumliteError)
const { healthy } = await service.cluster.status()
assert.equal(healthy, true)
await service.cluster.access.grant('reports', 'read', 'main')
const { token } = await service.cluster.access.createToken('reports')
const headers = { authorization: `Bearer ${token}` }
const response = await fetch(`${service.http.url}/db/query?q=select+state+from+job`, { headers })
assert.deepEqual((await response.json()).results[0].values, [['new']])
await service.close()
