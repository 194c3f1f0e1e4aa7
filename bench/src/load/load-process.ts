// Inserts rows in a separate process. Each caller waits for its operation before it starts the
// next one.

import { randomBytes } from 'node:crypto'
import { connect, type Client } from '@quorumlite/client'
import { serveFork, type LoadSettings, type ProcessSummary } from './load.ts'
import { measureCalls } from './measure-calls.ts'

const BLOBS = Array.from({ length: 1024 }, () => new Uint8Array(randomBytes(100)))

class Load {
  readonly #settings: LoadSettings
  readonly #callers: readonly (() => Promise<unknown>)[]

  constructor(settings: LoadSettings, clients: readonly Client[]) {
    this.#settings = settings
    this.#callers = Array.from({ length: settings.callers }, (_, caller) =>
      this.#operationOf(clients[caller % clients.length]!, caller),
    )
  }

  async measure(seconds: number): Promise<ProcessSummary> {
    const before = process.cpuUsage()
    const summary = await measureCalls(this.#callers, seconds)
    const { user, system } = process.cpuUsage(before)
    return { ...summary, cpuMicrosPerOp: (user + system) / summary.operations }
  }

  #operationOf(client: Client, caller: number): () => Promise<unknown> {
    const { callers, firstKey } = this.#settings
    let n = caller
    // Keys of all callers alternate, so that they are new and ascending.
    let key = firstKey + caller
    return () => {
      const params = [key, BLOBS[n++ % BLOBS.length]!]
      key += callers
      return client.execute('INSERT INTO kv(k,v) VALUES(?,?)', params)
    }
  }
}

await serveFork<LoadSettings>(async (settings, began) => {
  const clients = await Promise.all(
    Array.from({ length: settings.connections }, () =>
      connect({
        addresses: settings.addresses,
        secret: { file: settings.secretFile },
        timeoutMs: 60_000,
      }),
    ),
  )
  try {
    const load = new Load(settings, clients)
    await load.measure(settings.warmUpSeconds)
    began()
    return await load.measure(settings.seconds)
  } finally {
    await Promise.all(clients.map((client) => client.close()))
  }
})
