import {
  type ArchiverOptions,
  type ArchiverRole,
  type ArchiverStatus,
  runArchiver,
} from '@quorumlite/archive'
import type { Client } from '@quorumlite/client'
import { nodeRequestsOf } from '@quorumlite/client/internal'
import { systemClock, type Timer } from '@quorumlite/runtime'
import type { ArchiveReport, ArchiveStatus } from '@quorumlite/wire'
import { describeFailure } from './describe-failure.ts'

const REPORT_MS = 1_000

/**
 * Runs an archiver, and sends its status to all members. `nodeId` is the id of the node in this
 * process, or 0 if there is none.
 */
export async function runReportingArchiver(
  client: Client,
  options: ArchiverOptions,
  nodeId: number,
  role?: ArchiverRole,
): Promise<void> {
  const clock = options.clock ?? systemClock
  let latest: { readonly status: ArchiverStatus; readonly atMs: number } | undefined
  let timer: Timer | undefined
  const report = (): void => {
    timer = clock.setTimer(REPORT_MS, report)
    if (!latest || options.signal.aborted) return
    const intervalMs = options.everyMs ?? 1_000
    // An archiver that hangs stops calling `onStatus`, so the time for which its status is overdue
    // is added to the lag.
    const overdueMs = Math.max(0, clock.nowMs() - latest.atMs - intervalMs - REPORT_MS)
    const status = toReport(latest.status, { nodeId, intervalMs, overdueMs })
    for (const member of client.members)
      if (!member.spare) void sendReport(client, member.nodeId, { status, check: undefined })
  }
  const onStatus = (status: ArchiverStatus): void => {
    const isNews =
      latest?.status.state !== status.state || latest.status.error?.code !== status.error?.code
    latest = { status, atMs: clock.nowMs() }
    if (isNews) timer?.cancel()
    if (isNews) report()
    options.onStatus?.(status)
  }
  try {
    await runArchiver(client, { ...options, onStatus }, role)
  } finally {
    timer?.cancel()
  }
}

/**
 * Sends a report to a node, and resolves with whether it has arrived. It is not repeated, since the
 * next report replaces it.
 */
export function sendReport(client: Client, nodeId: number, value: ArchiveReport): Promise<boolean> {
  return nodeRequestsOf(client)
    .requestNode(nodeId, { kind: 'reportArchive', value }, 'done', { timeoutMs: 2 * REPORT_MS })
    .then(
      () => true,
      () => false,
    )
}

function toReport(
  { state, lagMs, range, error, lastError, retention, verifiedAtMs, ...counts }: ArchiverStatus,
  { nodeId, intervalMs, overdueMs }: Record<'nodeId' | 'intervalMs' | 'overdueMs', number>,
): ArchiveStatus {
  const whole = (number: number): number => Math.max(0, Math.round(number))
  const [from, to] = [range?.from, range?.to].map(
    (moment) => moment && { index: moment.index, timeMs: whole(moment.timeMs) },
  )
  return {
    state,
    nodeId,
    lagMs: whole(lagMs + overdueMs),
    intervalMs: whole(intervalMs),
    from,
    to,
    error: error ? describeFailure(error) : '',
    lastError: lastError ? describeFailure(lastError.error) : '',
    lastErrorAtMs: whole(lastError?.timeMs ?? 0),
    retention,
    verifiedAtMs: whole(verifiedAtMs ?? 0),
    pendingBytes: counts.pendingBytes,
    writtenBytes: counts.bytesWritten,
    failures: counts.failures,
    gaps: counts.gaps,
    ageMs: 0,
  }
}
