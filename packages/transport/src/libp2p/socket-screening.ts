// Passes an incoming socket to libp2p only when its first bytes are those of libp2p. Setting up a
// connection there costs several times as much as accepting the socket, and port scanners and
// clients of other protocols would cause that in the replica's thread.

import assert from 'node:assert'
import type { Server, Socket } from 'node:net'
import type { Listener, Transport } from '@libp2p/interface'
import type { Clock } from '@quorumlite/runtime'
import type { StrangerLimits } from '../limits.ts'

/** The first message of every dialer: multistream-select, with its length prefix. */
const GREETING = Buffer.from('\x13/multistream/1.0.0\n')

/** Wraps the factory of libp2p's TCP transport. Without `limits`, it changes nothing. */
export function withScreening<Components>(
  create: (components: Components) => Transport,
  limits: StrangerLimits | undefined,
  clock: Clock,
): (components: Components) => Transport {
  if (!limits) return create
  return (components) => {
    const transport = create(components)
    const createListener = transport.createListener.bind(transport)
    transport.createListener = (options) => screen(createListener(options), limits, clock)
    return transport
  }
}

function screen(
  listener: Listener,
  { timeoutMs, totalMax }: StrangerLimits,
  clock: Clock,
): Listener {
  // libp2p has no hook that runs before it wraps the socket.
  const { server } = listener as Listener & { server: Server }
  const [accept] = server.listeners('connection') as ((socket: Socket) => void)[]
  assert(accept !== undefined, 'the TCP listener of libp2p handles the connections of its server')
  /** The oldest first. */
  const silent = new Set<Socket>()
  const drop = (socket: Socket): void => {
    silent.delete(socket)
    socket.destroy()
  }
  server.off('connection', accept).on('connection', (socket) => {
    const [oldest] = silent
    if (oldest && silent.size >= totalMax) drop(oldest)
    silent.add(socket)
    const timer = clock.setTimer(timeoutMs, () => drop(socket))
    const forget = (): void => {
      timer.cancel()
      silent.delete(socket)
    }
    socket.on('error', forget).on('close', forget)
    socket.once('data', (bytes: Buffer) => {
      forget()
      const length = Math.min(bytes.length, GREETING.length)
      if (GREETING.compare(bytes, 0, length, 0, length) !== 0) return drop(socket)
      socket.pause().unshift(bytes)
      accept(socket)
      socket.resume()
    })
  })
  const close = listener.close.bind(listener)
  listener.close = (...args) => {
    silent.forEach(drop)
    return close(...args)
  }
  return listener
}
