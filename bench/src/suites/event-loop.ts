// A read confirmation blocks the event loop, which delays requests that run no query.

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { Worker } from 'node:worker_threads'
import type { Database } from '@quorumlite/client'
import { startEmbeddedFollower } from '../cluster/embedded-follower.ts'
import type { LoadSummary } from '../load/load.ts'
import type { RouteLoad } from '../load/route-callers.ts'
import type { Result, Suite, SuiteOptions } from '../suite.ts'

const SETTINGS = { default: {}, 'readLeases: true': { readLeases: true } }
const QUERIES_PER_REQUEST = 6
/** In a partition, this ends each request, so that the callers keep sending new ones. */
const QUERY_TIMEOUT_MS = 50

export const eventLoop: Suite = {
  name: 'event-loop',
  summary: 'latency of a route without queries on a busy server, also during a partition',
  defaults: { seconds: 5, warmUpSeconds: 5 },
  async run(options) {
    const results: Result[] = []
    for (const [name, setting] of Object.entries(SETTINGS))
      if (options.selects(name)) results.push(...(await measure(name, setting, options)))
    return results
  },
}

async function measure(
  name: string,
  setting: { readonly readLeases?: boolean },
  { seconds, warmUpSeconds, progress }: SuiteOptions,
): Promise<Result[]> {
  progress(name)
  await using follower = await startEmbeddedFollower(setting)
  const { service, others } = follower
  await service.db.execute('CREATE TABLE t AS SELECT 1 AS n')
  const server = createServer(async (request, response) => {
    if (request.url === '/queries') await runQueries(service.db).catch(() => undefined)
    response.end()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  try {
    const busy = await callRoutes({ port, warmUpSeconds, seconds })
    for (const node of others) node.freeze()
    const partitioned = await callRoutes({ port, warmUpSeconds: 0, seconds })
    return Object.entries({ busy, partitioned }).map(([state, { p50Ms, p99Ms }]) => ({
      name: `${name}, ${state}`,
      p50Ms,
      p99Ms,
    }))
  } finally {
    for (const node of others) node.resume()
    server.close()
  }
}

async function runQueries(db: Database): Promise<void> {
  for (let i = 0; i < QUERIES_PER_REQUEST; i++)
    await db.query('SELECT n FROM t', [], { timeoutMs: QUERY_TIMEOUT_MS })
}

/** The callers have their own thread, which the server does not block. */
async function callRoutes(workerData: RouteLoad): Promise<LoadSummary> {
  const worker = new Worker(new URL('../load/route-callers.js', import.meta.url), { workerData })
  const [summary] = (await once(worker, 'message')) as [LoadSummary]
  return summary
}
