// Reads a backup of release 0.2: SQLite files with a manifest. docs/formats.md calls it format 1.

import { createHash } from 'node:crypto'
import { createReadStream, existsSync } from 'node:fs'
import { open, readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { ArchivedCluster } from '@quorumlite/archive'
import type { Page, StoredDatabase } from '@quorumlite/client'
import { createEngine, type Engine } from '@quorumlite/sqlite'
import {
  isValidDatabaseName,
  PAGE_BYTES,
  QuorumliteError,
  type TokenDescription,
  unknownFormat,
} from '@quorumlite/wire'

interface Manifest extends Pick<ArchivedCluster, 'databasePagesMax' | 'policy' | 'principals'> {
  readonly format: number
  readonly createdAt: string
  readonly clusterId: string
  readonly position: { readonly timelineId: string; readonly index: number }
  readonly databases: readonly BackupDatabase[]
  readonly tokens: readonly (TokenDescription & Record<'storedKey' | 'serverKey', string>)[]
}

interface BackupDatabase extends Omit<StoredDatabase, 'sequence' | 'createdIndex'> {
  readonly file: string
  readonly sha256: string
  readonly holes: readonly number[]
}

const MANIFEST_FILE = 'manifest.json'
const BATCH_PAGES = 256
/** Bytes 18 and 19 of page 1: the files are in rollback-journal mode, and nodes in WAL mode. */
const MODE_RANGE = [18, 20] as const
const WAL_MODE = 2

export function isBackupDirectory(path: string): boolean {
  return [MANIFEST_FILE, 'SHA256SUMS'].some((name) => existsSync(join(path, name)))
}

/** Verifies all files first. @throws QuorumliteError BACKUP_DAMAGED, FORMAT_VERSION */
export async function readBackupDirectory(directory: string): Promise<ArchivedCluster> {
  const fail = (cause: unknown): never => {
    if (cause instanceof QuorumliteError) throw cause
    const message = `${directory} is not an intact backup: ${(cause as Error).message}`
    throw new QuorumliteError('BACKUP_DAMAGED', message, { cause })
  }
  const manifest = await readVerified(directory).catch(fail)
  const { position, clusterId, databases, databasePagesMax, policy, principals } = manifest
  const engine = await createEngine()
  const close = async (): Promise<void> => engine[Symbol.dispose]()
  return {
    ...position,
    timeMs: Date.parse(manifest.createdAt),
    timeline: `${clusterId}-${position.timelineId}`,
    clusterId,
    databases: databases.map(({ id, name, pageCount, checksum, family, pagesMax }) => {
      const history = { sequence: 0, createdIndex: 0, provisional: false, draftOf: undefined }
      return { id, name, pageCount, checksum, family, pagesMax, ...history }
    }),
    databasePagesMax,
    policy,
    principals,
    tokens: manifest.tokens.map((token) => ({
      ...token,
      storedKey: Buffer.from(token.storedKey, 'hex'),
      serverKey: Buffer.from(token.serverKey, 'hex'),
    })),
    damaged: [],
    async *readPages(id) {
      try {
        yield* readPages(
          directory,
          databases.find((each) => each.id === id)!,
          engine,
        )
      } catch (cause) {
        fail(cause)
      }
    },
    close,
    [Symbol.asyncDispose]: close,
  }
}

async function readVerified(directory: string): Promise<Manifest> {
  const text = await readFile(join(directory, MANIFEST_FILE), 'utf8')
  const sums = await readFile(join(directory, 'SHA256SUMS'), 'utf8')
  if (!sums.includes(`${createHash('sha256').update(text).digest('hex')}  ${MANIFEST_FILE}\n`))
    throw new Error(`${MANIFEST_FILE} does not match its SHA-256`)
  const manifest = JSON.parse(text) as Manifest
  if (manifest.format !== 1) throw unknownFormat('the backup', manifest.format, 1)
  checkManifest(manifest)
  for (const { file, sha256, pageCount } of manifest.databases) {
    // Also refuses a link to a device, which may have no end.
    const { size } = await stat(join(directory, file))
    if (size === 0 || size !== pageCount * PAGE_BYTES)
      throw new Error(`${file} has ${size} bytes instead of ${pageCount} pages`)
    const hash = createHash('sha256')
    for await (const chunk of createReadStream(join(directory, file))) hash.update(chunk as Buffer)
    if (hash.digest('hex') !== sha256) throw new Error(`${file} does not match its SHA-256`)
  }
  return manifest
}

/** An edited manifest must neither make a restore read other files, nor result in an invalid catalog. */
function checkManifest({ position, databases, policy }: Manifest): void {
  if (!Number.isSafeInteger(position.index)) throw new Error('its position is invalid')
  const counts = policy ? [policy.voters - 1, policy.standbys, policy.replaceAfterMs] : []
  if (!counts.every((count) => Number.isSafeInteger(count) && count >= 0))
    throw new Error('its policy is invalid')
  const names = new Set<string>()
  let lastId = 0
  for (const { id, name, file } of databases) {
    if (!isValidDatabaseName(name) || names.has(name) || /[/\\]/.test(file))
      throw new Error(`database ${id} has an invalid name`)
    if (!Number.isSafeInteger(id) || id <= lastId)
      throw new Error(`database '${name}' has an invalid id`)
    names.add(name)
    lastId = id
  }
}

async function* readPages(
  directory: string,
  { file, pageCount, checksum, holes }: BackupDatabase,
  engine: Engine,
): AsyncGenerator<Page[]> {
  await using input = await open(join(directory, file))
  const absent = new Set(holes)
  let sum = 0n
  for (let first = 1; first <= pageCount; first += BATCH_PAGES) {
    const batch = Buffer.alloc(Math.min(BATCH_PAGES, pageCount - first + 1) * PAGE_BYTES)
    await input.read(batch, 0, batch.length, (first - 1) * PAGE_BYTES)
    if (first === 1) batch.fill(WAL_MODE, ...MODE_RANGE)
    const pages: Page[] = []
    for (let at = 0, pgno = first; at < batch.length; at += PAGE_BYTES, pgno++) {
      if (absent.has(pgno)) continue
      const data = batch.subarray(at, at + PAGE_BYTES)
      const hash = Buffer.from(engine.hashPage(pgno, data))
      sum ^= hash.readBigUInt64LE()
      pages.push({ pgno, data, hash })
    }
    if (pages.length > 0) yield pages
  }
  if (sum !== BigInt(`0x${checksum}`)) throw new Error(`${file} does not match its checksum`)
}
