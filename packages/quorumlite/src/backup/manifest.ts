// The description of a backup. docs/formats.md has the files of its directory.

import { createHash } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import {
  isValidDatabaseName,
  QuorumliteError,
  unknownFormat,
  type PrincipalState,
  type TokenDescription,
} from '@quorumlite/wire'
import { writeDurably } from './durable-files.ts'

export const BACKUP_FORMAT = 1

export interface BackupManifest {
  readonly format: number
  /** ISO 8601, by the clock of the process that made the backup. */
  readonly createdAt: string
  /** Hexadecimal, like all ids, checksums and keys that are text. */
  readonly clusterId: string
  /** The databases contain exactly the writes up to this position. */
  readonly position: { readonly timelineId: string; readonly index: number }
  /** The size limit of databases without their own, in pages; 0: not set. */
  readonly databasePagesMax: number
  readonly databases: readonly BackupDatabase[]
  /** The policy for roles. Absent if it was never set. */
  readonly policy?: {
    readonly voters: number
    readonly standbys: number
    readonly replaceAfterMs: number
  }
  readonly principals: readonly PrincipalState[]
  /** Verifiers, from which the tokens cannot be computed. */
  readonly tokens: readonly (TokenDescription & Record<'storedKey' | 'serverKey', string>)[]
}

export interface BackupDatabase {
  readonly id: number
  readonly name: string
  /** An SQLite file in the directory of the backup. */
  readonly file: string
  readonly sha256: string
  /** Pages of 4096 bytes. */
  readonly pageCount: number
  /** As `databases()` and `status` report it. */
  readonly checksum: string
  /** Numbers of pages that were never written, such as SQLite's lock page at 1 GiB. They are zeros, and not part of `checksum`. */
  readonly holes: readonly number[]
  /** Its own size limit in pages; 0: none. */
  readonly pagesMax: number
  /** Databases of one family are copies of each other, and share pages in memory. */
  readonly family: number
}

const MANIFEST_FILE = 'manifest.json'
/** In the format of `sha256sum`. It also protects the manifest. */
const SUMS_FILE = 'SHA256SUMS'

export async function writeManifest(directory: string, manifest: BackupManifest): Promise<void> {
  const text = `${JSON.stringify(manifest, undefined, 2)}\n`
  const sums = manifest.databases.map(({ sha256, file }) => `${sha256}  ${file}\n`)
  await writeDurably(join(directory, MANIFEST_FILE), text)
  await writeDurably(join(directory, SUMS_FILE), sumOf(text) + sums.join(''))
}

/** @throws QuorumliteError BACKUP_DAMAGED, FORMAT_VERSION */
export async function readManifest(directory: string): Promise<BackupManifest> {
  try {
    const text = await readFile(join(directory, MANIFEST_FILE), 'utf8')
    const sums = await readFile(join(directory, SUMS_FILE), 'utf8')
    if (!sums.includes(sumOf(text))) throw new Error(`${MANIFEST_FILE} does not match its SHA-256`)
    const manifest = JSON.parse(text) as BackupManifest
    if (manifest.format !== BACKUP_FORMAT)
      throw unknownFormat('the backup', manifest.format, BACKUP_FORMAT)
    checkManifest(manifest)
    return manifest
  } catch (cause) {
    throw toBackupError(directory, cause)
  }
}

/** An edited manifest must neither make a restore read other files, nor result in an invalid catalog. */
function checkManifest({ position, databases, policy }: BackupManifest): void {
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

export function toBackupError(directory: string, cause: unknown): QuorumliteError {
  if (cause instanceof QuorumliteError) return cause
  const message = `${directory} is not an intact backup: ${(cause as Error).message}`
  return new QuorumliteError('BACKUP_DAMAGED', message, { cause })
}

function sumOf(manifest: string): string {
  return `${createHash('sha256').update(manifest).digest('hex')}  ${MANIFEST_FILE}\n`
}
