// Verifies LevelDB's files before LevelDB opens them. When it opens, it silently drops log records
// that it cannot read, and deletes the log. classic-level has no option for LevelDB's "paranoid
// checks".

import { statSync } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'

import { corrupted, locked } from '../errors.ts'
import { readLevelLog } from './leveldb-log.ts'
import { type Manifest, readManifest } from './leveldb-manifest.ts'
import { checkTables } from './table-check.ts'

/**
 * Throws STORAGE_DAMAGED if LevelDB would lose acknowledged writes by opening this directory, or if
 * a table is corrupt. Accepts a directory that is empty or does not exist. Reads every file once.
 * Without `readsTables`, it only checks that the tables exist and have their sizes.
 */
export async function verifyLevelDirectory(
  location: string,
  { readsTables = true }: { readonly readsTables?: boolean } = {},
): Promise<void> {
  const before = await fingerprint(location)
  try {
    const tables = await verifyFiles(location, rethrow)
    if (readsTables) await verifyTables(location, tables, rethrow)
  } catch (error) {
    // If the files changed meanwhile, another process is writing them, and they are not corrupt.
    if ((await fingerprint(location)) !== before) throw locked(location, error)
    throw error
  }
}

/**
 * Verifies the files like `verifyLevelDirectory`, but reports each error to `onError` instead of
 * throwing the first one. Returns the tables that are in use.
 */
export async function inspectLevelFiles(
  location: string,
  onError: (error: unknown) => void,
  onFile: (done: number, total: number) => void,
): Promise<{ readonly fingerprint: string; readonly tables: readonly string[] }> {
  const before = await fingerprint(location)
  try {
    const tables = await verifyFiles(location, onError)
    await verifyTables(location, tables, onError, onFile)
    return { fingerprint: before, tables }
  } catch (error) {
    onError(error)
    return { fingerprint: before, tables: [] }
  }
}

/**
 * Verifies all files except the content of the tables, and returns the file names of the tables.
 */
async function verifyFiles(location: string, onError: (error: unknown) => void): Promise<string[]> {
  const names = await list(location)
  if (!names.includes('CURRENT')) {
    const orphan = names.find((name) => /\.(ldb|sst|log)$/.test(name))
    if (orphan === undefined) return []
    throw corrupted(`file CURRENT in ${location}`, `it is missing, but ${orphan} exists`)
  }
  const { logNumber, tableSizes } = await readCurrentManifest(location)
  await verifyLogs(location, names, logNumber)
  const tables: string[] = []
  // The loop uses `statSync`, because there are 500 tables for each GiB and an asynchronous stat
  // takes ten times as long.
  const present = new Set(names)
  for (const [number, size] of tableSizes) {
    const stem = String(number).padStart(6, '0')
    const name = [`${stem}.ldb`, `${stem}.sst`].find((candidate) => present.has(candidate))
    if (name === undefined) {
      onError(corrupted(`table ${stem}.ldb in ${location}`, 'it is missing'))
    } else if (statSync(join(location, name)).size < size) {
      onError(
        corrupted(`table ${join(location, name)}`, `it is shorter than the expected ${size} bytes`),
      )
    } else {
      tables.push(name)
    }
  }
  return tables
}

async function verifyTables(
  location: string,
  tables: readonly string[],
  onError: (error: unknown) => void,
  onFile: (done: number, total: number) => void = () => undefined,
): Promise<void> {
  let checked = 0
  for await (const { file, corruption } of checkTables(
    tables.map((name) => join(location, name)),
  )) {
    if (corruption !== undefined) onError(corrupted(`table ${file}`, corruption))
    onFile(++checked, tables.length)
  }
}

function rethrow(error: unknown): never {
  throw error
}

async function verifyLogs(
  location: string,
  names: readonly string[],
  logNumber: number,
): Promise<void> {
  const logs = names
    .map((name) => ({ name, number: Number(/^(\d+)\.log$/.exec(name)?.[1] ?? Number.NaN) }))
    .filter(({ number }) => number >= logNumber)
    .sort((a, b) => b.number - a.number)
  if (logNumber > 0 && logs.at(-1)?.number !== logNumber) {
    // LevelDB would ignore the missing log file. This happens when the last edit of the MANIFEST is
    // corrupt and looks like a torn write.
    throw corrupted(`log file ${logNumber} in ${location}`, 'it is missing')
  }
  let newerRecords = 0
  for (const { name } of logs) {
    newerRecords += await verifyLog(join(location, name), newerRecords > 0)
  }
}

/**
 * Verifies a log file, and returns the number of its records. Only the last record of the newest
 * file with records may be torn.
 */
async function verifyLog(file: string, hasSuccessor: boolean): Promise<number> {
  const { records, corruption } = readLevelLog(await readFile(file))
  if (corruption !== undefined && (corruption.isFollowed || hasSuccessor)) {
    throw corrupted(`the record at offset ${corruption.offset} of ${file}`, corruption.reason)
  }
  return records.length
}

export async function readCurrentManifest(location: string): Promise<Manifest> {
  const current = await readFile(join(location, 'CURRENT'), 'latin1')
  const name = /^(MANIFEST-\d+)\n$/.exec(current)?.[1]
  if (name === undefined)
    throw corrupted(`file CURRENT in ${location}`, 'it does not point to a MANIFEST file')
  const file = join(location, name)
  const bytes = await readFile(file).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') throw corrupted(`file ${file}`, 'it is missing')
    throw error
  })
  const manifest = readManifest(bytes)
  if (bytes.length === 0) throw corrupted(`file ${file}`, 'it is empty')
  const { corruption } = manifest
  if (corruption?.isFollowed === true || corruption?.offset === 0) {
    throw corrupted(`the edit at offset ${corruption.offset} of ${file}`, corruption.reason)
  }
  return manifest
}

async function list(location: string): Promise<string[]> {
  return await readdir(location).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return []
    throw error
  })
}

/**
 * Returns the names and sizes of all files as one string. If it is equal before and after a check,
 * no other process wrote in between.
 */
export async function fingerprint(location: string, ignoredPrefix?: string): Promise<string> {
  const names = (await list(location))
    .filter((name) => ignoredPrefix === undefined || !name.startsWith(ignoredPrefix))
    .sort()
  const sizes = names.map((name) => statSync(join(location, name), { throwIfNoEntry: false })?.size)
  return JSON.stringify([names, sizes])
}
