// One instance of the service. It embeds a cluster node and can handle any request.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import Fastify from 'fastify'
import { open } from 'quorumlite'
import { openReport } from './report.js'
import { databaseOf, prepareDatabases, saveTask, signUp, watchTasks } from './teams.js'

const { DATA_DIR, PEERS, LISTEN, SECRET_FILE, PORT } = process.env
const PAGE = readFileSync(new URL('./page.html', import.meta.url))
const TEXT = { type: 'string', minLength: 1, maxLength: 100 }
const EMAIL = { ...TEXT, format: 'email' }
const TEAM = { type: 'string', pattern: '^[a-z0-9]{1,30}$' }
const object = (properties) => ({ type: 'object', properties, required: Object.keys(properties) })

const node = await open({
  dataDir: join(DATA_DIR, 'node'),
  peers: PEERS.split(','),
  listen: [LISTEN],
  secret: { file: SECRET_FILE },
})
const { client } = node
await prepareDatabases(client)
const report = await openReport(client, join(DATA_DIR, 'report.duckdb'))

void Promise.race([node.failed, report.failed]).then((cause) => {
  console.error(cause)
  process.exit(1)
})

const app = Fastify({ forceCloseConnections: true })
app.get('/', (_request, reply) => reply.type('text/html').send(PAGE))
app.get('/report', () => report.read())

app.put(
  '/accounts/:email',
  { schema: { params: object({ email: EMAIL }), body: object({ name: TEXT, team: TEAM }) } },
  async ({ params, body }, reply) => {
    if (await signUp(client, { ...body, ...params })) return reply.code(204).send()
    return reply.code(409).send({ message: `${params.email} belongs to another team` })
  },
)

app.put(
  '/accounts/:email/tasks/:id',
  { schema: { body: object({ title: TEXT, done: { type: 'boolean' } }) } },
  async ({ params, body }, reply) => {
    await saveTask(await teamDatabase(params), { ...body, id: params.id, owner: params.email })
    return reply.code(204).send()
  },
)

// Streams server-sent events. Each event contains the full task list.
app.get('/accounts/:email/tasks', async ({ params }, reply) => {
  const results = watchTasks(await teamDatabase(params))
  const events = ReadableStream.from(results).pipeThrough(
    new TransformStream({
      transform: (tasks, stream) => stream.enqueue(`data: ${JSON.stringify(tasks)}\n\n`),
    }),
  )
  return reply.type('text/event-stream').send(events)
})

/** A real service would get the email address from a session, not from the URL. */
async function teamDatabase({ email }) {
  const db = await databaseOf(client, email)
  if (db) return db
  throw Object.assign(new Error(`account ${email} does not exist`), { statusCode: 404 })
}

app.addHook('onClose', async () => {
  await report.close()
  await node.close()
})
const url = await app.listen({ host: '127.0.0.1', port: Number(PORT) })
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => void app.close())
console.log(`process ${process.pid} listening on ${url}`)
