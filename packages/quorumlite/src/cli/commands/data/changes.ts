import { readFile } from 'node:fs/promises'
import type { Client } from '@quorumlite/client'
import {
  batchToJsonPieces,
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
  integer,
  repeatable,
} from '../../option-parsers.ts'
import { table } from '../../shell/rendering/table-layout.ts'
import { parseSize } from '../../parse-size.ts'

const AFTER_HELP = "a cursor, 'now', or 'snapshot' for the schema and all rows"

export const define: DefineCommand = (command, io) => {
  const parent = withConnection(command)
    .usage('[ACTION] [--db NAME] [--after CURSOR] [--follow]')
    .description(`Prints the change feed of a database: one line of JSON for each batch of changes,
with the cursor after which a later call continues. Its actions manage the feed and its webhooks. See
docs/guides/changes.md.`)
    .option('--db <NAME>', 'the database', databaseName, 'main')
    .option('-a, --after <CURSOR>', `where to begin: ${AFTER_HELP} (default: now)`)
    .option('-f, --follow', 'waits for further commits, through outages, until it is interrupted')
    .option(
      '--changesets',
      "prints steps for a copy in SQLite: the session extension's changesets, and SQL",
    )
    .option('--no-reload-rows', 'does not follow a reload with the rows of its table')
  const connect = (): Promise<Client> =>
    connectToAllBy(parent.opts(), { database: parent.opts().db })
  const done = (text: string, fields: object): void =>
    io.out(parent.opts().json ? toJson({ database: parent.opts().db, ...fields }) : text)
  parent
    .command('list')
    .description('prints batches (the default); without options, only the present cursor')
    .action(async () => {
      await using db = await connect()
      await print(db, parent.opts(), io)
    })
  parent
    .command('enable')
    .description('turns the feed on, or replaces its settings')
    .option('--tables <NAMES>', 'captures only these; repeatable (default: all)', commaSeparated)
    .option('--keep <DURATION>', 'how long changes are kept (default: 24h)', duration)
    .option('--keep-bytes <SIZE>', 'how much of them is kept, like 512MiB', size)
    .option(
      '--bytes-max <SIZE>',
      'a commit with more changes gives a reload (default: 64MiB)',
      size,
    )
    .action(async (flags) => {
      await using db = await connect()
      await enableChanges(db, flags)
      done(`the change feed of ${db.name} is on`, { enabled: true })
    })
  parent
    .command('disable')
    .description('turns the feed off and deletes its changes; all cursors become invalid')
    .action(async () => {
      await using db = await connect()
      await disableChanges(db)
      done(`the change feed of ${db.name} is off`, { enabled: false })
    })
  parent
    .command('trim')
    .description('deletes changes now; consumers that have not read them fail')
    .option('--through <CURSOR>', 'keeps the changes after it (default: deletes all)')
    .action(async ({ through }) => {
      await using db = await connect()
      await trimChanges(db, { through })
      done(`the change feed of ${db.name} is trimmed`, { trimmed: true })
    })
  parent
    .command('status')
    .description('shows the settings, what is kept, and the webhooks with their errors')
    .action(async () => {
      await using db = await connect()
      const status = await readStatus(db)
      done(describeStatus(db.name, status), { enabled: !!status, ...status })
    })
  parent
    .command('webhook')
    .description('sends the changes to a URL until it is interrupted; several may run at once')
    .argument('<NAME>', 'under which its cursor is stored; --after applies only to a new one')
    .argument('<URL>', 'gets signed POST requests')
    .option(
      '--signing-secret <FILE>',
      'whsec_..., one in each line (default: the text in $QUORUMLITE_WEBHOOK_SECRET)',
    )
    .option('--header <NAME:VALUE>', 'a further header; repeatable', repeatable)
    .option(
      '--answer-ms <N>',
      'the time for an answer of the receiver (default: 15000)',
      integer(1),
    )
    .option('--body-bytes-max <SIZE>', 'the size of a request (default: 64KiB)', size)
    .action(
      async (name, url, { signingSecret, header = [], answerMs: timeoutMs, bodyBytesMax }) => {
        const { after, reloadRows } = parent.opts()
        const secret = await readSigningSecrets(signingSecret)
        const headers = Object.fromEntries(header.map(toHeader))
        const onError = ({ code, message }: QuorumliteError): void =>
          void (code === 'DELIVERY_DELAYED' && io.err(`quorumlite: ${message} (${code})`))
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
        done(`delivering webhook ${name} of ${db.name}`, { started: true, webhook: name })
        const failure = await Promise.race([delivery.failed, whenAborted(io.signal)])
        if (failure) throw failure
      },
    )
  parent
    .command('remove-webhook')
    .description('deletes the cursor of a webhook, so that it can begin anew')
    .argument('<NAME>', "as in 'quorumlite changes status'")
    .action(async (name) => {
      await using db = await connect()
      if (!(await removeWebhook(db, name))) throw usage(`${db.name} has no webhook '${name}'`)
      done(`removed webhook ${name} of ${db.name}`, { removed: name })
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
    const isStopped = follow && io.signal.aborted
    if (!isStopped && (error as NodeJS.ErrnoException).code !== 'EPIPE') throw error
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

function describeStatus(name: string, status: Awaited<ReturnType<typeof readStatus>>): string {
  if (!status) return `the change feed of ${name} is off; 'quorumlite changes enable' turns it on`
  const time = (ms: number | undefined): string => (ms ? new Date(ms).toISOString() : 'never')
  const lines = [
    `the change feed of ${name} is on, for ${status.tables?.join(', ') ?? 'all tables'}`,
    `keeps    ${status.keepMs / 3_600_000} h, up to ${describeBytes(status.keepBytes)}; ${describeBytes(status.bytesMax)} of one commit`,
    `has      ${describeBytes(status.bytes)} in ${counted(status.batches, 'part')}, since ${time(status.oldestTimeMs)}`,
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
  if (!text) throw usage('--signing-secret FILE is missing')
  return text.trim().split(/\s+/)
}

function toHeader(text: string): [string, string] {
  const colon = text.indexOf(':')
  if (colon < 1) throw usage('--header must be like NAME:VALUE')
  return [text.slice(0, colon), text.slice(colon + 1).trim()]
}

function size(text: string): number {
  try {
    const bytes = parseSize(text)
    if (bytes !== null) return bytes
  } catch (error) {
    if (!(error instanceof QuorumliteError)) throw error
  }
  throw usage('It must be a size like 64KiB, 512MiB or 1048576 (bytes).')
}
