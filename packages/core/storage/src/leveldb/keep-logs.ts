// If LevelDB cannot open a log file during its recovery, it goes on without that file, and deletes it:
// see `MaybeIgnoreError` in db_impl.cc. A moment without a free descriptor would lose acknowledged writes.

import { existsSync, linkSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'

import { isDescriptorShortage } from '@quorumlite/runtime'
import { readCurrentManifest } from './leveldb-directory.ts'

/** LevelDB ignores files with this ending. */
const KEPT = '.kept'
/** Far more file numbers than LevelDB takes while it opens. */
const NUMBER_GAP = 10_000

/**
 * Opens a verified directory with `open`, while a second name keeps each log file. If LevelDB may
 * have skipped one, they become its newest logs, for the next attempt to recover. Putting them back
 * needs no descriptor.
 *
 * @throws an error for which `isDescriptorShortage` is true in that case, or the error of `open`
 */
export async function openKeepingLogs<Level extends { close(): Promise<void> }>(
  location: string,
  open: () => Promise<Level>,
): Promise<Level> {
  const names = readdirSync(location)
  for (const name of names) if (name.endsWith(KEPT)) rmSync(join(location, name))
  const numberOf = (name: string): number => Number(/\d+/.exec(name)?.[0] ?? 0)
  const present = names.filter((name) => /^\d+\.log$/.test(name))
  // An obsolete log must not come back, because it would hide newer values.
  const firstLive = present.length > 1 ? (await readCurrentManifest(location)).logNumber : 0
  const logs = present
    .filter((name) => numberOf(name) >= firstLive)
    .sort((a, b) => numberOf(a) - numberOf(b))
    .map((name) => join(location, name))
    .filter(keep)
  const [opened] = await Promise.allSettled([open()])
  const isDropped = (log: string): boolean => opened.status === 'fulfilled' || !existsSync(log)
  const isLost = logs.some(isDropped) && mayHaveSkippedLog(location)
  let number = names.reduce((highest, name) => Math.max(highest, numberOf(name)), 0) + NUMBER_GAP
  for (const log of logs) {
    const restored = join(location, `${String(number++).padStart(6, '0')}.log`)
    if (isLost) renameSync(log + KEPT, restored)
    else rmSync(log + KEPT, { force: true })
  }
  if (opened.status === 'rejected') throw opened.reason
  if (!isLost) return opened.value
  await opened.value.close()
  throw new Error('LevelDB could not recover its log: too many open files')
}

/** Returns false on Windows, which has no such shortage, and on a file system without hard links. */
function keep(log: string): boolean {
  if (process.platform === 'win32') return false
  try {
    linkSync(log, log + KEPT)
    return true
  } catch {
    return false
  }
}

/** LevelDB mentions a skipped log only in its file LOG, which it may have failed to create as well. */
function mayHaveSkippedLog(location: string): boolean {
  try {
    return isDescriptorShortage(new Error(readFileSync(join(location, 'LOG'), 'latin1')))
  } catch {
    return true
  }
}
