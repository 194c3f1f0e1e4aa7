// The keys of all rows. Integers are big-endian, so that LevelDB's bytewise order is the numeric
// order.

import assert from 'node:assert/strict'

import { corrupted } from '../errors.ts'

const PREFIX = { directory: 0x01, write: 0x02, replica: 0x10 } as const
const KIND = { superblock: 0, checkpoint: 5, staging: 6 } as const

/** Keys, write rows and journal records have a field for the replica, which is always this number. */
export const REPLICA_ID = 1

/** The keys that are at or above `gte` and below `lt`. */
export interface KeyRange {
  readonly gte: Uint8Array
  readonly lt: Uint8Array
}

export type RowName =
  | { readonly kind: 'directory' }
  | { readonly kind: 'write'; readonly slot: number }
  | { readonly kind: keyof typeof KIND }

export function directoryKey(): Uint8Array {
  return Uint8Array.of(PREFIX.directory)
}

export function writeKey(slot: number): Uint8Array {
  return key(PREFIX.write, slot)
}

export const WRITE_ROWS: KeyRange = {
  gte: Uint8Array.of(PREFIX.write),
  lt: Uint8Array.of(PREFIX.write + 1),
}

export const REPLICA_ROWS: KeyRange = {
  gte: Uint8Array.of(PREFIX.replica),
  lt: Uint8Array.of(PREFIX.replica + 1),
}

/** The rows in which releases 0.1 and 0.2 store checkpoints and pages. */
export const PAGE_ROWS: KeyRange = {
  gte: key(PREFIX.replica, REPLICA_ID, KIND.superblock + 1),
  lt: key(PREFIX.replica, REPLICA_ID, KIND.checkpoint),
}

export function isPageRow(bytes: Uint8Array): boolean {
  return Buffer.compare(bytes, PAGE_ROWS.gte) >= 0 && Buffer.compare(bytes, PAGE_ROWS.lt) < 0
}

export function superblockKey(): Uint8Array {
  return key(PREFIX.replica, REPLICA_ID, KIND.superblock)
}

/** The key of the row that describes a snapshot that is being received. */
export function stagingKey(): Uint8Array {
  return key(PREFIX.replica, REPLICA_ID, KIND.staging)
}

export function checkpointKey(): Uint8Array {
  return key(PREFIX.replica, REPLICA_ID, KIND.checkpoint)
}

/** Returns which row a key names, or undefined if no kind of row has such a key. */
export function parseKey(bytes: Uint8Array): RowName | undefined {
  if (bytes.length === 1 && bytes[0] === PREFIX.directory) return { kind: 'directory' }
  if (bytes.length === 5 && bytes[0] === PREFIX.write) {
    return { kind: 'write', slot: readU32(bytes, 1) }
  }
  if (bytes.length !== 6 || bytes[0] !== PREFIX.replica || readU32(bytes, 1) !== REPLICA_ID)
    return undefined
  const kind = (['superblock', 'checkpoint', 'staging'] as const).find(
    (it) => KIND[it] === bytes[5],
  )
  return kind && { kind }
}

export function unexpectedKey(bytes: Uint8Array): Error {
  return corrupted(describeKey(bytes), 'unexpected row')
}

/** Names the row in error messages. */
export function describeKey(bytes: Uint8Array): string {
  const name = parseKey(bytes)
  switch (name?.kind) {
    case 'directory':
      return 'the directory row'
    case 'write':
      return `write number row ${name.slot}`
    case 'superblock':
      return 'the superblock'
    case 'staging':
      return 'the staging row'
    case 'checkpoint':
      return 'the checkpoint'
    case undefined:
      return `the unknown key ${Buffer.from(bytes).toString('hex')}`
  }
}

/** Builds a key of a prefix byte, a 32-bit number, and for a row of the replica one byte with its kind. */
function key(prefix: number, number: number, kind?: number): Uint8Array {
  assert(Number.isInteger(number) && number >= 0 && number < 2 ** 32, 'a key field has 32 bits')
  // Allocated from Node's buffer pool: a separate ArrayBuffer would cost more than the rest of this
  // function.
  const bytes = Buffer.allocUnsafe(kind === undefined ? 5 : 6)
  bytes[0] = prefix
  bytes.writeUInt32BE(number, 1)
  if (kind !== undefined) bytes[5] = kind
  return bytes
}

function readU32(bytes: Uint8Array, offset: number): number {
  const low = (bytes[offset + 1]! << 16) | (bytes[offset + 2]! << 8) | bytes[offset + 3]!
  return bytes[offset]! * 2 ** 24 + low
}
