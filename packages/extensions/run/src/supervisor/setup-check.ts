// Reports misconfiguration early. A program that writes outside the replicated directory would
// appear to work until its machine failed.

import { readdirSync, realpathSync } from 'node:fs'
import { join, relative } from 'node:path'
import { describeBytes, QuorumliteError } from '@quorumlite/wire'
import { isWithin, statOf } from '../directory/file-system.ts'
import { describePaths, type Path, ROOT, toPath, toText } from '../directory/records.ts'
import type { Tree } from '../directory/tree.ts'
import type { Log } from '../log.ts'
import {
  exposedAddress,
  isDatabaseFile,
  isHidden,
  listMappedFiles,
  listOpenDatabases,
} from '../program/inspection.ts'

/** From this size on, comparing a database takes longer than replicating a commit. */
const LARGE_DATABASE_BYTES = 30 * 1_024 * 1_024
/** At most this many databases and warnings are remembered. */
const NAMES_MAX = 1_000

/** Watches what one run of the program does with its files and its port. */
export class SetupCheck {
  readonly #tree: Tree
  readonly #log: Log
  readonly #warnings = new Set<string>()
  readonly #databases: Set<Path>

  constructor(tree: Tree, log: Log) {
    this.#tree = tree
    this.#log = log
    const leaving = [...linksLeaving(tree).keys()]
    if (leaving.length > 0)
      log('warn', `the targets of these symlinks are not replicated: ${describePaths(leaving)}`)
    this.#databases = new Set([...tree.entries.keys()].filter((path) => this.#isDatabase(path)))
    const found = describePaths([...this.#databases]) || 'none yet'
    log('info', `databases in ${tree.directory}: ${found}`)
  }

  get hasDatabase(): boolean {
    return this.#databases.size > 0
  }

  /** Called for the files that a snapshot has found changed. */
  onChanged(path: Path): void {
    if (!this.#databases.has(path)) {
      if (this.#databases.size >= NAMES_MAX || !this.#isDatabase(path)) return
      this.#databases.add(path)
      this.#log('info', `the program created the database ${toText(path)}`)
    }
    const size = this.#tree.entries.get(path)?.size ?? 0
    if (size < LARGE_DATABASE_BYTES || this.#tree.entries.has(`${path}-wal`)) return
    this.#warnOnce(
      `${toText(path)} is larger than ${describeBytes(LARGE_DATABASE_BYTES)}, and the entire file is scanned after each commit. For faster writes, configure the program to use PRAGMA journal_mode=WAL and keep a connection open`,
    )
  }

  /** Root gives all restored files to the directory's owner, which can lock another user out. */
  checkOwners(): void {
    const { directory } = this.#tree
    if (process.geteuid?.() !== 0) return
    const usable = [0n, undefined, statOf(directory)?.uid]
    const isForeign = (path: Path): boolean =>
      !usable.includes(statOf(this.#tree.locate(path))?.uid)
    const foreign = [...new Set([...this.#tree.childrenOf(ROOT), ...this.#databases])].filter(
      isForeign,
    )
    if (foreign.length === 0) return
    this.#warnOnce(
      `these files have a different owner than ${directory}, which is not preserved on failover: ${describePaths(foreign)}. Make the program's user the owner of ${directory}`,
    )
  }

  checkPort(appPort: number): void {
    const address = exposedAddress(appPort)
    if (address === undefined) return
    this.#warnOnce(
      `the program is listening on ${address}, so clients can bypass the proxy on port ${appPort} and receive responses before their writes are replicated. Configure the program to listen on 127.0.0.1, or block that port`,
    )
  }

  /**
   * Describes the problem unless each database that the program writes to is replicated, excluded
   * or within `unreplicated`, and one of them is replicated.
   */
  checkOpenFiles(pids: readonly number[], unreplicated: readonly string[]): string | undefined {
    const { directory } = this.#tree
    if (pids.length > 0 && pids.every(isHidden))
      return `cannot inspect the program's open files to detect writes through mmap and databases outside ${directory}. Grant the supervisor the SYS_PTRACE capability, for example with docker run --cap-add SYS_PTRACE`
    const databases = listOpenDatabases(pids)
    const elsewhere = databases.filter((location) => this.#pathOf(location) === undefined)
    const describe = (location: string): string => {
      const where = isWithin(directory, location) ? 'excluded' : `outside ${directory}`
      return `the program writes to the database ${location}, which is ${where} and not replicated`
    }
    const [first] = elsewhere
    if (first === undefined) return undefined
    if (!this.hasDatabase && elsewhere.length === databases.length)
      return `${describe(first)}, and --dir contains no database. Configure the program to store its database in --dir, or correct --dir and --exclude`
    const allowed = [directory, ...unreplicated.flatMap((path) => resolveLink(path) ?? [])]
    const lost = elsewhere.find((location) => !allowed.some((path) => isWithin(path, location)))
    if (lost !== undefined)
      return `${describe(lost)}. Configure the program to store it in --dir or, if a failover may lose it, pass --unreplicated with its directory`
    for (const location of elsewhere) this.#warnOnce(describe(location))
    return undefined
  }

  /** Returns the replicated files that the program can write through mmap. */
  findMapped(pids: readonly number[]): Path[] {
    const paths = listMappedFiles(pids).flatMap((location) => this.#pathOf(location) ?? [])
    for (const path of paths) {
      this.#warnOnce(
        `the program writes to ${toText(path)} through mmap, so it is paused while each snapshot compares that whole file. If the file is a cache, exclude it`,
      )
    }
    return paths
  }

  /** Returns undefined for a location that is not replicated. */
  #pathOf(location: string): Path | undefined {
    const { directory, exclusions } = this.#tree
    const path = toPath(relative(directory, location))
    return isWithin(directory, location) && !exclusions.has(path) ? path : undefined
  }

  /** A database consists of whole pages, which spares opening most other files. */
  #isDatabase(path: Path): boolean {
    const size = this.#tree.entries.get(path)?.size ?? 0
    return size > 0 && size % 512 === 0 && isDatabaseFile(this.#tree.locate(path))
  }

  /** Returns whether the warning is new. */
  #warnOnce(message: string): boolean {
    if (this.#warnings.has(message) || this.#warnings.size >= NAMES_MAX) return false
    this.#warnings.add(message)
    this.#log('warn', message)
    return true
  }
}

/** @throws QuorumliteError DIRECTORY_REFUSED if a link leads to a database outside the directory */
export function assertNoLinkedDatabase(tree: Tree): void {
  for (const [path, target] of linksLeaving(tree)) {
    const database = findDatabaseAt(target)
    if (database === undefined) continue
    const message = `the symlink ${toText(path)} points to the database ${database}, which is outside ${tree.directory} and not replicated`
    throw new QuorumliteError('DIRECTORY_REFUSED', message, {
      hint: 'Move the database into the directory. If it does not need to be replicated, exclude the symlink with --exclude.',
    })
  }
}

/** Returns the targets of the links that lead out of the directory. */
function linksLeaving(tree: Tree): Map<Path, string> {
  const targets = new Map<Path, string>()
  for (const [path, entry] of tree.entries) {
    const target = entry.target && resolveLink(tree.locate(path))
    if (target && !isWithin(tree.directory, target)) targets.set(path, target)
  }
  return targets
}

function resolveLink(location: Buffer | string): string | undefined {
  try {
    return realpathSync.native(location)
  } catch {
    // The link leads nowhere.
    return undefined
  }
}

function findDatabaseAt(target: string): string | undefined {
  try {
    const names = statOf(target)?.isDirectory() ? readdirSync(target) : ['']
    return names.map((name) => join(target, name)).find((location) => isDatabaseFile(location))
  } catch {
    // The program cannot use a directory that its supervisor may not read.
    return undefined
  }
}
