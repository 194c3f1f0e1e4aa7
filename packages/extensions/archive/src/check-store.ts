import { AbortScope } from '@quorumlite/runtime'
import { checkOptions, QuorumliteError } from '@quorumlite/wire'
import type { CheckOptions } from './api/options.ts'
import { RULES } from './check-options.ts'
import { checkNewestKeys, claimArchive } from './encryption/check-keys.ts'
import { README, README_KEY } from './encryption/readme-object.ts'
import { listHistories } from './objects/histories.ts'
import { NODES_PREFIX } from './objects/object-layout.ts'
import { isBackupV1 } from './old-formats/is-backup-v1.ts'
import { isAuthentic, readBytes, type ObjectStore } from './stores/object-store.ts'
import { openStore } from './open-store.ts'
import { collect } from './waiting.ts'

/**
 * Checks that an archiver could write to `url`: that it may create, read and list objects, and that
 * the store lists them completely and, except with `singleArchiver`, refuses to overwrite one.
 * It needs no cluster, and deletes nothing.
 *
 * @throws QuorumliteError ARCHIVE_REFUSED, ARCHIVE_UNAVAILABLE, INVALID_ARGUMENT;
 *   ARCHIVE_WRONG_KEYS if `keys` does not fit the
 *   archive
 */
export async function checkArchive(url: string, options: CheckOptions = {}): Promise<void> {
  checkOptions(options, RULES.check)
  using scope = new AbortScope(options.signal)
  const store = openStore(url, options, scope.signal)
  await checkStore(store)
  await checkNewestKeys(store)
}

/**
 * Returns the ids of the timelines at `url`, also of those that have lost their catalogs and cannot
 * be restored. It writes nothing.
 *
 * @throws QuorumliteError ARCHIVE_REFUSED, ARCHIVE_UNAVAILABLE, INVALID_ARGUMENT
 */
export async function findHistories(url: string, options: CheckOptions = {}): Promise<string[]> {
  checkOptions(options, RULES.check)
  using scope = new AbortScope(options.signal)
  return (await listHistories(openStore(url, options, scope.signal))).map(({ id }) => id)
}

/**
 * Checks that the store can create, read and list objects. README.txt is created even if it exists,
 * because a store tests its own capabilities in its first `create`.
 */
export async function checkStore(store: ObjectStore): Promise<void> {
  if (store.kind === 'directory' && (await isBackupV1(store))) {
    const message = `${store.urlOf('')} contains a backup of release 0.2, which a new backup would hide`
    throw new QuorumliteError('ARCHIVE_REFUSED', message, { hint: 'Choose another directory.' })
  }
  await claimArchive(store)
  await store.create(README_KEY, README)
  await readBytes(store, README_KEY)
  await collect(store.list(NODES_PREFIX))
}

/**
 * Checks that all nodes use the same store: each has written its name to the store at its own URL,
 * so all names must be in this one.
 *
 * @throws QuorumliteError ARCHIVE_NOT_SHARED
 */
export async function checkShared(store: ObjectStore, nodes: readonly string[]): Promise<void> {
  const present = new Set(await collect(store.list(NODES_PREFIX)))
  for (const node of nodes)
    if (present.has(node) && !(await isAuthentic(store, NODES_PREFIX + node))) present.delete(node)
  const missing = nodes.filter((node) => !present.has(node))
  if (missing.length === 0) return
  const message = `${store.urlOf('')} refers to different storage on ${missing.join(', ')}, so the archive would be split across locations whenever the leader changes`
  throw new QuorumliteError('ARCHIVE_NOT_SHARED', message)
}
