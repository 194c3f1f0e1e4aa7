import { readFile } from 'node:fs/promises'
import { createSecureContext } from 'node:tls'
import { type KeySource } from '@quorumlite/transport'
import { OptionError } from '@quorumlite/wire'
import type { GatewayLogger, TlsOptions } from '../options.ts'

interface KeyPair {
  readonly cert: string
  readonly key: string
}

/**
 * The files are polled at this interval. Polling also notices a replaced symbolic link, which is
 * how Kubernetes and certbot renew certificates.
 */
const RELOAD_MS = 1000

/** A certificate and its key, which are loaded again when their files change. */
export class Certificate {
  readonly #options: TlsOptions
  readonly #logger: GatewayLogger | undefined
  #current: KeyPair
  #problem = ''
  #timer: NodeJS.Timeout | undefined

  /** @throws OptionError if certificate or key cannot be read, or if they do not belong together */
  static async load(options: TlsOptions, logger?: GatewayLogger): Promise<Certificate> {
    try {
      const pair = await readPair(options)
      createSecureContext(pair)
      return new Certificate(options, logger, pair)
    } catch (error) {
      throw new OptionError(
        'tls',
        `does not specify a usable certificate and key: ${(error as Error).message}`,
      )
    }
  }

  private constructor(options: TlsOptions, logger: GatewayLogger | undefined, current: KeyPair) {
    this.#options = options
    this.#logger = logger
    this.#current = current
  }

  get current(): KeyPair {
    return this.#current
  }

  watch(onChange: (pair: KeyPair) => void): void {
    this.#timer = setInterval(() => void this.#reload(onChange), RELOAD_MS).unref()
  }

  close(): void {
    clearInterval(this.#timer)
  }

  /**
   * Reads certificate and key again. Their files are not replaced at the same instant, so the
   * previous pair stays in use until the new ones match.
   */
  async #reload(onChange: (pair: KeyPair) => void): Promise<void> {
    try {
      const pair = await readPair(this.#options)
      if (pair.cert === this.#current.cert && pair.key === this.#current.key) return
      createSecureContext(pair)
      onChange((this.#current = pair))
      this.#problem = ''
      this.#logger?.info({}, 'the gateway loaded a new TLS certificate')
    } catch (err) {
      const { message } = err as Error
      if (message !== this.#problem)
        this.#logger?.error(
          { err },
          'could not load the new TLS certificate; the gateway is still using the previous one',
        )
      this.#problem = message
    }
  }
}

async function readPair({ cert, key }: TlsOptions): Promise<KeyPair> {
  return { cert: await read(cert), key: await read(key) }
}

async function read(source: KeySource): Promise<string> {
  if (typeof source === 'string') return source
  return 'file' in source ? readFile(source.file, 'utf8') : Buffer.from(source).toString()
}
