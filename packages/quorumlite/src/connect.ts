import type { Client, ConnectOptions } from '@quorumlite/client'
import { connect as connectWithoutSqlite } from './connect-without-sqlite.ts'

/**
 * Connects to a cluster from a process that does not run a node. The address of any one node is
 * enough, but listing several lets the client connect even if that node is down. The client tracks
 * the leader and retries requests during a failover.
 *
 * Set `pageCacheBytes` if the application runs many interactive transactions.
 *
 * If the cluster is part of a fleet, the fleet code is loaded on demand, and the client can access
 * the databases in every cluster. A fleet client does not support `position`, because it is
 * specific to one cluster. See docs/guides/fleet.md.
 *
 * @throws OptionError; QuorumliteError UNAVAILABLE if no node responds in time,
 * AUTHENTICATION_FAILED, WRONG_CLUSTER, ABORTED
 * @example
 * await using db = await connect({ addresses: ['db-0:4100'], token: { file: 'shop.token' } })
 * const rows = await db.query('select * from invoice where customer = ?', [7])
 */
export async function connect(options: ConnectOptions): Promise<Client> {
  // Options that are not an object are passed on unchanged, and rejected there.
  if (!options?.pageCacheBytes) return connectWithoutSqlite(options)
  const { createPageCache } = await import('@quorumlite/node')
  return connectWithoutSqlite({ ...options, createPageCache })
}
