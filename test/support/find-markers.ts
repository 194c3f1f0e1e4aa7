// Searches disks for values that should have been erased.

import { randomBytes } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { SimulatedDisk } from '@quorumlite/testing'

/**
 * Random words. Snappy, with which LevelDB compresses its tables, leaves nearly all of them as they
 * are, so a page with several of them is always found.
 */
export function createMarkers(count: number): string[] {
  return Array.from({ length: count }, () => randomBytes(10).toString('hex'))
}

/** The paths below `directory` of the files that have one of the markers. Nodes may be running. */
export function findInFiles(directory: string, markers: readonly string[]): string[] {
  const pattern = new RegExp(markers.join('|'))
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) => {
    // Closing this file would release the lock of a node in this process.
    if (name.endsWith('LOCK')) return false
    try {
      return pattern.test(readFileSync(join(directory, name), 'latin1'))
    } catch (error) {
      if (['EISDIR', 'ENOENT'].includes((error as NodeJS.ErrnoException).code!)) return false
      throw error
    }
  })
}

/** The parts of a simulated disk that have one of the markers. */
export function findOnDisk(disk: SimulatedDisk, markers: readonly string[]): string[] {
  const pattern = new RegExp(markers.join('|'))
  const found = new Set<string>()
  const search = (part: string, bytes: Uint8Array): undefined => {
    if (pattern.test(Buffer.from(bytes).toString('latin1'))) found.add(part)
  }
  for (const { bytes } of disk.journal.values()) search('journal', bytes)
  for (const part of ['blocks', 'level'] as const)
    disk.corrupt((_key, value) => search(part, value), part)
  return [...found]
}
