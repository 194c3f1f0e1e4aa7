// The messages of PostgreSQL's protocol: https://www.postgresql.org/docs/18/protocol-message-formats.html

import type { Socket } from 'node:net'

const MESSAGE_BYTES_MAX = 30_000

/** The server has answered with an error. `code` is the SQLSTATE. */
export class Rejection extends Error {
  readonly code: string | undefined

  constructor(body: Buffer) {
    const fields = new Map(
      String(body)
        .split('\0')
        .map((it) => [it[0], it.slice(1)]),
    )
    super(fields.get('M'))
    this.code = fields.get('C')
  }
}

export function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4)
  bytes.writeInt32BE(value)
  return bytes
}

/** @param type empty for the first message of a connection */
export function send(socket: Socket, type: string, ...parts: readonly (Buffer | string)[]): void {
  const body = Buffer.concat(parts.map((it) => Buffer.from(it)))
  socket.write(Buffer.concat([Buffer.from(type), int32(4 + body.length), body]))
}

/** Appends to the bytes that have been received already. */
export async function receiveAtLeast(
  socket: Socket,
  length: number,
  received: Buffer,
): Promise<Buffer> {
  const chunks = [received]
  for (let bytes = received.length; bytes < length;) {
    const chunk = socket.read() as Buffer | null
    if (chunk) chunks.push(chunk)
    else await nextEvent(socket, 'readable')
    bytes += chunk?.length ?? 0
  }
  return Buffer.concat(chunks)
}

/** Leaves any further bytes in the socket. */
export async function receive(socket: Socket, length: number): Promise<Buffer> {
  const data = await receiveAtLeast(socket, length, Buffer.alloc(0))
  if (data.length > length) socket.unshift(data.subarray(length))
  return data.subarray(0, length)
}

/** @throws Rejection */
export async function receiveAuthentication(
  socket: Socket,
): Promise<{ request: number; data: Buffer }> {
  const header = await receive(socket, 5)
  const [type, length] = [header.toString('latin1', 0, 1), header.readInt32BE(1)]
  if ((type !== 'R' && type !== 'E') || length < 8 || length > MESSAGE_BYTES_MAX)
    throw new Error("the server does not speak PostgreSQL's protocol")
  const body = await receive(socket, length - 4)
  if (type === 'E') throw new Rejection(body)
  return { request: body.readInt32BE(), data: body.subarray(4) }
}

/** Unlike `events.once`, it also rejects if the socket closes without an error. */
export async function nextEvent(socket: Socket, event: string): Promise<void> {
  if (!socket.destroyed) {
    const { promise, resolve } = Promise.withResolvers<boolean>()
    const [onEvent, onClose] = [(): void => resolve(true), (): void => resolve(false)]
    socket.on(event, onEvent).on('error', onClose).on('close', onClose)
    const hasHappened = await promise
    socket.off(event, onEvent).off('error', onClose).off('close', onClose)
    if (hasHappened) return
  }
  throw socket.errored ?? new Error('the server closed the connection')
}
