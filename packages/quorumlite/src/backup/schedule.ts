import { randomUUID } from 'node:crypto'
import { readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { Client } from '@quorumlite/client'
import { systemClock, type Clock, syncDirectory } from '@quorumlite/runtime'
import { QuorumliteError, type ErrorCode } from '@quorumlite/wire'
import { backup, PARTIAL_PREFIX, type BackupOptions } from './backup.ts'
import { makeDirectory, toWriteError } from './durable-files.ts'
import { readManifest, type BackupManifest } from './manifest.ts'

export interface BackupScheduleOptions extends BackupOptions {
  /** From the start of one backup to the start of the next, in milliseconds; at least 1,000. */
  readonly everyMs: number
  /** After each successful backup, all but this many of the same timeline are deleted, the oldest first. Default: all are kept. */
  readonly keep?: number
  readonly onBackup?: (directory: string, manifest: BackupManifest) => void
  /** A run has failed. It is repeated after a minute at most. */
  readonly onError: (error: QuorumliteError) => void
  /** Ends the schedule, and a backup that is running. */
  readonly signal: AbortSignal
}

const EVERY_MS_MIN = 1_000
const RETRY_MS = 60_000
/** No later run with the same client would succeed. */
const FINAL_CODES: ReadonlySet<ErrorCode> = new Set([
  'WRONG_CLUSTER',
  'WRONG_TIMELINE',
  'AUTHENTICATION_FAILED',
])
/** The time in UTC, so that names sort by age. */
const NAME = /^\d{4}-\d\d-\d\dT\d{6}Z$/
const NAME_CHARS = '2026-11-02T140000Z'.length

/**
 * Writes backups into subdirectories of `parent`, until `signal` aborts. The first one is due
 * `everyMs` after the newest that is there, so that restarts neither skip backups nor displace old
 * ones. Use one schedule for each directory.
 *
 * @throws QuorumliteError INVALID_ARGUMENT, at the start; WRONG_CLUSTER, WRONG_TIMELINE,
 * AUTHENTICATION_FAILED if the cluster does not accept this client any more, as after a restore:
 * connect again
 * @example
 * await runBackupSchedule(client, 'backups', { everyMs: 3_600_000, keep: 48, onError: console.error, signal })
 */
export async function runBackupSchedule(
  client: Client,
  parent: string,
  options: BackupScheduleOptions,
): Promise<void> {
  const { everyMs, keep = Infinity, onBackup, onError, ...ofBackup } = options
  const { clock = systemClock, signal } = ofBackup
  if (!(everyMs >= EVERY_MS_MIN && keep >= 1)) {
    const message = 'a schedule has an interval of at least a second, and keeps at least one backup'
    throw new QuorumliteError('INVALID_ARGUMENT', message)
  }
  const [newest] = await listBackups(parent).catch((cause: unknown) => {
    throw toWriteError(parent, cause)
  })
  const ageMs = newest ? clock.wallMs() - Date.parse(newest.createdAt) : Infinity
  let dueMs = clock.nowMs() + everyMs - Math.max(ageMs, 0)
  while (await waitUntil(dueMs, clock, signal)) {
    dueMs = clock.nowMs() + everyMs
    const name = new Date(clock.wallMs()).toISOString().replaceAll(/:|\.\d+/g, '')
    let manifest: BackupManifest | undefined
    try {
      await deletePartial(parent)
      manifest = await backup(client, join(parent, name), ofBackup)
      await deleteOld(parent, name, manifest, keep)
    } catch (cause) {
      const error = toWriteError(parent, cause)
      if (FINAL_CODES.has(error.code)) throw error
      if (!signal.aborted) onError(error)
    }
    if (manifest) onBackup?.(join(parent, name), manifest)
    else dueMs = clock.nowMs() + Math.min(everyMs, RETRY_MS)
  }
}

/** The newest first. Directories with other names or without an intact manifest are left alone. */
async function listBackups(
  parent: string,
): Promise<(Pick<BackupManifest, 'position' | 'createdAt'> & { name: string })[]> {
  await makeDirectory(parent)
  const names = (await readdir(parent)).filter((name) => NAME.test(name))
  const found = []
  for (const name of names.toSorted().toReversed()) {
    const manifest = await readManifest(join(parent, name)).catch(() => undefined)
    if (manifest) found.push({ name, position: manifest.position, createdAt: manifest.createdAt })
  }
  return found
}

/**
 * A backup replaces only those whose writes it contains: not those of another cluster, from before
 * a recovery, or from a node that was ahead of a stale one.
 */
async function deleteOld(
  parent: string,
  latest: string,
  { position: { timelineId, index } }: BackupManifest,
  keep: number,
): Promise<void> {
  if (keep === Infinity) return
  const all = await listBackups(parent)
  // Names are out of order if the clock was set back.
  const others = all
    .filter(({ name }) => name !== latest)
    .filter(({ position }) => position.timelineId === timelineId && position.index <= index)
    .toSorted((a, b) => b.position.index - a.position.index)
  for (const { name } of others.slice(keep - 1)) await deleteAtomically(parent, name, name)
}

/** What killed schedules have left. A backup with another name may be running. */
async function deletePartial(parent: string): Promise<void> {
  await makeDirectory(parent)
  for (const entry of await readdir(parent)) {
    const name = entry.slice(PARTIAL_PREFIX.length).slice(0, NAME_CHARS)
    if (entry.startsWith(PARTIAL_PREFIX) && NAME.test(name))
      await deleteAtomically(parent, entry, name)
  }
}

/** Renames first, so that a half-deleted directory never has, or gets, the name of a backup. */
async function deleteAtomically(parent: string, entry: string, name: string): Promise<void> {
  const doomed = join(parent, `${PARTIAL_PREFIX}${name}-${randomUUID()}`)
  await rename(join(parent, entry), doomed)
  await syncDirectory(parent)
  await rm(doomed, { recursive: true, force: true })
}

/** Resolves with false if the signal aborts. */
function waitUntil(dueMs: number, clock: Clock, signal: AbortSignal): Promise<boolean> {
  return new Promise((resolve) => {
    const end = (): void => {
      timer.cancel()
      signal.removeEventListener('abort', end)
      resolve(!signal.aborted)
    }
    const timer = clock.setTimer(Math.max(dueMs - clock.nowMs(), 0), end)
    signal.addEventListener('abort', end)
    if (signal.aborted) end()
  })
}
