import type { Client, ImportFile, ImportOptions } from '@quorumlite/client'
import { isDatabaseFile } from '@quorumlite/sqlite'
import { describeBytes, PAGE_BYTES, QuorumliteError } from '@quorumlite/wire'
import { usage, type DefineCommand } from '../../command-types.ts'
import { connectToAllBy, withConnection } from '../../connection-flags.ts'
import { databaseName } from '../../option-parsers.ts'
import { readCommitted } from '../../../load/read-committed-file.ts'
import { toImportable } from '../../../load/read-database-file.ts'
import { toJson } from '../../output.ts'
import { scriptToFile } from '../../../load/script-to-file.ts'
import { describeProgress } from '../../parse-size.ts'
import { readLines } from '../../utf8-lines.ts'

export const define: DefineCommand = (command, io) => {
  withConnection(command)
    .usage('FILE --db NAME [options]')
    .description(`Replaces the content of database NAME, in one write, by that of an SQLite file
or an SQL script. Both may have any size. The file is read as SQLite would, with its -wal or -journal
file, and is not changed. A script is run locally first, to create such a file in TMPDIR.
The database is created if it does not exist. One that has tables is replaced only with --replace.
An empty file is refused.`)
    .argument('<FILE>')
    .option('--db <NAME>', 'the database (required)', databaseName)
    .option('--replace', 'deletes existing content')
    .option('--functions <FILE>', 'a JavaScript module with the SQL functions that a script calls')
    .action(async (file, { db: database, functions, ...options }) => {
      if (database === undefined) throw usage('--db NAME is missing')
      const image = await readImage(file, functions, (bytes, size) => {
        if (io.signal.aborted) throw new QuorumliteError('ABORTED', 'the load was interrupted')
        io.progress(describeProgress('script', bytes, size))
      })
      await using client = await connectToAllBy(options, { database })
      await loadImage(client, database, image, options.replace === true, {
        signal: io.signal,
        onProgress: ({ phase, bytes }) => io.progress(describeProgress(phase, bytes, image.size)),
      })
      const tables = await countTables(client, database)
      io.out(
        options.json
          ? toJson({ database, bytes: image.size, tables })
          : `${database}: ${tables} tables, ${describeBytes(image.size)}`,
      )
    })
}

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
    throw new QuorumliteError('DATABASE_EXISTS', `database '${database}' has tables`, {
      hint: 'Load into another database, or use --replace to delete its content.',
    })
  }
  await client.importDatabase(database, image, { ...options, ifEmpty: !replace })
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

async function countTables(client: Client, database: string): Promise<number> {
  const count =
    "select count(*) as n from sqlite_schema where type = 'table' and name not glob 'sqlite_quorumlite_*'"
  const [row] = await client.database(database).query(count)
  return Number(row?.['n'] ?? 0)
}
