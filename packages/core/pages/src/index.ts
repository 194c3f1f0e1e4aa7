// @quorumlite/pages: versions of databases as trees of immutable blocks.

export { openBlockLevel, type OpenBlocks, openBlocks } from './block-directory.ts'
export { BlockPages } from './block-pages.ts'
export { BlockSet } from './block-set.ts'
export { type BlockLevel, BlockStore, FAN_OUT, isCorruption } from './block-store.ts'
export { type FullPass, GarbageCollector } from './garbage-collector.ts'
export { DamagedBlockError, PageMap, type StoredPage } from './page-map.ts'
export { type PageChange, type PageWrite, type RangeWrite, RootWriter } from './root-writer.ts'
export {
  checksumOf,
  decodeRoot,
  decodeRoots,
  encodeRoots,
  type Roots,
  type Subtree,
} from './page-map-entries.ts'
