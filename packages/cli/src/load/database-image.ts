import type { Client, ImportFile, ImportOptions } from '@quorumlite/client'
import { isDatabaseFile } from '@quorumlite/sqlite'
import { PAGE_BYTES, QuorumliteError } from '@quorumlite/wire'
import { readCommitted, toImportable } from '@quorumlite/sqlite-files'
import { scriptToFile } from './script-to-file.ts'
import { readLines } from './utf8-lines.ts'

/**
 * Imports a database file. @throws QuorumliteError DATABASE_EXISTS if it has tables and `replace`
 * is not set
 */
export async function loadImage(
  client: Client,
  database: string,
  image: ImportFile,
  replace: boolean,
  options?: ImportOptions,
): Promise<void> {
  const known = await client.databases()
  const exists = known.some(({ name }) => name === database)
  if (exists && !replace && (await countTables(client, database)) > 0) {
    throw new QuorumliteError('DATABASE_EXISTS', `database '${database}' already contains tables`, {
      hint: 'Load into a different database, or pass --replace to overwrite the existing contents.',
    })
  }
  await client.importDatabase(database, image, { ...options, replace })
}

/** Reads a database file, or runs an SQL script and returns the database that it creates. */
export async function readImage(
  file: string,
  functions?: string,
  onScriptProgress?: (bytes: number, bytesTotal: number) => void,
): Promise<ImportFile> {
  const content = await readCommitted(file)
  if (isDatabaseFile(content.read(0, PAGE_BYTES))) return toImportable(content)
  const lines = readLines(content, file, (bytes) => onScriptProgress?.(bytes, content.size))
  return scriptToFile(lines, functions)
}

export async function countTables(client: Client, database: string): Promise<number> {
  const count =
    "select count(*) as n from sqlite_schema where type = 'table' and name not glob 'sqlite_quorumlite_*'"
  const [row] = await client.database(database).query(count)
  return Number(row?.['n'] ?? 0)
}
