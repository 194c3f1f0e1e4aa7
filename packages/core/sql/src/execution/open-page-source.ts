import { openBlocks } from '@quorumlite/pages'
import { blockDuringShortage } from '@quorumlite/runtime'
import type { PageSource } from '@quorumlite/sqlite'

/**
 * Opens the blocks for a worker thread. A read waits until LevelDB can open its table, because the
 * engine takes a page that it cannot read for a corrupt one.
 */
export async function openPageSource(location: string): Promise<PageSource> {
  const { pages } = await openBlocks(location)
  return {
    read: (root, pgno, hash, page) => blockDuringShortage(() => pages.read(root, pgno, hash, page)),
  }
}
