import type { Command } from '@commander-js/extra-typings'
import type {
  ArchivedDatabase,
  ArchivedTimeline,
  ArchiverStatus,
  RestorableRange,
} from '@quorumlite/archive'
import { checkArchive, checkArchiveOptions, describeMoment } from '@quorumlite/archive'
import { describeBytes, QuorumliteError } from '@quorumlite/wire'
import { connect } from 'quorumlite'
import { openArchive, runArchiver } from 'quorumlite/archive'
import { describeFailure } from 'quorumlite/internal'
import {
  EVERY_HELP,
  KEEP_HELP,
  keyFile,
  KEYS_HELP,
  LTX_EVERY_HELP,
  VERIFY_EVERY_HELP,
  showProgress,
  SINGLE_ARCHIVER_HELP,
  URL_HELP,
} from '../../archive-flags.ts'
import { JSON_HELP, usage, type CommandIo, type DefineCommand } from '../../command-types.ts'
import { connectOptions, withConnection } from '../../connection-flags.ts'
import { createLogger } from '../../create-logger.ts'
import { counted, printable, toJson } from '../../output.ts'
import { databaseName, duration, durationOrNever } from '../../option-parsers.ts'
import { table } from '../../rendering/table-layout.ts'
import { defineDecrypt, defineKeys } from './archive-keys.ts'

const TIMELINE_HELP = 'include only the timeline with this ID or ID prefix'
/**
 * The most ranges and databases that `archive list` shows for each timeline. `--json` and `--db`
 * show the rest.
 */
const ROWS_MAX = 40

export const define: DefineCommand = (command, io) => {
  const parent = command.option('--json', JSON_HELP)
    .description(`Writes and inspects an archive (a continuous backup). With 'quorumlite restore' or
'quorumlite sql --archive', you can then restore or query any database as of any second.

${URL_HELP}`)
  const isJson = (): boolean => parent.opts().json === true
  defineRun(command.command('run'), io, isJson)
  command
    .command('list')
    .description('show the archived databases and the time ranges that can be restored')
    .argument('<URL>')
    .option('--keys <FILE>', KEYS_HELP, keyFile)
    .option(
      '--db <NAME>',
      'show only databases with this name, including their Litestream URLs',
      databaseName,
    )
    .option('--timeline <TIMELINE>', TIMELINE_HELP)
    .action(async (url, { db, timeline, keys }) => {
      const all = await (await openArchive(url, { keys })).list({ timeline, signal: io.signal })
      if (all.length === 0) throw nothingToList(timeline)
      const timelines = all.map((each) => {
        return { ...each, databases: each.databases.filter(({ name }) => name === (db ?? name)) }
      })
      if (isJson()) return io.out(toJson({ timelines }))
      const texts = timelines.map((each) => describeTimeline(each, db !== undefined))
      io.out([...texts, ...describeForks(all)].join('\n\n'))
    })
  command
    .command('verify')
    .description(
      "read every object, and test-restore each database's latest state to a temporary file",
    )
    .argument('<URL>')
    .option('--keys <FILE>', KEYS_HELP, keyFile)
    .option('--timeline <TIMELINE>', TIMELINE_HELP)
    .action(async (url, { timeline, keys }) => {
      const archive = await openArchive(url, { keys })
      const result = await archive.verify({ ...showProgress(io), timeline })
      const { objects, bytes, databases } = result
      const read = `${counted(objects, 'object')} (${describeBytes(bytes)}) for ${counted(databases, 'database')}`
      io.out(isJson() ? toJson(result) : `No corruption found in ${read}.`)
      if (!isJson() && keys) io.out(`Keys in use: ${result.keys.join(', ')}`)
      for (const warning of result.warnings ?? []) io.err(`quorumlite: warning: ${warning}`)
      if (isJson() || timeline) return
      for (const fork of describeForks(await archive.list({ signal: io.signal }))) io.out(fork)
    })
  command
    .command('prune')
    .usage('URL --keep DURATION [options]')
    .description(
      "delete history older than --keep; use this if the archiver's credentials do not allow deletion",
    )
    .argument('<URL>')
    .option('--keys <FILE>', KEYS_HELP, keyFile)
    .option(
      '--keep <DURATION>',
      'retention period for point-in-time recovery, such as 30d',
      duration,
    )
    .option('--timeline <TIMELINE>', TIMELINE_HELP)
    .option(
      '--dry-run',
      'only count the objects that would be deleted, and show the oldest state that would remain',
    )
    .action(async (url, { keep, timeline, dryRun, keys }) => {
      if (keep === undefined) throw usage('--keep DURATION is required')
      const archive = await openArchive(url, { keys })
      const result = await archive.prune({ keepMs: keep, timeline, dryRun, signal: io.signal })
      const verb = dryRun ? 'would delete' : 'deleted'
      if (isJson()) return io.out(toJson(result))
      io.out(`${verb} ${counted(result.objects, 'object')}`)
      for (const state of result.oldest)
        io.out(`timeline ${state.timeline} remains restorable from ${describeMoment(state)}`)
    })
  defineChoose(command.command('choose'), io, isJson)
  defineKeys(command.command('keys'), io, isJson)
  defineDecrypt(command.command('decrypt'), io, isJson)
}

/**
 * Creates the error for an empty listing. Its usual cause is a mistyped URL, which must not look
 * like an archive that has lost its content.
 */
function nothingToList(timeline: string | undefined): QuorumliteError {
  const what = timeline
    ? `no timeline ${timeline}`
    : 'no archive, or its initial backup has not finished'
  const hint = 'Use the same URL that you passed to the archiver, without a timeline subdirectory.'
  return new QuorumliteError(
    'NOT_IN_ARCHIVE',
    `this URL contains ${what}`,
    timeline ? {} : { hint },
  )
}

function defineChoose(command: Command, io: CommandIo, isJson: () => boolean): void {
  command
    .summary("mark a timeline as the latest after the archive's history has forked")
    .description(`Marks a timeline as the latest after the archive's history has forked. Subsequent
restores use this timeline, including automatic restores on empty nodes. Nothing is deleted. Stop
the clusters on the other timelines first, because a cluster that is still running will fork the
history again.`)
    .argument('<URL>')
    .argument('<TIMELINE>', "timeline ID or ID prefix from 'archive list'")
    .option('--keys <FILE>', KEYS_HELP, keyFile)
    .action(async (url, timeline, { keys }) => {
      const result = await (
        await openArchive(url, { keys })
      ).choose(timeline, { signal: io.signal })
      if (isJson()) return io.out(toJson(result))
      io.out(`timeline ${result.timeline} is now the latest`)
      for (const id of result.replaced)
        io.out(`timeline ${id} is kept until you delete its directory`)
    })
}

function defineRun(command: Command, io: CommandIo, isJson: () => boolean): void {
  const connected = withConnection(command)
  // The help of the parent command `archive` lists --json already.
  connected.options.find(({ long }) => long === '--json')?.hideHelp()
  connected
    .summary('continuously back up a cluster or fleet until stopped')
    .description(`Runs an archiver in this process, which continuously backs up a cluster, or every
cluster in its fleet, until stopped. Requires the cluster secret or a token with the admin role on
all databases. The archiver's lag is reported by 'quorumlite status' and in the node metrics.

The archiver keeps running through failovers and through cluster or backup storage outages. It exits
if the backup storage rejects it on startup, or if the cluster no longer accepts it, for example
after a restore. On shutdown, it uploads the remaining commits, and exits with code 1 if any are
still missing from the archive.`)
    .argument('<URL>')
    .option('--keys <FILE>', KEYS_HELP, keyFile)
    .option('--every <DURATION>', EVERY_HELP, duration)
    .option('--ltx-every <DURATION>', LTX_EVERY_HELP, duration)
    .option('--keep <DURATION>', KEEP_HELP, duration)
    .option('--single-archiver', SINGLE_ARCHIVER_HELP)
    .option('--verify-every <DURATION>', VERIFY_EVERY_HELP, durationOrNever)
    .option(
      '--start-anew',
      'archive to URL even if it already contains a history that this cluster does not descend from',
    )
    .action(async (url, options) => {
      const { every, ltxEvery, keep, verifyEvery, keys, singleArchiver, startAnew } = options
      const { signal } = io
      const archive = {
        url,
        everyMs: every,
        ltxEveryMs: ltxEvery,
        keepMs: keep,
        verifyEveryMs: verifyEvery,
        keys,
        singleArchiver,
      }
      checkArchiveOptions(archive)
      const settings = { ...(await connectOptions(options, signal)), waitForMajority: true, signal }
      // The command continues if the store is only down, since it may come back. It ends if the
      // store refuses the credentials.
      await checkArchive(url, { keys, singleArchiver, signal }).catch((error: unknown) => {
        if (!(error instanceof QuorumliteError) || error.code !== 'ARCHIVE_UNAVAILABLE') throw error
      })
      await using client = await connect(settings)
      const onStatus = logChanges(isJson(), io)
      await runArchiver(client, { ...archive, startAnew, signal, onStatus })
    })
}

const STATES: Readonly<Record<ArchiverStatus['state'], string>> = {
  starting: 'the archiver is starting',
  bridging: "some commits or objects are missing; uploading the affected databases' pages instead",
  following: 'the archiver is now archiving every commit',
}

function logChanges(json: boolean, io: CommandIo): (status: ArchiverStatus) => void {
  const logger = createLogger({ logLevel: 'info', ...(json && { json }) }, io)
  const latest = new Map<string | undefined, ArchiverStatus>()
  return (status) => {
    const { state, error, range, cluster } = status
    const last = latest.get(cluster)
    const of = cluster ? `${cluster}: ` : ''
    if (error && error.code !== last?.error?.code)
      logger.error(
        { event: 'archiveFailed', code: error.code },
        of + printable(describeFailure(error)),
      )
    if (!error && last?.error)
      logger.info({ event: 'archiveRecovered' }, `${of}archiving has resumed`)
    if (state !== last?.state)
      logger.info({ event: 'archiveState', state, range, cluster }, of + STATES[state])
    latest.set(cluster, status)
  }
}

function describeForks(timelines: readonly ArchivedTimeline[]): string[] {
  const latest = timelines.filter(({ isLatest }) => isLatest)
  const conflicting = latest.filter((a) => latest.some((b) => a !== b && a.cluster === b.cluster))
  if (conflicting.length === 0) return []
  const heading =
    "Any of these timelines could be the latest. Select one with 'quorumlite archive choose':"
  return [[heading, ...conflicting.map(({ id }) => `  ${printable(id)}`)].join('\n')]
}

function describeEnd({ dropped, placement }: ArchivedDatabase): string {
  if (placement?.state !== 'released') return dropped ? 'dropped' : ''
  return placement.peer ? `moved to ${placement.peer}` : 'superseded'
}

function describeTimeline(timeline: ArchivedTimeline, withUrls: boolean): string {
  const { id, cluster, ranges, databases } = timeline
  const describeRange = ({ from, to }: RestorableRange): string =>
    `  ${describeMoment(from)} to ${describeMoment(to)}`
  const time = (timeMs: number | undefined): string =>
    timeMs === undefined ? '' : new Date(timeMs).toISOString()
  const rows = databases.map((database) => [
    database.name,
    database.id,
    describeBytes(database.bytes),
    time(database.ranges[0]?.from.timeMs),
    time(database.ranges.at(-1)?.to.timeMs),
    describeEnd(database),
  ])
  const more = (count: number, what: string): string[] =>
    count > ROWS_MAX ? [`and ${count - ROWS_MAX} ${what}`] : []
  const urls = withUrls ? databases.flatMap(({ litestreamUrl }) => litestreamUrl ?? []) : []
  return [
    `timeline ${printable(id)}${cluster ? ` of cluster ${cluster}` : ''} has these restorable ranges:`,
    ...ranges.slice(-ROWS_MAX).map(describeRange),
    ...more(ranges.length, 'earlier; use --json to show all ranges'),
    '',
    table(['database', 'id', 'size', 'from', 'to', ''], rows.slice(0, ROWS_MAX)),
    ...more(rows.length, 'more; use --db to show one database, or --json to show all'),
    ...urls.map((url) => `Litestream URL: ${printable(url)}`),
  ].join('\n')
}
