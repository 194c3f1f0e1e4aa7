// The public functions of @quorumlite/archive, extended by the features that need a node or SQLite.
// Each loads its code when it is first called, because a gateway imports this file also if it has
// no archive.

import type * as base from '@quorumlite/archive'
import type { Client } from '@quorumlite/client'
import { reachesFleet } from '@quorumlite/client/internal'
import type { Fleet } from '@quorumlite/fleet'
import type { Archive } from './archive-types.ts'

/**
 * Opens an archive: `s3://BUCKET/PATH`, `file:///PATH` or a path. See docs/guides/archive.md.
 *
 * @throws QuorumliteError INVALID_ARGUMENT; ARCHIVE_WRONG_KEYS if the option `keys` does not fit the archive
 * @example
 * const archive = await openArchive('s3://backups/shop')
 * await archive.restoreFile('main', 'before.db', { at: '10 minutes ago' })
 */
export async function openArchive(url: string, options?: base.StoreOptions): Promise<Archive> {
  return (await import('./open-stored-archive.ts')).openStoredArchive(url, options)
}

/**
 * Archives a cluster continuously from this process, until `signal` aborts, and reports to its
 * nodes for their status and metrics. The client needs the role `admin` for all databases. With the
 * option `archive` of `open`, the leader does this. With the client of a fleet, it archives all
 * clusters, and each status names its `cluster`.
 *
 * @throws OptionError; QuorumliteError CLOSED, PERMISSION_DENIED, AUTHENTICATION_FAILED,
 *   WRONG_CLUSTER; ARCHIVE_INCOMPLETE at the end, if the archive still lacks acknowledged writes
 *   after `drainMs`. Other failures of the store go to `onStatus`, and are retried for ever
 * @example
 * await runArchiver(client, { url: 's3://backups/shop', keep: '7d', signal })
 */
export async function runArchiver(client: Client, options: base.ArchiverOptions): Promise<void> {
  if (isFleet(client))
    return (await import('../fleet/run-fleet-archiver.ts')).runFleetArchiver(client, options)
  return (await import('./reporting-archiver.ts')).runReportingArchiver(client, options, 0)
}

/**
 * Adds the present state of all databases to an archive, and ends. It has every write that was
 * acknowledged before the call. Only pages that the archive lacks are uploaded. It succeeds only
 * after it has read back all that a restore of this state needs, and has written again what was
 * damaged. For a fleet it backs up all clusters, and reports the position of the home.
 *
 * @throws QuorumliteError ARCHIVE_UNAVAILABLE, ARCHIVE_REFUSED, ARCHIVE_DAMAGED, DISK_FULL,
 *   TIMEOUT; PERMISSION_DENIED without the role `admin` for all databases
 * @example
 * const { index, databases } = await backup(client, '/mnt/backups/shop')
 */
export async function backup(
  client: Client,
  url: string,
  options?: base.BackupOptions,
): Promise<base.BackupResult> {
  if (isFleet(client))
    return (await import('../fleet/backup-fleet.ts')).backupFleet(client, url, options)
  return (await import('@quorumlite/archive')).backup(client, url, options)
}

function isFleet(client: Client): client is Fleet {
  return reachesFleet(client)
}
