import type { Catalog, Client, PageStreamOptions } from '@quorumlite/client'
import { AbortScope, systemClock } from '@quorumlite/runtime'
import { checkOptions } from '@quorumlite/wire'
import type { BackupOptions } from '../api/options.ts'
import type { BackupResult } from '../api/results.ts'
import { DEFAULT_KEEP_MS, RULES } from '../check-options.ts'
import type { ArchiveCatalog } from '../objects/catalog.ts'
import { isTenant } from '../objects/lifetimes.ts'
import type { Layout } from '../objects/object-layout.ts'
import { packTimeline } from '../packing.ts'
import { pruneTimeline } from '../retention.ts'
import { manualPeriod } from '../retention-period.ts'
import { openStore } from '../open-store.ts'
import { Lineage } from '../lineage/lineage.ts'
import { beginHistory } from '../lineage/link-history.ts'
import { Condition } from '../waiting.ts'
import { checkStore } from '../check-store.ts'
import { LogWriter } from './segment-log-writer.ts'
import { choosePrefix, HistoryDiverged } from './history-divergence.ts'
import { Rounds } from './catalog-rounds.ts'
import { probeCluster, type TimelineContext } from './timeline-context.ts'
import { Verifier } from './background-verifier.ts'

const LEADER_WAIT_MS = 2_000
/**
 * A backup fails if objects are still damaged after this many repairs, since the store evidently
 * does not keep them.
 */
const REPAIRS_MAX = 2

/**
 * Backs up the current state of all databases to a new or existing archive. The backup includes
 * every write that was acknowledged before the call. It is incremental: only pages that changed
 * since the last backup are uploaded. Writes are not blocked, and an archiver may use the same URL.
 *
 * The backup succeeds only if it can be restored. It verifies every object that it depends on,
 * including objects from earlier backups, and re-uploads any database with a missing or corrupt
 * file.
 *
 * @throws QuorumliteError ARCHIVE_REFUSED, ARCHIVE_UNAVAILABLE, ARCHIVE_DAMAGED; DIVERGED if the
 * node has corrupt pages; PERMISSION_DENIED without the `admin` role on all databases; any error
 * from `Client.pages`
 * @example
 * const { index, databases } = await backup(client, 'file:///mnt/backup')
 */
export async function backup(
  client: Client,
  url: string,
  options: BackupOptions = {},
): Promise<BackupResult> {
  checkOptions(options, RULES.backup)
  const { clock = systemClock, readFrom, timeoutMs } = options
  using scope = new AbortScope(options.signal)
  const { signal } = scope
  const store = openStore(url, { ...options, singleArchiver: true, isPatient: true }, signal)
  // A stale backup leaves a gap in the archived log. While the cluster has a leader, a normal
  // backup is made instead, unless the caller has chosen a node.
  const stale = !!options.stale && (readFrom !== undefined || !(await hasLeader(client, signal)))
  const source: PageStreamOptions = {
    consistency: stale ? 'stale' : 'linearizable',
    preferFollower: true,
    signal,
    ...(readFrom !== undefined && { readFrom }),
    ...(timeoutMs !== undefined && { timeoutMs }),
  }
  const again = (): Promise<Catalog> => probeCluster(client, source)
  const probe = { present: await again(), again: stale ? undefined : again }
  await checkStore(store)
  const written = { objects: 0, bytes: 0 }
  const diverged = new Set<string>()
  let layout: Layout
  let catalog: ArchiveCatalog | undefined
  do {
    layout = await choosePrefix(store, probe, diverged)
    diverged.add(layout.id)
    await beginHistory(layout, probe.present.position.index)
    catalog = await writeInto({ client, layout, clock, source, written }, options).catch(
      (error: unknown) => (error instanceof HistoryDiverged ? undefined : Promise.reject(error)),
    )
  } while (!catalog)
  if (options.keepMs !== undefined) {
    const period = manualPeriod(clock.wallMs(), options.keepMs)
    await pruneTimeline(layout, period, { lineage: await Lineage.read(store) })
    await packTimeline(layout)
  }
  const { index, timeMs, databases } = catalog
  return {
    timeline: layout.id,
    clusterId: layout.clusterId,
    timelineId: layout.timelineId,
    index,
    timeMs,
    databases: databases
      .filter(isTenant)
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

/**
 * Writes the backup under one prefix, and resolves with its verified catalog.
 *
 * @throws HistoryDiverged
 */
async function writeInto(
  shared: Omit<TimelineContext, 'signal' | 'changes'>,
  options: BackupOptions,
): Promise<ArchiveCatalog> {
  using scope = new AbortScope(shared.source.signal)
  const { signal } = scope
  const changes = new Condition(shared.clock, signal)
  const context = { ...shared, source: { ...shared.source, signal }, signal, changes }
  const log = new LogWriter(context)
  // The commits since the last backup are uploaded too if the nodes still have them. Writing a gap
  // instead could interrupt the log of an archiver that uses the same URL.
  const isStale = shared.source.consistency === 'stale'
  const logTasks = isStale ? [] : [log.follow(() => undefined), writeSegments(context, log)]
  const tasks = [writeRound(context, log, options), ...logTasks]
  return await Promise.race(tasks).finally(() => {
    scope.abort()
    return Promise.allSettled(tasks)
  })
}

async function writeRound(
  context: TimelineContext,
  log: LogWriter,
  { keepMs = DEFAULT_KEEP_MS, quick, onProgress }: BackupOptions,
): Promise<ArchiveCatalog> {
  const rounds = new Rounds(context, log)
  const verifier = new Verifier(context, rounds)
  if (context.source.consistency !== 'stale') await context.changes.until(() => log.isFollowing)
  for (let repairs = 0; ;) {
    const catalog = await rounds.run({
      filesMax: Infinity,
      keepMs,
      onProgress,
    })
    if (!catalog) continue
    await verifier.checkAll(catalog, !quick, onProgress)
    if (!rounds.damage) return catalog
    if (++repairs > REPAIRS_MAX) throw rounds.damage
  }
}

async function writeSegments({ changes }: TimelineContext, log: LogWriter): Promise<never> {
  for (;;) {
    await changes.until(() => log.isUrgent)
    await log.flush()
  }
}
