// Files that the program can create, but that the supervisor cannot read.

import { randomUUID } from 'node:crypto'
import { chmodSync, closeSync, lstatSync, openSync, renameSync } from 'node:fs'
import { basename, dirname } from 'node:path/posix'
import { QuorumliteError } from '@quorumlite/wire'
import { isInaccessible, LOCATION_BYTES_MAX, READ_FLAGS } from './file-system.ts'
import { describePaths, type Path } from './records.ts'
import type { Tree } from './tree.ts'

export class InaccessibleFilesError extends QuorumliteError {
  readonly #tree: Tree
  readonly paths: readonly Path[]

  constructor(tree: Tree, paths: readonly Path[]) {
    const tooLong = paths.filter((path) => isTooLong(tree, path))
    const problem =
      tooLong.length > 0
        ? `the absolute path is longer than ${LOCATION_BYTES_MAX} bytes: ${describePaths(tooLong)}`
        : `permission denied: ${describePaths(paths)}`
    super('DIRECTORY_REFUSED', `cannot read files in ${tree.directory}: ${problem}`, {
      hint: 'Make the files readable, move them, or skip them with --exclude.',
    })
    this.#tree = tree
    this.paths = paths
  }

  /**
   * Makes the files readable, so that they can be quarantined. Returns whether it changed anything.
   * The program must not be running.
   */
  repair(): boolean {
    const tree = this.#tree
    const repaired = this.paths.filter((path) => {
      try {
        if (addPermissions(tree.locate(dirname(path)))) return true
        if (!isTooLong(tree, path)) return addPermissions(tree.locate(path))
        moveToRoot(tree, path)
        return true
      } catch (error) {
        // The file belongs to another user.
        if (isInaccessible(error)) return false
        throw error
      }
    })
    return repaired.length > 0
  }
}

function isTooLong(tree: Tree, path: Path): boolean {
  return tree.locate(path).length > LOCATION_BYTES_MAX
}

function addPermissions(location: Buffer): boolean {
  const stats = lstatSync(location)
  const mode = stats.mode | (stats.isDirectory() ? 0o700 : 0o400)
  if (mode !== stats.mode) chmodSync(location, mode)
  return mode !== stats.mode
}

/** Node has no renameat(2), but a descriptor in /proc is a short name for the parent directory. */
function moveToRoot(tree: Tree, path: Path): void {
  const parent = openSync(tree.locate(dirname(path)), READ_FLAGS)
  try {
    const location = Buffer.from(`/proc/self/fd/${parent}/${basename(path)}`, 'latin1')
    addPermissions(location)
    renameSync(location, tree.locate(`long-path-${randomUUID()}`))
  } finally {
    closeSync(parent)
  }
}
