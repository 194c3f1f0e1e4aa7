// The keys of an encrypted archive, and their file. The file has one key in each line, the oldest
// first. All of them decrypt, and the last one encrypts.

import { createHash } from 'node:crypto'
import { systemRandom } from '@quorumlite/runtime'
import {
  createPrivateFile,
  generateKey,
  KEY_SOURCE_RULE,
  type KeyKind,
  loadKeys,
  replacePrivateFile,
} from '@quorumlite/transport'
import { checkOption, rule } from '@quorumlite/wire'
import type { ArchiveKeys } from '../api/options.ts'

export interface ArchiveKey {
  /** 12 hex digits that name the key without revealing it. */
  readonly id: string
  /** The text of the key, as it is in the file. */
  readonly secret: Uint8Array
}

const ARCHIVE_KEY: KeyKind = {
  prefix: 'qla_',
  name: 'archive key',
  hint: 'Copy the key file of the archive, with mode 600. For a new archive, create one with `quorumlite archive keys add FILE`.',
}

/**
 * Appends a new key to `file`, or creates the file with mode 0600. Resolves with the id of the key.
 * An archiver that reads this file encrypts with the new key from then on.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if the file cannot be written, or is not a key file
 * @example
 * await addArchiveKey('archive.keys')
 * await backup(client, 's3://backups/shop', { keys: { file: 'archive.keys' } })
 */
export async function addArchiveKey(file: string): Promise<string> {
  checkOption('file', file, rule.required(rule.text))
  const key = toKey(Buffer.from(generateKey(ARCHIVE_KEY, systemRandom)))
  if (!(await createPrivateFile(file, encodeKeyFile([key]))))
    await replacePrivateFile(file, encodeKeyFile([...(await loadArchiveKeys({ file })), key]))
  return key.id
}

/**
 * Resolves with the ids of the keys, the oldest first. An id has 12 hex digits, and is no secret.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if the file is missing, open to other users, or not a
 * key file
 * @example
 * const [oldest] = await listArchiveKeys({ file: 'archive.keys' })
 */
export async function listArchiveKeys(keys: ArchiveKeys): Promise<string[]> {
  checkOption('keys', keys, rule.required(KEY_SOURCE_RULE))
  return (await loadArchiveKeys(keys)).map(({ id }) => id)
}

/**
 * Reads the keys, oldest first. There is at least one.
 *
 * @throws QuorumliteError INVALID_ARGUMENT
 */
export async function loadArchiveKeys(source: ArchiveKeys): Promise<ArchiveKey[]> {
  return (await loadKeys(ARCHIVE_KEY, source)).map(toKey)
}

export function encodeKeyFile(keys: readonly ArchiveKey[]): Uint8Array {
  return Buffer.concat(keys.flatMap(({ secret }) => [secret, Buffer.from('\n')]))
}

function toKey(secret: Uint8Array): ArchiveKey {
  const hash = createHash('sha256').update('quorumlite archive key id').update(secret)
  return { id: hash.digest('hex').slice(0, 12), secret }
}
