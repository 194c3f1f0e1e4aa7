// The public functions for the keys of an encrypted archive: see docs/archive-encryption.md. Each
// loads @quorumlite/archive when it is first called.

import type * as base from '@quorumlite/archive'

/**
 * Appends a new key to a key file, or creates the file with mode 0600. Resolves with the id of the
 * key. Archivers that read this file encrypt with the new key from then on.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if the file cannot be written, or is not a key file
 * @example
 * await addArchiveKey('archive.keys')
 * await backup(client, 's3://backups/shop', { keys: { file: 'archive.keys' } })
 */
export async function addArchiveKey(file: string): Promise<string> {
  return (await import('@quorumlite/archive')).addArchiveKey(file)
}

/**
 * Resolves with the ids of the keys, the oldest first. An id has 12 hex digits, and is no secret.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if the file is missing, open to other users, or not a
 *   key file
 * @example
 * const [oldest] = await listArchiveKeys({ file: 'archive.keys' })
 */
export async function listArchiveKeys(keys: base.ArchiveKeys): Promise<string[]> {
  return (await import('@quorumlite/archive')).listArchiveKeys(keys)
}

/**
 * Encrypts every object that uses an old key again with the newest one, and then moves the old key
 * from the key file to `FILE.retired-ID`. It needs no cluster, archivers and restores may run
 * meanwhile, and it can be repeated after any failure. Give the newest key to all archivers first:
 * one that lacks it stops until it has it.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if the file lacks the key, or has no newer one;
 * NOT_IN_ARCHIVE; ARCHIVE_DAMAGED if an object cannot be decrypted. The key then stays in the file
 * @example
 * await retireArchiveKey('s3://backups/shop', oldest, { keys: { file: 'archive.keys' } })
 */
export async function retireArchiveKey(
  url: string,
  keyId: string,
  options: base.RetireKeyOptions,
): Promise<base.RetiredKey> {
  return (await import('@quorumlite/archive')).retireArchiveKey(url, keyId, options)
}

/**
 * Writes a plain copy of an encrypted archive to a new or empty directory. The copy is an archive
 * that needs no keys, and from which Litestream can restore.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if the directory is not empty; ARCHIVE_KEY_UNKNOWN,
 * ARCHIVE_NOT_ENCRYPTED, NOT_IN_ARCHIVE; ARCHIVE_DAMAGED after all intact objects were copied
 * @example
 * await decryptArchive('s3://backups/shop', 'plain', { keys: { file: 'archive.keys' } })
 */
export async function decryptArchive(
  url: string,
  directory: string,
  options: base.DecryptOptions,
): Promise<base.RewriteProgress> {
  return (await import('@quorumlite/archive')).decryptArchive(url, directory, options)
}
