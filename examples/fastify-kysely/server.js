// One instance of the service. It embeds a cluster node and can handle any request.

import { QuorumliteDialect } from 'quorumlite/orms/kysely'
import Fastify from 'fastify'
import { CamelCasePlugin, Kysely } from 'kysely'
import { migrate, open, QuorumliteError } from 'quorumlite'
import { routes } from './routes.js'

const { DATA_DIR, PEERS, LISTEN, SECRET_FILE, PORT } = process.env

// On first startup, this waits for all nodes. After that, it only waits for a majority.
const node = await open({
  dataDir: DATA_DIR,
  peers: PEERS.split(','),
  listen: [LISTEN],
  secret: { file: SECRET_FILE },
  client: { waitForMajority: true },
})

// A failed node cannot continue. The supervisor starts a new process.
void node.failed.then((cause) => {
  console.error(cause)
  process.exit(1)
})

// Every process runs this on startup, but each migration is applied only once.
await migrate(node.db, new URL('./migrations', import.meta.url))

const kyselyWith = (consistency) =>
  new Kysely({
    dialect: new QuorumliteDialect({ database: node.db, consistency }),
    plugins: [new CamelCasePlugin()],
  })

const app = Fastify()
app.setErrorHandler((error, _request, reply) => {
  const isTemporary =
    error instanceof QuorumliteError && (error.retryable || error.code === 'OUTCOME_UNKNOWN')
  if (isTemporary) reply.code(503).header('retry-after', 1)
  reply.send(error)
})
app.addHook('onClose', () => node.close())
await app.register(routes, { db: kyselyWith('linearizable'), localDb: kyselyWith('stale') })

const url = await app.listen({ host: '127.0.0.1', port: Number(PORT) })
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => void app.close())
console.log(`process ${process.pid} listening on ${url}`)
