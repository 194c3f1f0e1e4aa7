import { once } from 'node:events'
import { createServer, request, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { until } from '@quorumlite/harness/wait'

export interface Upload {
  readonly path: string
  /** When the store has confirmed it, in milliseconds since 1970. */
  readonly timeMs: number
  readonly isStored: boolean
}

/** A proxy for an S3 store that records the uploads, independently of the archiver's metrics. */
export class StoreProxy implements AsyncDisposable {
  readonly #uploads: Upload[] = []
  readonly #server: Server

  static async start(target: string): Promise<StoreProxy> {
    const proxy = new StoreProxy(target)
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening')
    return proxy
  }

  private constructor(target: string) {
    this.#server = createServer((incoming, outgoing) => {
      const { method, url: path = '', headers } = incoming
      const onward = request(`http://${target}${path}`, { method, headers }, (response) => {
        if (method === 'PUT')
          this.#uploads.push({ path, timeMs: Date.now(), isStored: response.statusCode === 200 })
        response.pipe(outgoing.writeHead(response.statusCode!, response.headers))
      })
      incoming.pipe(onward).on('error', () => outgoing.destroy())
    })
  }

  /** Returns the upload with this index, and waits for it if necessary. */
  upload(index: number): Promise<Upload> {
    return until(() => this.#uploads[index], 'an upload to the archive')
  }

  get address(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.close().closeAllConnections()
    await once(this.#server, 'close')
  }
}
