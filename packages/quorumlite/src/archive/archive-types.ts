import type * as base from '@quorumlite/archive'
import type { Client } from '@quorumlite/client'
import type { DroppedPermission } from '@quorumlite/cluster'
import type { OpenPastOptions, PastDatabase } from './past-database.ts'
import type { RestoreClusterOptions, RestoredCluster } from './restore-cluster.ts'

interface RestoredInto extends base.RestoredDatabase {
  /**
   * With `replace`: the table grants and revocations that have ended, because the restored database
   * lacks their objects, and the tables and columns that inherit a revocation instead. Omitted if the caller may not list permissions.
   */
  readonly droppedPermissions?: readonly DroppedPermission[]
}

/**
 * Provides read access to the backups that an archiver or `backup` has written to a URL. It does
 * not require a running cluster and holds no resources. Each call reads the archive's current
 * contents.
 */
export interface Archive extends Omit<base.Archive, 'readCluster' | 'restoreInto'> {
  /**
   * Atomically restores a database into a running cluster, as of the restore point `at`. The
   * database's own size limit is restored with it. If `replace` overwrites an existing database,
   * that database keeps its current size limit, grants and revocations.
   *
   * @throws the same errors as `restoreFile` and `Client.importDatabase`; DATABASE_EXISTS
   * @example
   * await archive.restoreInto(client, 'shop', { as: 'shop-1405', at: '2026-11-02 14:05' })
   */
  restoreInto(
    client: Client,
    name: string,
    options?: base.RestoreIntoOptions,
  ): Promise<RestoredInto>

  /**
   * Opens a database as it was at the time `at`, for time travel queries. The result has the same
   * methods as `db.local`.
   *
   * @throws the same errors as `restoreFile`
   * @example
   * using past = await archive.open('shop', { at: '10 minutes ago' })
   * const lost = past.query('select * from customer where city = ?', ['Graz'])
   */
  open(name: string, options?: OpenPastOptions): Promise<PastDatabase>

  /**
   * Restores all databases as of `at` into the data directory for a new cluster's first node. Start
   * that node as usual, and nodes with empty data directories will join it. If the restore fails,
   * no node will start from the incomplete directory, and you can retry the call.
   *
   * @throws the same errors as `restoreFile`
   * @example
   * await archive.restoreCluster({ dataDir: './data' })
   * await using ql = await open({ dataDir: './data', peers, secret })
   */
  restoreCluster(options: RestoreClusterOptions): Promise<RestoredCluster>
}
