// The reference: wa-sqlite's own API and VFSs insert the rows, with one prepared statement in one
// transaction. The rows are in memory before the time begins.

import { Factory } from 'wa-sqlite'
import createAsyncModule from 'wa-sqlite/dist/wa-sqlite-async.mjs'
import createModule from 'wa-sqlite/dist/wa-sqlite.mjs'
import { AccessHandlePoolVFS } from 'wa-sqlite/src/examples/AccessHandlePoolVFS.js'
import { IDBBatchAtomicVFS } from 'wa-sqlite/src/examples/IDBBatchAtomicVFS.js'

addEventListener('message', async ({ data: { storage, table, count } }) => {
  const isOpfs = storage === 'opfs'
  const sqlite = Factory(await (isOpfs ? createModule() : createAsyncModule()))
  const vfs = isOpfs
    ? new AccessHandlePoolVFS('direct')
    : new IDBBatchAtomicVFS('direct', { durability: 'strict' })
  await vfs.isReady
  sqlite.vfs_register(vfs, true)
  const db = await sqlite.open_v2('direct')
  await sqlite.run(db, 'pragma cache_spill = off')
  await sqlite.run(db, table)
  const insert = sqlite.str_value(sqlite.str_new(db, 'insert into account values (?, ?, ?)'))
  const { stmt } = await sqlite.prepare_v2(db, insert)
  const values = Array.from({ length: count }, (_, id) => [id, `user-${id}@example.com`, id / 7])

  const beganMs = performance.now()
  await sqlite.run(db, 'begin')
  for (const row of values) {
    sqlite.bind_collection(stmt, row)
    await sqlite.step(stmt)
    await sqlite.reset(stmt)
  }
  await sqlite.run(db, 'commit')
  const totalMs = performance.now() - beganMs
  const { rows } = await sqlite.execWithParams(db, 'select count(*) from account')
  postMessage({ totalMs, rows: rows[0][0] })
})
