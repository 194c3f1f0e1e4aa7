import { withDroppedPermissions } from '@quorumlite/cluster'
import { describeBytes } from '@quorumlite/wire'
import { usage, type DefineCommand } from '../../command-types.ts'
import { connectToAllBy, withConnection } from '../../connection-flags.ts'
import { databaseName, repeatable } from '../../option-parsers.ts'
import { addCsvFlags, csvOptionsOf, ENCODING_HELP } from '../../load/csv-flags.ts'
import { fromCsv } from '../../load/from-csv.ts'
import { addPostgresFlags, fromPostgres, isPostgresSource } from '../../load/from-postgres.ts'
import { countTables, loadImage, readImage } from '../../load/database-image.ts'
import { counted, toJson } from '../../output.ts'
import { describeProgress } from '../../parse-size.ts'
import { describeDroppedPermissions } from '../../reports/describe-dropped-permissions.ts'

export const define: DefineCommand = (command, io, setExitCode) => {
  const load = withConnection(command)
    .usage('FILE --db NAME [options]')
    .description(`Atomically replaces the contents of database NAME with an SQLite file or the
result of an SQL script, either of which can be any size. An SQLite file is read as SQLite would
read it, including its -wal or -journal file, and is not modified. A script is first run locally to
build an SQLite file in TMPDIR.

The database is created if it does not exist. If it already contains tables, you must pass
--replace. An empty file is rejected.

With --table, FILE is a CSV file. In one transaction, the table is created, or the rows are appended
to it, matching columns by name. The CSV flags are needed only if an error asks for one.

FILE may be compressed with gzip. Use - for standard input.

FILE can also be a postgres:// URL. The schema is translated, and the rows of one snapshot are copied
and verified. The password can be in the URL, in PGPASSWORD or in ~/.pgpass.`)
    .argument('<FILE>')
    .option('--db <NAME>', 'database name (required)', databaseName)
    .option('--replace', "overwrite the database's existing contents")
    .option(
      '--functions <FILE>',
      'JavaScript module that exports the SQL functions used by the script',
    )
    .option('--encoding <NAME>', ENCODING_HELP)
    .option('--dry-run', 'for CSV and PostgreSQL, print what would be loaded, and load nothing')
    .optionsGroup('CSV files:')
    .option('--table <TABLE>', 'table to create or to append to', repeatable)
  addCsvFlags(load)
  addPostgresFlags(load)
  load.action(async (file, flags) => {
    const {
      db: database,
      functions,
      encoding,
      dryRun,
      table: [table, ...otherTables] = [],
      ...options
    } = flags
    if (isPostgresSource(file, flags)) {
      if ((functions ?? encoding) !== undefined || Object.keys(csvOptionsOf(options)).length > 0)
        throw usage('the flags for scripts and CSV files cannot be used with a postgres:// URL')
      return fromPostgres(file, flags, (name) => connectToAllBy(options, { database: name }), io)
    }
    if (database === undefined) throw usage('--db NAME is required')
    if (otherTables.length > 0) throw usage('a CSV file is loaded into one --table')
    const source = file === '-' ? io.streams?.input : file
    if (!source) throw usage('pass the name of a file')
    const csv = csvOptionsOf(options)
    if (table !== undefined) {
      if (options.replace || functions !== undefined)
        throw usage('--replace and --functions cannot be used with --table, which appends rows')
      await using client = await connectToAllBy(options, { database })
      const call = {
        encoding,
        database,
        table,
        dryRun,
        json: options.json,
        words: load.parent!.args,
      }
      if (!(await fromCsv(client, source, { ...csv, ...call }, io))) setExitCode(2)
      return
    }
    if (Object.keys(csv).length > 0 || /\.[ct]sv(\.gz)?$/i.test(file))
      throw usage('--table TABLE is required for a CSV file')
    if (dryRun) throw usage('--dry-run requires a CSV file with --table, or a postgres:// URL')
    const image = await readImage(source, {
      functions,
      encoding,
      signal: io.signal,
      onScriptProgress: (bytes, size) => io.progress(describeProgress('script', bytes, size)),
    })
    await using client = await connectToAllBy(options, { database })
    const [, droppedPermissions] = await withDroppedPermissions(client, database, {}, () =>
      loadImage(client, database, image, options.replace === true, {
        signal: io.signal,
        onProgress: ({ phase, bytes }) => io.progress(describeProgress(phase, bytes, image.size)),
      }),
    )
    const tables = await countTables(client, database)
    const summary = `${database}: ${counted(tables, 'table')}, ${describeBytes(image.size)}`
    const dropped = droppedPermissions?.length ? { droppedPermissions } : {}
    io.out(
      options.json
        ? toJson({ database, bytes: image.size, tables, ...dropped })
        : [summary, ...describeDroppedPermissions(droppedPermissions)].join('\n'),
    )
  })
}
