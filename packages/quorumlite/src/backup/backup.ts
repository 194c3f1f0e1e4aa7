import { existsSync } from 'node:fs'
import { mkdtemp, rename, rm } from 'node:fs/promises'
import { basename, dirname, join, resolve } from 'node:path'
import { streamBackup, type Client, type ExportStream, type ReadFrom } from '@quorumlite/client'
import { systemClock, type Clock, syncDirectory } from '@quorumlite/runtime'
import { checkDatabaseName, decodeReplicatedState, QuorumliteError } from '@quorumlite/wire'
import { writeBackupFile } from './backup-file.ts'
import { ByteReader } from './byte-reader.ts'
import { makeDirectory, toWriteError } from './durable-files.ts'
import {
  BACKUP_FORMAT,
  writeManifest,
  type BackupDatabase,
  type BackupManifest,
} from './manifest.ts'
import { trackProgress, type ProgressOptions } from './progress.ts'

export interface BackupOptions extends ProgressOptions {
  /** The node that does the work. Default: as for reads. */
  readonly readFrom?: ReadFrom
  /** Takes what one node has, without a majority. The last acknowledged writes may be missing. */
  readonly stale?: boolean
  /** How long the node may send nothing, in milliseconds. It writes a checkpoint first. Default: 60,000. */
  readonly timeoutMs?: number
  /** For tests. */
  readonly clock?: Clock
}

/** Begins the name of a directory that is being written or deleted. The name of its backup follows. */
export const PARTIAL_PREFIX = '.quorumlite-partial-'
const TIMEOUT_MS = 60_000

/**
 * Writes all databases as of one log position to a new directory, as SQLite files with a manifest.
 * The backup contains every write that was acknowledged before the call. Writers are not blocked.
 * The directory appears when all of it is verified and durable.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if the directory exists or cannot be written; DISK_FULL;
 *   DIVERGED if the node has corrupt pages; PERMISSION_DENIED without the role `admin` for all
 *   databases; the errors of `Database.export`
 * @example
 * const { position, databases } = await backup(client, 'backups/monday')
 */
export async function backup(
  client: Client,
  directory: string,
  options: BackupOptions = {},
): Promise<BackupManifest> {
  if (existsSync(directory)) {
    throw new QuorumliteError('INVALID_ARGUMENT', `${directory} exists`, {
      hint: 'Name a new directory: a backup never replaces another one.',
    })
  }
  const { stale, timeoutMs = TIMEOUT_MS, onProgress: _onProgress, clock: _clock, ...call } = options
  const consistency = stale ? 'stale' : 'linearizable'
  await using stream = streamBackup(client, { ...call, timeoutMs, consistency })
  const parent = dirname(resolve(directory))
  let partial: string | undefined
  try {
    await makeDirectory(parent)
    partial = await mkdtemp(join(parent, `${PARTIAL_PREFIX}${basename(directory)}-`))
    const manifest = await writeDatabases(stream, partial, options)
    await writeManifest(partial, manifest)
    await syncDirectory(partial)
    await rename(partial, directory)
    await syncDirectory(parent)
    return manifest
  } catch (cause) {
    if (partial) await rm(partial, { recursive: true, force: true })
    throw toWriteError(directory, cause)
  }
}

async function writeDatabases(
  stream: ExportStream,
  directory: string,
  options: BackupOptions,
): Promise<BackupManifest> {
  const createdAt = new Date((options.clock ?? systemClock).wallMs()).toISOString()
  const { position, bytesTotal } = await stream.head()
  const reader = new ByteReader(trackProgress('copying', bytesTotal, options)(stream))
  const state = decodeReplicatedState(await reader.read((await reader.read(4)).readUInt32LE()))
  using engine = await (await import('@quorumlite/sqlite')).createEngine()
  const databases: BackupDatabase[] = []
  const taken = new Set<string>()
  for (const database of state.databases) {
    const { id, name, pageCount, checksum, pagesMax, family } = database
    checkDatabaseName(name)
    // Some file systems ignore case.
    const file = taken.has(name.toLowerCase()) ? `${name}~${id}.sqlite` : `${name}.sqlite`
    taken.add(name.toLowerCase())
    const written = await writeBackupFile(join(directory, file), database, reader, engine)
    databases.push({ id, name, file, pageCount, checksum, pagesMax, family, ...written })
  }
  return {
    format: BACKUP_FORMAT,
    createdAt,
    clusterId: toHex(state.clusterId),
    position: { timelineId: toHex(position.timelineId), index: position.index },
    databasePagesMax: state.databasePagesMax,
    databases,
    ...(state.roleSettings && { policy: { voters: state.voterTarget, ...state.roleSettings } }),
    principals: state.principals,
    tokens: state.tokens.map((token) => ({
      ...token,
      storedKey: toHex(token.storedKey),
      serverKey: toHex(token.serverKey),
    })),
  }
}

function toHex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex')
}
