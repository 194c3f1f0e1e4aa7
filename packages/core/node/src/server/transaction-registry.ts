import type { QuorumliteError } from '@quorumlite/wire'

/**
 * The open interactive transactions of all client streams. Tells a stream when the SQL worker has
 * ended one of its own.
 */
export class TransactionRegistry {
  readonly #onEnded = new Map<number, (error: QuorumliteError) => void>()
  #nextId = 1

  get count(): number {
    return this.#onEnded.size
  }

  /**
   * Registers a transaction and returns its id. `onEnded` is called if the SQL worker ends the
   * transaction before `close` is called.
   */
  open(onEnded: (error: QuorumliteError) => void): number {
    const id = this.#nextId++
    this.#onEnded.set(id, onEnded)
    return id
  }

  close(id: number): void {
    this.#onEnded.delete(id)
  }

  /** Tells the stream of a transaction that the SQL worker has rolled it back. */
  end(id: number, error: QuorumliteError): void {
    const onEnded = this.#onEnded.get(id)
    this.#onEnded.delete(id)
    onEnded?.(error)
  }
}
