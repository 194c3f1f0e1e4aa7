// After the loss of all disks, a supervisor starts the nodes with their usual options. They would
// found an empty cluster, and the service would continue without its data. So nodes that are about
// to found a cluster first look at their archive, and then do what its option `ifExists` says.

import {
  type ArchiveProgress,
  describeMoment,
  findHistories,
  openArchive,
} from '@quorumlite/archive'
import type { BeforeFounding, FoundingContext, NodeOptions } from '@quorumlite/node'
import { AbortScope, sleep, systemClock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { type ArchiveOptions, type NodeArchiveOptions, storeOptionsOf } from './archive-options.ts'

type StartOptions = Pick<NodeOptions, 'dataDir' | 'signal'>

/** A store that does not answer in this time does not keep a new cluster from being founded. */
const CHECK_MS = 10_000
const RETRY_MS = 2_000
/**
 * Progress is reported in steps of this size, because each new reason for waiting becomes a line of
 * the node's log.
 */
const PROGRESS_STEP_PERCENT = 10

/** Returns the hook for `openNode`. `archive` must have been checked. */
export function checkArchiveBeforeFounding(
  archive: NodeArchiveOptions,
  options: StartOptions,
): BeforeFounding {
  const { ifExists = 'refuse' } = archive
  // The check runs only once, because a later one could find the archive of the very cluster that
  // is being founded.
  let checked: Promise<void> | undefined
  return async (context) => {
    const { isFounder, onWaiting } = context
    // Outside the home, the fleet fences empty nodes if their name has databases, and admits them if
    // its former cluster was drained.
    if (ifExists === 'refuse' && !archive.member) await (checked ??= refuseIfUsed(archive, options))
    if (ifExists !== 'restore' || !isFounder) return undefined
    const ids = await untilReachable(
      () => listTimelines(archive, options.signal),
      options,
      onWaiting,
    )
    if (ids.length === 0) return undefined
    return () => untilReachable(() => restore(archive, options, context), options, onWaiting)
  }
}

/** @throws QuorumliteError ARCHIVE_IN_USE, ABORTED */
async function refuseIfUsed(archive: ArchiveOptions, { signal }: StartOptions): Promise<void> {
  using scope = new AbortScope(signal).abortAfter(systemClock, CHECK_MS)
  const ids = await listTimelines(archive, scope.signal).catch(
    // A store that cannot be used counts as empty. The archiver reports that store, and later any
    // other cluster in it.
    (error: unknown) => (signal?.aborted ? Promise.reject(error) : []),
  )
  if (ids.length === 0) return
  const message = `this node has no data and was about to found a new cluster, but its archive has the history of another one: ${ids.at(-1)}`
  throw new QuorumliteError('ARCHIVE_IN_USE', message)
}

async function listTimelines(archive: ArchiveOptions, signal?: AbortSignal): Promise<string[]> {
  return findHistories(archive.url, { ...storeOptionsOf(archive), signal })
}

async function restore(
  archive: ArchiveOptions,
  { dataDir, signal }: StartOptions,
  { onWaiting, emit, scratchDirectory }: FoundingContext,
): Promise<void> {
  const { restoreCluster } = await import('./restore-cluster.ts')
  const onProgress = ({ bytes, bytesTotal }: ArchiveProgress): void => {
    const steps = Math.floor((100 * bytes) / bytesTotal / PROGRESS_STEP_PERCENT)
    onWaiting(
      `the node is restoring the cluster from its archive: ${steps * PROGRESS_STEP_PERCENT} %`,
    )
  }
  onProgress({ phase: 'restoring', bytes: 0, bytesTotal: 1 })
  const source = await openArchive(archive.url, storeOptionsOf(archive))
  const { keepTokens } = archive
  const options = { dataDir, scratchDirectory, keepTokens, signal, onProgress }
  const restored = await restoreCluster((read) => source.readCluster(read), options, true)
  const ended = keepTokens ? 0 : restored.tokens.length
  const tokens = ended > 0 ? `. Its tokens (${ended}) have ended: create new ones` : ''
  const message = `all nodes were empty, so the cluster was restored from its archive, as of ${describeMoment(restored)}${tokens}`
  emit({ kind: 'archiveRestored', message })
}

/**
 * Repeats an attempt for as long as the store is unavailable. A user who has asked for a restore
 * must not get an empty cluster because the store is down.
 */
async function untilReachable<Result>(
  attempt: () => Promise<Result>,
  { signal }: StartOptions,
  onWaiting: FoundingContext['onWaiting'],
): Promise<Result> {
  for (;;) {
    try {
      return await attempt()
    } catch (error) {
      if (!(error instanceof QuorumliteError) || error.code !== 'ARCHIVE_UNAVAILABLE') throw error
      onWaiting(
        `the node waits for its archive, from which it may have to restore: ${error.message}`,
      )
    }
    // After an abort, the next attempt throws ABORTED.
    await sleep(systemClock, RETRY_MS, signal)
  }
}
