// A catalog: the state of the cluster at the end of a round, and where the pages of each database are.

import { gunzipSync, gzipSync } from 'node:zlib'
import type { Catalog, StoredDatabase } from '@quorumlite/client'
import { unknownFormat, type TokenState } from '@quorumlite/wire'
import { damaged } from '../api/archive-error.ts'
import type { Moment, RestorableRange } from '../api/results.ts'
import { readBytes } from '../stores/object-store.ts'
import type { CatalogName, Layout } from './layout.ts'

export const ARCHIVE_FORMAT = 1

export interface ArchiveCatalog
  extends CatalogName, Pick<Catalog, 'databasePagesMax' | 'policy' | 'principals'> {
  /** The catalog that its writer started from. */
  readonly parent: CatalogName | undefined
  /** The name of a segment, at `index` or before. The log is complete from there to `index`. */
  readonly segment: number
  /** By ascending id; with provisional ones, without drafts. */
  readonly databases: readonly CatalogEntry[]
  /** An id up to this one that `databases` lacks will not appear again. */
  readonly lastDatabaseId: number
  /** The keys in hexadecimal. */
  readonly tokens: readonly (Omit<TokenState, Keys> & Record<Keys, string>)[]
  /** The last one ends here. */
  readonly ranges: readonly RestorableRange[]
  readonly dropped: readonly Lifetime[]
  readonly clockSteps: readonly ClockStep[]
}

/** Two consecutive states, of which the second has an earlier time: a clock was wrong before or after. */
export interface ClockStep {
  readonly before: Moment
  readonly after: Moment
}

type Keys = 'storedKey' | 'serverKey'

export interface CatalogEntry extends StoredDatabase {
  readonly created: Moment
  readonly base: Base
}

/** The state that the LTX files of a database lead to. Commits after it are in the segments. */
export interface Base extends Pick<StoredDatabase, 'sequence' | 'pageCount' | 'checksum'> {
  /** The database still had this state at this index. */
  readonly index: number
  /** The name of the first segment that later states may need. It stays before an open draft. */
  readonly segment: number
  /** First page and count of each range. */
  readonly holes: readonly (readonly [pgno: number, count: number])[]
  /** In base64, if an imported file had more than zeros in it. LTX files cannot have it. */
  readonly lockPage?: string | undefined
  readonly snapshotTxid: number
  readonly snapshotBytes: number
  /** The files after the snapshot. */
  readonly increments: number
  readonly incrementBytes: number
}

export interface Lifetime {
  readonly id: number
  readonly name: string
  readonly pageCount: number
  readonly created: Moment
  /** The state before its drop. */
  readonly last?: Moment | undefined
}

export function encodeCatalog(layout: Layout, catalog: ArchiveCatalog): Uint8Array {
  return gzipSync(
    JSON.stringify({ format: ARCHIVE_FORMAT, key: layout.catalog(catalog), ...catalog }),
  )
}

/** @throws ArchiveError ARCHIVE_DAMAGED; QuorumliteError FORMAT_VERSION */
export async function readCatalog(layout: Layout, name: CatalogName): Promise<ArchiveCatalog> {
  const key = layout.catalog(name)
  return decodeJson<ArchiveCatalog>(key, await readBytes(layout.store, key))
}

/** Catalogs and tables of contents state their format and their key, so that one in the place of another is noticed. */
export function decodeJson<Content>(key: string, bytes: Uint8Array): Content {
  let parsed: { format: number; key: string }
  try {
    parsed = { ...(JSON.parse(gunzipSync(bytes).toString()) as typeof parsed) }
  } catch (cause) {
    throw damaged(key, `is truncated or altered: ${(cause as Error).message}`, cause)
  }
  const { format, key: ownKey, ...content } = parsed
  if (format > ARCHIVE_FORMAT) throw unknownFormat(key, format, ARCHIVE_FORMAT)
  if (ownKey !== key) throw damaged(key, 'has the content of another object')
  return content as Content
}
