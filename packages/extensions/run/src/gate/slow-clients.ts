import type { Socket } from 'node:net'
import { systemClock } from '@quorumlite/runtime'
import { describeBytes } from '@quorumlite/wire'
import type { Log } from '../log.ts'
import { type Connection, reset } from './connection.ts'

/** Clients that keep reading are disconnected only at the higher limit. */
const UNREAD_BYTES_MAX = { stalled: 128 * 1024 * 1024, reading: 512 * 1024 * 1024 }
const STALLED_MS = 3_000
/** What the HTTP parser and the sockets of a blocked connection hold, roughly. */
const STREAM_BYTES = 128 * 1024
const CHECK_MS = 250

interface Client {
  readonly connection: Connection
  /** How much the kernel had accepted at the last check, and when that last changed. */
  sentBytes: number
  progressMs: number
}

/**
 * Limits the output that waits for all of a gate's clients together. Above the limit, it disconnects
 * the clients that have gone the longest without reading.
 */
export class SlowClients {
  readonly #log: Log
  readonly #clients = new Map<Socket, Client>()

  constructor(log: Log) {
    this.#log = log
  }

  track(socket: Socket, connection: Connection): void {
    if (this.#clients.size === 0) systemClock.setTimer(CHECK_MS, this.#check)
    this.#clients.set(socket, { connection, sentBytes: -1, progressMs: 0 })
  }

  readonly #check = (): void => {
    const nowMs = systemClock.nowMs()
    const blocked: { socket: Socket; bytes: number; progressMs: number }[] = []
    for (const [socket, client] of this.#clients) {
      const { connection } = client
      const unsentBytes = socket.writableLength
      if (socket.destroyed || (connection.destroyed && unsentBytes === 0))
        this.#clients.delete(socket)
      if (socket.destroyed || unsentBytes === 0) continue
      const sentBytes = socket.bytesWritten - unsentBytes
      if (sentBytes !== client.sentBytes) client.progressMs = nowMs
      client.sentBytes = sentBytes
      const bytes = STREAM_BYTES + unsentBytes + connection.bufferedBytes
      blocked.push({ socket, bytes, progressMs: client.progressMs })
    }
    let totalBytes = 0
    const excess = blocked
      .toSorted((a, b) => b.progressMs - a.progressMs)
      .filter(({ bytes, progressMs }) => {
        totalBytes += bytes
        return (
          totalBytes > UNREAD_BYTES_MAX[nowMs - progressMs > STALLED_MS ? 'stalled' : 'reading']
        )
      })
    for (const { socket } of excess) reset(socket)
    if (excess.length > 0) {
      const reason = `more than ${describeBytes(UNREAD_BYTES_MAX.stalled)} of responses were waiting to be read`
      this.#log('warn', `disconnected the ${excess.length} slowest clients because ${reason}`)
    }
    if (this.#clients.size > 0) systemClock.setTimer(CHECK_MS, this.#check)
  }
}
