// Facts about files that the scanner and the restore share.

import { type BigIntStats, constants, lstatSync, readFileSync, readSync, statfsSync } from 'node:fs'
import { chmod, open, stat } from 'node:fs/promises'
import { nextTurn, syncFile, systemClock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { BLOCK_BYTES } from './records.ts'

/** The program may have put a link or a FIFO in the place of a file since it was looked at. */
export const READ_FLAGS: number = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK

/** The errors of a path that is gone, or names another kind of file than a moment ago. */
const VANISHED = new Set(['ENOENT', 'ENOTDIR', 'EISDIR', 'ELOOP', 'ENXIO'])

export function hasVanished(error: unknown): boolean {
  const { code = '', syscall } = error as NodeJS.ErrnoException
  return VANISHED.has(code) || (code === 'EINVAL' && syscall === 'readlink')
}

/** Linux's PATH_MAX, without the terminating zero. A program can exceed it with relative paths. */
export const LOCATION_BYTES_MAX = 4_095

/** The program's files must leave this much free space on the node's disk. */
export const NODE_RESERVE_BYTES: number = 64 * 1_024 * 1_024

/** Whether a file exists, but its permissions or the length of its path keep it from being read. */
export function isInaccessible(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException
  return code === 'EACCES' || code === 'EPERM' || code === 'ENAMETOOLONG'
}

/** Returns undefined if nothing is at this location. It does not follow a link. */
export function statOf(location: Buffer | string): BigIntStats | undefined {
  try {
    return lstatSync(location, { bigint: true, throwIfNoEntry: false })
  } catch (error) {
    if (hasVanished(error)) return undefined
    throw error
  }
}

export function inodeOf({ dev, ino }: BigIntStats): string {
  return `${dev}:${ino}`
}

/** A string that changes whenever the file does, unless two changes share a kernel clock tick. */
export function stampOf({ dev, ino, size, ctimeNs }: BigIntStats): string {
  return `${dev}:${ino}:${size}:${ctimeNs}`
}

export function mtimeMsOf({ mtimeNs }: BigIntStats): number {
  return Math.round(Number(mtimeNs / 1_000n) / 1_000)
}

/** Makes a file or a directory durable. */
export async function syncLocation(location: Buffer): Promise<void> {
  if (process.platform !== 'win32') return openAndSync(location, 'r')
  // Windows can flush only a file that is open for writing, and the file may be read-only.
  const stats = await stat(location)
  if (stats.isDirectory()) return
  await chmod(location, stats.mode | 0o200)
  await openAndSync(location, 'r+').finally(() => chmod(location, stats.mode))
}

async function openAndSync(location: Buffer, flags: string): Promise<void> {
  const file = await open(location, flags)
  await syncFile(file).finally(() => file.close())
}

const BLOCKS_PER_READ = 64
const readBuffer = Buffer.alloc(BLOCKS_PER_READ * BLOCK_BYTES)
const readViews = Array.from({ length: BLOCKS_PER_READ }, (_, i) =>
  readBuffer.subarray(i * BLOCK_BYTES, (i + 1) * BLOCK_BYTES),
)

/**
 * Reads the blocks from `first` to before `end`, but at most `BLOCKS_PER_READ`. What lies beyond
 * `size` is zeros. The result is valid until the next call.
 */
export function readBlocks(fd: number, size: number, first: number, end: number): Buffer[] {
  const count = Math.min(BLOCKS_PER_READ, end - first)
  const offset = first * BLOCK_BYTES
  const wanted = Math.min(count * BLOCK_BYTES, size - offset)
  let filled = 0
  while (filled < wanted) {
    const bytes = readSync(fd, readBuffer, filled, wanted - filled, offset + filled)
    if (bytes === 0) break
    filled += bytes
  }
  readBuffer.fill(0, filled, count * BLOCK_BYTES)
  return readViews.slice(0, count)
}

const SLICE_MS = 10

/**
 * Divides long work into slices. Files are read and written synchronously, since a call through
 * libuv's pool takes longer than the work itself, and the gate runs in the same thread.
 */
export class TimeSlices {
  readonly #signal: AbortSignal
  #endMs = systemClock.nowMs() + SLICE_MS

  constructor(signal: AbortSignal) {
    this.#signal = signal
  }

  /** @throws the reason of the signal */
  async yieldIfOver(): Promise<void> {
    if (systemClock.nowMs() >= this.#endMs) {
      await nextTurn(systemClock)
      this.#endMs = systemClock.nowMs() + SLICE_MS
    }
    this.#signal.throwIfAborted()
  }
}

/** File systems that other machines can change without an event here, by their numbers in statfs(2). */
const NETWORK_FILE_SYSTEMS: ReadonlyMap<number, string> = new Map([
  [0x6969, 'NFS'],
  [0x517b, 'SMB'],
  [0xfe534d42, 'SMB'],
  [0xff534d42, 'CIFS'],
  [0x00c36400, 'CephFS'],
  [0x01021997, '9P'],
  [0x5346414f, 'AFS'],
  [0x6b414653, 'AFS'],
  [0x01161970, 'GFS2'],
  [0x7461636f, 'OCFS2'],
  [0x0bd00bd0, 'Lustre'],
  [0x65735546, 'FUSE'],
])

/** @throws QuorumliteError DIRECTORY_REFUSED */
export function assertLocalFileSystem(location: Buffer | string): void {
  const type = BigInt.asUintN(32, statfsSync(location, { bigint: true }).type)
  const name = NETWORK_FILE_SYSTEMS.get(Number(type))
  if (name === undefined) return
  throw new QuorumliteError(
    'DIRECTORY_REFUSED',
    `${location.toString()} is on ${name}, which does not report all file changes`,
    { hint: 'Use a directory on a local disk or block volume on each machine.' },
  )
}

/** Returns absolute paths, with one character for each byte. An export also runs on other systems. */
export function listMountPoints(): Set<string> {
  if (process.platform !== 'linux') return new Set()
  const unescape = (text = ''): string =>
    text.replaceAll(/\\(\d{3})/g, (_, octal: string) =>
      String.fromCharCode(Number.parseInt(octal, 8)),
    )
  const lines = readFileSync('/proc/self/mountinfo', 'latin1').split('\n')
  return new Set(lines.map((line) => unescape(line.split(' ')[4])))
}

/** Whether an absolute location is the directory itself, or lies below it. */
export function isWithin(directory: string, location: string): boolean {
  return `${location}/`.startsWith(directory.endsWith('/') ? directory : `${directory}/`)
}
