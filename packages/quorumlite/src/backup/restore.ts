import { randomUUID } from 'node:crypto'
import type { Client, ImportOptions } from '@quorumlite/client'
import { seedDirectory, type Seed } from '@quorumlite/node'
import type { Engine } from '@quorumlite/sqlite'
import { checkDatabaseName, PAGE_BYTES, QuorumliteError } from '@quorumlite/wire'
import { readBackupFile, readBackupPages } from './backup-file.ts'
import { toWriteError } from './durable-files.ts'
import { readManifest, type BackupDatabase, type BackupManifest } from './manifest.ts'
import { trackProgress, type ProgressOptions } from './progress.ts'

export interface RestoreClusterOptions extends ProgressOptions {
  /** The data directory of the first node. It must not have the data of a node. */
  readonly dataDir: string
  /** The new cluster has no principals, and so no grants. */
  readonly withoutPrincipals?: boolean
  /**
   * The tokens of `manifest.tokens` are valid again, also those that were revoked after the backup.
   * By default the new cluster accepts no token of the original one.
   */
  readonly keepTokens?: boolean
}

export interface RestoreDatabaseOptions extends ProgressOptions {
  /** Its name in the backup. */
  readonly database: string
  /** Its name in the cluster. Default: the same. */
  readonly as?: string | undefined
  /** Replaces the content of an existing database, which keeps its size limit and its grants. */
  readonly replace?: boolean
}

/** Checks the manifest and all files of a backup. @throws QuorumliteError BACKUP_DAMAGED, FORMAT_VERSION, ABORTED */
export async function verifyBackup(
  directory: string,
  options: ProgressOptions = {},
): Promise<BackupManifest> {
  const manifest = await readManifest(directory)
  await verifyFiles(directory, manifest.databases, options)
  return manifest
}

/**
 * Verifies a backup, and writes the data directory of the first node of a new cluster. Start that
 * node as usual; nodes with empty directories join it. After a crash it can be called again.
 *
 * @throws QuorumliteError as `verifyBackup`, before anything is written; INVALID_ARGUMENT,
 * DISK_FULL
 * @example
 * await restoreCluster('backups/monday', { dataDir: './data' })
 * await using ql = await open({ dataDir: './data', peers, secret })
 */
export async function restoreCluster(
  directory: string,
  options: RestoreClusterOptions,
): Promise<{ readonly clusterId: string; readonly manifest: BackupManifest }> {
  const { dataDir, withoutPrincipals, keepTokens, onProgress, signal } = options
  if (withoutPrincipals && keepTokens)
    throw new QuorumliteError('INVALID_ARGUMENT', 'tokens cannot be kept without their principals')
  const manifest = await verifyBackup(directory, options)
  const principals = withoutPrincipals ? [] : manifest.principals
  const wanted = { ...manifest, principals, tokens: keepTokens ? manifest.tokens : [] }
  using engine = await (await import('@quorumlite/sqlite')).createEngine()
  const clusterId = await seedDirectory(dataDir, toSeed(directory, wanted, engine), {
    signal,
    onProgress: ({ pages, pagesTotal }) =>
      onProgress?.({
        phase: 'restoring',
        bytes: pages * PAGE_BYTES,
        bytesTotal: pagesTotal * PAGE_BYTES,
      }),
  }).catch((cause: unknown) => {
    throw toWriteError(dataDir, cause)
  })
  return { clusterId, manifest }
}

/**
 * Verifies one database of a backup, and adds it to a running cluster, with its own size limit. It
 * appears completely or not at all.
 *
 * @throws QuorumliteError as `verifyBackup`; DATABASE_NOT_FOUND, DATABASE_EXISTS; the errors of
 * `Client.importDatabase`
 * @example
 * await restoreDatabase(client, 'backups/monday', { database: 'shop', as: 'shop-monday' })
 */
export async function restoreDatabase(
  client: Client,
  directory: string,
  options: RestoreDatabaseOptions,
): Promise<BackupManifest> {
  const { database, as: name = database, replace, signal } = options
  checkDatabaseName(name)
  const manifest = await readManifest(directory)
  const stored = manifest.databases.find((each) => each.name === database)
  if (!stored) {
    throw new QuorumliteError('DATABASE_NOT_FOUND', `the backup has no database '${database}'`, {
      hint: 'Its manifest.json lists the names.',
    })
  }
  await verifyFiles(directory, [stored], options)
  const call = { ...(signal && { signal }) }
  const size = bytesOf([stored])
  const source = { size, stream: () => readBackupFile(directory, stored) }
  const load: ImportOptions = {
    ...call,
    onProgress: ({ phase, bytes }) => options.onProgress?.({ phase, bytes, bytesTotal: size }),
  }
  if ((await client.databases(call)).some((each) => each.name === name)) {
    if (!replace) throw databaseExists(name)
    await client.importDatabase(name, source, load)
    return manifest
  }
  // Unlike an import, a copy fails if another client has taken the name meanwhile.
  const staged = `restoring-${randomUUID()}`
  await client.createDatabase(staged)
  try {
    // A limit may have been set below the size of its database.
    const bytesMax = Math.max(stored.pagesMax, stored.pageCount) * PAGE_BYTES
    if (stored.pagesMax > 0) await client.setSizeLimit(bytesMax, { database: staged })
    await client.importDatabase(staged, source, load)
    await client.copyDatabase(staged, name, call)
  } catch (cause) {
    // A second error would hide the cause.
    await client.dropDatabase(staged).catch(() => undefined)
    throw cause
  }
  await client.dropDatabase(staged)
  return manifest
}

export function bytesOf(databases: readonly BackupDatabase[]): number {
  return databases.reduce((bytes, { pageCount }) => bytes + pageCount * PAGE_BYTES, 0)
}

async function verifyFiles(
  directory: string,
  databases: readonly BackupDatabase[],
  options: ProgressOptions,
): Promise<void> {
  const tracked = trackProgress('verifying', bytesOf(databases), options)
  for (const database of databases) {
    for await (const _ of tracked(readBackupFile(directory, database))) {
      // Reading a file to its end verifies it.
    }
  }
}

function toSeed(directory: string, manifest: BackupManifest, engine: Engine): Seed {
  const { position, databases, databasePagesMax, policy, principals, tokens } = manifest
  const byId = new Map(databases.map((database) => [database.id, database]))
  return {
    appliedIndex: position.index,
    databases: databases.map((each) => ({ ...each, sequence: 0, createdIndex: position.index })),
    databasePagesMax,
    policy,
    principals,
    tokens: tokens.map((token) => ({
      ...token,
      storedKey: Buffer.from(token.storedKey, 'hex'),
      serverKey: Buffer.from(token.serverKey, 'hex'),
    })),
    readPages: (id) => readBackupPages(directory, byId.get(id)!, engine),
  }
}

function databaseExists(name: string): QuorumliteError {
  return new QuorumliteError('DATABASE_EXISTS', `database '${name}' exists`, {
    hint: "Choose another name with the option 'as', or overwrite it with 'replace'.",
  })
}
