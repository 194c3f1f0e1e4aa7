// A counter over HTTP, with all that a service needs to run in production with an embedded node.

import { createServer } from 'node:http'
import { open } from 'quorumlite'

// As the first process of a container, Node ignores SIGTERM unless it has a handler. The handler
// is installed before open(), which may wait for the other nodes.
let stop = () => process.exit(0)
process.once('SIGTERM', () => stop())

// The deployment provides the options of open() as JSON: the directory, the peers, the secret.
const { OPEN_OPTIONS, HOST = '0.0.0.0', PORT = '3000' } = process.env
if (!OPEN_OPTIONS) throw new Error('OPEN_OPTIONS has to contain the options of open() as JSON')
const logger = { ...console, debug: () => {} }
const ql = await open({ ...JSON.parse(OPEN_OPTIONS), logger })

// A failed node serves nothing. The process exits, so that its supervisor starts it again.
void ql.failed.then((cause) => {
  console.error(cause)
  process.exit(1)
})

await ql.db.execute('create table if not exists visit (id integer primary key)')

async function answer({ method, url }) {
  // The readiness probe asks the service, because the node is ready before this server listens.
  if (url === '/ready') return [ql.health().ready ? 200 : 503, ql.health()]
  if (url !== '/visits') return [404, { error: 'not found' }]
  if (method === 'POST') await ql.db.execute('insert into visit default values')
  const [row] = await ql.db.query('select count(*) as visits from visit')
  return [200, row]
}

const server = createServer((request, response) => {
  void answer(request)
    .catch((error) => {
      console.error(error)
      return [503, { error: error.code }]
    })
    .then(([status, body]) => {
      // A client that keeps its connection busy would otherwise delay the stop.
      if (!server.listening) response.setHeader('connection', 'close')
      response.writeHead(status, { 'content-type': 'application/json' })
      response.end(JSON.stringify(body))
    })
})
server.listen(Number(PORT), HOST)

// The server finishes its requests first. Then the node hands its leadership over, and stops.
stop = () => server.close(() => void ql.close())
