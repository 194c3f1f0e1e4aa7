import { type Client, connect as connectToCluster, type ConnectOptions } from '@quorumlite/client'
import { fleetStateOf } from '@quorumlite/client/internal'

/**
 * Connects from a process that has no node. One address of any node is enough; with several, it can
 * also start while that node is down. The client follows the leader, and repeats calls through a
 * failover.
 *
 * If the cluster is a part of a fleet, the client reaches the databases of all its clusters, and
 * only then is the code of the fleet loaded. Such a client has no `position`, `commits` or `pages`,
 * which belong to one cluster: see docs/guides/fleet.md.
 *
 * @throws OptionError; QuorumliteError UNAVAILABLE if no node answers in time,
 *   AUTHENTICATION_FAILED, WRONG_CLUSTER, ABORTED
 * @example
 * await using db = await connect({ addresses: ['db-0:4100'], token: { file: 'shop.token' } })
 * const rows = await db.query('select * from invoice where customer = ?', [7])
 */
export async function connect(options: ConnectOptions): Promise<Client> {
  const client = await connectToCluster(options)
  if (!fleetStateOf(client)) return client
  return (await import('@quorumlite/fleet')).fleetAround(client, options)
}
