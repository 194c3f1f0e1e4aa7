/** A bug in this process. Never caused by input from a peer. */
export class AssertionError extends Error {
  override readonly name: string = 'AssertionError'
}

export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new AssertionError(message)
}

/** Checks an integer of a message. Builds its error text only on failure, because it is called for every field. */
export function assertUnsigned(value: number): void {
  if (!Number.isSafeInteger(value) || value < 0) {
    throw new AssertionError(`${value} is no unsigned safe integer`)
  }
}
