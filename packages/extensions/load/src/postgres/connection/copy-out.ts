// Reads the rows of COPY TO STDOUT straight from the socket. node-postgres would allocate several
// objects for each row. https://www.postgresql.org/docs/18/protocol-flow.html#PROTOCOL-COPY

import type { Socket } from 'node:net'
import type { PostgresClient } from '@quorumlite/load/vendor/postgres'
import { receiveAtLeast, Rejection, send } from './messages.ts'

const [COPY_DATA, ERROR, READY] = Buffer.from('dEZ')
const MESSAGE_HEADER_BYTES = 5
const FILE_HEADER_BYTES = 19
const TRAILER = 0xff

export interface RowReader {
  /** A longer row is cut off after this many bytes, and `add` must then throw. */
  readonly rowBytesMax: number
  /** Receives a row in the binary format of COPY. */
  add(data: Buffer, start: number, end: number): void
  /** Called whenever the rows that have arrived so far have been added. */
  onIdle(): void
}

/**
 * The client must have no other query. After an error, it can only be closed.
 *
 * @param toFailure converts an error of the server or the connection
 */
export async function copyOut(
  client: PostgresClient,
  select: string,
  reader: RowReader,
  toFailure: (cause: unknown) => Error,
): Promise<void> {
  const socket = client.connection.stream as Socket
  const [parse] = socket.listeners('data') as [(chunk: Buffer) => void]
  socket.pause().off('data', parse)
  send(socket, 'Q', `COPY (${select}) TO STDOUT (FORMAT binary)\0`)
  let data: Buffer = Buffer.alloc(0)
  let skipped = FILE_HEADER_BYTES
  for (let at = 0; ;) {
    const start = at + MESSAGE_HEADER_BYTES
    const length = start <= data.length ? data.readUInt32BE(at + 1) - 4 : 0
    if (length < 0) throw toFailure(new Error('the server sent an invalid message'))
    const end = start + Math.min(length, skipped + reader.rowBytesMax)
    if (end > data.length) {
      reader.onIdle()
      data = await receiveAtLeast(socket, end - at, data.subarray(at)).catch((error: unknown) => {
        throw toFailure(error)
      })
      at = 0
      continue
    }
    const type = data[at]
    at = end
    if (type === COPY_DATA) {
      if (data[start + skipped] !== TRAILER) reader.add(data, start + skipped, end)
      skipped = 0
    } else if (type === ERROR) throw toFailure(new Rejection(data.subarray(start, end)))
    else if (type === READY) {
      if (at < data.length) socket.unshift(data.subarray(at))
      socket.on('data', parse).resume()
      return
    }
  }
}
