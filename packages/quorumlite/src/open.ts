import type { Fleet } from '@quorumlite/fleet'
import type { OpenOptions, Quorumlite } from './open-types.ts'
import type { FleetOptions } from './options/fleet-options.ts'
import { withAbsolutePaths } from './process/absolute-paths.ts'

/**
 * Starts a node in this process as part of a fleet.
 *
 * @throws the same errors as `open` without a fleet
 * @example
 * const { fleet } = await open({ dataDir, secret, fleet: { peers } })
 * await fleet.createDatabase('tenant-7', { ifNotExists: true })
 */
export function open(
  options: OpenOptions & { readonly fleet: FleetOptions },
): Promise<Quorumlite & { readonly fleet: Fleet }>
/**
 * Starts a node in this process. Pass the same `peers` and `secret` on every machine and every
 * startup, or pass `bootstrap` for a single-node cluster. Resolves once there is a leader and this
 * node has caught up. Until then, `onWaiting` reports what the node is waiting for.
 *
 * Multiple processes on the same machine can open the same `dataDir`. One process runs the node and
 * the others connect to it. When that process exits, one of the others takes over.
 *
 * @throws OptionError for an unknown option or invalid value, before anything is created
 * @throws QuorumliteError NOT_A_MEMBER if the directory is empty and neither `peers` nor
 * `bootstrap` is set; INVALID_ARGUMENT, LISTEN_FAILED, STORAGE_LOCKED, STORAGE_DAMAGED, WRONG_PEER,
 * AUTHENTICATION_FAILED, SERVICE_LOAD_FAILED, UNAVAILABLE, ABORTED; the node's error, if it fails
 * before it is ready; ARCHIVE_IN_USE or a restore error, depending on `archive.ifExists`
 * @example
 * const ql = await open({ dataDir: './data', bootstrap: true })
 * await ql.db.execute('create table if not exists job (id integer primary key, state text)')
 * await ql.db.execute('insert into job (state) values (?)', ['new'])
 * console.log(await ql.db.query('select * from job'))
 * await ql.close()
 */
export function open(options: OpenOptions): Promise<Quorumlite>
export async function open(options: OpenOptions): Promise<Quorumlite> {
  const anchored = withAbsolutePaths(options)
  // A process that only calls `connect()` does not load a node's code.
  return (await import('./open-checked.ts')).openChecked(anchored)
}
