import { QuorumliteError } from '@quorumlite/wire'
import type { Channel } from '../transport-types.ts'
import { isKeyFile, type KeySource } from './key-format.ts'
import { fingerprintOf, loadSecrets } from './secret.ts'

/**
 * Loads the secrets into a ring, which can be reloaded if they come from a file.
 *
 * @throws QuorumliteError as `loadSecrets`
 */
export async function openSecretRing(source: KeySource): Promise<SecretRing> {
  const load = (): Promise<Uint8Array[]> => loadSecrets(source)
  return new SecretRing(await load(), isKeyFile(source) ? load : undefined)
}

/**
 * The cluster secrets of a process: one, or several during a rotation. Two sides accept each other
 * if they have one in common.
 */
export class SecretRing {
  #keys: readonly Uint8Array[]
  readonly #load: (() => Promise<readonly Uint8Array[]>) | undefined
  #reloading: Promise<void> | undefined
  /** Open channels, with the secret that was proven on each. */
  readonly #channels = new Map<Channel, Uint8Array>()

  /** Without `load`, the secrets never change. */
  constructor(keys: readonly Uint8Array[], load?: () => Promise<readonly Uint8Array[]>) {
    this.#keys = keys
    this.#load = load
  }

  /** The secrets, the oldest first. */
  get keys(): readonly Uint8Array[] {
    return this.#keys
  }

  get fingerprints(): string[] {
    return this.#keys.map(fingerprintOf)
  }

  get isReloadable(): boolean {
    return this.#load !== undefined
  }

  /**
   * Reads the secrets again, and aborts the channels whose secret is gone. If it rejects, nothing
   * has changed.
   */
  async reload(): Promise<void> {
    // Concurrent reads could finish out of order, and bring a retired secret back.
    this.#reloading ??= this.#load?.()
      .then((keys) => this.#replace(keys))
      .finally(() => (this.#reloading = undefined))
    await this.#reloading
  }

  /**
   * Registers a channel, so that it is aborted when `key` is retired.
   *
   * @throws QuorumliteError UNAVAILABLE if `key` was retired during the handshake
   */
  bind(channel: Channel, key: Uint8Array): void {
    if (!this.#has(key)) throw retired(key)
    this.#channels.set(channel, key)
    void channel.closed.then(() => this.#channels.delete(channel))
  }

  /** Whether the ring has a newer secret than the one that was proven on a channel. */
  isOutdated(channel: Channel): boolean {
    const key = this.#channels.get(channel)
    return key !== undefined && Buffer.compare(key, this.#keys.at(-1)!) !== 0
  }

  #replace(keys: readonly Uint8Array[]): void {
    const before = this.#keys
    this.#keys = keys
    if (before.every((key) => this.#has(key))) return
    for (const [channel, key] of this.#channels) if (!this.#has(key)) channel.abort(retired(key))
  }

  #has(key: Uint8Array): boolean {
    return this.#keys.some((each) => Buffer.compare(each, key) === 0)
  }
}

function retired(key: Uint8Array): QuorumliteError {
  return new QuorumliteError('UNAVAILABLE', `the secret ${fingerprintOf(key)} was retired`)
}
