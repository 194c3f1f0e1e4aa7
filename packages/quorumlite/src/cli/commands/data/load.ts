import {
  type Client,
  type ImportFile,
  type ImportOptions,
  splitStatements,
} from '@quorumlite/client'
import { importFunctions, inspectFunctions } from '@quorumlite/node'
import { createEngine, exportDatabase, isDatabaseFile } from '@quorumlite/sqlite'
import { PAGE_BYTES, QuorumliteError } from '@quorumlite/wire'
import { usage, type DefineCommand } from '../../command.ts'
import { connectBy, withConnection } from '../../connection.ts'
import { databaseName } from '../../parsers.ts'
import { readCommitted } from '../../../load/read-committed.ts'
import { toImportable } from '../../../load/read-database-file.ts'
import { LocalScript } from '../../local-script.ts'
import { toJson } from '../../output.ts'
import { describeProgress } from '../../size.ts'
import { decodeLines } from '../../utf8-lines.ts'

/** A script and its database are held in memory. */
const SCRIPT_BYTES_MAX = 256 * 1024 * 1024

export const define: DefineCommand = (command, io) => {
  withConnection(command)
    .description(`Replaces the content of database NAME, in one write, by that of an SQLite file
or an SQL script. The file may have any size. It is read as SQLite would, with its -wal or -journal
file, and is not changed. A script, of up to 256 MiB, is run locally first, to create such a file.
The database is created if it does not exist. One that has tables is replaced only with --replace.
An empty file is refused.`)
    .argument('<FILE>')
    .option('--db <NAME>', 'the database (required)', databaseName)
    .option('--replace', 'deletes existing content')
    .option('--functions <FILE>', 'a JavaScript module with the SQL functions that a script calls')
    .action(async (file, { db: database, functions, ...options }) => {
      if (database === undefined) throw usage('--db NAME is missing')
      const image = await readImage(file, functions)
      await using client = await connectBy(options, { database })
      await loadImage(client, database, image, options.replace === true, {
        signal: io.signal,
        onProgress: ({ phase, bytes }) => io.progress(describeProgress(phase, bytes, image.size)),
      })
      const tables = await countTables(client, database)
      io.out(
        options.json
          ? toJson({ database, bytes: image.size, tables })
          : `${database}: ${tables} tables, ${image.size} bytes`,
      )
    })
}

/** Imports a database file. @throws QuorumliteError DATABASE_EXISTS if it has tables and `replace` is not set */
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
  await client.importDatabase(database, image, options)
}

/** A database file, or the database that a script creates. */
export async function readImage(file: string, functions?: string): Promise<ImportFile> {
  const content = await readCommitted(file)
  if (isDatabaseFile(content.read(0, PAGE_BYTES))) return toImportable(content)
  if (content.size > SCRIPT_BYTES_MAX) {
    const message = `${file} is no SQLite file, and a script can have at most 256 MiB`
    const hint = `Run it with the sqlite3 shell, and load that file, which may have any size: sqlite3 -bail load.db < ${file}`
    throw new QuorumliteError('UNSUPPORTED_DATABASE_FILE', message, { hint })
  }
  return inMemory(await runScript(decodeLines(content.read(0, content.size), file), functions))
}

export function inMemory(image: Uint8Array): ImportFile {
  async function* stream(): AsyncIterable<Uint8Array> {
    yield image
  }
  return { size: image.length, stream }
}

/** Runs a script on an empty database in this process. Returns its file. */
export async function runScript(script: string, functions?: string): Promise<Uint8Array> {
  using engine = await createEngine()
  if (functions !== undefined)
    engine.defineFunctions(await importFunctions(await inspectFunctions(functions)))
  using store = engine.createStore('script')
  const restore = store.restore()
  restore.put(1, engine.blankPage1())
  restore.finish(1)
  using connection = store.connect({
    view: 'speculative',
    writable: true,
    profile: 'unrestricted',
  })
  store.setMaxTransactionBytes(2 ** 31)
  const local = new LocalScript(connection)
  try {
    for (const statement of splitStatements(script)) {
      local.run(statement)
      store.publish(store.speculativeCount)
    }
  } catch (cause) {
    if (cause instanceof QuorumliteError) throw cause
    const message = cause instanceof Error ? cause.message : String(cause)
    throw new QuorumliteError('SQL_ERROR', `the script failed: ${message}`, { cause })
  }
  if (!connection.autocommit) {
    throw new QuorumliteError('SQL_ERROR', 'the script ends inside a transaction')
  }
  // A failed backup leaves such a file, and loading it would delete everything.
  if (!connection.cached('SELECT 1 FROM sqlite_schema').get()) {
    throw new QuorumliteError(
      'UNSUPPORTED_DATABASE_FILE',
      'the file is empty, or a script that creates nothing',
      {
        hint: 'Check the program that wrote it. To empty a database, drop it and create it again.',
      },
    )
  }
  store.publish(store.speculativeCount)
  using pin = store.pin()
  return Buffer.concat([...exportDatabase(pin)])
}

async function countTables(client: Client, database: string): Promise<number> {
  const count = "select count(*) as n from sqlite_schema where type = 'table'"
  const [row] = await client.database(database).query(count)
  return Number(row?.['n'] ?? 0)
}
