// The text form of secrets and tokens: a prefix, 32 random bytes and a checksum.
//
// An attacker that answers at the address of a node receives a proof, and can test guesses against
// it offline. So only generated keys are accepted. The checksum distinguishes them from chosen
// phrases and from damaged copies.

import { createHash } from 'node:crypto'
import { isUint8Array } from 'node:util/types'
import type { Random } from '@quorumlite/runtime'
import { QuorumliteError, type OptionRule, looksLikeKey, rule } from '@quorumlite/wire'
import { readPrivateFile } from './private-file.ts'

const RANDOM_BYTES = 32
const CHECKSUM_BYTES = 4
const MISPLACED = 'was passed directly where a file path was expected'

export interface KeyKind {
  /** The prefix lets people and secret scanners recognise a key. */
  readonly prefix: string
  /** What error messages call this kind of key. */
  readonly name: string
  /** The hint of an error, which says where to get a valid key. */
  readonly hint: string
  /** Recognises keys that an earlier release has generated in another format. */
  readonly hasOldFormat?: (text: string) => boolean
}

/** A key, specified as a string, as UTF-8 bytes, or as a file that contains it. */
export type KeySource = string | Uint8Array | { readonly file: string }

export const KEY_SOURCE_RULE: OptionRule = {
  expected: 'a non-empty string, Uint8Array or { file }',
  isSecret: true,
  accepts(value) {
    if (!isKeyFile(value as KeySource)) return (value as string | Uint8Array).length > 0
    const { file, ...others } = (value ?? {}) as Record<string, unknown>
    return typeof file === 'string' && file !== '' && Object.keys(others).length === 0
  },
  problemOf(value) {
    const { file = '' } = value as { file?: string }
    return looksLikeKey(file) ? MISPLACED : rule.problemOfPath(file)
  },
}

export function generateKey(kind: KeyKind, random: Random): string {
  return format(kind, random.bytes(RANDOM_BYTES))
}

/**
 * Reads a key and verifies its checksum.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if `generateKey` did not make the key, or if the file is
 * missing or accessible by other users
 */
export async function loadKey(kind: KeyKind, source: KeySource): Promise<Uint8Array> {
  return parse(kind, await read(kind, source), source)
}

/** As `loadKey`, for one or more keys with white space between them. */
export async function loadKeys(kind: KeyKind, source: KeySource): Promise<Uint8Array[]> {
  const texts = new Set((await read(kind, source)).split(/\s+/))
  return [...texts].map((text) => parse(kind, text, source))
}

export function isKeyFile(source: KeySource): source is { readonly file: string } {
  return typeof source !== 'string' && !isUint8Array(source)
}

async function read({ name, hint }: KeyKind, source: KeySource): Promise<string> {
  if (!isKeyFile(source)) return Buffer.from(source).toString('utf8').trim()
  // An environment variable that is not set arrives here as undefined.
  if (typeof source?.file !== 'string') {
    throw new QuorumliteError(
      'INVALID_ARGUMENT',
      `the ${name} must be a string, a Uint8Array or { file }`,
    )
  }
  if (looksLikeKey(source.file)) {
    throw new QuorumliteError('INVALID_ARGUMENT', `the ${name} ${MISPLACED}`, {
      hint: 'Save the value to a file with mode 600, and pass the path to that file.',
    })
  }
  const bytes = await readPrivateFile(source.file)
  if (bytes === undefined) {
    throw new QuorumliteError('INVALID_ARGUMENT', `${name} file ${source.file} does not exist`, {
      hint,
    })
  }
  return Buffer.from(bytes).toString('utf8').trim()
}

function parse(kind: KeyKind, text: string, source: KeySource): Uint8Array {
  const { prefix, name, hint } = kind
  const bytes = Buffer.from(text.slice(prefix.length), 'base64url').subarray(0, RANDOM_BYTES)
  if (text === format(kind, bytes) || kind.hasOldFormat?.(text))
    return new TextEncoder().encode(text)
  const what = isKeyFile(source) ? `the ${name} in ${source.file}` : `the ${name}`
  const fault = text.startsWith(prefix)
    ? 'is incomplete or corrupt'
    : `is not a valid quorumlite ${name}`
  throw new QuorumliteError('INVALID_ARGUMENT', `${what} ${fault}`, { hint })
}

function format({ prefix }: KeyKind, bytes: Uint8Array): string {
  const checksum = createHash('sha256').update(bytes).digest().subarray(0, CHECKSUM_BYTES)
  return prefix + Buffer.concat([bytes, checksum]).toString('base64url')
}
