import { clusterOf, type Activity, type ClusterActivity } from '@quorumlite/cluster'
import type { DefineCommand } from '../../command-types.ts'
import { connectBy, withConnection } from '../../connection-flags.ts'
import { printable, toJson } from '../../output.ts'
import { fit } from '../../rendering/display-width.ts'
import { table } from '../../rendering/table-layout.ts'
import { describeWriteProgress } from '../../reports/describe-write-progress.ts'
import { describeUnanswered, withErrorTexts } from '../../reports/unanswered-members.ts'

export const define: DefineCommand = (command, io) => {
  withConnection(command)
    .description(`Lists the statements, transactions and clients on all nodes, oldest first, and
shows what each is waiting for. SQL literals are replaced with '?'. To cancel an entry, pass its ID
to 'quorumlite cancel'.`)
    .action(async (options) => {
      await using client = await connectBy(options)
      const activity = await clusterOf(client).activity()
      const { isTTY, columns } = io.streams?.output ?? {}
      const width = (isTTY && columns) || Infinity
      io.out(options.json ? toJson(withErrorTexts(activity)) : describeActivity(activity, width))
    })
}

/** Formats the output of `activity`. Lines with SQL are cut to `width` columns. */
function describeActivity(
  { activities, omitted, unanswered }: ClusterActivity,
  width: number,
): string {
  const work = activities.filter(({ kind }) => kind !== 'client')
  const clients = activities.filter(({ kind }) => kind === 'client')
  const notes = [...(omitted > 0 ? [`and ${omitted} more`] : []), ...describeUnanswered(unanswered)]
  return [
    work.length > 0 ? describeWork(work, width) : 'no active statements or transactions',
    table(
      ['client', 'state', 'age', 'principal', 'address'],
      clients.map((it) => [it.id, it.state, describeAge(it.ageMs), it.principal, it.address]),
    ),
    ...(notes.length > 0 ? [notes.join('\n')] : []),
  ].join('\n\n')
}

/**
 * Formats the table of statements and transactions. The SQL and the progress of each are on lines of
 * their own, below its row.
 */
function describeWork(work: readonly Activity[], width: number): string {
  const [head, rule, ...rows] = table(
    ['id', 'kind', 'state', 'age', 'database', 'principal', 'address', 'waiting for'],
    work.map((it) => [
      it.id,
      it.kind,
      it.state,
      describeAge(it.ageMs),
      it.database ?? '',
      it.principal,
      it.address,
      [it.waitsFor ?? [], it.blockedBy ?? []].flat().join(' '),
    ]),
  ).split('\n')
  const lines = work.flatMap((it, i) => {
    const details = [printable(it.sql ?? ''), describeWriteProgress(it)].filter(Boolean)
    return [rows[i], ...details.map((line) => fit(`    ${line}`, width))]
  })
  return [head, rule, ...lines].join('\n')
}

function describeAge(ms: number): string {
  if (ms < 1_000) return `${ms}ms`
  if (ms < 100_000) return `${(ms / 1_000).toFixed(1)}s`
  return ms < 6_000_000 ? `${Math.round(ms / 60_000)}m` : `${Math.round(ms / 3_600_000)}h`
}
