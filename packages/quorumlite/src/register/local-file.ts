// The application's file on this machine. Nothing here changes it.

import { readdirSync, lstatSync, readlinkSync, realpathSync, statSync, writeSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'

export const GUIDE = 'docs/guides/existing-application.md'

/** Writes to standard error at once, also from a thread whose parent is blocked. */
export function printLine(line: string): void {
  try {
    writeSync(2, `${line.startsWith('{') ? '' : 'quorumlite: '}${line}\n`)
  } catch {
    // The application has to outlive the process that reads its log.
  }
}

/**
 * Returns the path that SQLite would open for a name, without links; undefined for a database in memory.
 * See https://sqlite.org/uri.html
 */
export function pathOf(filename: unknown): string | undefined {
  const name = filename instanceof URL || Buffer.isBuffer(filename) ? String(filename) : filename
  if (typeof name !== 'string') return undefined
  const [, ofUri, query = ''] = /^file:(?:\/\/[^/]*)?([^?#]*)(.*)/s.exec(name) ?? []
  const path = ofUri === undefined ? name : decodeURIComponent(ofUri)
  if (path === '' || path === ':memory:' || /[?&]mode=memory/.test(query)) return undefined
  return withoutLinks(resolve(path))
}

/** The file, and some of its directories, need not exist. */
function withoutLinks(path: string): string {
  try {
    return realpathSync.native(path)
  } catch {
    return dirname(path) === path ? path : join(withoutLinks(dirname(path)), basename(path))
  }
}

/** A text that changes when the file or its WAL does. It is empty while both are missing or empty. */
export function stampOf(path: string): string {
  const stats = [path, `${path}-wal`].map((each) => statSync(each, { throwIfNoEntry: false }))
  return stats.map((it) => (it?.size ? `${it.ino} ${it.size} ${it.mtimeMs};` : '')).join('')
}

/** The processes that have the file open for writing, as far as Linux shows them. */
export function writersOf(path: string, pids: readonly string[] = list('/proc')): string[] {
  const writes = (descriptor: string): boolean => {
    try {
      return readlinkSync(descriptor) === path && (lstatSync(descriptor).mode & 0o200) !== 0
    } catch {
      return false
    }
  }
  const hasOpen = (pid: string): boolean =>
    list(`/proc/${pid}/fd`).some((fd) => writes(`/proc/${pid}/fd/${fd}`))
  return pids.filter((pid) => /^\d+$/.test(pid) && hasOpen(pid))
}

function list(directory: string): string[] {
  try {
    return readdirSync(directory)
  } catch {
    return []
  }
}
