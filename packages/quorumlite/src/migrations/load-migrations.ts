import { createHash } from 'node:crypto'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Migration } from '@quorumlite/client'
import { QuorumliteError } from '@quorumlite/wire'

/** A directory with files like `001-create-accounts.sql`, or a list with such names. Other files than `.sql` are ignored. */
export type MigrationSource = string | URL | readonly Migration[]

export interface NumberedMigration extends Migration {
  readonly version: number
  /** SHA-256 of the text, in hex. */
  readonly hash: string
}

/** Returns the migrations in order: the one at index i has version i + 1. @throws QuorumliteError INVALID_MIGRATIONS */
export async function loadMigrations(source: MigrationSource): Promise<NumberedMigration[]> {
  const list = isList(source) ? source : await readDirectory(source)
  const migrations = list.map(toNumbered).toSorted((a, b) => a.version - b.version)
  for (const [i, { name, version }] of migrations.entries()) {
    if (version > i + 1) throw invalid(`migration ${i + 1} is missing before ${name}`)
    if (version <= i) throw invalid(`${migrations[i - 1]!.name} and ${name} have the same number`)
  }
  return migrations
}

function toNumbered(migration: Migration): NumberedMigration {
  if (typeof migration?.name !== 'string' || typeof migration.sql !== 'string') {
    throw invalid('a migration is an object with the strings `name` and `sql`')
  }
  const { name, sql } = migration
  const version = Number(/^\d*/.exec(name)![0])
  if (version < 1) throw invalid(`the name ${name} does not begin with a number from 1`)
  // Git may check out the same file with other line endings.
  const hash = createHash('sha256').update(sql.replaceAll('\r\n', '\n')).digest('hex')
  return { name, sql, version, hash }
}

async function readDirectory(source: string | URL): Promise<Migration[]> {
  const utf8 = new TextDecoder('utf-8', { fatal: true })
  const migrations: Migration[] = []
  let path = String(source)
  try {
    const directory = typeof source === 'string' ? source : fileURLToPath(source)
    for (const name of await readdir(directory)) {
      if (!/^[^.].*\.sql$/i.test(name)) continue
      path = join(directory, name)
      migrations.push({ name, sql: utf8.decode(await readFile(path)) })
    }
  } catch (cause) {
    const message = `${path} cannot be read: ${(cause as Error).message}`
    const hint = 'Give a directory with .sql files in UTF-8, and deploy it with the service.'
    throw new QuorumliteError('INVALID_MIGRATIONS', message, { cause, hint })
  }
  if (migrations.length === 0) throw invalid(`${path} has no .sql files`)
  return migrations
}

function isList(source: MigrationSource): source is readonly Migration[] {
  return Array.isArray(source)
}

function invalid(message: string): QuorumliteError {
  return new QuorumliteError('INVALID_MIGRATIONS', message)
}
