// For paused-process.test.ts: an HTTP service with an embedded node. Each route returns a counter, and
// has its own way of getting from the request to the queries.
import { createServer } from 'node:http'
import { createRequire } from 'node:module'
import { open } from 'quorumlite'
import { knexOptions } from 'quorumlite/orms'

const POOL_SIZE = 2
const SELECT = 'select n from counter'

const { db } = await open(JSON.parse(process.argv[2]))

/** The lowest value of three queries. */
async function handle(query = () => db.query(SELECT)) {
  const values = []
  for (let i = 0; i < 3; i++) values.push((await query())[0].n)
  return Math.min(...values)
}

/** Lets `size` requests run at a time. The end of one starts the next, in the same turn. */
function throughQueue(size) {
  const waiting = []
  let running = 0
  const consume = async () => {
    for (running++; waiting.length > 0;) {
      const respond = waiting.shift()
      const result = handle()
      respond(result)
      await result.catch(() => undefined)
    }
    running--
  }
  return () =>
    new Promise((respond) => {
      waiting.push(respond)
      if (running < size) void consume()
    })
}

function throughKnex(path) {
  const createKnex = createRequire(import.meta.url)(path)
  const knex = createKnex({ ...knexOptions(createKnex, db), pool: { min: 1, max: POOL_SIZE } })
  return () => handle(() => knex('counter').select('n'))
}

const routes = {
  '/plain': () => handle(),
  '/pool': process.env.QL_KNEX ? throughKnex(process.env.QL_KNEX) : throughQueue(POOL_SIZE),
  '/queue': throughQueue(1),
}

const server = createServer(async (request, response) => {
  response.end(String(await routes[request.url]()))
})
server.listen(0, '127.0.0.1', () => process.send(server.address().port))
process.once('disconnect', () => process.exit())
