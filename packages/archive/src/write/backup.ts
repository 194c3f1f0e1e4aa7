import type { Client, PageStreamOptions } from '@quorumlite/client'
import { systemClock } from '@quorumlite/runtime'
import { checkOptions } from '@quorumlite/wire'
import type { BackupOptions } from '../api/options.ts'
import type { BackupResult } from '../api/results.ts'
import { RULES } from '../check-options.ts'
import type { ArchiveCatalog } from '../objects/catalog.ts'
import { Layout, timelineIdOf } from '../objects/layout.ts'
import { openStore } from '../stores/open-store.ts'
import { Condition, Scope } from '../waiting.ts'
import { checkStore } from './check-archive.ts'
import { LogWriter } from './log-writer.ts'
import { Rounds } from './rounds.ts'
import { probeCluster, type TimelineContext } from './timeline-context.ts'

const LEADER_WAIT_MS = 2_000

/**
 * Adds the present state of all databases to an archive, or begins one. It has every write that was
 * acknowledged before the call. Only pages that have changed since the last backup are written, and
 * nothing is deleted. Writers are not blocked, and an archiver may write to the same URL.
 *
 * @throws QuorumliteError ARCHIVE_REFUSED, ARCHIVE_UNAVAILABLE; DIVERGED if the node has corrupt
 * pages; PERMISSION_DENIED without the role `admin` for all databases; the errors of `Client.pages`
 * @example
 * const { index, databases } = await backup(client, 'file:///mnt/backup')
 */
export async function backup(
  client: Client,
  url: string,
  options: BackupOptions = {},
): Promise<BackupResult> {
  checkOptions(options, RULES.backup)
  const { clock = systemClock, readFrom, timeoutMs, onProgress } = options
  using scope = new Scope(options.signal)
  const { signal } = scope
  const store = openStore(url, { ...options, singleArchiver: true }, signal)
  // A stale backup leaves a gap in the log, which is not needed while the cluster has a leader.
  const stale = !!options.stale && (readFrom !== undefined || !(await hasLeader(client, signal)))
  const source: PageStreamOptions = {
    consistency: stale ? 'stale' : 'linearizable',
    preferFollower: true,
    signal,
    ...(readFrom !== undefined && { readFrom }),
    ...(timeoutMs !== undefined && { timeoutMs }),
  }
  const { clusterId, position } = await probeCluster(client, source)
  await checkStore(store)
  const layout = new Layout(store, timelineIdOf(clusterId, position.timelineId))
  const written = { objects: 0, bytes: 0 }
  const changes = new Condition(clock, signal)
  const context = { client, layout, clock, signal, changes, source, written }
  const log = new LogWriter(context)
  // The commits since the last backup are added if the nodes still have them. A gap instead could
  // interrupt the log of an archiver.
  const logTasks = stale ? [] : [log.follow(() => undefined), writeSegments(context, log)]
  const tasks = [writeRound(context, log, { stale, onProgress }), ...logTasks]
  const { index, timeMs, databases } = await Promise.race(tasks).finally(() => {
    scope.abort()
    return Promise.allSettled(tasks)
  })
  return {
    timeline: layout.id,
    clusterId: layout.clusterId,
    timelineId: layout.timelineId,
    index,
    timeMs,
    databases: databases
      .filter(({ provisional }) => !provisional)
      .map(({ base: _base, created: _created, ...database }) => database),
    bytesWritten: written.bytes,
  }
}

function hasLeader(client: Client, signal: AbortSignal): Promise<boolean> {
  return client.databases({ timeoutMs: LEADER_WAIT_MS, signal }).then(
    () => true,
    () => false,
  )
}

async function writeRound(
  context: TimelineContext,
  log: LogWriter,
  { stale, onProgress }: BackupOptions,
): Promise<ArchiveCatalog> {
  const rounds = new Rounds(context, log)
  if (!stale) await context.changes.until(() => log.isFollowing)
  for (;;) {
    const catalog = await rounds.run({ filesMax: Infinity, onProgress })
    if (catalog) return catalog
  }
}

async function writeSegments({ changes }: TimelineContext, log: LogWriter): Promise<never> {
  for (;;) {
    await changes.until(() => log.isUrgent)
    await log.flush()
  }
}
