import type { Client, ConnectOptions } from '@quorumlite/client'
import { connect as connectWithoutSqlite } from './connect-without-sqlite.ts'

/**
 * Connects to a cluster from a process that does not run a node. The address of any one node is
 * enough, but listing several lets the client connect even if that node is down. The client tracks
 * the leader and retries requests during a failover.
 *
 * A client that runs interactive transactions regularly runs them on a page cache, if its credential
 * allows that. See docs/guides/page-cache.md.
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
  if (typeof options !== 'object' || options === null) return connectWithoutSqlite(options)
  const shared = { ...options, purgeListeners: new Set<() => void>() }
  if (!options.pageCacheBytes) return connectWithoutSqlite({ ...shared, loadPageCache })
  const { createPageCache } = await import('./page-cache.ts')
  return connectWithoutSqlite({ ...shared, createPageCache })
}

const loadPageCache: NonNullable<ConnectOptions['loadPageCache']> = async (clock, random) => {
  const { createOptionalPageCache, defaultPageCacheBytes } = await import('./page-cache.ts')
  return createOptionalPageCache(defaultPageCacheBytes(), clock, random)
}
