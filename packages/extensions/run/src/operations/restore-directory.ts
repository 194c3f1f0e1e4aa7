import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { Client } from '@quorumlite/client'
import { QuorumliteError } from '@quorumlite/wire'
import { APP_VERSION_FILE } from '../directory/exclusions.ts'
import type { RestoreOptions } from '../directory/restore.ts'
import { readTree } from '../directory/scan.ts'
import { createTree, type TreeSize } from '../directory/tree.ts'
import { assertUnused, importDirectory } from '../store/import-directory.ts'
import { replacedError } from '../store/snapshot-writer.ts'
import { RUN_DATABASE, Store } from '../store/store.ts'
import { isAppVersion, isOlder } from '../supervisor/eligibility.ts'
import { assertNoLinkedDatabase } from '../supervisor/setup-check.ts'
import { assertLinux } from '../supervisor/supervisor.ts'

interface RestoreDirectoryOptions extends RestoreOptions {
  /**
   * Replaces the cluster's program version, even with an older one. By default, that version is
   * raised to the one that the export records.
   */
  readonly appVersion?: string | undefined
  /** Allows `appVersion` to be older than the version that has used the files. */
  readonly force?: boolean | undefined
}

/**
 * Replaces the cluster's directory by a local one. The files go to a second database while the
 * program still runs, and one commit puts that in the place of the first. So a restore that is cut
 * off changes nothing. The commit fences the primary, and each machine quarantines its differing files.
 *
 * @returns also the token after which `waitUntilServing` finds the program on the new files
 * @throws QuorumliteError INVALID_ARGUMENT if the directory has no files, or is too new for
 * `appVersion`; DIRECTORY_REFUSED
 */
export async function restoreDirectory(
  client: Client,
  given: string,
  { signal, onProgress, appVersion, force }: RestoreDirectoryOptions,
): Promise<TreeSize & { readonly token: string }> {
  assertLinux()
  const present = await new Store(client).read()
  if (!statSync(given, { throwIfNoEntry: false })?.isDirectory()) throw withoutFiles(given)
  const directory = realpathSync(given)
  assertUnused(directory)
  const writtenBy = readAppVersion(directory)
  if (appVersion !== undefined && writtenBy && isOlder(appVersion, writtenBy) && !force) {
    const message = `version ${writtenBy} of the program has used these files, and may have migrated them, so version ${appVersion} cannot run on them`
    throw new QuorumliteError('INVALID_ARGUMENT', message, {
      hint: `Nothing was changed. Restore the files from before the upgrade. If you are sure that version ${appVersion} can use these files, add --force.`,
    })
  }
  const scanned = await readTree(directory, present, signal)
  const size = scanned.size()
  if (size.files === 0) throw withoutFiles(given)
  assertNoLinkedDatabase(scanned)

  // The name is unique, so that this restore never copies the unfinished database of another one.
  const prefix = `${RUN_DATABASE}-restore-`
  for (const { name } of await client.databases()) {
    if (name.startsWith(prefix)) await client.dropDatabase(name, { ifExists: true })
  }
  const staging = new Store(client, prefix + crypto.randomUUID().slice(0, 8))
  try {
    await staging.create()
    const claim = { nodeId: 0, appVersion: appVersion ?? newerOf(present.appVersion, writtenBy) }
    const claimed = await staging.claim(await staging.read(), claim)
    if (!claimed) throw replacedError()
    const tree = await createTree(directory, { seed: claimed.seed, excludes: present.excludes })
    let bytes = 0
    // The copy belongs to the operator, so its own mode and owner could lock the program out.
    await importDirectory(staging, claimed, tree, present.root, {
      signal,
      onCompared: (_path, _compared, changed) =>
        onProgress?.(Math.min((bytes += changed), size.bytes), size.bytes),
    })
    await client.importDatabase(RUN_DATABASE, () => staging.db.export(), { replace: true, signal })
    return { ...size, token: claimed.token }
  } finally {
    // If this fails, the next restore drops the database.
    await client.dropDatabase(staging.db.name).catch(() => undefined)
  }
}

function readAppVersion(directory: string): string | undefined {
  const file = join(directory, APP_VERSION_FILE)
  if (!existsSync(file)) return undefined
  const version = readFileSync(file, 'utf8').trim()
  if (isAppVersion(version)) return version
  throw new QuorumliteError('INVALID_ARGUMENT', `${file} does not contain a version number`, {
    hint: 'Nothing was changed. Write the version of the program that has used the files to it, such as 5.1.2.',
  })
}

function newerOf(version: string | null, other: string | undefined): string | undefined {
  return version === null || (other !== undefined && isOlder(version, other)) ? other : version
}

function withoutFiles(directory: string): QuorumliteError {
  return new QuorumliteError(
    'INVALID_ARGUMENT',
    `${directory} is not a directory, or contains no files`,
    {
      hint: "Nothing was changed. Specify a copy of the program's directory, such as one created by 'quorumlite program export'.",
    },
  )
}
