import { type Client, connect as connectToCluster, type ConnectOptions } from '@quorumlite/client'
import { fleetStateOf } from '@quorumlite/client/internal'

/**
 * Connects to a cluster from a process that does not run a node. The address of any one node is
 * enough, but listing several lets the client connect even if that node is down. The client tracks
 * the leader and retries requests during a failover.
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
  const client = await connectToCluster(options)
  if (!fleetStateOf(client)) return client
  return (await import('@quorumlite/fleet')).fleetAround(client, options)
}
