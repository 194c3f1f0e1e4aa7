import ignore, { type Ignore } from 'ignore'
import { type Path, toText } from './records.ts'

/** The endings of the files that belong to a database: https://sqlite.org/tempfiles.html */
const JOURNAL_ENDING = /(?<=[^/])(-(wal|shm|journal|mj[\dA-F]{9}))+$/
/** The root of a volume has this directory, which belongs to its file system. */
const LOST_AND_FOUND = 'lost+found'
/** An export has this file if the cluster knows which version of the program has used the files. */
export const APP_VERSION_FILE = '.quorumlite-app-version'
/** The library keeps the result for each path, so it is replaced after this many. */
const LOOKUPS_MAX = 10_000

/** The patterns of `--exclude`, which have the syntax of .gitignore. */
export class Exclusions {
  readonly patterns: readonly string[]
  #matcher: Ignore | undefined
  #lookups = 0

  constructor(patterns: readonly string[]) {
    this.patterns = patterns
  }

  /** A journal is judged by the name of its database, because either is useless without the other. */
  has(path: Path, isDirectory = false): boolean {
    if (path === LOST_AND_FOUND || path === APP_VERSION_FILE) return true
    if (this.patterns.length === 0) return false
    if (++this.#lookups % LOOKUPS_MAX === 0) this.#matcher = undefined
    this.#matcher ??= ignore({ ignorecase: false, allowRelativePaths: true }).add(this.patterns)
    const text = toText(path)
    return this.#matcher.ignores(isDirectory ? `${text}/` : text.replace(JOURNAL_ENDING, ''))
  }

  equals(patterns: readonly string[]): boolean {
    return JSON.stringify(patterns) === JSON.stringify(this.patterns)
  }
}
