import type { ReplicaStorage } from '@quorumlite/storage'

/**
 * Stages a complete snapshot over the checkpoint, as a transfer does that was interrupted after its
 * last page.
 */
export async function stageAllPages(group: ReplicaStorage): Promise<void> {
  const { checkpoint } = group
  if (!checkpoint) throw new Error('there is no checkpoint to stage over')
  const staging = await group.beginInstall({ merge: true })
  for (const database of group.databasesWithPages()) {
    for await (const pages of group.readPages(database)) {
      const writes = pages.map((page) => ({ database, ...page }))
      const through = { database, pgno: pages.at(-1)!.pgno }
      await staging.putPages(writes, { through, index: checkpoint.index })
    }
  }
  await staging.suspend()
}
