import { type Client, connect, type ConnectOptions } from '@quorumlite/client'
import { fleetStateOf } from '@quorumlite/client/internal'

/**
 * As `connect`, but returns the client of the whole fleet if the cluster is a part of one. Only
 * then is the package of the fleet loaded.
 */
export async function connectToAll(options: ConnectOptions): Promise<Client> {
  const client = await connect(options)
  if (!fleetStateOf(client)) return client
  return (await import('@quorumlite/fleet')).fleetAround(client, options)
}
