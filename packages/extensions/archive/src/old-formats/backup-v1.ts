// Reads a backup of release 0.2, which is a directory of SQLite files with a manifest. The backup is
// presented as an archive with one state, so that every kind of restore works on it in place.

import { createHash } from 'node:crypto'
import { PAGE_BYTES, QuorumliteError, unknownFormat } from '@quorumlite/wire'
import { damaged } from '../api/archive-error.ts'
import { encodeLtx, type LtxPage } from '../ltx/ltx-encoder.ts'
import { LOCK_PAGE } from '../ltx/ltx-format.ts'
import { type ArchiveCatalog, type CatalogEntry, encodeCatalog } from '../objects/catalog.ts'
import { Layout, TIMELINE_ID } from '../objects/object-layout.ts'
import { type ObjectStore, readBytes } from '../stores/object-store.ts'
import { collect } from '../waiting.ts'

interface Manifest extends Pick<
  ArchiveCatalog,
  'databasePagesMax' | 'policy' | 'principals' | 'tokens'
> {
  readonly format: number
  readonly createdAt: string
  readonly clusterId: string
  readonly position: { readonly timelineId: string; readonly index: number }
  readonly databases: readonly BackupFile[]
}

interface BackupFile extends Pick<
  CatalogEntry,
  'id' | 'name' | 'pageCount' | 'checksum' | 'family' | 'pagesMax'
> {
  readonly file: string
  readonly sha256: string
  /** The numbers of the pages that were never written. */
  readonly holes: readonly number[]
}

const MANIFEST = 'manifest.json'
const SUMS = 'SHA256SUMS'
const SNAPSHOT = { isSnapshot: true, minTxid: 1, maxTxid: 1 }
/** Bytes 18 and 19 of page 1: the files are in rollback-journal mode, and nodes use WAL mode. */
const MODE_RANGE = [18, 20] as const
const WAL_MODE = 2

/**
 * Returns a read-only store with the objects that an archive of this backup would have.
 *
 * @throws ArchiveError ARCHIVE_DAMAGED; QuorumliteError FORMAT_VERSION
 */
export async function openBackupV1(files: ObjectStore): Promise<ObjectStore> {
  const manifest = await readManifest(files)
  const objects = new Map<string, () => AsyncIterable<Uint8Array> | Uint8Array[]>()
  const refuse = (): Promise<never> => {
    const message = `${files.urlOf('')} is a backup of release 0.2, which can only be read`
    return Promise.reject(new QuorumliteError('INVALID_ARGUMENT', message))
  }
  const store: ObjectStore = {
    kind: files.kind,
    concurrency: files.concurrency,
    isView: true,
    urlOf: (key) => files.urlOf(key),
    create: refuse,
    delete: refuse,
    // Only segments and packs are read in ranges, and there are none.
    async *read(key) {
      const read = objects.get(key)
      if (!read) throw damaged(key, 'is missing')
      yield* read()
    },
    async *list(prefix, after = '') {
      yield* [...(listings.get(prefix) ?? [])].filter((name) => name > after).toSorted()
    },
  }
  const layout = new Layout(store, `${manifest.clusterId}-${manifest.position.timelineId}`)
  const catalog = await toCatalog(files, manifest)
  objects.set(layout.catalog(catalog), () => [encodeCatalog(layout, catalog)])
  const present = new Set(await collect(files.list('')))
  for (const database of manifest.databases) {
    const { id: databaseId, pageCount, file } = database
    const header = { ...SNAPSHOT, pageCount, databaseId, timeMs: catalog.timeMs }
    objects.set(layout.ltx(database, SNAPSHOT), () => {
      // The store's own error would make the reader report the LTX file, which users cannot find.
      if (!present.has(file)) throw damaged(file, 'is not in the backup')
      return encodeLtx(header, readPages(files, database))
    })
  }
  const listings = listingsOf(objects.keys())
  return store
}

async function readManifest(files: ObjectStore): Promise<Manifest> {
  const bytes = await readBytes(files, MANIFEST)
  const sum = createHash('sha256').update(bytes).digest('hex')
  if (!(await readBytes(files, SUMS)).includes(`${sum}  ${MANIFEST}`))
    throw damaged(MANIFEST, `does not match its checksum in ${SUMS}`)
  const manifest = JSON.parse(bytes.toString()) as Manifest
  if (manifest.format !== 1) throw unknownFormat('the backup', manifest.format, 1)
  // All other fields are validated when the catalog is read.
  const { clusterId, position, databases } = manifest
  const hasIds = TIMELINE_ID.test(`${clusterId}-${position.timelineId}`)
  if (!hasIds || databases.some(({ file }) => /[/\\]/.test(file)))
    throw damaged(MANIFEST, 'has an invalid ID or file name')
  return manifest
}

async function toCatalog(files: ObjectStore, manifest: Manifest): Promise<ArchiveCatalog> {
  const { databasePagesMax, policy, principals, tokens } = manifest
  const { index } = manifest.position
  const moment = { index, timeMs: Date.parse(manifest.createdAt) }
  const databases: CatalogEntry[] = []
  for (const database of manifest.databases) {
    const { id, name, pageCount, checksum, family, pagesMax, holes } = database
    const content = { sequence: 0, pageCount, checksum }
    const base = {
      ...content,
      index,
      segment: index,
      holes: holes.map((pgno) => [pgno, 1] as const),
      lockPage: await readLockPage(files, database),
      snapshotTxid: SNAPSHOT.maxTxid,
      snapshotBytes: pageCount * PAGE_BYTES,
      increments: 0,
      incrementBytes: 0,
    }
    const origin = { createdIndex: index, created: moment, provisional: false, draftOf: undefined }
    databases.push({ id, name, family, pagesMax, ...content, ...origin, base })
  }
  return {
    ...moment,
    generation: 1,
    segment: index,
    databases,
    lastDatabaseId: databases.at(-1)?.id ?? 0,
    databasePagesMax,
    policy,
    principals,
    tokens,
    ranges: [{ from: moment, to: moment }],
    dropped: [],
    clockSteps: [],
  }
}

/** An LTX file cannot contain SQLite's lock page, so the catalog has it unless it is a hole. */
async function readLockPage(
  files: ObjectStore,
  { file, pageCount, holes }: BackupFile,
): Promise<string | undefined> {
  if (pageCount < LOCK_PAGE || holes.includes(LOCK_PAGE)) return undefined
  const range = { offset: (LOCK_PAGE - 1) * PAGE_BYTES, length: PAGE_BYTES }
  return (await readBytes(files, file, range)).toString('base64')
}

async function* readPages(
  files: ObjectStore,
  { file, sha256, pageCount }: BackupFile,
): AsyncGenerator<LtxPage[]> {
  const hash = createHash('sha256')
  let rest = Buffer.alloc(0)
  let pgno = 0
  for await (const chunk of files.read(file)) {
    hash.update(chunk)
    const pages: LtxPage[] = []
    for (rest = Buffer.concat([rest, chunk]); rest.length >= PAGE_BYTES;) {
      const data = rest.subarray(0, PAGE_BYTES)
      rest = rest.subarray(PAGE_BYTES)
      if (++pgno > pageCount) throw damaged(file, `has more than ${pageCount} pages`)
      if (pgno === 1) data.fill(WAL_MODE, ...MODE_RANGE)
      if (pgno !== LOCK_PAGE) pages.push({ pgno, data })
    }
    yield pages
  }
  if (hash.digest('hex') !== sha256) throw damaged(file, `does not match its SHA-256`)
}

/** Returns the names directly under each prefix of these keys. */
function listingsOf(keys: Iterable<string>): Map<string, Set<string>> {
  const listings = new Map<string, Set<string>>()
  for (const key of keys) {
    let prefix = ''
    for (const name of key.split(/(?<=\/)/)) {
      listings.set(prefix, (listings.get(prefix) ?? new Set<string>()).add(name))
      prefix += name
    }
  }
  return listings
}
