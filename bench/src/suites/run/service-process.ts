// A small HTTP service on better-sqlite3, which knows nothing of quorumlite.
// Usage: PORT=3000 node service-process.js DIRECTORY

import { createWriteStream, renameSync } from 'node:fs'
import { createServer, type IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { openNative } from '../../peers/native-sqlite.ts'

const [directory = '.'] = process.argv.slice(2)
const db = await openNative(() => undefined, join(directory, 'service.db'))
const rowCount = db.prepare('select max(id) from item').pluck().get() as number
const select = db.prepare('select hex(body) from item where id = ?').pluck()
const update = db.prepare('update item set body = randomblob(length(body)) where id = ?')

async function answer(request: IncomingMessage): Promise<unknown> {
  const id = 1 + Math.floor(Math.random() * rowCount)
  if (request.url === '/read') return select.get(id)
  if (request.url === '/write') return update.run(id)
  if (request.url === '/wal') return void db.exec('pragma journal_mode = wal')
  if (request.url === '/rollback') return void db.exec('pragma journal_mode = delete')
  await pipeline(request, createWriteStream(join(directory, 'upload.part')))
  return renameSync(join(directory, 'upload.part'), join(directory, 'upload'))
}

createServer((request, response) => {
  void answer(request).then((result) => response.end(JSON.stringify(result)))
}).listen(Number(process.env['PORT']), '127.0.0.1', () => console.error('the service listens'))
