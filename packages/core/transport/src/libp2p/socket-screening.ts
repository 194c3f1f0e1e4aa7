// Passes an incoming socket to libp2p only if its first bytes are libp2p's greeting. Setting up a
// connection in libp2p costs several times as much as accepting the socket. Port scanners and
// clients of other protocols would otherwise cause that work in the replica's thread.

import assert from 'node:assert'
import type { Server, Socket } from 'node:net'
import type { Listener, Transport } from '@libp2p/interface'
import { GREETING } from './optimistic-negotiation.ts'
import type { UnauthenticatedConnections } from './unauthenticated-connections.ts'

/** Wraps the factory of libp2p's TCP transport. Without `unauthenticated`, it changes nothing. */
export function withScreening<Components>(
  create: (components: Components) => Transport,
  unauthenticated: UnauthenticatedConnections | undefined,
): (components: Components) => Transport {
  if (!unauthenticated) return create
  return (components) => {
    const transport = create(components)
    const createListener = transport.createListener.bind(transport)
    transport.createListener = (options) => screen(createListener(options), unauthenticated)
    return transport
  }
}

function screen(listener: Listener, unauthenticated: UnauthenticatedConnections): Listener {
  // libp2p has no hook that runs before it wraps the socket.
  const { server } = listener as Listener & { server: Server }
  const [accept] = server.listeners('connection') as ((socket: Socket) => void)[]
  assert(accept !== undefined, 'the TCP listener of libp2p handles the connections of its server')
  server.off('connection', accept).on('connection', (socket) => {
    unauthenticated.add(socket)
    // An error closes the socket by itself. The listener only keeps it from being thrown.
    socket.on('error', () => undefined)
    socket.once('data', (bytes: Buffer) => {
      const length = Math.min(bytes.length, GREETING.length)
      if (GREETING.compare(bytes, 0, length, 0, length) !== 0) return void socket.destroy()
      socket.pause().unshift(bytes)
      unauthenticated.admit(socket, accept)
    })
  })
  const close = listener.close.bind(listener)
  listener.close = (...args) => {
    unauthenticated.closeAll()
    return close(...args)
  }
  return listener
}
