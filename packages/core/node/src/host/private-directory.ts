import { lstatSync, mkdirSync, realpathSync } from 'node:fs'
import { dirname, join } from 'node:path'

const ROOT_UID = 0
const FOR_OTHERS = 0o077
const WRITABLE_BY_OTHERS = 0o022
/** In a directory with this bit, users can rename and delete only their own entries. */
const STICKY = 0o1000

/**
 * Returns the directory `NAME-UID` in `parent`, which is created if necessary. Returns undefined if
 * another user could write to it or replace it, or if that cannot be determined, as on Windows.
 */
export function privateDirectory(parent: string, name: string): string | undefined {
  const uid = process.geteuid?.()
  if (uid === undefined) return undefined
  try {
    const real = realpathSync(parent)
    if (!protectsEntries(real, uid)) return undefined
    const path = join(real, `${name}-${uid}`)
    if (!lstatSync(path, { throwIfNoEntry: false })) mkdirSync(path, 0o700)
    const stats = lstatSync(path)
    const isPrivate = stats.isDirectory() && stats.uid === uid && (stats.mode & FOR_OTHERS) === 0
    return isPrivate ? path : undefined
  } catch {
    return undefined
  }
}

function protectsEntries(directory: string, uid: number): boolean {
  const { uid: owner, mode } = lstatSync(directory)
  if (owner !== uid && owner !== ROOT_UID) return false
  if ((mode & WRITABLE_BY_OTHERS) !== 0 && (mode & STICKY) === 0) return false
  return dirname(directory) === directory || protectsEntries(dirname(directory), uid)
}
