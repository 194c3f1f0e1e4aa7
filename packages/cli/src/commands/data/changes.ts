import { readFile } from 'node:fs/promises'
import type { Client } from '@quorumlite/client'
import {
  batchToJsonPieces,
  type ChangeSettings,
  changeSettings,
  changes,
  changesetToJson,
  deliverWebhook,
  disableChanges,
  trimChanges,
  enableChanges,
  listWebhooks,
  readFeedExtent,
  removeWebhook,
} from '@quorumlite/feed'
import { whenAborted } from '@quorumlite/runtime'
import { describeBytes, QuorumliteError } from '@quorumlite/wire'
import { type CommandIo, type DefineCommand, usage } from '../../command-types.ts'
import { connectToAllBy, withConnection } from '../../connection-flags.ts'
import { counted, printableLines, toJson } from '../../output.ts'
import {
  commaSeparated,
  databaseName,
  duration,
  durationFrom,
  repeatable,
} from '../../option-parsers.ts'
import { table } from '../../rendering/table-layout.ts'
import { parseSize } from '../../parse-size.ts'

const AFTER_HELP = "a cursor, 'now', or 'snapshot' to begin with the schema and all existing rows"

/** Commander accepts the options of a command with all of its actions. */
const ACTIONS_OF_FLAG: Readonly<Record<string, readonly string[]>> = {
  '--after': ['list', 'webhook'],
  '--follow': ['list', 'webhook'],
  '--no-reload-rows': ['list', 'webhook'],
  '--changesets': ['list'],
}

export const define: DefineCommand = (command, io) => {
  const parent = withConnection(command)
    .usage('[ACTION] [--db NAME] [--after CURSOR] [--follow]')
    .description(`Prints a database's change feed (CDC) as one line of JSON per batch of changes.
Each line includes a cursor that you can pass to --after to resume from that point. Use the
subcommands to manage the feed and its webhooks. See docs/guides/changes.md.`)
    .option('--db <NAME>', 'database name', databaseName, 'main')
    .option('-a, --after <CURSOR>', `starting point: ${AFTER_HELP} (default: now)`)
    .option(
      '-f, --follow',
      'keep streaming new commits until interrupted, reconnecting after outages',
    )
    .option(
      '--changesets',
      'print the session extension changesets and SQL needed to maintain a copy in SQLite',
    )
    .option('--no-reload-rows', "do not print a table's rows after a reload event")
    .hook('preAction', (self, action) => {
      for (const [flag, actions] of Object.entries(ACTIONS_OF_FLAG)) {
        const name = self.options.find(({ long }) => long === flag)!.attributeName()
        if (self.getOptionValueSource(name) === 'cli' && !actions.includes(action.name()))
          throw usage(`${flag} cannot be used with '${action.name()}'`)
      }
    })
  const connect = (): Promise<Client> =>
    connectToAllBy(parent.opts(), { database: parent.opts().db })
  const done = (text: string, fields: object): void =>
    io.out(parent.opts().json ? toJson({ database: parent.opts().db, ...fields }) : text)
  parent
    .command('list')
    .description(
      'print batches of changes (default); with no options, print only the current cursor',
    )
    .action(async () => {
      await using db = await connect()
      await print(db, parent.opts(), io)
    })
  parent
    .command('enable')
    .description('enable the change feed, or change the settings that you name')
    .option(
      '--tables <NAMES>',
      'capture only these tables; repeatable (default: all)',
      commaSeparated,
    )
    .option('--add-tables <NAMES>', 'also capture these tables; repeatable', commaSeparated)
    .option('--all-tables', 'capture all present and future tables again')
    .option('--keep <DURATION>', 'how long to retain changes (default: 24h)', duration)
    .option('--keep-bytes <SIZE>', 'maximum size of the retained changes, such as 512MiB', size)
    .option(
      '--bytes-max <SIZE>',
      'maximum size of the changes captured per commit; larger commits produce a reload event (default: 64MiB)',
      size,
    )
    .action(async ({ keep: keepMs, allTables, ...flags }) => {
      if ([allTables, flags.tables, flags.addTables].filter(Boolean).length > 1)
        throw usage('--tables, --add-tables and --all-tables cannot be combined')
      await using db = await connect()
      await enableChanges(db, { ...flags, ...(allTables && { tables: 'all' }), keepMs })
      const settings = await changeSettings(db, { consistency: 'linearizable' })
      const lines = settings ? describeSettings(db.name, settings) : []
      done(lines.join('\n'), { enabled: true, ...settings })
    })
  parent
    .command('disable')
    .description('disable the change feed and delete its changes, invalidating all cursors')
    .action(async () => {
      await using db = await connect()
      await disableChanges(db)
      done(`disabled the change feed for ${db.name}`, { enabled: false })
    })
  parent
    .command('trim')
    .description('delete retained changes now; consumers that have not read them will fail')
    .option(
      '--through <CURSOR>',
      'delete changes only up to and including this cursor (default: delete all)',
    )
    .action(async ({ through }) => {
      await using db = await connect()
      await trimChanges(db, { through })
      done(`trimmed the change feed for ${db.name}`, { trimmed: true })
    })
  parent
    .command('status')
    .description("show the feed's settings, retained changes, webhooks and delivery errors")
    .action(async () => {
      await using db = await connect()
      const status = await readStatus(db)
      done(describeStatus(db.name, status), { enabled: !!status, ...status })
    })
  parent
    .command('webhook')
    .description(
      'deliver changes to a URL until interrupted; multiple instances can run concurrently',
    )
    .argument(
      '<NAME>',
      'webhook name, under which its cursor is stored; --after applies only to a new webhook',
    )
    .argument('<URL>', 'endpoint that receives the signed POST requests')
    .option(
      '--signing-secret <FILE>',
      'file of signing secrets (whsec_...), one per line (default: the value of $QUORUMLITE_WEBHOOK_SECRET)',
    )
    .option('--header <NAME:VALUE>', 'additional request header; repeatable', repeatable)
    .option(
      '--response-timeout <DURATION>',
      'how long to wait for the endpoint to respond (default: 15s)',
      durationFrom('1ms'),
    )
    .option('--body-bytes-max <SIZE>', 'request body size limit (default: 64KiB)', size)
    .action(
      async (
        name,
        url,
        { signingSecret, header = [], responseTimeout: timeoutMs, bodyBytesMax },
      ) => {
        const { after, reloadRows } = parent.opts()
        const secret = await readSigningSecrets(signingSecret)
        const headers = Object.fromEntries(header.map(toHeader))
        const onError = ({ code, message }: QuorumliteError): void => {
          if (code === 'DELIVERY_DELAYED') io.err(`quorumlite: ${message} (${code})`)
        }
        await using db = await connect()
        const options = {
          name,
          url,
          secret,
          after,
          reloadRows,
          headers,
          timeoutMs,
          bodyBytesMax,
          onError,
        }
        await using delivery = await deliverWebhook(db, options)
        done(`delivering webhook ${name} for database ${db.name}`, { started: true, webhook: name })
        const failure = await Promise.race([delivery.failed, whenAborted(io.signal)])
        if (failure) throw failure
      },
    )
  parent
    .command('remove-webhook')
    .description("delete a webhook's cursor, so that the webhook can start over")
    .argument('<NAME>', "webhook name, as shown by 'quorumlite changes status'")
    .action(async (name) => {
      await using db = await connect()
      if (!(await removeWebhook(db, name)))
        throw usage(`database ${db.name} has no webhook '${name}'`)
      done(`removed webhook ${name} from database ${db.name}`, { removed: name })
    })
}

async function print(
  db: Client,
  {
    after,
    follow,
    reloadRows,
    changesets,
  }: { after?: string; follow?: true; reloadRows: boolean; changesets?: true },
  io: CommandIo,
): Promise<void> {
  const stream = changes(db, {
    after,
    follow: !!follow,
    reloadRows,
    integers: 'bigint',
    lossless: changesets,
    signal: io.signal,
  })
  const output = io.streams?.output
  // The reader of a pipe, such as `head`, may leave at any time.
  output?.on('error', () => void stream.close())
  try {
    for await (const batch of stream) {
      const pieces = changesets ? [changesetToJson(batch)] : batchToJsonPieces(batch)
      if (!output) io.out([...pieces].join(''))
      else await writeLine(output, pieces)
    }
  } catch (error) {
    if (!follow || !io.signal.aborted) throw error
  }
}

/** A line that is longer than this is written in parts. */
const WRITE_CHARS = 1 << 20

/**
 * Resolves when the line has been written out, so that a slow reader does not make lines pile up in
 * memory.
 */
async function writeLine(output: NodeJS.WritableStream, pieces: Iterable<string>): Promise<void> {
  const write = (text: string): Promise<void> =>
    new Promise((resolve, reject) => {
      output.write(text, (error) => (error ? reject(error) : resolve()))
    })
  let text = ''
  for (const piece of pieces) {
    text += printableLines(piece)
    if (text.length < WRITE_CHARS) continue
    await write(text)
    text = ''
  }
  await write(`${text}\n`)
}

async function readStatus(db: Client) {
  const settings = await changeSettings(db)
  return (
    settings && { ...settings, ...(await readFeedExtent(db)), webhooks: await listWebhooks(db) }
  )
}

function describeSettings(name: string, settings: ChangeSettings): string[] {
  const { tables, keepMs, keepBytes, bytesMax } = settings
  return [
    `the change feed for ${name} is enabled on ${tables?.join(', ') ?? 'all tables'}`,
    `retains  ${keepMs / 3_600_000} h, up to ${describeBytes(keepBytes)} in total and ${describeBytes(bytesMax)} per commit`,
  ]
}

function describeStatus(name: string, status: Awaited<ReturnType<typeof readStatus>>): string {
  if (!status)
    return `the change feed for ${name} is disabled; run 'quorumlite changes enable' to enable it`
  const time = (ms: number | undefined): string => (ms ? new Date(ms).toISOString() : 'never')
  const lines = [
    ...describeSettings(name, status),
    `size     ${describeBytes(status.bytes)} in ${counted(status.batches, 'part')}, since ${time(status.oldestTimeMs)}`,
    `cursor   ${status.cursor}`,
  ]
  const webhooks = status.webhooks.map(({ name: webhook, cursor, deliveredAtMs, error }) => [
    webhook,
    cursor === status.cursor ? 'no' : 'yes',
    time(deliveredAtMs),
    error ? `${error.message} (${error.code}, ${time(error.timeMs)})` : '',
  ])
  if (webhooks.length > 0) lines.push(table(['webhook', 'behind', 'delivered', 'error'], webhooks))
  return lines.join('\n')
}

async function readSigningSecrets(file: string | undefined): Promise<string[]> {
  const text =
    file === undefined
      ? process.env['QUORUMLITE_WEBHOOK_SECRET']
      : await readFile(file, 'utf8').catch((cause: Error) => {
          throw usage(`cannot read --signing-secret: ${cause.message}`)
        })
  if (!text) throw usage('--signing-secret FILE is required')
  return text.trim().split(/\s+/)
}

function toHeader(text: string): [string, string] {
  const colon = text.indexOf(':')
  if (colon < 1) throw usage('invalid --header: expected NAME:VALUE')
  return [text.slice(0, colon), text.slice(colon + 1).trim()]
}

function size(text: string): number {
  try {
    const bytes = parseSize(text)
    if (bytes !== null) return bytes
  } catch (error) {
    if (!(error instanceof QuorumliteError)) throw error
  }
  throw usage('It must be a size such as 64KiB, 512MiB or 1048576 (bytes).')
}
