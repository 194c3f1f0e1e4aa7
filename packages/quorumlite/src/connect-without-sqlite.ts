import { type Client, connect as connectToCluster, type ConnectOptions } from '@quorumlite/client'
import { fleetStateOf } from '@quorumlite/client/internal'

/**
 * Connects to a cluster or a fleet, like `connect` from `quorumlite`. This version does not include
 * SQLite, so it can be bundled, but it rejects the `pageCacheBytes` option.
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
