// Assertions check the code of this package and of its caller, and are always on. Input from peers
// never triggers one.

/**
 * A bug in this package or in its caller. The node has to stop, because its state cannot be
 * trusted.
 */
export class AssertionError extends Error {
  override readonly name: string = 'AssertionError'
}

export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) {
    throw new AssertionError(message)
  }
}
