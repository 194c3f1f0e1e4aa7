import type { QuorumliteError } from '@quorumlite/wire'

/** The open interactive transactions of all client streams. Tells a stream when the SQL worker has ended one of its own. */
export class TransactionRegistry {
  readonly #onEnded = new Map<number, (error: QuorumliteError) => void>()
  #nextId = 1

  get count(): number {
    return this.#onEnded.size
  }

  /** Returns the id of the transaction. `onEnded` is called if it ends before `close`. */
  open(onEnded: (error: QuorumliteError) => void): number {
    const id = this.#nextId++
    this.#onEnded.set(id, onEnded)
    return id
  }

  close(id: number): void {
    this.#onEnded.delete(id)
  }

  /** The SQL worker has rolled the transaction back. */
  end(id: number, error: QuorumliteError): void {
    const onEnded = this.#onEnded.get(id)
    this.#onEnded.delete(id)
    onEnded?.(error)
  }
}
