import { PRODUCT_VERSION } from '@quorumlite/node'
import { QuorumliteError } from '@quorumlite/wire'
import { parse, type Command, type CommandIo } from './command.ts'
import { toJson } from './output.ts'
import { printableLines } from './shell/rendering/display-width.ts'

/** A command whose module is loaded only when it runs. */
interface CommandEntry {
  readonly name: string
  readonly summary: string
  readonly load: () => Promise<Command>
}

const COMMANDS: readonly CommandEntry[] = [
  {
    name: 'secret',
    summary: 'generates the secret of a new cluster',
    load: async () => (await import('./commands/access/secret.ts')).secretCommand,
  },
  {
    name: 'start',
    summary: 'runs a node',
    load: async () => (await import('./commands/node/start.ts')).startCommand,
  },
  {
    name: 'status',
    summary: 'shows all nodes: role, term, log positions, checksums',
    load: async () => (await import('./commands/cluster/status.ts')).statusCommand,
  },
  {
    name: 'health',
    summary: 'checks whether one node is live, ready or the leader',
    load: async () => (await import('./commands/node/health.ts')).healthCommand,
  },
  {
    name: 'top',
    summary: 'shows load, latencies, memory and slow statements of all nodes, live',
    load: async () => (await import('./top/top.ts')).topCommand,
  },
  {
    name: 'sql',
    summary: 'runs SQL, or opens a shell',
    load: async () => (await import('./commands/data/sql.ts')).sqlCommand,
  },
  {
    name: 'databases',
    summary: 'lists, creates, copies and drops databases',
    load: async () => (await import('./commands/data/databases.ts')).databasesCommand,
  },
  {
    name: 'principals',
    summary: 'lists principals, and grants and revokes their roles',
    load: async () => (await import('./commands/access/principals.ts')).principalsCommand,
  },
  {
    name: 'tokens',
    summary: 'lists, creates and revokes the tokens of clients',
    load: async () => (await import('./commands/access/tokens.ts')).tokensCommand,
  },
  {
    name: 'migrate',
    summary: 'applies numbered SQL files that a database does not have yet',
    load: async () => (await import('./commands/data/migrate.ts')).migrateCommand,
  },
  {
    name: 'load',
    summary: 'fills a database from an SQLite file or a script',
    load: async () => (await import('./commands/data/load.ts')).loadCommand,
  },
  {
    name: 'export',
    summary: 'writes a database to an SQLite file',
    load: async () => (await import('./commands/data/export.ts')).exportCommand,
  },
  {
    name: 'join-token',
    summary: 'creates a token with which one new node joins',
    load: async () => (await import('./commands/access/join-token.ts')).joinTokenCommand,
  },
  {
    name: 'policy',
    summary: 'shows or changes the number of voters and standbys',
    load: async () => (await import('./commands/cluster/policy.ts')).policyCommand,
  },
  {
    name: 'role',
    summary: 'makes a node a voter, standby or spare',
    load: async () => (await import('./commands/cluster/role.ts')).roleCommand,
  },
  {
    name: 'add',
    summary: 'makes a node a voter',
    load: async () => (await import('./commands/cluster/add.ts')).addCommand,
  },
  {
    name: 'remove',
    summary: 'removes a node from the cluster permanently',
    load: async () => (await import('./commands/cluster/remove.ts')).removeCommand,
  },
  {
    name: 'transfer',
    summary: 'transfers the leadership to another voter',
    load: async () => (await import('./commands/cluster/transfer.ts')).transferCommand,
  },
  {
    name: 'verify',
    summary: "checks a stopped node's directory: files, records, pages, log, checksums",
    load: async () => (await import('./commands/node/verify.ts')).verifyCommand,
  },
  {
    name: 'backup',
    summary: 'writes all databases as of one log position, once or on a schedule',
    load: async () => (await import('./commands/recovery/backup.ts')).backupCommand,
  },
  {
    name: 'restore',
    summary: 'founds a cluster from a backup, or adds one of its databases to a running one',
    load: async () => (await import('./commands/recovery/restore.ts')).restoreCommand,
  },
  {
    name: 'recover',
    summary: 'continues a cluster from its survivors, after a majority is lost for good',
    load: async () => (await import('./commands/recovery/recover.ts')).recoverCommand,
  },
  {
    name: 'demo',
    summary: 'starts three nodes, writes orders, and kills the leader',
    load: async () => (await import('./demo/demo.ts')).demoCommand,
  },
]

const EXIT_USAGE = 2
const EXIT_FAILURE = 1

const HELP = `quorumlite ${PRODUCT_VERSION}: SQLite, replicated by Raft

Usage: quorumlite COMMAND [options]

${COMMANDS.map(({ name, summary }) => `  ${name.padEnd(12)}${summary}`).join('\n')}

'quorumlite COMMAND --help' explains a command. '--version' prints the version.`

async function main(args: readonly string[], io: CommandIo): Promise<number> {
  const [name, ...rest] = args
  if (name === undefined || name === '--help' || name === '-h' || name === 'help') {
    const topic = COMMANDS.find((known) => known.name === rest[0])
    io.out(topic ? (await topic.load()).help : HELP)
    return name === undefined ? EXIT_USAGE : 0
  }
  if (name === '--version' || name === '-v') {
    io.out(PRODUCT_VERSION)
    return 0
  }
  const found = COMMANDS.find((known) => known.name === name)
  if (!found) {
    io.err(`quorumlite: there is no command '${name}'; 'quorumlite --help' lists all`)
    return EXIT_USAGE
  }
  const command = await found.load()
  try {
    const invocation = parse(command, rest)
    if (invocation.options['help']) {
      io.out(command.help)
      return 0
    }
    return await command.run({ ...invocation, io })
  } catch (cause) {
    return report(cause, rest.includes('--json'), io)
  }
}

function report(cause: unknown, json: boolean, io: CommandIo): number {
  if (!(cause instanceof QuorumliteError)) {
    io.err(`quorumlite: ${cause instanceof Error ? (cause.stack ?? cause.message) : String(cause)}`)
    return EXIT_FAILURE
  }
  const { code, message, hint, retryable } = cause
  if (json) io.out(toJson({ error: { code, message, hint, retryable } }))
  else io.err(`quorumlite: ${message} (${code})${hint ? `\n  ${hint}` : ''}`)
  return code === 'INVALID_ARGUMENT' ? EXIT_USAGE : EXIT_FAILURE
}

// A node has to outlive the process that reads its log.
process.stderr.on('error', () => undefined)
const interrupted = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.once(signal, () => interrupted.abort())
}
process.exitCode = await main(process.argv.slice(2), {
  // Rows, names and error messages come from other clients and nodes.
  out: (line) => process.stdout.write(`${printableLines(line)}\n`),
  err: (line) => process.stderr.write(`${printableLines(line)}\n`),
  progress: process.stderr.isTTY ? (line) => process.stderr.write(`\r\x1b[K${line}`) : undefined,
  signal: interrupted.signal,
  streams: { input: process.stdin, output: process.stdout },
})
