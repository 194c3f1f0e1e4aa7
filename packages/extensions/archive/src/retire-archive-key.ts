import { AbortScope, systemClock } from '@quorumlite/runtime'
import { createPrivateFile, replacePrivateFile } from '@quorumlite/transport'
import { checkOptions, QuorumliteError } from '@quorumlite/wire'
import type { RetireKeyOptions } from './api/options.ts'
import type { RetiredKey } from './api/results.ts'
import { RULES } from './check-options.ts'
import { encodeKeyFile, loadArchiveKeys, type ArchiveKey } from './encryption/archive-keys.ts'
import { SEAL_AGE_MS_MAX } from './encryption/archive-seal.ts'
import type { EncryptedStore } from './encryption/encrypted-store.ts'
import { requireEncrypted } from './encryption/check-keys.ts'
import { ObjectCopier } from './encryption/object-copier.ts'
import { listEncryptedKeys, readHeader } from './encryption/stored-headers.ts'
import { openStores } from './fleet-stores.ts'
import { mapAhead, pause } from './waiting.ts'

/**
 * After this time, every writer has seen a new seal, and has finished the upload that it had begun
 * before.
 */
const WRITERS_SETTLE_MS = SEAL_AGE_MS_MAX + 3_000
/** The most passes over the archive. The second pass normally finds no object with the old key. */
const PASSES_MAX = 5

/**
 * Encrypts every object that uses the key `keyId` again, with the newest key of the file. When none
 * is left, it moves the key from the key file to `FILE.retired-ID`. It needs no cluster, archivers
 * and restores may run meanwhile, and it can be repeated after any failure.
 *
 * Give the newest key to all archivers first: one that lacks it stops with ARCHIVE_WRONG_KEYS,
 * until its key file has that key.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if the file lacks the key, or has no newer one;
 * NOT_IN_ARCHIVE if the URL has no archive; ARCHIVE_DAMAGED if an object with that key cannot be
 * decrypted. The key then stays in the file
 * @example
 * const keys = { file: 'archive.keys' }
 * const [oldest] = await listArchiveKeys(keys)
 * if (oldest) await retireArchiveKey('s3://backups/shop', oldest, { keys })
 */
export async function retireArchiveKey(
  url: string,
  keyId: string,
  options: RetireKeyOptions,
): Promise<RetiredKey> {
  checkOptions(options, RULES.retireKey)
  const { file } = options.keys
  await findOldKey(file, keyId)
  using scope = new AbortScope(options.signal)
  const stores: EncryptedStore[] = []
  for (const { store } of await openStores(url, options, scope.signal))
    stores.push(await requireEncrypted(store))
  for (const { seal } of stores) await seal.renew()
  await pause(WRITERS_SETTLE_MS, options.clock ?? systemClock, scope.signal)
  const totals = { objects: 0, bytes: 0 }
  for (const store of stores) {
    const copier = new ObjectCopier(store, store, totals, options.onProgress)
    for (let pass = 1; (await encryptAgain(store, keyId, copier)) > 0; pass++) {
      copier.checkDamage(
        `the key ${keyId} was not retired`,
        'Bring these objects back from an earlier version, or delete them. Then repeat the command.',
      )
      if (pass < PASSES_MAX) continue
      const message = `the key ${keyId} was not retired, because something keeps writing with it`
      const hint = `Give all nodes and archivers ${file}, with its keys in this order. Then repeat the command.`
      throw new QuorumliteError('ARCHIVE_REFUSED', message, { hint })
    }
  }
  // The key is moved to a file of its own, because copies of the archive and earlier versions of
  // its objects still need it.
  const { key, others } = await findOldKey(file, keyId)
  const retiredFile = `${file}.retired-${keyId}`
  await createPrivateFile(retiredFile, encodeKeyFile([key]))
  await replacePrivateFile(file, encodeKeyFile(others))
  return { ...totals, retiredFile }
}

/** Encrypts all objects that use the key again, with the newest key. Resolves with their number. */
async function encryptAgain(
  store: EncryptedStore,
  keyId: string,
  copier: ObjectCopier,
): Promise<number> {
  let count = 0
  const visit = async (key: string): Promise<void> => {
    if ((await readHeader(store.inner, key))?.header?.keyId !== keyId) return
    count++
    await copier.copy(key)
  }
  for await (const _ of mapAhead(listEncryptedKeys(store), store.concurrency, visit));
  return count
}

async function findOldKey(
  file: string,
  keyId: string,
): Promise<{ readonly key: ArchiveKey; readonly others: ArchiveKey[] }> {
  const keys = await loadArchiveKeys({ file })
  const key = keys.find(({ id }) => id === keyId)
  if (!key) {
    const hint = `Its keys have the ids ${keys.map(({ id }) => id).join(', ')}.`
    throw new QuorumliteError('INVALID_ARGUMENT', `${file} has no key with this id`, { hint })
  }
  if (key === keys.at(-1)) {
    const message = `${keyId} is the newest key in ${file}, with which archivers encrypt`
    const hint = 'Add another key first, and give the file to all nodes and archivers.'
    throw new QuorumliteError('INVALID_ARGUMENT', message, { hint })
  }
  return { key, others: keys.filter((each) => each !== key) }
}
