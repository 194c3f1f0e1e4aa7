import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { setTimeout as pause } from 'node:timers/promises'
import type { Client } from '@quorumlite/client'
import { concurrently, Target, type TargetSettings } from '@quorumlite/harness/hostile/attack'

/** By their role for the database `tenant`. `small` may write to the database of that name, and `root` is `admin` for all. */
export type Tokens = Readonly<
  Record<'roleless' | 'read' | 'write' | 'small' | 'admin' | 'root', string>
>

export interface ServiceTargetSettings extends TargetSettings {
  readonly url: string
  readonly tokens: Tokens
  /** For attacks on the sync handler: a device's cursor from before the database was filled. */
  readonly cursor?: string | undefined
}

/** An attack on a service with a gateway. It runs in a process of its own, which ends with its time. */
export interface ServiceAttack {
  readonly name: string
  /** Set if it aims at something that a server of the application has to limit itself, or at no gateway. */
  readonly skipsOwnServer?: boolean
  /** Set if its HTTP requests go to the service's own code instead of the gateway. */
  readonly callsApplication?: boolean
  /** Fills the database `tenant` before the measurement. */
  readonly prepareTenant?: (client: Client) => Promise<void>
  readonly run: (target: ServiceTarget) => Promise<unknown>
}

export function toRequest(
  method: string,
  path: string,
  token?: string,
  body: unknown = '',
): Buffer {
  const text = typeof body === 'string' ? body : JSON.stringify(body)
  const authorization = token ? `authorization: Bearer ${token}\r\n` : ''
  const length = `content-length: ${Buffer.byteLength(text)}`
  return Buffer.from(
    `${method} ${path} HTTP/1.1\r\nhost: a\r\n${authorization}${length}\r\n\r\n${text}`,
  )
}

/** Without an address of their own, attackers share 127.0.0.1 with the honest clients. */
export class ServiceTarget extends Target {
  readonly tokens: Tokens
  readonly cursor: string | undefined
  readonly #port: number

  constructor(settings: ServiceTargetSettings) {
    super(settings)
    this.tokens = settings.tokens
    this.cursor = settings.cursor
    this.#port = Number(new URL(settings.url).port)
  }

  note(outcome: string): void {
    this.outcomes[outcome] = (this.outcomes[outcome] ?? 0) + 1
  }

  /** A connection that reads nothing by itself. */
  open(localAddress: string = '127.0.0.1'): Socket {
    return connect({ host: '127.0.0.1', port: this.#port, localAddress }).on(
      'error',
      () => undefined,
    )
  }

  /** Keeps so many connections open. One that the gateway closes is replaced. */
  keepOpen(
    count: number,
    use: (socket: Socket) => void,
    addressOf?: (i: number) => string,
  ): Promise<unknown> {
    return concurrently(count, async (i) => {
      for (;;) {
        const socket = this.open(addressOf?.(i))
        use(socket)
        await new Promise((resolve) => socket.once('close', resolve))
        this.note('closed')
        await pause(100)
      }
    })
  }

  /** Each caller sends requests one after the other, each on a new connection, and takes the responses. */
  flood(callers: number, next: () => Buffer): Promise<unknown> {
    return concurrently(callers, async () => {
      for (;;) {
        const socket = this.open()
        const request = next()
        // As the last header, so that the end of the response is that of the connection.
        const headEnd = request.indexOf('\r\n\r\n')
        socket.write(`${request.toString('latin1', 0, headEnd)}\r\nconnection: close`)
        socket.write(request.subarray(headEnd))
        let status = 'closed'
        socket.once('data', (data: Buffer) => (status = data.toString('latin1', 9, 12))).resume()
        await once(socket, 'close').catch(() => undefined)
        this.note(status)
      }
    })
  }
}
