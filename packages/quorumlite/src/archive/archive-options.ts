import type { ArchiveSettings, StoreOptions } from '@quorumlite/archive'

/** The option `archive` of `open`. */
export type ArchiveOptions = ArchiveSettings

/** That option for one node. In a fleet, `url` is that of the node's cluster. */
export interface NodeArchiveOptions extends ArchiveOptions {
  /** Set outside the home: the URL of the whole fleet, and the name of this cluster. */
  readonly member?: { readonly url: string; readonly cluster: string } | undefined
}

/** The options with which the store of a node's archive is opened. */
export function storeOptionsOf({ credentials, keys }: ArchiveOptions): StoreOptions {
  return { credentials, keys }
}
