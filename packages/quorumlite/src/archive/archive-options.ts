import type { ArchiveSettings, StoreOptions } from '@quorumlite/archive'

/** The option `archive` of `open`. */
export type ArchiveOptions = ArchiveSettings

/** The options with which the store of a node's archive is opened. */
export function storeOptionsOf({ credentials, keys }: ArchiveOptions): StoreOptions {
  return { credentials, keys }
}
