import type { Client, ImportFile, ImportOptions } from '@quorumlite/client'
import {
  chunksOf,
  decodeText,
  type InputSource,
  interrupted,
  openInput,
  wholeLines,
} from '@quorumlite/load/input'
import { isDatabaseFile } from '@quorumlite/sqlite'
import { PAGE_BYTES, QuorumliteError } from '@quorumlite/wire'
import { toImportable } from '@quorumlite/sqlite-files'
import { scriptToFile } from './script-to-file.ts'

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

export interface ImageOptions {
  /** The path of a module with the SQL functions that a script uses. */
  readonly functions?: string | undefined
  readonly encoding?: string | undefined
  readonly signal?: AbortSignal
  readonly onScriptProgress?: (bytes: number, bytesTotal: number) => void
}

/** Reads a database file, or runs an SQL script and returns the database that it creates. */
export async function readImage(
  source: InputSource,
  { functions, encoding, signal, onScriptProgress }: ImageOptions = {},
): Promise<ImportFile> {
  const input = await openInput(source, signal)
  const { name, content } = input
  // The import reads the file later. A temporary copy is freed with the result.
  if (isDatabaseFile(content.read(0, PAGE_BYTES))) return toImportable(content)
  using _script = input
  function* chunks(): Iterable<Uint8Array> {
    let bytes = 0
    for (const chunk of chunksOf(content)) {
      if (signal?.aborted) throw interrupted()
      yield chunk
      onScriptProgress?.((bytes += chunk.length), content.size)
    }
  }
  return await scriptToFile(wholeLines(decodeText(chunks(), name, encoding), name), functions)
}

export async function countTables(client: Client, database: string): Promise<number> {
  const count =
    "select count(*) as n from sqlite_schema where type = 'table' and name not glob 'sqlite_*'"
  const [row] = await client.database(database).query(count)
  return Number(row?.['n'] ?? 0)
}
