// What /proc shows about open files and listening sockets. Processes that end meanwhile, or that
// this one may not inspect, are left out.

import {
  closeSync,
  constants,
  lstatSync,
  openSync,
  readlinkSync,
  readSync,
  realpathSync,
  statSync,
} from 'node:fs'
import { SocketAddress } from 'node:net'
import { endianness } from 'node:os'
import { join } from 'node:path'
import { ifReadable, listNames, listPids, readText } from './proc.ts'

/** See https://sqlite.org/fileformat.html#the_database_header */
const DATABASE_MAGIC = Buffer.from('SQLite format 3\0')
const TCP_LISTEN = '0A'
/** A line of /proc/PID/maps has the range, the permissions, the offset, device, inode and path. */
const SHARED_WRITABLE_MAPPING = /^\S+ .w.s \S+ \S+ \S+ +(\/.*)$/gm

/** Returns the absolute paths of the SQLite files that are open for writing, and not deleted. */
export function listOpenDatabases(pids: readonly number[]): string[] {
  return [...new Set(pids.flatMap((pid) => writtenDatabases(pid, '/')))]
}

/** Returns the regular files that are mapped shared and writable, without SQLite's `-shm` files. */
export function listMappedFiles(pids: readonly number[]): string[] {
  return [...new Set(pids.flatMap(mappedPaths))].filter(
    (path) => ifReadable(() => statSync(path).isFile()) && !isWalIndex(path),
  )
}

/** Returns `DEVICE:INODE` of each file that is open under a name that has been unlinked. */
export function listUnlinkedFiles(pids: readonly number[]): Set<string> {
  const identify = (link: string): string | undefined => {
    if (!readlinkSync(link).endsWith(' (deleted)')) return undefined
    const { dev, ino } = statSync(link, { bigint: true })
    return `${dev}:${ino}`
  }
  return new Set(pids.flatMap(descriptorsOf).flatMap((it) => ifReadable(() => identify(it)) ?? []))
}

/** Returns `DEVICE:INODE` of each file that is open for writing. */
export function listWritableFiles(pids: readonly number[]): string[] {
  const identify = (link: string): string | undefined => {
    // The link of a socket or a pipe is no path, and the permissions of a link show how it was opened.
    if (!readlinkSync(link).startsWith('/')) return undefined
    if ((lstatSync(link).mode & constants.S_IWUSR) === 0) return undefined
    const { dev, ino } = statSync(link, { bigint: true })
    return `${dev}:${ino}`
  }
  return pids.flatMap(descriptorsOf).flatMap((link) => ifReadable(() => identify(link)) ?? [])
}

/** Whether this process lacks the right to see the open files of another one. */
export function isHidden(pid: number): boolean {
  try {
    readlinkSync(`/proc/${pid}/cwd`)
    return false
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EACCES'
  }
}

/** Finds another process that has an SQLite file below the directory open for writing. */
export function findDatabaseWriter(directory: string): { pid: number; path: string } | undefined {
  const prefix = ifReadable(() => join(realpathSync(directory), '/'))
  if (prefix === undefined) return undefined
  for (const pid of listPids()) {
    const [path] = pid === process.pid ? [] : writtenDatabases(pid, prefix)
    if (path !== undefined) return { pid, path }
  }
  return undefined
}

/**
 * Returns an address other than loopback on which the TCP port listens, such as `0.0.0.0`. It takes
 * some milliseconds, because Linux goes through its whole table of connections.
 */
export function exposedAddress(port: number): string | undefined {
  for (const line of (readText('/proc/net/tcp') + readText('/proc/net/tcp6')).split('\n')) {
    const [, local = '', , state] = line.trim().split(' ', 4)
    const [hexAddress = '', hexPort = ''] = local.split(':')
    if (state !== TCP_LISTEN || Number.parseInt(hexPort, 16) !== port) continue
    const address = decodeAddress(hexAddress)
    if (address !== '::1' && !/^(::ffff:)?127\./.test(address)) return address
  }
  return undefined
}

/** Whether the path leads to a readable, regular file that begins with SQLite's header. */
export function isDatabaseFile(path: string | Buffer): boolean {
  return ifReadable(() => readStart(path)?.equals(DATABASE_MAGIC)) ?? false
}

function readStart(path: string | Buffer): Buffer | undefined {
  // Opening a FIFO or a device has effects, and the flag covers one that has just replaced the file.
  const stats = statSync(path)
  if (!stats.isFile() || stats.size < DATABASE_MAGIC.length) return undefined
  const descriptor = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK)
  try {
    const start = Buffer.alloc(DATABASE_MAGIC.length)
    return start.subarray(0, readSync(descriptor, start, 0, start.length, 0))
  } finally {
    closeSync(descriptor)
  }
}

function descriptorsOf(pid: number): string[] {
  return listNames(`/proc/${pid}/fd`).map((descriptor) => `/proc/${pid}/fd/${descriptor}`)
}

function writtenDatabases(pid: number, prefix: string): string[] {
  return descriptorsOf(pid).flatMap((link) => ifReadable(() => writtenDatabase(link, prefix)) ?? [])
}

function writtenDatabase(link: string, prefix: string): string | undefined {
  const path = readlinkSync(link)
  if (!path.startsWith(prefix) || path.endsWith(' (deleted)')) return undefined
  // The permissions of the link show how the file was opened.
  if ((lstatSync(link).mode & constants.S_IWUSR) === 0) return undefined
  // The path can mean another file in another container, and the descriptor may have been reused.
  const [opened, named] = [statSync(link), statSync(path)]
  const isSameFile = opened.dev === named.dev && opened.ino === named.ino
  return isSameFile && isDatabaseFile(path) ? path : undefined
}

function mappedPaths(pid: number): string[] {
  const mappings = readText(`/proc/${pid}/maps`).matchAll(SHARED_WRITABLE_MAPPING)
  return Array.from(mappings, ([, path = '']) => path.replaceAll('\\012', '\n'))
}

function isWalIndex(path: string): boolean {
  return path.endsWith('-shm') && isDatabaseFile(path.slice(0, -'-shm'.length))
}

/** Linux prints an address as words of 32 bits, each in the byte order of the machine. */
function decodeAddress(hex: string): string {
  const bytes = Buffer.from(hex, 'hex')
  if (endianness() === 'LE') bytes.swap32()
  if (bytes.length === 4) return bytes.join('.')
  const address = bytes.toString('hex').replaceAll(/.{4}(?!$)/g, '$&:')
  return new SocketAddress({ address, family: 'ipv6' }).address
}
