import type { Activity } from '@quorumlite/cluster'
import { describeBytes } from '@quorumlite/wire'
import { printable } from '../output.ts'

/** For example `007-orders.sql: executing statement 2 of 5, 43% scanned, 120 MiB written`. */
export function describeWriteProgress(activity: Activity): string {
  const { migration, phase, statementNumber, statementCount, bytesWritten, progress } = activity
  const parts = [
    migration ? `${printable(migration)}:` : '',
    phase ?? (migration && activity.state),
  ]
  if (statementNumber) parts.push(`statement ${statementNumber} of ${statementCount}`)
  const text = parts.filter(Boolean).join(' ')
  if (progress && (phase ?? 'replicating') === 'replicating')
    return `${text} ${Math.floor((100 * progress.pagesDone) / progress.pagesTotal)}%`.trim()
  const scanned = activity.scanPercent && `${activity.scanPercent}% scanned`
  const written = bytesWritten && `${describeBytes(bytesWritten)} written`
  return [text, scanned, written].filter(Boolean).join(', ')
}
