// A versioned bucket keeps every overwritten version of a key, and S3 throttles keys that have
// millions of them. So a process that reports at intervals moves on to a new key now and then.

import type { QuorumliteError } from '@quorumlite/wire'
import { listBelow } from '../encryption/stored-headers.ts'
import { NODES_PREFIX } from '../objects/object-layout.ts'
import { hex } from '../objects/object-names.ts'
import type { ObjectStore } from '../stores/object-store.ts'
import { collect } from '../waiting.ts'

/** A process writes this many times to its fixed key, before it begins to rotate keys. */
export const FIXED_WRITES = 16
const WRITES_PER_KEY = 256
const ROTATING_PREFIX = `${NODES_PREFIX}beats/`

/** Writes to `nodes/beats/NAME/WRITER-NUMBER`, and deletes the other objects of that name. */
export class RotatingKey {
  readonly #prefix: string
  readonly #writer: string
  #writes = 0
  #cleanedNumber = -1
  #mayDelete = true

  constructor(name: string, writer: string) {
    this.#prefix = prefixOf(name)
    this.#writer = writer
  }

  async write(store: ObjectStore, encode: (key: string) => Uint8Array): Promise<void> {
    const number = Math.floor(this.#writes++ / WRITES_PER_KEY)
    const name = `${this.#writer}-${hex(number)}`
    await store.create(this.#prefix + name, encode(this.#prefix + name), { replace: true })
    if (number <= this.#cleanedNumber || !this.#mayDelete) return
    this.#cleanedNumber = number
    // What a failure leaves is deleted at the next rotation, or by `archive prune`.
    await this.#deleteOthers(store, name).catch(({ code }: QuorumliteError) => {
      this.#mayDelete = code !== 'ARCHIVE_REFUSED'
    })
  }

  async #deleteOthers(store: ObjectStore, own: string): Promise<void> {
    const names = await collect(store.list(this.#prefix))
    await store.delete(names.filter((name) => name !== own).map((name) => this.#prefix + name))
  }
}

/** Returns the key that a writer has used last, or undefined if it has none. */
export async function findRotatingKey(
  store: ObjectStore,
  name: string,
  writer: string,
): Promise<string | undefined> {
  const names = await collect(store.list(prefixOf(name)))
  const last = names.findLast((each) => each.startsWith(writer))
  return last && prefixOf(name) + last
}

/**
 * Deletes the rotating keys of one name, or of all names. That is safe while their writers run: the
 * next write creates a key again, and a reader takes any change as a heartbeat.
 */
export async function deleteRotatingKeys(store: ObjectStore, name?: string): Promise<void> {
  await store.delete(await collect(listBelow(store, name ? prefixOf(name) : ROTATING_PREFIX)))
}

function prefixOf(name: string): string {
  return `${ROTATING_PREFIX}${name}/`
}
