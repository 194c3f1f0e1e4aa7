// The server runs a single-node cluster and the sync handler, and serves the static files.

import { join } from 'node:path'
import { serve } from '@hono/node-server'
import { serveStatic } from '@hono/node-server/serve-static'
import { createSyncHandler } from 'quorumlite/sync/server'
import { Hono } from 'hono'
import { migrate, open } from 'quorumlite'
import { mutations } from './src/mutations.js'

const { DATA_DIR = join(import.meta.dirname, 'data'), PORT = '3021' } = process.env

const node = await open({ dataDir: DATA_DIR, bootstrap: true })
await migrate(node.db, new URL('./migrations', import.meta.url))

const sync = createSyncHandler(node.client, {
  mutations,
  tables: ['seat', 'booking', 'wallet'],
  // A real service would get the user from a session instead of trusting a header.
  authorize(request) {
    const user = request.headers.get('x-user')
    return user === 'Ann' || user === 'Bob' ? { database: 'main', user, canWrite: true } : undefined
  },
})

const app = new Hono()
app.all('/sync/*', (context) => sync.fetch(context.req.raw))
app.use(serveStatic({ root: join(import.meta.dirname, 'dist') }))

const server = serve(
  { fetch: app.fetch, hostname: '127.0.0.1', port: Number(PORT) },
  ({ port }) => {
    console.log(
      `Open two windows: http://127.0.0.1:${port}/?user=Ann and http://127.0.0.1:${port}/?user=Bob`,
    )
  },
)

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
  process.on(signal, async () => {
    server.close()
    await sync.close()
    server.closeAllConnections()
    await node.close()
  })
}
