// Sockets to the port of the program on this machine.

import { once } from 'node:events'
import { Socket } from 'node:net'
import type { Log } from '../log.ts'

/** Many programs give special privileges to 127.0.0.1, which the gate's clients must not inherit. */
const SOURCE_ADDRESS = '127.0.0.2'
/** A dial on loopback takes this long only if the program's backlog is full. */
const DIAL_TIMEOUT_MS = 2500

export class ProgramDialer {
  readonly #port: number
  readonly #log: Log
  #hasWarned = false

  constructor(port: number, log: Log) {
    this.#port = port
    this.#log = log
  }

  /** Resolves with the error if nothing accepts the connection. */
  async dial(): Promise<ProgramSocket | NodeJS.ErrnoException> {
    let result = await this.#dial('127.0.0.1', SOURCE_ADDRESS)
    if (result instanceof ProgramSocket) return result
    if (result.syscall === 'bind' && result.code === 'EADDRNOTAVAIL')
      result = await this.#dial('127.0.0.1')
    if (!(result instanceof ProgramSocket) && result.code === 'ECONNREFUSED')
      result = (await this.#dialIpv6()) ?? result
    if (!(result instanceof ProgramSocket)) return result
    if (result.localAddress !== SOURCE_ADDRESS && !this.#hasWarned) {
      this.#hasWarned = true
      this.#log(
        'warn',
        `the program cannot be reached from ${SOURCE_ADDRESS}, so all clients appear to connect from ${result.localAddress}. Configure the program to listen on 127.0.0.1, or make sure that it does not grant special privileges to local clients.`,
      )
    }
    return result
  }

  async #dialIpv6(): Promise<ProgramSocket | Error | undefined> {
    const ipv6 = await this.#dial('::1')
    // Only a timeout, which has no code, shows that the program listens there.
    if (!(ipv6 instanceof ProgramSocket)) return ipv6.code ? undefined : ipv6
    // The program may have begun to listen on both addresses since IPv4 was refused.
    const ipv4 = await this.#dial('127.0.0.1', SOURCE_ADDRESS)
    if (!(ipv4 instanceof ProgramSocket)) return ipv6
    ipv6.destroy()
    return ipv4
  }

  async #dial(host: string, localAddress?: string): Promise<ProgramSocket | NodeJS.ErrnoException> {
    const socket = new ProgramSocket()
    socket.setTimeout(DIAL_TIMEOUT_MS, () =>
      socket.destroy(new Error('timed out connecting to the program')),
    )
    try {
      await once(socket.connect({ host, port: this.#port, localAddress }), 'connect')
      return socket.setTimeout(0).setNoDelay()
    } catch (error) {
      return error as NodeJS.ErrnoException
    }
  }
}

type Done = (error?: Error | null) => void

/**
 * A socket that can still be read after a write has failed. A program may refuse an upload and
 * close without reading it, and an ordinary socket would then drop the answer.
 */
export class ProgramSocket extends Socket {
  hasWriteFailed = false

  constructor() {
    super({ allowHalfOpen: true })
    // Each error is followed by the event 'close', on which the users of the socket act.
    this.on('error', () => undefined)
  }

  override _write(chunk: Buffer, encoding: BufferEncoding, done: Done): void {
    super._write(chunk, encoding, this.#noteFailure(done))
  }

  override _writev(chunks: { chunk: Buffer; encoding: BufferEncoding }[], done: Done): void {
    super._writev?.(chunks, this.#noteFailure(done))
  }

  #noteFailure(done: Done): Done {
    return (error) => {
      if (error) this.hasWriteFailed = true
      done()
    }
  }
}
