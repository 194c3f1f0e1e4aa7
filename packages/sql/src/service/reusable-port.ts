import type { Port } from '@quorumlite/runtime'

/** A port whose listeners can be replaced. Messages that arrive between `pause` and `resume` are kept for the new listener. */
export class ReusablePort<Out, In> implements Port<Out, In> {
  isClosed = false
  readonly #port: Port<Out, In>
  #onBatch: ((batch: readonly In[]) => void) | undefined
  #onClosed: ((cause: Error) => void) | undefined
  #kept: (readonly In[])[] | undefined

  constructor(port: Port<Out, In>) {
    this.#port = port
    port.onBatch((batch) => (this.#kept ? void this.#kept.push(batch) : this.#onBatch?.(batch)))
    port.onClosed((cause) => this.#onClosed?.(cause))
  }

  post(message: Out, transfer?: readonly ArrayBuffer[]): void {
    this.#port.post(message, transfer)
  }

  onBatch(listener: (batch: readonly In[]) => void): void {
    this.#onBatch = listener
  }

  onClosed(listener: (cause: Error) => void): void {
    this.#onClosed = listener
  }

  pause(): void {
    this.#kept ??= []
  }

  resume(): void {
    const kept = this.#kept ?? []
    this.#kept = undefined
    this.#onBatch?.(kept.flat())
  }

  close(): void {
    this.isClosed = true
    this.#port.close()
  }
}
