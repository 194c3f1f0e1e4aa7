import { createHash } from 'node:crypto'
import { readdir, readFile, stat } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { QuorumliteError } from '@quorumlite/wire'
import {
  isDownFile,
  isFlywayFile,
  isProgram,
  isUndoFile,
  numberOf,
  undoes,
} from './migration-name.ts'
import { findOrmFiles } from './orm-directory.ts'
import type { MigrationFile, StoredMigration } from './stored-migration.ts'

export interface MigrationDirectory {
  /** The migrations. The name of each is its path in the directory, with slashes. */
  readonly migrations: readonly StoredMigration[]
  /**
   * True if the migrations are in the order of their tool, which applies whatever their numbers are:
   * that of Drizzle's journal, or the alphabetical one of Prisma and Atlas.
   */
  readonly isOrdered: boolean
}

/** Diesel and Prisma have a directory for each migration, with one of these files. */
const FILES_IN_SUBDIRECTORIES = ['up.sql', 'migration.sql']
/** Flyway runs these files around its migrations, in whichever directory they are. */
const FLYWAY_CALLBACK =
  /^(before|after)(Each)?(Migrate|Repeatables|Versioned|Connect)(Statement|Applied)?(__.*)?\.sql$/

/**
 * Finds the migrations in the layouts of docs/reference/migrations.md. @throws QuorumliteError
 * INVALID_MIGRATIONS
 */
export async function readDirectory(source: string | URL): Promise<MigrationDirectory> {
  let path = String(source)
  try {
    const directory = (path = typeof source === 'string' ? source : fileURLToPath(source))
    const ofOrm = await findOrmFiles(directory)
    const files = ofOrm ?? withoutUndoFiles(await findFiles(directory, ''))
    if (!ofOrm && files.length === 0)
      throw new QuorumliteError('INVALID_MIGRATIONS', `${path} contains no .sql files`)
    const isAtlas = !ofOrm && (await isAtlasDirectory(directory, files))
    if (isAtlas) files.sort((a, b) => Buffer.compare(Buffer.from(a.file), Buffer.from(b.file)))
    const utf8 = new TextDecoder('utf-8', { fatal: true })
    const migrations: StoredMigration[] = []
    for (const { file, ...rest } of files) {
      path = join(directory, file)
      const bytes = await readFile(path)
      const checksum = createHash('sha256').update(bytes).digest('hex')
      migrations.push({ ...rest, file, sql: utf8.decode(bytes), checksum })
    }
    return { migrations, isOrdered: isAtlas || ofOrm !== undefined }
  } catch (cause) {
    if (cause instanceof QuorumliteError) throw cause
    const message = `${path} cannot be read: ${(cause as Error).message}`
    const hint =
      'Specify a directory of UTF-8 encoded .sql files, and make sure that it is deployed with your service.'
    throw new QuorumliteError('INVALID_MIGRATIONS', message, { cause, hint })
  }
}

/**
 * Finds the migration files in a directory and below it. `subdirectory` is empty, or ends with a
 * slash. In a directory without a number, such as `seeds`, only Flyway's files count.
 */
async function findFiles(directory: string, subdirectory: string): Promise<MigrationFile[]> {
  const entries = (await readdir(join(directory, subdirectory))).filter(
    (name) => !name.startsWith('.'),
  )
  const isNumbered = subdirectory
    .split('/')
    .slice(0, -1)
    .every((part) => numberOf(part).length > 0)
  const only = entries.find((name) => FILES_IN_SUBDIRECTORIES.includes(name))
  if (subdirectory && isNumbered && only)
    return [{ name: subdirectory.slice(0, -1), file: subdirectory + only }]
  const files: MigrationFile[] = []
  for (const entry of entries) {
    const file = subdirectory + entry
    const counts = isNumbered || isFlywayName(entry)
    if (FLYWAY_CALLBACK.test(entry)) {
      const message = `${file} is a Flyway callback, which is not supported`
      const hint = 'Move its statements to a migration, or move the file out of the directory.'
      throw new QuorumliteError('INVALID_MIGRATIONS', message, { hint })
    } else if (/\.sql$/i.test(entry)) {
      if (!counts || isDownFile(entry, entries)) continue
      const hasConfig = isFlywayFile(entry) && entries.includes(`${entry}.conf`)
      const flywayConfig = hasConfig ? await readFile(join(directory, `${file}.conf`), 'utf8') : ''
      files.push({ name: file, file, flywayConfig })
    } else if (counts && isProgram(entry)) {
      throw new QuorumliteError(
        'INVALID_MIGRATIONS',
        `migration ${file} is program code, but only SQL migrations are supported`,
        {
          hint: 'Replace it with a .sql file that has the same number, or move it out of the directory.',
        },
      )
    } else if (entry !== 'node_modules' && (await stat(join(directory, file))).isDirectory()) {
      files.push(...(await findFiles(directory, `${file}/`)))
    }
  }
  // A numbered directory beside plain migration files is refused, because it may hold old files that
  // must not run.
  const nested = files.find(({ name }) => /\/.*\.sql$/i.test(name) && !isFlywayName(basename(name)))
  if (
    !subdirectory &&
    nested &&
    files.some(({ file }) => !file.includes('/') && !isUndoFile(file))
  ) {
    const message = `${nested.file} is in a numbered subdirectory, but other migrations are not`
    const hint =
      'Move the file next to the other migrations, or rename the subdirectory so that it starts with a word.'
    throw new QuorumliteError('INVALID_MIGRATIONS', message, { hint })
  }
  return files
}

/** Atlas also keeps its `atlas.sum` in the directories of other tools, which have their own order. */
async function isAtlasDirectory(
  directory: string,
  files: readonly MigrationFile[],
): Promise<boolean> {
  const isPlain = files.every(({ file }) => /^\d[^/]*(?<!\.up)\.sql$/.test(file))
  return isPlain && (await readdir(directory)).includes('atlas.sum')
}

function isFlywayName(name: string): boolean {
  return isFlywayFile(name) || isUndoFile(name)
}

/**
 * Removes Flyway's undo files. A `U` file that undoes none of the others is an error: it may be a
 * migration of refinery or a leftover, and neither guess is safe.
 */
function withoutUndoFiles(files: readonly MigrationFile[]): MigrationFile[] {
  const kept = files.filter(({ file }) => !isUndoFile(basename(file)))
  for (const { file } of files) {
    const name = basename(file)
    if (!isUndoFile(name) || kept.some((other) => undoes(name, basename(other.file)))) continue
    const message = `${file} is ambiguous: it could be a Flyway undo script or a refinery migration`
    const hint =
      'If the file is a migration, rename it to start with V instead of U. Otherwise, remove it.'
    throw new QuorumliteError('INVALID_MIGRATIONS', message, { hint })
  }
  return kept
}
