import type { Client, DatabaseInfo, OperationOptions } from '@quorumlite/client'
import type { SqlValue } from '@quorumlite/wire'
import type { CommandIo, DefineCommand } from '../../command-types.ts'
import { connectToAllBy, withConnection, type ConnectFlags } from '../../connection-flags.ts'
import { checkedBy, databaseName } from '../../option-parsers.ts'
import { toJson } from '../../output.ts'
import { table } from '../../shell/rendering/table-layout.ts'
import { describePages, parseSize } from '../../parse-size.ts'

export function setSizeLimit(
  client: Client,
  size: string,
  database: string | undefined,
  options: OperationOptions = {},
): Promise<void> {
  return client.setSizeLimit(parseSize(size), { ...options, ...(database && { database }) })
}

export const define: DefineCommand = (command, io) => {
  const parent = withConnection(command)
    .description(`Manages the databases of a cluster or a fleet. A copy takes milliseconds for any size: both
databases share their pages in memory until one of them changes them.`)
  const change = async (done: string, run: (client: Client) => Promise<void>): Promise<void> => {
    await using client = await connectToAllBy(parent.opts())
    await run(client)
    const [action = '', ...args] = parent.args
    io.out(parent.opts().json ? toJson({ [action]: args }) : done)
  }
  parent
    .command('list')
    .description('lists all databases (the default)')
    .action(() => list(parent.opts(), io))
  parent
    .command('create')
    .description('creates an empty database')
    .argument('<NAME>', 'the new database', databaseName)
    .action((name) => change(`created ${name}`, (client) => client.createDatabase(name)))
  parent
    .command('copy')
    .description('creates a database with the current content of SOURCE')
    .argument('<SOURCE>', 'an existing database', databaseName)
    .argument('<NAME>', 'the new database', databaseName)
    .action((source, name) =>
      change(`copied ${source} to ${name}`, (client) => client.copyDatabase(source, name)),
    )
  parent
    .command('drop')
    .description('deletes a database permanently')
    .argument('<NAME>', 'the database', databaseName)
    .action((name) => change(`dropped ${name}`, (client) => client.dropDatabase(name)))
  parent
    .command('limit')
    .description('sets the size above which writes fail with DATABASE_FULL (initially 1024GiB)')
    .argument('<SIZE>', "like 512MiB or 2GiB; 'none' removes the limit", checkedBy(parseSize))
    .argument('[NAME]', 'the database (default: all without a limit of their own)', databaseName)
    .action((size, name) => {
      const done = `limit of ${name ?? 'all databases without their own'}: ${size}`
      return change(done, (client) => setSizeLimit(client, size, name))
    })
}

async function list(options: ConnectFlags, io: CommandIo): Promise<void> {
  await using client = await connectToAllBy(options)
  const databases = (await client.databases()).toSorted((a, b) => a.name.localeCompare(b.name))
  if (!options.json) io.out(table(...toDatabaseTable(databases)))
  else {
    const shown = databases.map(
      ({ name, cluster, sequence, pageCount, pagesMax, hasOwnLimit, checksum }) => {
        return {
          name,
          cluster,
          commits: sequence,
          pages: pageCount,
          pagesMax,
          hasOwnLimit,
          checksum,
        }
      },
    )
    io.out(toJson({ databases: shown }))
  }
}

/** The columns and rows of a table of databases. Only those of a fleet have the column `cluster`. */
export function toDatabaseTable(databases: readonly DatabaseInfo[]): [string[], SqlValue[][]] {
  const columns = ['name', 'commits', 'pages', 'size', 'of', 'limit', 'checksum']
  const rows = databases.map((database) => {
    const { name, cluster, sequence, pageCount, pagesMax, hasOwnLimit, checksum } = database
    const sizes = [pageCount, describePages(pageCount), describePages(pagesMax)]
    const limit = hasOwnLimit ? 'its own' : "cluster's"
    return [name, sequence, ...sizes, limit, checksum, ...(cluster ? [cluster] : [])]
  })
  return [databases[0]?.cluster ? [...columns, 'cluster'] : columns, rows]
}
