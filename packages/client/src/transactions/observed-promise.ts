/**
 * A promise that records whether its result is used. `await` and `Promise.all` call `then`, because this is a subclass of
 * Promise.
 */
export class ObservedPromise<T> extends Promise<T> {
  isObserved = false

  static override get [Symbol.species](): PromiseConstructor {
    return Promise
  }

  /** Keeps an unused rejection from ending the process. */
  markHandled(): void {
    super.then(undefined, () => undefined)
  }

  // oxlint-disable-next-line unicorn/no-thenable -- it is a promise.
  override then<A = T, B = never>(
    onFulfilled?: ((value: T) => A | PromiseLike<A>) | null,
    onRejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.isObserved = true
    return super.then(onFulfilled, onRejected)
  }
}
