import { fileURLToPath } from 'node:url'
import { openArchive, type StoreOptions } from '@quorumlite/archive'
import { QuorumliteError } from '@quorumlite/wire'
import { isBackupDirectory, readBackupDirectory } from './backup-directory.ts'
import type { Archive } from './archive-api.ts'
import { openPastDatabase } from './past-database.ts'
import { restoreCluster } from './restore-cluster.ts'

/** Implements `openArchive`. */
export async function openStoredArchive(url: string, store?: StoreOptions): Promise<Archive> {
  const archive = await openArchive(url, store)
  const path = url.startsWith('file:///') ? fileURLToPath(url) : url
  // An archive that was begun in the directory of such a backup has the later states.
  if (isBackupDirectory(path) && (await archive.list()).length === 0)
    return openBackupDirectory(path)
  return {
    url: archive.url,
    list: (options) => archive.list(options),
    restoreFile: (name, path, options) => archive.restoreFile(name, path, options),
    restoreInto: (client, name, options) => archive.restoreInto(client, name, options),
    verify: (options) => archive.verify(options),
    prune: (options) => archive.prune(options),
    open: (name, options = {}) => openPastDatabase(archive, name, options),
    restoreCluster: (options) => restoreCluster((read) => archive.readCluster(read), options),
  }
}

function openBackupDirectory(url: string): Archive {
  const refuse = (): Promise<never> => {
    const hint =
      "Restore all of it with 'quorumlite restore --data DIR', without --at. Its databases are plain SQLite files, which 'quorumlite load' takes."
    const message = `${url} is a backup of release 0.2, not an archive`
    return Promise.reject(new QuorumliteError('FORMAT_VERSION', message, { hint }))
  }
  return {
    url,
    list: refuse,
    restoreFile: refuse,
    restoreInto: refuse,
    verify: refuse,
    prune: refuse,
    open: refuse,
    restoreCluster: (options) =>
      restoreCluster(({ at }) => (at === undefined ? readBackupDirectory(url) : refuse()), options),
  }
}
