import type { ArchiveSettings, StoreOptions } from '@quorumlite/archive'

/** The option `archive` of `open`. */
export type ArchiveOptions = ArchiveSettings

/**
 * Validates the option `archive` of a node. A wrong URL is no error here: like a store that is
 * down, it must not keep the node from serving.
 *
 * @throws OptionError
 */
export async function checkNodeArchive(archive: ArchiveOptions): Promise<void> {
  const { checkArchiveOptions } = await import('@quorumlite/archive')
  const { url } = archive
  checkArchiveOptions({ ...archive, url: typeof url === 'string' ? '.' : url })
}

/** The options with which the store of a node's archive is opened. */
export function storeOptionsOf({ credentials, keys }: ArchiveOptions): StoreOptions {
  return { credentials, keys }
}
