// The validation rules for all options of this package, and the defaults of the archiver.

import { isDate } from 'node:util/types'
import { KEY_SOURCE_RULE } from '@quorumlite/transport'
import { checkOption, OptionError, rule, type OptionRule, type OptionRules } from '@quorumlite/wire'
import type * as api from './api/options.ts'
import { locate } from './stores/store-location.ts'

/** A node's `archive` option, which configures continuous backup. */
export interface ArchiveSettings extends Pick<
  api.ArchiverOptions,
  | 'url'
  | 'everyMs'
  | 'ltxEveryMs'
  | 'keepMs'
  | 'verifyEveryMs'
  | 'credentials'
  | 'keys'
  | 'singleArchiver'
> {
  /**
   * What to do if nodes with empty data directories are about to bootstrap a cluster, but the URL
   * already contains another cluster's backup, for example after all disks were lost.
   *
   * - `'refuse'` (default): startup fails with ARCHIVE_IN_USE.
   * - `'restore'`: one node restores the latest state, and the others join it. The nodes first wait
   *   until the previous cluster has shut down or has sent no heartbeat for `silenceTimeoutMs`. If
   *   the archive is empty, they bootstrap an empty cluster, unless `joinOnly` is set.
   * - `'start-anew'`: the nodes bootstrap an empty cluster, which is archived alongside the
   *   existing backup. Set this for a single startup only. It also clears ARCHIVE_IN_USE from a
   *   running cluster's status.
   *
   * This option also applies to a single node whose disk is older than the archive. `'refuse'`
   * fails startup, `'restore'` quarantines the local data and restores the archive, and
   * `'start-anew'` keeps the local data.
   */
  readonly ifExists?: 'refuse' | 'restore' | 'start-anew' | undefined
  /**
   * What to do if the archive cannot be read when empty nodes are about to bootstrap a cluster, or
   * when a single-node cluster starts. Other nodes never wait for the archive.
   *
   * - `'wait'` (default): the node logs the reason, passes its liveness check, and keeps trying.
   * - `'start'`: for emergencies. The node starts, and may serve an empty or outdated database. It
   *   supersedes nothing in the archive, and reports ARCHIVE_IN_USE once it finds newer data there.
   *   If the archive can be read, `ifExists` applies as usual.
   */
  readonly ifUnavailable?: 'wait' | 'start' | undefined
  /**
   * Keeps client tokens valid after an automatic restore (`ifExists: 'restore'`), including any
   * token whose revocation had not yet been archived. By default, all tokens are invalidated, as in
   * any other restore.
   */
  readonly keepTokens?: boolean | undefined
  /**
   * How long an automatic restore (`ifExists: 'restore'`) waits for a heartbeat from a previous
   * cluster that did not shut down gracefully. Each node writes six heartbeats to the archive per
   * timeout period. A shorter timeout recovers a crashed service sooner. However, a running cluster
   * that cannot reach its backup storage for this long is presumed dead, and restoring it forks the
   * history. Minimum: 1 s. Default: 30 s.
   */
  readonly silenceTimeoutMs?: number | undefined
  /** How long a node waits on shutdown for its last commits to be archived. Default: 10 s. */
  readonly closeTimeoutMs?: number | undefined
}

const DAY_MS = 86_400_000
export const DEFAULT_KEEP_MS: number = 30 * DAY_MS

export interface Intervals {
  readonly everyMs: number
  readonly ltxEveryMs: number
  readonly keepMs: number
  readonly verifyEveryMs: number
}

const finiteMs = (min: number): OptionRule =>
  rule.where(
    `a finite number of milliseconds, at least ${min}`,
    (value) => rule.number(min).accepts(value) && value !== Infinity,
  )
const interval = finiteMs(10)
const keepMs = rule.milliseconds(1_000)
const credentials: OptionRule = {
  ...rule.where('a function, or an object with accessKeyId and secretAccessKey', (value) => {
    const { accessKeyId, secretAccessKey } = Object(value) as Record<string, unknown>
    const isPair = typeof accessKeyId === 'string' && typeof secretAccessKey === 'string'
    return isPair || typeof value === 'function'
  }),
  isSecret: true,
}
const url: OptionRule = {
  ...rule.required(rule.text),
  isSecret: true,
  problemOf: (value) => {
    const location = locate(value as string)
    return typeof location === 'string' ? location : undefined
  },
}
const keyFile: OptionRule = {
  ...rule.required(KEY_SOURCE_RULE),
  expected: '{ file }',
  accepts: (value) => KEY_SOURCE_RULE.accepts(value) && 'file' in Object(value),
}
const at = rule.where("a Date, a log position, or a string such as '10 minutes ago'", (value) => {
  if (isDate(value)) return !Number.isNaN(value.getTime())
  const { index } = Object(value) as { index: number }
  return typeof value === 'string' || (Number.isSafeInteger(index) && index >= 0)
})

const { boolean, callback, path, signal, text } = rule
const ARCHIVER = {
  url,
  everyMs: interval,
  ltxEveryMs: interval,
  keepMs,
  verifyEveryMs: rule.milliseconds(10),
  credentials,
  keys: KEY_SOURCE_RULE,
  singleArchiver: boolean,
}
const SETTINGS: OptionRules<ArchiveSettings> = {
  ...ARCHIVER,
  ifExists: rule.oneOf('refuse', 'restore', 'start-anew'),
  ifUnavailable: rule.oneOf('wait', 'start'),
  keepTokens: boolean,
  silenceTimeoutMs: finiteMs(1_000),
  closeTimeoutMs: interval,
}
const STORE = {
  credentials,
  keys: KEY_SOURCE_RULE,
  fetch: rule.internal(callback),
  clock: rule.internal(rule.withMethods('setTimer')),
}
const PROGRESS = { onProgress: callback, signal }
const RESTORE = { ...PROGRESS, timeline: text, at }
const FILE = { ...RESTORE, databaseId: rule.integer(1), replace: boolean }

type Call =
  | 'open'
  | 'archiver'
  | 'backup'
  | 'check'
  | 'list'
  | 'restoreFile'
  | 'restoreInto'
  | 'readCluster'
  | 'verify'
  | 'prune'
  | 'choose'
  | 'decrypt'
  | 'retireKey'

export const RULES: Readonly<Record<Call, OptionRule>> = {
  open: rule.object<api.StoreOptions>(STORE),
  archiver: rule.object<api.ArchiverOptions>({
    ...STORE,
    ...ARCHIVER,
    startAnew: boolean,
    sharedWith: rule.internal(callback),
    onStatus: callback,
    signal: rule.required(signal),
    drainMs: rule.number(0),
  }),
  backup: rule.object<api.BackupOptions>({
    ...STORE,
    ...PROGRESS,
    stale: boolean,
    keepMs,
    quick: boolean,
    readFrom: rule.where("'leader', 'any' or a node ID", (value) => {
      return value === 'leader' || value === 'any' || Number.isSafeInteger(value)
    }),
    timeoutMs: rule.number(1),
  }),
  check: rule.object<api.CheckOptions>({
    ...STORE,
    singleArchiver: boolean,
    signal,
  }),
  list: rule.object<api.TimelineOptions & { signal: unknown }>({ timeline: text, signal }),
  restoreFile: rule.object<api.RestoreFileOptions>(FILE),
  restoreInto: rule.object<api.RestoreIntoOptions>({ ...FILE, as: text, scratchDirectory: path }),
  readCluster: rule.object<api.ReadClusterOptions>({ ...RESTORE, scratchDirectory: path }),
  verify: rule.object<api.VerifyOptions>({ ...PROGRESS, timeline: text, scratchDirectory: path }),
  prune: rule.object<api.PruneOptions>({
    keepMs: rule.required(keepMs),
    dryRun: boolean,
    timeline: text,
    signal,
  }),
  choose: rule.object({ signal }),
  decrypt: rule.object<api.DecryptOptions>({
    ...STORE,
    ...PROGRESS,
    keys: rule.required(KEY_SOURCE_RULE),
  }),
  retireKey: rule.object<api.RetireKeyOptions>({ ...STORE, ...PROGRESS, keys: keyFile }),
}

/**
 * Validates archive settings without contacting the backup storage. `name` is the option name to
 * use in error messages.
 *
 * @throws OptionError
 */
export function checkArchiveOptions(settings: ArchiveSettings, name = 'archive'): void {
  checkOption(name, settings, rule.required(rule.object(SETTINGS)))
  intervalsOf(settings, `${name}.`)
  if (settings.credentials !== undefined && 'path' in Object(locate(settings.url))) {
    const problem = `requires an s3:// URL, but ${name}.url is a directory on this machine`
    throw new OptionError(`${name}.credentials`, problem)
  }
}

/**
 * Returns the intervals of the settings, with defaults.
 *
 * @throws OptionError
 */
export function intervalsOf(settings: ArchiveSettings, prefix = ''): Intervals {
  const { everyMs = 1_000, ltxEveryMs = Math.max(everyMs, 60_000) } = settings
  if (ltxEveryMs < everyMs)
    throw new OptionError(
      `${prefix}ltxEveryMs`,
      `must be at least ${prefix}everyMs (${everyMs} ms)`,
    )
  const { keepMs = DEFAULT_KEEP_MS, verifyEveryMs = DAY_MS } = settings
  return { everyMs, ltxEveryMs, keepMs, verifyEveryMs }
}

export function silenceTimeoutMsOf(settings: Pick<ArchiveSettings, 'silenceTimeoutMs'>): number {
  return settings.silenceTimeoutMs ?? 30_000
}
