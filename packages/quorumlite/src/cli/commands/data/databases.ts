import type { Client, DatabaseInfo, OperationOptions } from '@quorumlite/client'
import type { SqlValue } from '@quorumlite/wire'
import {
  CONNECT_HELP,
  CONNECT_OPTIONS,
  usage,
  type Command,
  type CommandIo,
} from '../../command.ts'
import { connectBy } from '../../connection.ts'
import { table, toJson } from '../../output.ts'
import { pagesToMib, parseSize } from '../../size.ts'

interface Action {
  /** The possible numbers of arguments. */
  readonly counts: readonly number[]
  readonly done: (names: readonly string[]) => string
  readonly run: (client: Client, names: readonly string[]) => Promise<void>
}

const ACTIONS: Readonly<Record<string, Action>> = {
  create: {
    counts: [1],
    done: ([name]) => `created ${name}`,
    run: (client, [name = '']) => client.createDatabase(name),
  },
  copy: {
    counts: [2],
    done: ([source, name]) => `copied ${source} to ${name}`,
    run: (client, [source = '', name = '']) => client.copyDatabase(source, name),
  },
  drop: {
    counts: [1],
    done: ([name]) => `dropped ${name}`,
    run: (client, [name = '']) => client.dropDatabase(name),
  },
  limit: {
    counts: [1, 2],
    done: ([size, name]) => `limit of ${name ?? 'all databases without their own'}: ${size}`,
    run: (client, [size = '', name]) => setSizeLimit(client, size, name),
  },
}

export function setSizeLimit(
  client: Client,
  size: string,
  database: string | undefined,
  options: OperationOptions = {},
): Promise<void> {
  return client.setSizeLimit(parseSize(size), { ...options, ...(database && { database }) })
}

export const databasesCommand: Command = {
  name: 'databases',
  help: `Usage: quorumlite databases --connect ADDRESS... --secret FILE [list]
       quorumlite databases ... create NAME
       quorumlite databases ... copy SOURCE NAME
       quorumlite databases ... drop NAME
       quorumlite databases ... limit SIZE [NAME]

'copy' creates a database with the current content of SOURCE. It takes milliseconds for any size: both databases share their
pages in memory until one of them changes them. 'drop' deletes a database permanently.

'limit' sets the maximum size of NAME, or of all databases without a limit of their own (initially 2GiB). SIZE is for example
512MiB or 2GiB; 'none' removes the limit. Writes that exceed it fail with DATABASE_FULL.

${CONNECT_HELP}`,
  options: CONNECT_OPTIONS,
  async run({ options, positionals, io }) {
    const [name = 'list', ...names] = positionals
    const action = Object.hasOwn(ACTIONS, name) ? ACTIONS[name] : undefined
    if (!action && name !== 'list') throw usage(`there is no 'databases ${name}'`, 'databases')
    const counts = action?.counts ?? [0]
    if (!counts.includes(names.length)) {
      const message = `'${name}' takes ${counts.join(' or ')} arguments, not ${names.length}`
      throw usage(message, 'databases')
    }
    const json = options['json'] === true
    await using client = await connectBy(options, 'databases')
    if (!action) return await list(client, json, io)
    await action.run(client, names)
    io.out(json ? toJson({ [name]: names }) : action.done(names))
    return 0
  },
}

async function list(client: Client, json: boolean, io: CommandIo): Promise<number> {
  const databases = (await client.databases()).toSorted((a, b) => a.name.localeCompare(b.name))
  if (!json) io.out(table(DATABASE_COLUMNS, databases.map(databaseRow)))
  else {
    const shown = databases.map(
      ({ name, sequence, pageCount, pagesMax, hasOwnLimit, checksum }) => {
        return { name, commits: sequence, pages: pageCount, pagesMax, hasOwnLimit, checksum }
      },
    )
    io.out(toJson({ databases: shown }))
  }
  return 0
}

export const DATABASE_COLUMNS: readonly string[] = [
  'name',
  'commits',
  'pages',
  'MiB',
  'of',
  'limit',
  'checksum',
]

export function databaseRow(database: DatabaseInfo): SqlValue[] {
  const { name, sequence, pageCount, pagesMax, hasOwnLimit, checksum } = database
  const limit = hasOwnLimit ? 'its own' : "cluster's"
  return [name, sequence, pageCount, pagesToMib(pageCount), pagesToMib(pagesMax), limit, checksum]
}
