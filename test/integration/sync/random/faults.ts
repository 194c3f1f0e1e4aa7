// A network that loses, doubles and delays requests, and a storage whose process can be killed.

import { type Clock, randomInteger, type SeededRandom, sleep } from '@quorumlite/runtime'
import type { DeviceStorage } from '@quorumlite/sync'
import { memory } from '@quorumlite/sync/node'
import type {
  DeviceFiles,
  SqliteConnection,
} from '../../../../packages/extensions/sync/src/api/storage.ts'
import { breakingAfter, buffering, type Fetch, withUplink } from '../links.ts'

export class FaultyNetwork {
  isCalm = false
  /** Requests that nobody waits for any more. */
  readonly strays: Promise<unknown>[] = []
  readonly #send: Fetch
  readonly #clock: Clock
  readonly #random: SeededRandom
  readonly #count: (fault: string) => void

  constructor(send: Fetch, clock: Clock, random: SeededRandom, count: (fault: string) => void) {
    this.#send = send
    this.#clock = clock
    this.#random = random
    this.#count = count
  }

  readonly fetch: Fetch = async (url, init) => {
    const dice = this.isCalm ? 99 : randomInteger(this.#random, 0, 19)
    if (dice === 0) throw this.#fault('lost request')
    if (init.method !== 'POST') {
      if (dice === 1) return buffering(this.#send)(url, init)
      const bytes = dice <= 9 ? randomInteger(this.#random, 1000, 12_000) : Infinity
      const send = breakingAfter(bytes, this.#send, () => this.#count('broken link'))
      return this.#cutSometime(await send(url, init))
    }
    if (dice === 10) return withUplink(2, this.#clock, this.#send)(url, init)
    if (dice <= 2) {
      await (await this.#send(url, init)).text()
      throw this.#fault('lost answer')
    }
    if (dice <= 4) {
      this.#sendStray(url, init, randomInteger(this.#random, 1, 1000))
      throw this.#fault('late request')
    }
    if (dice <= 9) {
      this.#count('doubled request')
      this.#sendStray(url, init, 0)
    }
    return this.#send(url, init)
  }

  #sendStray(url: string, init: RequestInit, delayMs: number): void {
    const send = async (): Promise<unknown> => {
      if (delayMs > 0) await sleep(this.#clock, delayMs)
      return (await this.#send(url, { ...init, signal: null })).text()
    }
    this.strays.push(send().catch(() => undefined))
  }

  /** Splits the chunks of a stream at any byte, holds some back, and breaks it in the end. */
  #cutSometime(response: Response): Response {
    const filter = new TransformStream<Uint8Array, Uint8Array>({
      transform: async (chunk, controller) => {
        const at = randomInteger(this.#random, 0, chunk.length)
        const dice = this.isCalm ? 99 : randomInteger(this.#random, 0, 39)
        controller.enqueue(chunk.subarray(0, at))
        if (dice <= 3) await sleep(this.#clock, randomInteger(this.#random, 1, 200))
        if (dice === 0) throw this.#fault('broken stream')
        controller.enqueue(chunk.subarray(at))
      },
    })
    return new Response(response.body!.pipeThrough(filter), response)
  }

  #fault(name: string): Error {
    this.#count(name)
    return new TypeError(name)
  }
}

/** Files in memory. After a kill, no call of the old process returns, and only its commits remain. */
export class KillableStorage implements DeviceStorage {
  /** The files, for a backup while no process has them open. */
  readonly files: DeviceStorage
  #process:
    | { callsLeft: number; readonly die: () => void; readonly dead: Promise<void> }
    | undefined

  constructor(files: DeviceStorage = memory()) {
    this.files = files
  }

  /** Resolves when the process that has opened the files is dead, and they are closed. */
  get dead(): Promise<void> {
    return this.#process!.dead
  }

  /** Kills the process when it has made this many further calls. */
  killAfter(calls: number): void {
    this.#process!.callsLeft = Math.min(calls, this.#process!.callsLeft)
  }

  async open(name: string): Promise<DeviceFiles> {
    const files = await this.files.open(name)
    const open = new Set<SqliteConnection>()
    let die!: () => void
    const dead = new Promise<void>((resolve) => (die = resolve)).then(async () => {
      for (const connection of open) await connection.close()
      await files.close()
    })
    const process = (this.#process = { callsLeft: Infinity, die, dead })
    const call = <T>(work: () => Promise<T>): Promise<T> =>
      process.callsLeft-- > 0 ? work() : new Promise(() => die())
    const wrap = (inner: SqliteConnection): SqliteConnection => ({
      get inTransaction() {
        return open.has(inner) && process.callsLeft >= 0 && inner.inTransaction
      },
      run: (...args) => call(() => inner.run(...args)),
      runMany: (...args) => call(() => inner.runMany(...args)),
      runScript: (sql) => call(() => inner.runScript(sql)),
      close: () => call(() => (open.delete(inner), inner.close())),
    })
    return {
      connect: (file) =>
        call(async () => {
          const connection = await files.connect(file)
          open.add(connection)
          return wrap(connection)
        }),
      remove: (file) => call(() => files.remove(file)),
      close: () => call(() => files.close()),
    }
  }
}
