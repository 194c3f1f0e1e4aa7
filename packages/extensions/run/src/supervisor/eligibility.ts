// The conditions under which a machine with current files should not run the program.

import { statfsSync, statSync } from 'node:fs'
import { describeBytes } from '@quorumlite/wire'
import { NODE_RESERVE_BYTES } from '../directory/file-system.ts'
import { ifReadable } from '../program/proc.ts'
import type { StoreState } from '../store/store.ts'
import type { Context } from './context.ts'

const FREE_BYTES_MIN = 1_024 * 1_024
/** The margin keeps the program from moving back and forth between nearly full disks. */
const MARGIN_BYTES = 16 * 1_024 * 1_024

export interface DiskState {
  /** Set if the disk is full. */
  readonly problem: string | undefined
  /** Whether the program must not run, because it could fill the node's disk. */
  readonly endangersNode: boolean
  readonly hasSpace: boolean
}

/** The program gets the errors of a full disk itself, so the supervisor has to look. */
export function readDiskState({ directory, dataDir }: Context): DiskState {
  // A missing directory is reported by the next snapshot.
  const disk = ifReadable(() => statfsSync(directory))
  // A file system without a limit, such as ramfs, reports no blocks at all.
  const unusedBytes = disk?.blocks ? disk.bavail * disk.bsize : Infinity
  const freeBytes = disk?.files && disk.ffree === 0 ? 0 : unusedBytes
  const isShared =
    freeBytes < NODE_RESERVE_BYTES + MARGIN_BYTES &&
    statSync(directory).dev === statSync(dataDir).dev
  const neededBytes = isShared ? NODE_RESERVE_BYTES : FREE_BYTES_MIN
  const isFull = freeBytes < neededBytes
  const problem = `the disk containing ${directory} is full: it needs ${describeBytes(neededBytes)} of free space`
  return {
    problem: isFull ? problem : undefined,
    endangersNode: isFull && isShared,
    hasSpace: freeBytes >= neededBytes + MARGIN_BYTES,
  }
}

/** Returns the problem if a newer version of the program may have migrated the files. */
export function whyOutdated(
  own: string | undefined,
  { appVersion }: StoreState,
): string | undefined {
  if (appVersion === null || (own !== undefined && !isOlder(own, appVersion))) return undefined
  const local = own === undefined ? 'no --app-version' : `--app-version ${own}`
  return `version ${appVersion} of the program has used the files, but this machine has ${local}. Upgrade the program on this machine, or roll back with 'quorumlite program restore --app-version'`
}

export function isAppVersion(text: string): boolean {
  return /^\d+(\.\d+)*$/.test(text)
}

/** Compares numbers that are separated by dots. A missing number counts as 0. */
export function isOlder(version: string, other: string): boolean {
  const [a, b] = [version.split('.'), other.split('.')]
  for (let i = 0; i < Math.max(a.length, b.length); i++) {
    const difference = BigInt(a[i] ?? 0) - BigInt(b[i] ?? 0)
    if (difference !== 0n) return difference < 0n
  }
  return false
}
