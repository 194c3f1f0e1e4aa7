import type * as base from '@quorumlite/archive'
import type { OpenPastOptions, PastDatabase } from './past-database.ts'
import type { RestoreClusterOptions, RestoredCluster } from './restore-cluster.ts'

/**
 * Read access to what an archiver or `backup` has written to a URL. This object needs no cluster,
 * and holds no resources. Each call sees the archive as it is then.
 */
export interface Archive extends Omit<base.Archive, 'readCluster'> {
  /**
   * Time travel: a database as it was at `at`, with the methods of `db.local`.
   *
   * @throws as `restoreFile`
   * @example
   * using past = await archive.open('shop', { at: '10 minutes ago' })
   * const lost = past.query('select * from customer where city = ?', ['Graz'])
   */
  open(name: string, options?: OpenPastOptions): Promise<PastDatabase>

  /**
   * Writes the data directory of the first node of a new cluster, with all databases as they were
   * at `at`. Start that node as usual; nodes with empty directories join it. After a failure no
   * node starts on the directory, and the call can be repeated.
   *
   * @throws as `restoreFile`
   * @example
   * await archive.restoreCluster({ dataDir: './data' })
   * await using ql = await open({ dataDir: './data', peers, secret })
   */
  restoreCluster(options: RestoreClusterOptions): Promise<RestoredCluster>
}
