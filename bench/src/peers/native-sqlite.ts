// Native SQLite, through better-sqlite3, and native libSQL. They are not dependencies: the benchmark
// installs each into the user's cache when it is needed.

import { execFile } from 'node:child_process'
import { existsSync, mkdirSync } from 'node:fs'
import { createRequire } from 'node:module'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'

/**
 * The same version as in test/sqllogictest/regenerate.sh: it contains the version of SQLite that
 * ours is built from.
 */
const PACKAGE = 'better-sqlite3@12.11.1'
export const LIBSQL_PACKAGE = 'libsql@0.5.29'

/** The parts of the API of better-sqlite3 that are used here. libSQL has the same. */
export interface NativeDatabase {
  prepare(sql: string): NativeStatement
  exec(sql: string): unknown
  function(name: string, body: (...args: never[]) => unknown): unknown
  close(): unknown
}

export interface NativeStatement {
  /** Whether the statement returns rows. */
  readonly reader: boolean
  run(...params: readonly unknown[]): unknown
  all(...params: readonly unknown[]): unknown[]
  get(...params: readonly unknown[]): unknown
  iterate(): Iterable<unknown>
  raw(): this
  pluck(): this
}

/** Opens a database, by default in memory. Takes minutes if it has to be compiled first. */
export async function openNative(
  progress: (words: string) => void,
  file = ':memory:',
): Promise<NativeDatabase> {
  return open(await installNative(progress), file)
}

/** Returns the directory of better-sqlite3. */
export function installNative(progress: (words: string) => void): Promise<string> {
  return install(PACKAGE, 'build/Release/better_sqlite3.node', progress)
}

/** Opens a database of libSQL in memory. Its package comes compiled. */
export async function openLibsql(progress: (words: string) => void): Promise<NativeDatabase> {
  return open(await install(LIBSQL_PACKAGE, 'index.js', progress), ':memory:')
}

function open(directory: string, file: string): NativeDatabase {
  const Database = createRequire(import.meta.url)(directory) as new (file: string) => NativeDatabase
  return new Database(file)
}

/** Returns the directory of a package. Installs it first unless it has the file `proof`. */
async function install(
  version: string,
  proof: string,
  progress: (words: string) => void,
): Promise<string> {
  const cache = join(
    process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'),
    'quorumlite',
    version,
  )
  const installed = join(cache, 'node_modules', version.split('@')[0]!)
  if (!existsSync(join(installed, proof))) {
    progress(`installing ${version} into ${cache}, once`)
    mkdirSync(cache, { recursive: true })
    const args = ['install', version, '--prefix', cache, '--no-audit', '--no-fund']
    const env = { ...process.env, npm_config_build_from_source: 'true' }
    await promisify(execFile)('npm', args, { env })
  }
  return installed
}
