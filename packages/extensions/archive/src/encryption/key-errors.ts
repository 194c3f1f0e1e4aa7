// The errors for missing and wrong keys. They are deliberately neither ARCHIVE_DAMAGED nor
// instances of ArchiveError: a writer repairs or skips a damaged object, and must do neither with
// an object for which it only lacks the key.

import { QuorumliteError } from '@quorumlite/wire'
import type { ArchiveKey } from './archive-keys.ts'
import { parseHeader } from './object-cipher.ts'

export function keysMissing(what: string, keyId: string): QuorumliteError {
  const message = `${what} is encrypted with the key ${keyId}, and no keys were given`
  return new QuorumliteError('ARCHIVE_WRONG_KEYS', message, {
    hint: 'Name the key file of the archive: the option `keys`, `--keys`, or `--archive-keys` beside `--archive`.',
  })
}

/**
 * Lets the decoders of plain objects reject an encrypted one, instead of reporting it as damaged.
 *
 * @throws QuorumliteError ARCHIVE_WRONG_KEYS
 */
export function refuseEncrypted(key: string, start: Uint8Array): void {
  const header = parseHeader(key, start)
  if (header) throw keysMissing(key, header.keyId)
}

export function keyUnknown(
  what: string,
  keyId: string,
  keys: readonly ArchiveKey[],
): QuorumliteError {
  const given = keys.map(({ id }) => id).join(', ')
  const message = `${what} needs the key ${keyId}, which is not among the given keys (${given})`
  return new QuorumliteError('ARCHIVE_WRONG_KEYS', message, {
    hint: 'Use the current key file of this archive; `quorumlite archive keys list FILE` shows the ids of its keys. An archiver continues when its file has the key.',
  })
}

export function notEncrypted(url: string): QuorumliteError {
  const message = `keys were given, but the archive at ${url} is not encrypted`
  return new QuorumliteError('ARCHIVE_WRONG_KEYS', message, {
    hint: 'An archive is encrypted from its start: use a new URL for that, and read this one without keys. If this one was encrypted before, somebody has replaced it: do not restore from it.',
  })
}
