// Vitest compares two byte arrays element by element, which takes seconds for a megabyte. This
// shortcut recognises equal arrays at once. For arrays that differ, Vitest still decides and explains.

import { expect } from 'vitest'

function areSameBytes(a: unknown, b: unknown): true | undefined {
  if (!(a instanceof Uint8Array && b instanceof Uint8Array)) return undefined
  // Vitest tells a Buffer from a plain Uint8Array.
  return a.constructor === b.constructor && Buffer.compare(a, b) === 0 ? true : undefined
}

expect.addEqualityTesters([areSameBytes])
