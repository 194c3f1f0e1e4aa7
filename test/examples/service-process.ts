import { fileURLToPath } from 'node:url'
import { Subprocess } from '@quorumlite/harness/subprocess'

const SERVER = fileURLToPath(new URL('../../examples/http-service/server.js', import.meta.url))

export interface Ready {
  readonly nodeId: number
  readonly http: number
  readonly addresses: readonly string[]
}

/** One process of the example service. */
export class ServiceProcess extends Subprocess {
  ready!: Ready

  /** Resolves when the service is ready. Rejects with its output if it exits before. */
  static async start(args: readonly string[]): Promise<ServiceProcess> {
    const service = new ServiceProcess([process.execPath, SERVER, ...args])
    service.ready = JSON.parse(await service.nextLine()) as Ready
    return service
  }

  get url(): string {
    return `http://127.0.0.1:${this.ready.http}`
  }

  async request(method: string, path: string, body?: unknown, key?: string): Promise<Response> {
    return fetch(`${this.url}${path}`, {
      method,
      ...(body !== undefined && { body: JSON.stringify(body) }),
      ...(key !== undefined && { headers: { 'idempotency-key': key } }),
    })
  }

  async json(method: string, path: string, body?: unknown, key?: string): Promise<unknown> {
    const response = await this.request(method, path, body, key)
    return response.json()
  }
}
