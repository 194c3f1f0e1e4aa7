// The keys of all rows. Integers are big-endian, so that LevelDB's bytewise order is the numeric
// order.

import assert from 'node:assert/strict'

import { corrupted } from '../errors.ts'

const PREFIX = { directory: 0x01, write: 0x02, group: 0x10 } as const
// Kinds 1 to 4 are rows of release 0.2, which are deleted after the conversion.
const KIND = {
  superblock: 0,
  oldCheckpoint: 1,
  oldPage: 3,
  oldStaging: 4,
  checkpoint: 5,
  staging: 6,
} as const

export const GROUP_ID_MAX = 0xffff_fffe

/** The keys that are at or above `gte` and below `lt`. */
export interface KeyRange {
  readonly gte: Uint8Array
  readonly lt: Uint8Array
}

interface OldPageName {
  readonly kind: 'oldPage'
  readonly group: number
  readonly generation: number
  readonly database: number
  readonly pgno: number
}

export type RowName =
  | { readonly kind: 'directory' }
  | { readonly kind: 'write'; readonly slot: number }
  | {
      readonly kind: 'superblock' | 'checkpoint' | 'staging' | 'oldStaging'
      readonly group: number
    }
  | { readonly kind: 'oldCheckpoint'; readonly group: number; readonly generation: number }
  | OldPageName

export function directoryKey(): Uint8Array {
  return Uint8Array.of(PREFIX.directory)
}

export function writeKey(slot: number): Uint8Array {
  return key([PREFIX.write], [slot])
}

export const WRITE_ROWS: KeyRange = {
  gte: Uint8Array.of(PREFIX.write),
  lt: Uint8Array.of(PREFIX.write + 1),
}

export const GROUP_ROWS: KeyRange = {
  gte: Uint8Array.of(PREFIX.group),
  lt: Uint8Array.of(PREFIX.group + 1),
}

export function superblockKey(group: number): Uint8Array {
  return groupKey(group, KIND.superblock)
}

/** The key of the row that describes a snapshot that is being received. */
export function stagingKey(group: number): Uint8Array {
  return groupKey(group, KIND.staging)
}

export function checkpointKey(group: number): Uint8Array {
  return groupKey(group, KIND.checkpoint)
}

export function oldCheckpointKey(group: number, generation: number): Uint8Array {
  return groupKey(group, KIND.oldCheckpoint, generation)
}

export function oldPageKey({ group, generation, database, pgno }: OldPageName): Uint8Array {
  return groupKey(group, KIND.oldPage, generation, high(database), low(database), pgno)
}

export function oldPageRange(group: number, generation: number): KeyRange {
  return {
    gte: groupKey(group, KIND.oldPage, generation),
    lt: groupKey(group, KIND.oldPage, generation + 1),
  }
}

export function oldRowRange(group: number): KeyRange {
  return { gte: groupKey(group, KIND.oldCheckpoint), lt: groupKey(group, KIND.checkpoint) }
}

/** Returns which row a key names, or undefined if no kind of row has such a key. */
export function parseKey(bytes: Uint8Array): RowName | undefined {
  if (bytes.length === 1 && bytes[0] === PREFIX.directory) return { kind: 'directory' }
  if (bytes.length === 5 && bytes[0] === PREFIX.write) {
    return { kind: 'write', slot: readU32(bytes, 1) }
  }
  if (bytes.length < 6 || bytes[0] !== PREFIX.group) return undefined
  const group = readU32(bytes, 1)
  const kind = bytes[5]
  for (const name of ['superblock', 'checkpoint', 'staging', 'oldStaging'] as const) {
    if (kind === KIND[name] && bytes.length === 6) return { kind: name, group }
  }
  if (bytes.length < 10) return undefined
  const generation = readU32(bytes, 6)
  if (kind === KIND.oldCheckpoint && bytes.length === 10) {
    return { kind: 'oldCheckpoint', group, generation }
  }
  if (kind === KIND.oldPage && bytes.length === 22) {
    const database = readU64(bytes, 10)
    return { kind: 'oldPage', group, generation, database, pgno: readU32(bytes, 18) }
  }
  return undefined
}

/** Throws STORAGE_DAMAGED if the key is not that of a page. */
export function parseOldPageKey(bytes: Uint8Array): OldPageName {
  const name = parseKey(bytes)
  if (name?.kind !== 'oldPage') throw unexpectedKey(bytes)
  return name
}

export function unexpectedKey(bytes: Uint8Array): Error {
  return corrupted(describeKey(bytes), 'no such row is expected here')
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
      return `the superblock of group ${name.group}`
    case 'staging':
    case 'oldStaging':
      return `the staging row of group ${name.group}`
    case 'checkpoint':
      return `the checkpoint of group ${name.group}`
    case 'oldCheckpoint':
      return `the checkpoint of group ${name.group}, generation ${name.generation}`
    case 'oldPage':
      return `page ${name.pgno} of database ${name.database}, group ${name.group}, generation ${name.generation}`
    case undefined:
      return `the unknown key ${Buffer.from(bytes).toString('hex')}`
  }
}

function groupKey(group: number, kind: number, ...rest: number[]): Uint8Array {
  return key([PREFIX.group], [group], [kind], rest)
}

/**
 * Builds a key from runs of numbers. The first, third and further odd arguments are written as
 * single bytes, and the even arguments as 32-bit numbers.
 */
function key(...runs: readonly (readonly number[])[]): Uint8Array {
  let length = 0
  for (let i = 0; i < runs.length; i++)
    length += (runs[i] as number[]).length * (i % 2 === 0 ? 1 : 4)
  // Allocated from Node's buffer pool: a separate ArrayBuffer would cost more than the rest of this
  // function.
  const bytes = Buffer.allocUnsafe(length)
  let offset = 0
  for (let i = 0; i < runs.length; i++) {
    for (const number of runs[i] as number[]) {
      assert(
        Number.isSafeInteger(number) && number >= 0 && number <= 0xffff_ffff,
        'a key field has 32 bits',
      )
      offset = i % 2 === 0 ? bytes.writeUInt8(number, offset) : bytes.writeUInt32BE(number, offset)
    }
  }
  return bytes
}

function high(number: number): number {
  assert(Number.isSafeInteger(number) && number >= 0, 'a key field is a safe integer')
  return Math.floor(number / 2 ** 32)
}

function low(number: number): number {
  return number % 2 ** 32
}

function readU64(bytes: Uint8Array, offset: number): number {
  return readU32(bytes, offset) * 2 ** 32 + readU32(bytes, offset + 4)
}

function readU32(bytes: Uint8Array, offset: number): number {
  const low = (bytes[offset + 1]! << 16) | (bytes[offset + 2]! << 8) | bytes[offset + 3]!
  return bytes[offset]! * 2 ** 24 + low
}
