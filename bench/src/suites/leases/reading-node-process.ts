// Takes the place of `quorumlite start` in a ProcessCluster: a service that embeds a node, and
// reads at a fixed pace. Each HTTP request sets its behaviour, and returns its counters.

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { parseArgs } from 'node:util'
import { importProduct } from '../../cluster/base-build.ts'
import { metricOf } from './metric-of.ts'
import { countDelays, setSlowPart, type SlowPart } from './slow-io.ts'

export interface Behaviour {
  readonly isReading: boolean
  readonly slowPart?: SlowPart | undefined
}

export interface Counters {
  /** Reads that were answered. */
  readonly reads: number
  /** Reads that were answered in the calling thread. */
  readonly localReads: number
  readonly hasLease: boolean
  readonly checkpointBytes: number
  readonly delays: number
}

const READ_INTERVAL_MS = 10

const text = { type: 'string', default: '' } as const
const { values } = parseArgs({
  allowPositionals: true,
  options: {
    checkout: text,
    data: text,
    name: text,
    listen: text,
    peers: text,
    secret: text,
    'no-read-leases': { type: 'boolean' },
  },
})
const { open } = await importProduct(values.checkout)
const service = await open({
  dataDir: values.data,
  name: values.name,
  listen: [values.listen],
  peers: values.peers.split(','),
  secret: { file: values.secret },
  client: { timeoutMs: 60_000 },
  ...(values['no-read-leases'] && { readLeases: false }),
})

let isReading = false
let reads = 0
let isClosing = false

// A read does not wait for the one before it, so that the pace is the same in every build.
setInterval(async () => {
  if (!isReading || isClosing) return
  try {
    await service.db.query('SELECT v FROM kv WHERE k=?', [1 + (reads % 1000)])
    reads++
  } catch (error) {
    if (!isClosing) throw error
  }
}, READ_INTERVAL_MS)

process.once('SIGTERM', async () => {
  isClosing = true
  await service.close()
  process.exit()
})

const server = createServer(async (request, response) => {
  const behaviour = (await json(request)) as Behaviour
  isReading = behaviour.isReading
  setSlowPart(behaviour.slowPart)
  const { metrics } = await service.metrics()
  const counters: Counters = {
    reads,
    localReads: metricOf(metrics, 'short_queries_total', 'calling_thread'),
    hasLease: metricOf(metrics, 'has_read_lease') === 1,
    checkpointBytes: metricOf(metrics, 'checkpoint_written_bytes_total'),
    delays: countDelays(),
  }
  response.setHeader('connection', 'close').end(JSON.stringify(counters))
})
await once(server.listen(0, '127.0.0.1'), 'listening')
const http = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
const { nodeId, peerId, addresses, clusterId } = service.node
console.log(JSON.stringify({ nodeId, peerId, addresses, clusterId, http, pid: process.pid }))
