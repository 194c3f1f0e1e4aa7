// A site for the tests of sync in Chromium: the files of app/, built by Vite, and a sync handler.

import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { extname, join } from 'node:path'
import type { Client } from '@quorumlite/client'
import type { Mutations } from '@quorumlite/sync'
import { createSyncHandler, type SyncHandler } from '@quorumlite/sync/server'
import { build, type Rolldown } from 'vite'

const APP = join(import.meta.dirname, 'app')
const TYPES: Record<string, string> = {
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.wasm': 'application/wasm',
}

export const SCHEMA = `
  create table item (id integer primary key, label text not null, side text not null, padding blob);
  create table total (items integer not null);
  insert into total values (0)`

/** Each device syncs with the database of its own name. */
export class SyncSite implements AsyncDisposable {
  /** How many pulls have asked for all rows. A device does that to heal a damaged copy. */
  snapshots = 0
  readonly #files: Map<string, string | Uint8Array>
  readonly #handler: SyncHandler
  readonly #server: Server = createServer((request, response) => this.#answer(request, response))
  readonly #open = new Set<ServerResponse>()
  #state: 'up' | 'down' | 'holding pushes' = 'up'
  #heldPushes: (() => void)[] = []

  static async start(client: Client): Promise<SyncSite> {
    const { mutations } = (await import(join(APP, 'mutations.js'))) as { mutations: Mutations }
    const { output } = (await build({
      root: APP,
      logLevel: 'error',
      resolve: { conditions: ['@quorumlite/source'] },
      build: { write: false, minify: false },
    })) as Rolldown.RolldownOutput
    const files = output.map((it) => [it.fileName, 'code' in it ? it.code : it.source] as const)
    const site = new SyncSite(client, mutations, new Map(files))
    await once(site.#server.listen(0, '127.0.0.1'), 'listening')
    return site
  }

  private constructor(
    client: Client,
    mutations: Mutations,
    files: Map<string, string | Uint8Array>,
  ) {
    this.#files = files
    this.#handler = createSyncHandler(client, {
      mutations,
      tables: ['item', 'total'],
      authorize(request, { name }) {
        const user = request.headers.get('x-user')
        return user ? { database: name, user, canWrite: true } : undefined
      },
    })
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/`
  }

  get openRequests(): number {
    return this.#open.size
  }

  /** Changes how requests to the handler fare. The files of the page are always served. */
  set(state: 'up' | 'down' | 'holding pushes'): void {
    this.#state = state
    if (state === 'down') for (const response of this.#open) response.destroy()
    if (state === 'up') for (const answer of this.#heldPushes) answer()
    if (state !== 'holding pushes') this.#heldPushes = []
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#handler.close()
    this.#server.closeAllConnections()
    await once(this.#server.close(), 'close')
  }

  #answer(request: IncomingMessage, response: ServerResponse): void {
    const { pathname, searchParams } = new URL(request.url!, this.url)
    if (!pathname.startsWith('/sync/')) {
      const name = pathname.slice(1) || 'index.html'
      const file = this.#files.get(name)
      response.writeHead(file ? 200 : 404, { 'content-type': TYPES[extname(name)] ?? '' }).end(file)
      return
    }
    if (this.#state === 'down') return void response.destroy()
    this.#open.add(response.once('close', () => this.#open.delete(response)))
    const isPush = request.method === 'POST'
    if (!isPush && !searchParams.has('after')) this.snapshots++
    const answer = (): void => {
      if (this.#open.has(response)) this.#handler.listener(request, response)
    }
    if (isPush && this.#state === 'holding pushes') this.#heldPushes.push(answer)
    else answer()
  }
}
