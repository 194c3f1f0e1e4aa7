// Native SQLite, through better-sqlite3. It is not a dependency: the benchmark installs it into the
// user's cache when it is needed.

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

/** The parts of the API of better-sqlite3 that are used here. */
export interface NativeDatabase {
  prepare(sql: string): NativeStatement
  exec(sql: string): unknown
  close(): unknown
}

export interface NativeStatement {
  /** Whether the statement returns rows. */
  readonly reader: boolean
  run(...params: readonly unknown[]): unknown
  all(...params: readonly unknown[]): unknown[]
  get(...params: readonly unknown[]): unknown
  raw(): this
  pluck(): this
}

/** Opens a database, by default in memory. Takes minutes if it has to be compiled first. */
export async function openNative(
  progress: (words: string) => void,
  file = ':memory:',
): Promise<NativeDatabase> {
  const cache = join(
    process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'),
    'quorumlite',
    PACKAGE,
  )
  const installed = join(cache, 'node_modules', 'better-sqlite3')
  if (!existsSync(join(installed, 'build', 'Release', 'better_sqlite3.node'))) {
    progress(`building ${PACKAGE} into ${cache}, once`)
    mkdirSync(cache, { recursive: true })
    const args = ['install', PACKAGE, '--prefix', cache, '--no-audit', '--no-fund']
    const env = { ...process.env, npm_config_build_from_source: 'true' }
    await promisify(execFile)('npm', args, { env })
  }
  const Database = createRequire(import.meta.url)(installed) as new (file: string) => NativeDatabase
  return new Database(file)
}
