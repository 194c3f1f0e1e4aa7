import { once } from 'node:events'
import { createServer } from 'node:http'
import { toHostPort, toMultiaddr } from '@quorumlite/transport'
import { QuorumliteError } from '@quorumlite/wire'
import type { NodeHealth } from '../api/node.ts'

const CHECKS = ['live', 'ready', 'leader'] as const
const CONNECTIONS_MAX = 256
const TIMEOUT_MS = 5_000

export interface HealthServer {
  close(): Promise<void>
}

/**
 * Answers `/live`, `/ready` and `/leader` over HTTP with status 200 or 503, and the health as JSON.
 *
 * @throws QuorumliteError INVALID_ARGUMENT; LISTEN_FAILED if the address cannot be listened on
 */
export async function serveHealth(address: string, read: () => NodeHealth): Promise<HealthServer> {
  const tcp = toHostPort(toMultiaddr(address))
  if (!tcp) throw new QuorumliteError('INVALID_ARGUMENT', 'option health must be host:port')
  const timeouts = { requestTimeout: TIMEOUT_MS, connectionsCheckingInterval: TIMEOUT_MS }
  const server = createServer(timeouts, (request, response) => {
    const check = CHECKS.find((each) => `/${each}` === request.url?.split('?')[0])
    const health = read()
    const headers = { 'content-type': 'application/json', connection: 'close' }
    if (!check) response.writeHead(404, headers).end()
    else response.writeHead(health[check] ? 200 : 503, headers).end(`${JSON.stringify(health)}\n`)
  })
  server.maxConnections = CONNECTIONS_MAX
  await once(server.listen(tcp), 'listening').catch((cause: Error) => {
    throw new QuorumliteError(
      'LISTEN_FAILED',
      `cannot answer health checks on ${address}: ${cause.message}`,
      { cause },
    )
  })
  // A connection that cannot be accepted fails its check. It must not end the process.
  server.on('error', () => undefined)
  return {
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve())
        server.closeAllConnections()
      }),
  }
}
