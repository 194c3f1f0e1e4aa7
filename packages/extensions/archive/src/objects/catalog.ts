// A catalog is the object that ends a round of the archiver. It records the state of the cluster at
// one log index, and which LTX files hold the pages of each database. Every restore starts from a
// catalog.

import type { Catalog, StoredDatabase } from '@quorumlite/client'
import {
  ACCESS_RECORDS_MAX,
  DATABASE_PAGES_MAX,
  DATABASES_MAX,
  type TermStart,
} from '@quorumlite/wire'
import * as v from 'valibot'
import { damaged } from '../api/archive-error.ts'
import type { Moment, RestorableRange } from '../api/results.ts'
import { LOCK_PAGE } from '../ltx/ltx-format.ts'
import { readBytes } from '../stores/object-store.ts'
import {
  CHECKSUM,
  COUNT,
  DATABASE_FIELDS,
  type Fields,
  integer,
  list,
  MOMENT,
  NAME,
  PAGE_COUNT,
  PLACEMENT,
  type Schema,
  text,
  TIME,
} from './field-schemas.ts'
import { decodeDocument, encodeDocument } from './json-document.ts'
import type { CatalogName, Layout } from './object-layout.ts'
import { PRINCIPAL, type StoredToken, TOKEN, toStoredToken } from './stored-access.ts'

export interface ArchiveCatalog
  extends CatalogName, Pick<Catalog, 'databasePagesMax' | 'principals'> {
  readonly policy?: Catalog['policy']
  /** The catalog that its writer started from. */
  readonly parent?: CatalogName | undefined
  /**
   * The name (start index) of a segment that begins at `index` or before. The log has no gap from
   * there to `index`.
   */
  readonly segment: number
  /** The databases by ascending id, including provisional ones, but without drafts. */
  readonly databases: readonly CatalogEntry[]
  /**
   * The highest database id given out so far. An id up to this one that `databases` lacks will not
   * appear again.
   */
  readonly lastDatabaseId: number
  readonly tokens: readonly StoredToken[]
  /** The ranges of restorable states. The last range ends at this catalog. */
  readonly ranges: readonly RestorableRange[]
  readonly dropped: readonly Lifetime[]
  readonly clockSteps: readonly ClockStep[]
  /** The start of the Raft term of this state, by which a writer recognizes its own history. */
  readonly termStart?: TermStart | undefined
  readonly verification?: Verification | undefined
}

/**
 * The progress of the background verification, which reads the stored objects again. Times are by
 * the clock of an archiver.
 */
export interface Verification {
  /** When the last complete pass began. */
  readonly verifiedAtMs?: number | undefined
  /**
   * The pass that is running. It has checked the databases up to `throughId`; -1 means that it has
   * not checked the segments yet, which come first.
   */
  readonly pass?: { readonly beganMs: number; readonly throughId: number } | undefined
}

/**
 * Two consecutive states, of which the second has an earlier time, because a leader's clock was
 * wrong for one of them.
 */
export interface ClockStep {
  readonly before: Moment
  readonly after: Moment
}

export interface CatalogEntry extends StoredDatabase {
  readonly created: Moment
  readonly base: Base
}

/** The state that the LTX files of a database lead to. Commits after it are in the segments. */
export interface Base extends Pick<StoredDatabase, 'sequence' | 'pageCount' | 'checksum'> {
  /** The database still had this state at this index. */
  readonly index: number
  /**
   * The name (start index) of the first segment that later states may need. While a draft of the
   * database is open, this stays before the start of the draft.
   */
  readonly segment: number
  /**
   * The id of the database's latest open draft when its last file was written, if it had one. That
   * draft may have begun as a copy of an earlier state, which only an earlier catalog has.
   */
  readonly openDraft?: number | undefined
  /**
   * The ranges of pages that were allocated but never written, each as its first page and its
   * length.
   */
  readonly holes: readonly (readonly [pgno: number, count: number])[]
  /**
   * The content of SQLite's lock page in base64, if an imported file had more than zeros in it. LTX
   * files must not contain that page.
   */
  readonly lockPage?: string | undefined
  readonly snapshotTxid: number
  readonly snapshotBytes: number
  /** The number of incremental LTX files after the snapshot. */
  readonly increments: number
  readonly incrementBytes: number
  /**
   * When the first increment was written. From then on, the snapshot has values that were
   * overwritten.
   */
  readonly firstIncrementMs?: number | undefined
}

export interface Lifetime extends Pick<StoredDatabase, 'placement'> {
  readonly id: number
  readonly name: string
  readonly pageCount: number
  readonly created: Moment
  /** For a database that was dropped or has moved away, the last state in which it was here. */
  readonly last?: Moment | undefined
}

/** Returns the cluster-wide settings, as a catalog stores them. */
export function settingsOf(
  state: Catalog,
): Pick<ArchiveCatalog, 'databasePagesMax' | 'policy' | 'principals' | 'tokens'> {
  const { databasePagesMax, policy, principals } = state
  return { databasePagesMax, policy, principals, tokens: state.tokens.map(toStoredToken) }
}

export function encodeCatalog(layout: Layout, catalog: ArchiveCatalog): Uint8Array {
  return encodeDocument(layout.catalog(catalog), catalog)
}

/** @throws ArchiveError ARCHIVE_DAMAGED; QuorumliteError FORMAT_VERSION */
export async function readCatalog(layout: Layout, name: CatalogName): Promise<ArchiveCatalog> {
  const key = layout.catalog(name)
  const catalog = decodeDocument(key, await readBytes(layout.objects, key), CATALOG)
  if (layout.catalog(catalog) !== key)
    throw damaged(key, 'is corrupt: its contents do not match its name')
  return catalog
}

/**
 * The longest list that a reader accepts. It is several times the number of ranges, dropped
 * databases or clock steps that a writer keeps.
 */
const LISTED_MAX = 100_000
const NAME_FIELDS = { index: COUNT, timeMs: TIME, generation: integer(1) }
const UINT32 = integer(0, 2 ** 32 - 1)

const HOLE = v.pipe(
  v.strictTuple([integer(1, DATABASE_PAGES_MAX), integer(1, DATABASE_PAGES_MAX)], 'is not a pair'),
  // Valibot's array has room to grow, which would triple the memory of a catalog's many holes.
  v.transform(([pgno, count]) => [pgno, count] as const),
)

const BASE = v.pipe(
  v.object({
    sequence: COUNT,
    pageCount: PAGE_COUNT,
    checksum: CHECKSUM,
    index: COUNT,
    segment: COUNT,
    openDraft: v.optional(integer(1)),
    holes: list(HOLE, DATABASE_PAGES_MAX),
    // The pattern matches the 4096 bytes of a page in base64.
    lockPage: v.optional(text(/^[\w+/]{5462}==$/)),
    snapshotTxid: integer(1),
    snapshotBytes: COUNT,
    increments: COUNT,
    incrementBytes: COUNT,
    firstIncrementMs: v.optional(TIME),
  } satisfies Fields<Base>),
  v.check(
    ({ holes, pageCount, lockPage, snapshotTxid, sequence }) =>
      holes.every(([pgno, count], i) => pgno + count <= (holes[i + 1]?.[0] ?? pageCount + 1)) &&
      (lockPage === undefined || pageCount >= LOCK_PAGE) &&
      snapshotTxid <= sequence + 1,
    'refers to pages or files that are out of range',
  ),
)

const VERIFICATION = v.object({
  verifiedAtMs: v.optional(TIME),
  pass: v.optional(
    v.object({ beganMs: TIME, throughId: integer(-1) } satisfies Fields<
      NonNullable<Verification['pass']>
    >),
  ),
} satisfies Fields<Verification>)

const CATALOG: Schema<ArchiveCatalog> = v.pipe(
  v.object({
    ...NAME_FIELDS,
    parent: v.optional(v.object(NAME_FIELDS satisfies Fields<CatalogName>)),
    segment: COUNT,
    databases: withUnique(
      'id',
      list(
        v.object({
          ...DATABASE_FIELDS,
          created: MOMENT,
          base: BASE,
        } satisfies Fields<CatalogEntry>),
        2 * DATABASES_MAX,
      ),
    ),
    lastDatabaseId: COUNT,
    databasePagesMax: UINT32,
    policy: v.optional(
      v.object({
        voters: UINT32,
        standbys: UINT32,
        replaceAfterMs: COUNT,
      } satisfies Fields<NonNullable<Catalog['policy']>>),
    ),
    principals: withUnique('name', list(PRINCIPAL, ACCESS_RECORDS_MAX)),
    tokens: withUnique('id', list(TOKEN, ACCESS_RECORDS_MAX)),
    ranges: v.pipe(
      list(v.object({ from: MOMENT, to: MOMENT } satisfies Fields<RestorableRange>), LISTED_MAX),
      v.nonEmpty('is empty'),
    ),
    dropped: list(
      v.object({
        id: integer(1),
        name: NAME,
        pageCount: PAGE_COUNT,
        created: MOMENT,
        last: v.optional(MOMENT),
        placement: v.optional(PLACEMENT),
      } satisfies Fields<Lifetime>),
      LISTED_MAX,
    ),
    clockSteps: list(
      v.object({ before: MOMENT, after: MOMENT } satisfies Fields<ClockStep>),
      LISTED_MAX,
    ),
    termStart: v.optional(MOMENT),
    verification: v.optional(VERIFICATION),
  } satisfies Fields<ArchiveCatalog>),
  v.check(({ index, segment }) => segment <= index, 'refers to a segment beyond its own log index'),
)

function withUnique<Item>(field: keyof Item & string, items: Schema<Item[]>): Schema<Item[]> {
  const isUnique = (all: Item[]): boolean => new Set(all.map((it) => it[field])).size === all.length
  return v.pipe(items, v.check(isUnique, `has two items with the same ${field}`))
}
