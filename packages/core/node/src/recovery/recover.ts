import { copyFile, mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { systemRandom, syncDirectory } from '@quorumlite/runtime'
import { createEngine } from '@quorumlite/sqlite'
import { openStorage, type NodeStorage } from '@quorumlite/storage'
import { checkOptions, QuorumliteError, rule, timelineNumber, timelineOf } from '@quorumlite/wire'
import { KEY_FILE, QUARANTINE_PREFIX, STORAGE_DIRECTORY } from '../api/options.ts'
import {
  describeExpiry,
  EXPIRY_FILE,
  QUARANTINE_SCRATCH_DIRECTORY,
} from '../lifecycle/data-directory.ts'
import { loadOldFormats } from '../replica/old-formats/load-old-formats.ts'
import { beginTimeline, type TimelineOptions } from './begin-timeline.ts'
import { describeSurvivor, planRecovery, type RecoveryPlan } from './recovery-plan.ts'

export interface RecoverOptions extends TimelineOptions {
  /**
   * Called with the plan before anything is changed, while the directories are locked. Return false
   * to only inspect them.
   */
  readonly confirm: (plan: RecoveryPlan) => boolean | Promise<boolean>
  /**
   * If true, also accepts data directories with a truncated or corrupt journal, using the
   * checkpoint and the log up to the point of corruption. Later writes are lost, and the corrupt
   * journal is deleted.
   */
  readonly salvage?: boolean | undefined
}

export interface RecoverResult extends RecoveryPlan {
  /** The outcome of the recovery. Omitted if `confirm` returned false. */
  readonly recovered?: {
    readonly dataDir: string
    /** The number of the new timeline, and its first log index. */
    readonly timeline: number
    readonly index: number
    /** The paths where the other directories' old data was quarantined. */
    readonly setAside: readonly string[]
  }
}

const RECOVER_RULE = rule.object<RecoverOptions>({
  confirm: rule.required(rule.callback),
  salvage: rule.boolean,
  keepTokens: rule.boolean,
  withoutFleet: rule.boolean,
  onProgress: rule.callback,
  signal: rule.signal,
})

export async function recover(
  dataDirs: readonly string[],
  options: RecoverOptions,
): Promise<RecoverResult> {
  checkOptions(options, RECOVER_RULE)
  const storages = new Map<string, NodeStorage>()
  try {
    for (const dataDir of new Set(dataDirs.map((each) => resolve(each)))) {
      const storage = await openExisting(dataDir, options.salvage).catch(rethrowFor(dataDir))
      if (!storage) continue
      storages.set(dataDir, storage)
      await loadOldFormats(storage).catch(rethrowFor(dataDir))
    }
    const plan = planRecovery([...storages].flatMap((each) => describeSurvivor(...each) ?? []))
    if (!(await options.confirm(plan))) return plan
    const { dataDir, clusterId } = plan.survivors[0]
    const best = storages.get(dataDir)!
    using engine = await createEngine()
    const state = await beginTimeline(best, engine, systemRandom, options).catch(
      rethrowFor(dataDir),
    )
    // After a crash from here on, the next run finds the new timeline as the best log.
    const setAside: string[] = []
    for (const [other, storage] of storages) {
      if (storage === best || storage.identity?.clusterId !== clusterId) continue
      await storage.close()
      setAside.push(await moveToQuarantine(other))
    }
    const timeline = timelineNumber(timelineOf(state))
    return { ...plan, recovered: { dataDir, timeline, index: state.appliedIndex, setAside } }
  } finally {
    await Promise.all([...storages.values()].map((storage) => storage.close()))
  }
}

export async function setDataAside(dataDir: string): Promise<string | undefined> {
  let wasBootstrapped = false
  try {
    // Opening the storage fails if the node is running.
    await using storage = await openExisting(dataDir)
    if (!storage) return undefined
    const { founders, members } = storage.identity ?? {}
    wasBootstrapped = founders?.length === 1 && members?.length === 1
  } catch (error) {
    if (!isDamage(error)) throw error
  }
  const target = await moveToQuarantine(dataDir)
  // The directory may be a copy of the node that it will join, and two nodes cannot share a key.
  if (wasBootstrapped) await rm(join(dataDir, KEY_FILE), { force: true })
  return target
}

/** As `setDataAside`, for a member that has expired. The node deletes this copy by itself. */
export async function quarantineExpiredData(dataDir: string): Promise<string> {
  await using storage = await openStorage({ location: join(dataDir, STORAGE_DIRECTORY) })
  await loadOldFormats(storage)
  const expiry = describeExpiry(storage)
  await storage.close()
  return await moveToQuarantine(dataDir, expiry)
}

/**
 * Opens the storage in `dataDir`. Returns undefined if its data was quarantined before. Throws for
 * any other directory without a storage, because that is probably a wrong path.
 */
async function openExisting(dataDir: string, salvage = false): Promise<NodeStorage | undefined> {
  const names = await readdir(dataDir).catch((cause: Error) => {
    throw new QuorumliteError('INVALID_ARGUMENT', `cannot read ${dataDir}: ${cause.message}`)
  })
  if (names.includes(STORAGE_DIRECTORY))
    return openStorage({ location: join(dataDir, STORAGE_DIRECTORY), salvage })
  if (names.some((name) => name.startsWith(QUARANTINE_PREFIX))) return undefined
  throw new QuorumliteError('INVALID_ARGUMENT', `${dataDir} is not a quorumlite data directory`)
}

/**
 * Moves the storage into a new subdirectory, and returns its path. The node's key is copied there
 * too, which makes it a complete data directory from which lost writes can be read.
 */
async function moveToQuarantine(dataDir: string, expiry?: string): Promise<string> {
  const names = await readdir(dataDir)
  let number = 1
  while (names.includes(QUARANTINE_PREFIX + number)) number++
  const target = join(dataDir, QUARANTINE_PREFIX + number)
  const scratch = join(dataDir, QUARANTINE_SCRATCH_DIRECTORY)
  await rm(scratch, { recursive: true, force: true })
  await mkdir(scratch, { mode: 0o700 })
  if (expiry) await writeFile(join(scratch, EXPIRY_FILE), expiry, { mode: 0o600, flush: true })
  await rename(scratch, target)
  await syncDirectory(dataDir)
  if (names.includes(KEY_FILE)) await copyFile(join(dataDir, KEY_FILE), join(target, KEY_FILE))
  await rename(join(dataDir, STORAGE_DIRECTORY), join(target, STORAGE_DIRECTORY))
  await syncDirectory(target)
  await syncDirectory(dataDir)
  return target
}

/**
 * Returns an error handler that names the directory in STORAGE_DAMAGED and replaces the hint. The
 * usual hint is to join again, which needs a running cluster.
 */
function rethrowFor(dataDir: string): (cause: unknown) => never {
  return (cause) => {
    if (!isDamage(cause)) throw cause
    throw new QuorumliteError(cause.code, `${dataDir}: ${cause.message}`, {
      cause,
      hint: 'Nothing was changed. Recover without this directory, or restore a backup. If only the journal is corrupt, pass --salvage to keep the writes up to the point of corruption.',
    })
  }
}

function isDamage(error: unknown): error is QuorumliteError {
  return error instanceof QuorumliteError && error.code === 'STORAGE_DAMAGED'
}
