// The permissions and the owner of the replicated directory itself.

import { chmodSync, chownSync, lstatSync } from 'node:fs'
import { idOf, nameOf } from '../program/account.ts'
import { PERMISSION_BITS } from './records.ts'

/** As in tar and rsync, a name takes precedence, because IDs can differ between machines. */
export interface RootAttributes {
  readonly mode: number
  readonly uid: number
  readonly gid: number
  readonly user?: string | undefined
  readonly group?: string | undefined
}

interface Owner {
  readonly uid: number
  readonly gid: number
}

export function readRootAttributes(directory: string): RootAttributes {
  const { mode, uid, gid } = lstatSync(directory)
  const [user, group] = [nameOf('passwd', uid), nameOf('group', gid)]
  return { mode: mode & PERMISSION_BITS, uid, gid, user, group }
}

/** Whether the attributes are those of a directory that the supervisor has just created. */
export function areDefault({ mode, uid }: RootAttributes): boolean {
  return mode === 0o755 && uid === process.geteuid?.()
}

/**
 * Gives the directory to `account`, or else to the stored owner if this process is root. Returns
 * whether the owner has changed.
 */
export function applyOwner(
  directory: string,
  stored: RootAttributes | null,
  account: Owner | undefined,
): boolean {
  const owner = account ?? (stored && process.geteuid?.() === 0 ? localOwner(stored) : undefined)
  const { uid, gid } = lstatSync(directory)
  if (!owner || (owner.uid === uid && owner.gid === gid)) return false
  chownSync(directory, owner.uid, owner.gid)
  return true
}

/** Does nothing if another user owns the directory, as with a volume that is shared by a group. */
export function applyMode(directory: string, permissions: number): void {
  const { mode, uid } = lstatSync(directory)
  const wanted = (mode & ~PERMISSION_BITS) | (permissions & PERMISSION_BITS)
  if (wanted !== mode && [0, uid].includes(process.geteuid?.() ?? uid)) chmodSync(directory, wanted)
}

function localOwner({ uid, gid, user, group }: RootAttributes): Owner {
  return { uid: idOf('passwd', user) ?? uid, gid: idOf('group', group) ?? gid }
}
