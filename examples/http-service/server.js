// An HTTP ticket service. Each process embeds a node in the same cluster. Any process can handle
// any request, because the driver forwards writes to the leader.

import { createServer } from 'node:http'
import { parseArgs } from 'node:util'
import { open } from 'quorumlite'
import { answer } from './http.js'
import { SCHEMA, createTickets } from './tickets.js'

const USAGE = `Usage: node server.js --data DIR --port PORT --peers ADDRESS,... --secret FILE [--listen ADDRESS]

  --data DIR           data directory for this process
  --port PORT          HTTP port to listen on (loopback only)
  --peers ADDRESS,...  host:port of every node; use the same list for all processes
  --secret FILE        cluster secret, created with 'quorumlite secret FILE'
  --listen ADDRESS     this node's address in --peers, if several nodes share a machine`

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
// On first startup, this waits for all nodes. After that, it only waits for a majority.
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

/** Finishes in-flight requests, transfers leadership, and stops the node. */
async function shutDown() {
  const closed = new Promise((resolve) => server.close(resolve))
  server.closeIdleConnections()
  await closed
  await ql.close()
}

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => void shutDown())

// A failed node cannot continue: exit, so that the process manager restarts the service.
void ql.failed.then((cause) => {
  console.error(cause)
  process.exit(1)
})
