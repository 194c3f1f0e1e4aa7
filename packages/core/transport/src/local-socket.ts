// Client streams between the processes of one machine. They are not encrypted, because they never
// leave it. The handshake on them is the same as over the network.
//
// Any local user can connect to the socket. On some systems it can also listen there while no node
// does, and could later pass a client's handshake on to the next node.
// So a client first shows a key from the data directory. Each node
// writes a new one after it has begun to listen, and a client reads it before it connects. A key
// that reaches another listener is therefore already void.

import { randomBytes, timingSafeEqual } from 'node:crypto'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import {
  connectInDirectory,
  type DirectorySocket,
  listenInDirectory,
  systemClock,
} from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import type { ByteStream } from './byte-stream.ts'
import { DialError } from './dial-error.ts'
import { createFramedChannel } from './framed-channel.ts'
import { acceptRelay, createRelayedChannel, requestRelay } from './handshake/relay.ts'
import { type Channel, CLIENT_PROTOCOL } from './transport-types.ts'

/** One of the sockets of a data directory. Each has a key of its own. */
export interface LocalSocket {
  readonly purpose: string
  readonly keyFile: string
}

const CLIENTS: LocalSocket = { purpose: 'clients', keyFile: 'socket.key' }
/** The first frame has only the names of the client, and the key. */
const GREETING_BYTES_MAX = 1_024

/**
 * Accepts the client streams of other processes that have opened the data directory. Resolves with
 * undefined if the system has no local sockets.
 */
export async function listenLocally(
  dataDir: string,
  accept: (channel: Channel) => void,
  { purpose, keyFile }: LocalSocket = CLIENTS,
): Promise<DirectorySocket | undefined> {
  const key = Buffer.from(randomBytes(16).toString('hex'))
  const file = join(dataDir, keyFile)
  const listening = await listenInDirectory(dataDir, purpose, (socket, admit) => {
    const channel = toChannel(socket, '')
    channel.limitFrames(GREETING_BYTES_MAX)
    let client: Channel
    acceptRelay(channel, systemClock, async ({ clientPeer, clientAddress, socketKey }) => {
      const shown = Buffer.from(socketKey ?? '')
      if (shown.length !== key.length || !timingSafeEqual(shown, key))
        throw new QuorumliteError(
          'UNAVAILABLE',
          'the node restarted while the client was connecting',
        )
      admit()
      client = createRelayedChannel(channel, clientPeer, clientAddress)
    }).then(
      () => accept(client),
      () => undefined,
    )
  })
  if (typeof listening === 'string') return undefined
  const close = (): void => {
    try {
      rmSync(file, { force: true })
    } catch {
      // A key that stays behind is void.
    }
    listening.close()
  }
  try {
    writeFileSync(file, key, { mode: 0o600 })
  } catch {
    // A node on a full disk still serves its own process.
    close()
    return undefined
  }
  return { ...listening, close }
}

/**
 * Opens a client stream to the node that runs on the data directory in another process.
 *
 * @throws QuorumliteError UNAVAILABLE if no node runs there
 */
export async function dialLocally(
  dataDir: string,
  clientPeer: string,
  nodePeer: string,
  { purpose, keyFile }: LocalSocket = CLIENTS,
): Promise<Channel> {
  let socketKey: string
  try {
    socketKey = readSocketKey(dataDir, keyFile)
  } catch (cause) {
    throw new DialError('REFUSED', dataDir, CLIENT_PROTOCOL, cause)
  }
  const socket = await connectInDirectory(dataDir, purpose)
  if (!socket) throw new DialError('REFUSED', dataDir, CLIENT_PROTOCOL)
  const channel = toChannel(socket, nodePeer)
  const clientAddress = `(process ${process.pid})`
  await requestRelay(channel, { nodeId: 0, clientPeer, clientAddress, socketKey }, systemClock)
  return channel
}

/**
 * Reads the key by which a process proves its access to the data directory. Throws if no node has
 * written one. It reads synchronously, because the service may keep libuv's pool busy.
 */
export function readSocketKey(dataDir: string, keyFile: string = CLIENTS.keyFile): string {
  return readFileSync(join(dataDir, keyFile), 'utf8')
}

function toChannel(socket: Socket, remotePeer: string): Channel {
  socket.allowHalfOpen = true
  const stream: ByteStream = {
    attach(events) {
      let error: Error | undefined
      socket.on('data', (bytes: Uint8Array) => events.onData(bytes))
      socket.on('drain', () => events.onDrain())
      socket.on('end', () => events.onEnd())
      socket.on('error', (cause) => (error = cause))
      socket.on('close', () => events.onClose(error))
    },
    write(parts) {
      if (socket.writable) socket.write(Buffer.concat(parts))
    },
    get needsDrain() {
      return socket.writableNeedDrain
    },
    // Below its high-water mark, a socket does not report when it has sent its bytes.
    get unsentBytes() {
      return socket.writableNeedDrain ? socket.writableLength : 0
    },
    pause: () => void socket.pause(),
    resume: () => void socket.resume(),
    closeWrite: () => void socket.end(),
    abort: (reason) => void socket.destroy(reason),
  }
  return createFramedChannel(stream, { remotePeer, protocol: CLIENT_PROTOCOL, clock: systemClock })
}
