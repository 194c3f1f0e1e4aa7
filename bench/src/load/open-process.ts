// A service that opens a single node and reads one row. Arguments: the checkout to use, the data directory, and the number of rows
// that it inserts first. Prints the times as JSON.

import { createRequire } from 'node:module'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { CREATE_TABLE, insertRows } from './rows.ts'

const [checkout = '', dataDir = '', rows = '0'] = process.argv.slice(2)
const entry = pathToFileURL(
  createRequire(resolve(checkout, 'packages/quorumlite/package.json')).resolve('quorumlite'),
)
const { open } = (await import(entry.href)) as typeof import('quorumlite')
const importedMs = performance.now()
await using service = await open({ dataDir, bootstrap: true })
if (Number(rows) > 0) {
  await service.db.execute(CREATE_TABLE)
  await insertRows(service.client, 0, Number(rows))
}
const readyMs = performance.now()
await service.db.query('SELECT v FROM kv WHERE k=0')
const firstReadMs = performance.now()
const { user, system } = process.cpuUsage()
console.log(JSON.stringify({ firstReadMs, readyMs, importedMs, cpuMs: (user + system) / 1000 }))
