// Servers that are not the PostgreSQL server which a client wants.

import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { connect as connectTls, type SecureContextOptions, TLSSocket } from 'node:tls'

const SSL_REQUEST = Buffer.from([0, 0, 0, 8, 4, 210, 22, 47])

export interface Impostor extends Disposable {
  readonly port: number
}

function message(type: string, body: string): Buffer {
  const bytes = Buffer.from(`${type}\0\0\0\0${body}`)
  bytes.writeInt32BE(bytes.length - 1, 1)
  return bytes
}

/** Calls `serve` with the startup message, after accepting TLS if it has a certificate. */
async function listen(
  identity: SecureContextOptions | undefined,
  serve: (socket: Socket, startup: Buffer) => void,
): Promise<Impostor> {
  const start = (socket: Socket): void => {
    socket.on('error', () => {})
    socket.once('data', (first: Buffer) => {
      if (first[0] !== 0) return void socket.destroy()
      if (!first.equals(SSL_REQUEST)) return serve(socket, first)
      socket.write(identity ? 'S' : 'N')
      start(identity ? new TLSSocket(socket, { ...identity, isServer: true }) : socket)
    })
  }
  const server = createServer(start).listen(0, '127.0.0.1')
  await once(server, 'listening')
  return {
    port: (server.address() as AddressInfo).port,
    [Symbol.dispose]: () => void server.close(),
  }
}

/** Asks for the password as plain text, records it, and rejects it. */
export function collectPasswords(
  seen: string[],
  identity?: SecureContextOptions,
): Promise<Impostor> {
  return listen(identity, (socket) => {
    socket.write(message('R', '\0\0\0\x03'))
    socket.once('data', (reply: Buffer) => {
      if (reply[0] === 'p'.charCodeAt(0))
        seen.push(
          `${socket instanceof TLSSocket ? 'TLS' : 'plain'} ${String(reply.subarray(5, -1))}`,
        )
      socket.end(message('E', 'SFATAL\0C28P01\0Mwrong password\0\0'))
    })
  })
}

export function startingUp(): Promise<Impostor> {
  return listen(undefined, (socket) => socket.end(message('E', 'SFATAL\0C57P03\0Mstarting up\0\0')))
}

/** Offers SCRAM, and then accepts the client without proving that it knows the password. */
export function skipProof(identity: SecureContextOptions): Promise<Impostor> {
  return listen(identity, (socket) => {
    socket.write(message('R', '\0\0\0\x0aSCRAM-SHA-256-PLUS\0SCRAM-SHA-256\0\0'))
    socket.once('data', () =>
      socket.end(Buffer.concat([message('R', '\0\0\0\0'), message('Z', 'I')])),
    )
  })
}

/** Forwards sessions to the real server, but presents its own certificate. */
export function relay(port: number, identity: SecureContextOptions): Promise<Impostor> {
  return listen(identity, (socket, startup) => {
    const plain = connect(port, '127.0.0.1').on('error', () => {})
    plain.write(SSL_REQUEST)
    plain.once('data', () => {
      const server = connectTls({ socket: plain, rejectUnauthorized: false }).on('error', () => {})
      server.write(startup)
      socket.pipe(server).pipe(socket)
      socket.on('close', () => server.destroy())
    })
  })
}
