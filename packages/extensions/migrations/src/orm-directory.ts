// The directories that Drizzle and Prisma write. Each ORM decides which files run, and their order.

import { readdir, readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { compareNumbers, isDownFile, isProgram, numberOf } from './migration-name.ts'
import type { MigrationFile } from './stored-migration.ts'

/** Returns the files in the ORM's order, or undefined if no ORM has written the directory. */
export async function findOrmFiles(directory: string): Promise<MigrationFile[] | undefined> {
  const entries = (await readdir(directory)).filter((name) => !name.startsWith('.')).toSorted()
  const files = (await readJournal(directory)) ?? (await findSubdirectories(directory, entries))
  if (!files) return undefined
  const listed = new Set(files.map(({ file }) => file))
  for (const file of entries) {
    if (!/\.sql$/i.test(file) || listed.has(file) || isDownFile(file, entries)) continue
    const number = numberOf(file)
    const next = files.findIndex(({ name }) => compareNumbers(numberOf(name), number) >= 0)
    files.splice(next < 0 ? files.length : next, 0, { name: file, file, isUnlisted: true })
  }
  return files
}

async function readJournal(directory: string): Promise<MigrationFile[] | undefined> {
  let bytes: Uint8Array
  try {
    bytes = await readFile(join(directory, 'meta', '_journal.json'))
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code!)) return undefined
    throw error
  }
  try {
    const journal = JSON.parse(new TextDecoder().decode(bytes)) as {
      entries: { tag: string; when: number }[]
    }
    return journal.entries.map(({ tag, when }) => ({
      name: `${tag}.sql`,
      file: `${tag}.sql`,
      orm: 'drizzle',
      when,
    }))
  } catch (cause) {
    throw new Error(`meta/_journal.json is invalid: ${(cause as Error).message}`, { cause })
  }
}

/**
 * Prisma and Drizzle 1.0 both write a directory with a `migration.sql` for each migration. Drizzle
 * adds a `snapshot.json` to each, and Prisma a `migration_lock.toml` beside them.
 */
async function findSubdirectories(
  directory: string,
  entries: readonly string[],
): Promise<MigrationFile[] | undefined> {
  const names: string[] = []
  let isDrizzle = false
  let hasOthers = false
  for (const name of entries) {
    if (!(await stat(join(directory, name))).isDirectory()) {
      hasOthers ||= /\.sql$/i.test(name) || isProgram(name)
      continue
    }
    const inner = await readdir(join(directory, name))
    if (inner.includes('migration.sql')) {
      names.push(name)
      isDrizzle ||= inner.includes('snapshot.json')
    } else if (numberOf(name).length > 0) return undefined
  }
  if (isDrizzle) {
    return names
      .toSorted((a, b) => a.localeCompare(b, 'en'))
      .map((name) => ({
        name,
        file: `${name}/migration.sql`,
        orm: 'drizzle-1',
        when: timeOf(name),
      }))
  }
  if (names.length === 0 || (hasOthers && !entries.includes('migration_lock.toml')))
    return undefined
  return names.map((name) => ({ name, file: `${name}/migration.sql`, orm: 'prisma' }))
}

/** Reads the UTC time at the start of a name like `20240115093000_users`, in milliseconds. */
function timeOf(name: string): number {
  const time = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d).*/
  return time.test(name) ? Date.parse(name.replace(time, '$1-$2-$3T$4:$5:$6Z')) || 0 : 0
}
