import { randomInteger, type Random } from '@quorumlite/runtime'

/** Far above the terms, indexes and ids of a test cluster. */
export const LARGE_NUMBERS: readonly number[] = [
  2 ** 31,
  2 ** 32 - 1,
  2 ** 32,
  2 ** 40,
  2 ** 52,
  2 ** 53 - 2,
  2 ** 53 - 1,
]

/** 2^53-1 as a varint. */
const LARGEST_VARINT = Buffer.from('ffffffffffffff0f', 'hex')

export function pick<T>(random: Random, items: readonly T[]): T {
  return items[randomInteger(random, 0, items.length - 1)]!
}

/** Copies a message, with `replace` applied to each number, text, flag and byte string. Items have the name of their list. */
export function mapFields<T>(
  value: T,
  replace: (name: string, value: unknown) => unknown,
  name = '',
): T {
  if (Array.isArray(value)) return value.map((item: unknown) => mapFields(item, replace, name)) as T
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array)
    return replace(name, value) as T
  const fields = Object.entries(value).map(([key, field]) => [key, mapFields(field, replace, key)])
  return Object.fromEntries(fields) as T
}

/** Makes a frame malformed. Flipped bits could yield a valid message instead, which a node has to believe. */
export function damage(random: Random, frame: Uint8Array): Uint8Array {
  const bytes = Buffer.from(frame)
  const largest = bytes.indexOf(LARGEST_VARINT)
  if (largest >= 0) return bytes.fill(0x7f, largest + 7, largest + 8)
  if (random.next() < 0.5) return bytes.subarray(0, randomInteger(random, 0, bytes.length - 1))
  // Field 1 with a wire type that does not exist.
  return Buffer.concat([bytes, Uint8Array.of(0x0f), random.bytes(8)])
}
