// Serves clients of any protocol over TCP. Either side may speak first, and may close its half.

import { createServer, type Server, type Socket } from 'node:net'
import { CLIENT_SOCKET_OPTIONS, type Connect, type InFlight, reset } from './connection.ts'

export function createTcpProxy(connect: Connect, clients: InFlight): Server {
  async function serve(client: Socket): Promise<void> {
    const connection = await connect(client, client)
    if (!connection) return reset(client)
    connection.markEndless()
    clients.markEndless(client)
    connection.on('error', () => (client.writableEnded ? client.destroySoon() : reset(client)))
    client.pipe(connection).pipe(client)
  }

  const options = { ...CLIENT_SOCKET_OPTIONS, allowHalfOpen: true }
  return createServer(options, (client) => void serve(client))
}
