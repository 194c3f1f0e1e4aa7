import type { Client } from '@quorumlite/client'
import type { ReadReplica, ReadReplicaOptions } from './read-replica-types.ts'

/**
 * Copies a database into this process's memory and keeps the copy up to date. Resolves once the
 * replica contains every write that was acknowledged before the call. The process does not need a
 * node or a disk. Send writes through the client. See docs/guides/read-replicas.md.
 *
 * The client must have the `admin` role on the database, because the replicated pages contain
 * deleted rows. All replicas on the same client share one commit stream.
 *
 * @throws QuorumliteError DATABASE_NOT_FOUND, PERMISSION_DENIED, MEMORY_LOW if the database exceeds
 * `bytesMax`, TIMEOUT, ABORTED, INVALID_ARGUMENT
 * @example
 * await using replica = await openReadReplica(client, 'shop')
 * const shop = client.database('shop')
 * const { position } = await shop.execute('update item set price = 5 where id = 1')
 * await replica.waitFor(position)
 * const item = replica.get('select * from item where id = ?', [1])
 */
export async function openReadReplica(
  client: Client,
  name: string,
  options: ReadReplicaOptions = {},
): Promise<ReadReplica> {
  // SQLite is loaded on first use.
  return (await import('./create-read-replica.ts')).createReadReplica(client, name, options)
}
