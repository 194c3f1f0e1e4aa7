// The random numbers of all quorumlite code: from the operating system, or reproducible from a
// seed.

import assert from 'node:assert'
import { randomBytes } from 'node:crypto'

export interface Random {
  /** A number in [0, 1) with at least 32 random bits. */
  next(): number
  /** `length` random bytes. */
  bytes(length: number): Uint8Array
}

/**
 * Random numbers from the operating system. They are cryptographically secure, so they are also
 * suitable for keys and nonces.
 */
export const systemRandom: Random = {
  next: () => randomBytes(4).readUInt32LE(0) / 2 ** 32,
  bytes: (length) => new Uint8Array(randomBytes(length)),
}

export interface SeededRandom extends Random {
  /**
   * Creates an independent generator that depends only on this generator's seed and `label`, not on
   * the numbers drawn so far. If each component has its own fork, an additional draw in one
   * component does not affect the others.
   */
  fork(label: string): SeededRandom
}

/**
 * Creates a generator with the same sequence for the same seed, on every platform. Not suitable for
 * secrets.
 *
 * @example
 * const random = createSeededRandom(42)
 * const jitterMs = randomBetween(random.fork('redial'), 50, 500)
 */
export function createSeededRandom(seed: number | string): SeededRandom {
  const next32 = createSfc32(String(seed))
  return {
    next: () => next32() / 2 ** 32,
    bytes(length) {
      const bytes = new Uint8Array(length)
      for (let i = 0; i < length; i++) bytes[i] = next32() & 0xff
      return bytes
    },
    fork: (label) => createSeededRandom(`${seed}/${label}`),
  }
}

/** A number in [min, max). */
export function randomBetween(random: Random, min: number, max: number): number {
  assert(min <= max)
  return min + random.next() * (max - min)
}

/** An integer in [min, max], both included. */
export function randomInteger(random: Random, min: number, max: number): number {
  assert(Number.isSafeInteger(min) && Number.isSafeInteger(max) && min <= max)
  assert(max - min < 2 ** 32)
  return min + Math.floor(random.next() * (max - min + 1))
}

/** The generator sfc32 of the PractRand test suite, with 128 bits of state. */
function createSfc32(seed: string): () => number {
  const state = createStringHash(seed)
  let a = state()
  let b = state()
  let c = state()
  let counter = 1
  const next = (): number => {
    const sum = (a + b + counter) | 0
    counter = (counter + 1) | 0
    a = b ^ (b >>> 9)
    b = (c + (c << 3)) | 0
    c = ((c << 21) | (c >>> 11)) + sum
    c |= 0
    return sum >>> 0
  }
  // The first outputs are discarded, because they are correlated with the seed.
  for (let i = 0; i < 15; i++) next()
  return next
}

/**
 * Hashes the seed with FNV-1a and then the finalizer of murmur3, so that similar seeds give
 * different states.
 */
function createStringHash(text: string): () => number {
  let hash = 0x811c9dc5
  for (let i = 0; i < text.length; i++) {
    hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193)
  }
  return () => {
    hash = (hash + 0x9e3779b9) | 0
    let mixed = hash
    mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b)
    mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35)
    return (mixed ^ (mixed >>> 16)) | 0
  }
}
