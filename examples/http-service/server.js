// A ticket list over HTTP. Each process embeds a node of the same cluster, and can answer any request: the client sends writes
// to the leader.

import { createServer } from 'node:http'
import { parseArgs } from 'node:util'
import { open } from 'quorumlite'
import { answer } from './http.js'
import { SCHEMA, createTickets } from './tickets.js'

const USAGE = `Usage: node server.js --data DIR --port PORT --peers ADDRESS,... --secret FILE [--listen ADDRESS]

  --data DIR           the directory of this process
  --port PORT          the HTTP port, on loopback
  --peers ADDRESS,...  host:port of the node in each process; the same list for all
  --secret FILE        the cluster's secret, from 'quorumlite secret FILE'
  --listen ADDRESS     the entry of this process, if several run on one machine`

const SCHEMA_TIMEOUT_MS = 60_000

/** @returns {{ port: number, node: import('quorumlite').OpenOptions }} */
function readCommandLine() {
  const { values } = parseArgs({
    options: {
      data: { type: 'string' },
      port: { type: 'string' },
      listen: { type: 'string' },
      secret: { type: 'string' },
      peers: { type: 'string' },
    },
  })
  const { data, port, listen, secret, peers } = values
  if (!data || !peers || !secret || !port || !/^\d+$/.test(port)) {
    console.error(USAGE)
    process.exit(2)
  }
  return {
    port: Number(port),
    node: {
      dataDir: data,
      peers: peers.split(','),
      secret: { file: secret },
      ...(listen !== undefined && { listen: [listen] }),
      onWaiting: (reason) => console.error(`waiting: ${reason}`),
    },
  }
}

const { port, node } = readCommandLine()
// Waits for all processes at the first start, later for a majority.
const ql = await open(node)

// Creates the table if it does not exist.
await ql.db.batch(SCHEMA, { timeoutMs: SCHEMA_TIMEOUT_MS })

const tickets = createTickets(ql.db)
const server = createServer((request, response) => {
  void answer(request, response, tickets, ql)
})
server.listen(port, '127.0.0.1', () => {
  const { port: httpPort } = /** @type {import('node:net').AddressInfo} */ (server.address())
  const { nodeId, addresses } = ql.node
  console.log(JSON.stringify({ ready: true, nodeId, http: httpPort, addresses, pid: process.pid }))
})

/** Completes pending requests, transfers the leadership, and stops the node. */
async function shutDown() {
  const closed = new Promise((resolve) => server.close(resolve))
  server.closeIdleConnections()
  await closed
  await ql.close()
}

for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void shutDown())

// A failed node cannot continue: exit, so that the process manager restarts the service.
void ql.failed.then((cause) => {
  console.error(cause)
  process.exit(1)
})
