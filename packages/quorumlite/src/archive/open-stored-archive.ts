import { openArchive, type RestoredDatabase, type StoreOptions } from '@quorumlite/archive'
import { withDroppedPermissions } from '@quorumlite/cluster'
import { checkOption, rule } from '@quorumlite/wire'
import type { Archive } from './archive-types.ts'
import { openPastDatabase } from './past-database.ts'
import { restoreCluster } from './restore-cluster.ts'
import { verifyFleet } from './fleet/index.ts'

/** Implements `openArchive`. */
export async function openStoredArchive(url: string, store?: StoreOptions): Promise<Archive> {
  const archive = await openArchive(url, store)
  return {
    url: archive.url,
    list: (options) => archive.list(options),
    async restoreFile(name, path, options) {
      checkOption('path', path, rule.required(rule.path))
      return await archive.restoreFile(name, path, options)
    },
    async restoreInto(client, name, options) {
      const restore = (): Promise<RestoredDatabase> => archive.restoreInto(client, name, options)
      if (options?.replace !== true) return restore()
      const { as = name, signal } = options
      const call = signal instanceof AbortSignal ? { signal } : {}
      const [restored, dropped] = await withDroppedPermissions(client, as, call, restore)
      return dropped ? { ...restored, droppedPermissions: dropped } : restored
    },
    async verify(options = {}) {
      const result = await archive.verify(options)
      if (!options.timeline) await verifyFleet(archive, options)
      return result
    },
    prune: (options) => archive.prune(options),
    choose: (timeline, options) => archive.choose(timeline, options),
    open: (name, options = {}) => openPastDatabase(archive, name, options),
    restoreCluster: (options) => restoreCluster((read) => archive.readCluster(read), options),
  }
}
