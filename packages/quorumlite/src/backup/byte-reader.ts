import { malformed } from '@quorumlite/wire'

/** Reads exact numbers of bytes from chunks of any size. */
export class ByteReader implements AsyncDisposable {
  readonly #chunks: AsyncIterator<Uint8Array>
  #rest: Uint8Array = new Uint8Array(0)

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#chunks = chunks[Symbol.asyncIterator]()
  }

  /** Returns a copy. @throws QuorumliteError MALFORMED if the chunks end before */
  async read(count: number): Promise<Buffer> {
    const parts: Uint8Array[] = []
    let missing = count
    while (this.#rest.length < missing) {
      parts.push(this.#rest)
      missing -= this.#rest.length
      const next = await this.#chunks.next()
      if (next.done) throw malformed(`the data ends ${missing} bytes early`)
      this.#rest = next.value
    }
    parts.push(this.#rest.subarray(0, missing))
    this.#rest = this.#rest.subarray(missing)
    return Buffer.concat(parts)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#chunks.return?.()
  }
}
