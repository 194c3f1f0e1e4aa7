import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Machine } from './machine.ts'

/** Writes what the service had before quorumlite: the value 1 in list 0, a note and an upload. */
export function createFiles(directory: string, note = 'first'): void {
  mkdirSync(join(directory, 'uploads'), { recursive: true })
  writeFileSync(join(directory, 'note'), note)
  writeFileSync(join(directory, 'uploads/photo'), Buffer.alloc(3_000_000, 'a photo'))
  query(directory, 'create table item (list, value, padding); insert into item values (0, 1, null)')
}

export function query(directory: string, sql: string): string {
  return execFileSync('sqlite3', [join(directory, 'app.db'), sql], { encoding: 'utf8' }).trim()
}

export function listFiles(directory: string): string[] {
  if (!existsSync(directory)) return []
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' })
  return paths.filter((path) => statSync(join(directory, path)).isFile()).toSorted()
}

export function hashFiles(directory: string): Record<string, string> {
  const hash = (path: string): string =>
    createHash('sha1')
      .update(readFileSync(join(directory, path)))
      .digest('hex')
  return Object.fromEntries(listFiles(directory).map((path) => [path, hash(path)]))
}

/** Returns a relative path that has this many bytes when it is joined with `directory`. */
export function longPath(directory: string, bytes: number, name = 'f'): string {
  const length = bytes - directory.length - 1 - name.length
  return ''.padEnd(length, `${'d'.repeat(199)}/`) + name
}

/** Returns the texts of all versions of a file that a machine has quarantined. */
export function readQuarantined({ dataDir }: Machine, name: string): string[] {
  const directory = join(dataDir, 'run/set-aside')
  return listFiles(directory)
    .filter((path) => path.endsWith(`/${name}`))
    .map((path) => readFileSync(join(directory, path), 'utf8'))
}
