// The rules for all options, and the defaults of the archiver.

import { isDate } from 'node:util/types'
import { KEY_SOURCE_RULE } from '@quorumlite/transport'
import { checkOption, OptionError, rule, type OptionRule, type OptionRules } from '@quorumlite/wire'
import type * as api from './api/options.ts'
import { durationMsOf, parseDuration } from './api/parse-time.ts'
import { locate } from './stores/store-location.ts'

/** What a node is configured with. */
export type ArchiveSettings = Pick<
  api.ArchiverOptions,
  'url' | 'every' | 'ltxEvery' | 'keep' | 'credentials' | 'keys' | 'singleArchiver'
>

export interface Intervals {
  readonly everyMs: number
  readonly ltxEveryMs: number
  readonly keepMs: number
}

const interval = rule.where("a duration from 10 ms, such as '1s' or '5m'", (value) => {
  return durationMsOf(value) >= 10 && durationMsOf(value) < Infinity
})
const keep = rule.where(
  "a duration from 1 s, such as '30d', or 'forever'",
  (value) => durationMsOf(value) >= 1_000,
)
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
const at = rule.where("a Date, a log position, or a text such as '10 minutes ago'", (value) => {
  if (isDate(value)) return !Number.isNaN(value.getTime())
  const { index } = Object(value) as { index: number }
  return typeof value === 'string' || (Number.isSafeInteger(index) && index >= 0)
})

const { boolean, callback, signal, text } = rule
const SETTINGS: OptionRules<ArchiveSettings> = {
  url,
  every: interval,
  ltxEvery: interval,
  singleArchiver: boolean,
  keep,
  credentials,
  keys: KEY_SOURCE_RULE,
}
const STORE = {
  credentials,
  keys: KEY_SOURCE_RULE,
  fetch: callback,
  clock: rule.withMethods('setTimer'),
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
  | 'decrypt'
  | 'retireKey'

export const RULES: Readonly<Record<Call, OptionRule>> = {
  open: rule.object<api.StoreOptions>(STORE),
  archiver: rule.object<api.ArchiverOptions>({
    ...STORE,
    ...SETTINGS,
    sharedWith: callback,
    onStatus: callback,
    signal: rule.required(signal),
    drainMs: rule.number(0),
  }),
  backup: rule.object<api.BackupOptions>({
    ...STORE,
    ...PROGRESS,
    stale: boolean,
    readFrom: rule.where("'leader', 'any' or the id of a node", (value) => {
      return value === 'leader' || value === 'any' || Number.isSafeInteger(value)
    }),
    timeoutMs: rule.number(1),
  }),
  check: rule.object<api.CheckOptions>({
    ...STORE,
    singleArchiver: boolean,
    node: rule.where('letters, digits, dots and dashes', (it) => /^\w[\w.-]*$/.test(it as string)),
    signal,
  }),
  list: rule.object<api.TimelineOptions & { signal: unknown }>({ timeline: text, signal }),
  restoreFile: rule.object<api.RestoreFileOptions>(FILE),
  restoreInto: rule.object<api.RestoreIntoOptions>({ ...FILE, as: text, scratchDirectory: text }),
  readCluster: rule.object<api.ReadClusterOptions>({ ...RESTORE, scratchDirectory: text }),
  verify: rule.object<api.VerifyOptions>({ ...PROGRESS, timeline: text, scratchDirectory: text }),
  prune: rule.object<api.PruneOptions>({
    keep: rule.required(keep),
    dryRun: boolean,
    timeline: text,
    signal,
  }),
  decrypt: rule.object<api.DecryptOptions>({
    ...STORE,
    ...PROGRESS,
    keys: rule.required(KEY_SOURCE_RULE),
  }),
  retireKey: rule.object<api.RetireKeyOptions>({ ...STORE, ...PROGRESS, keys: keyFile }),
}

/** Checks the settings that are the option `name` of another call. Sends nothing. @throws OptionError */
export function checkArchiveOptions(settings: ArchiveSettings, name = 'archive'): void {
  checkOption(name, settings, rule.required(rule.object(SETTINGS)))
  intervalsOf(settings, `${name}.`)
}

/** @throws OptionError */
export function intervalsOf(settings: ArchiveSettings, prefix = ''): Intervals {
  const everyMs = parseDuration(settings.every ?? '1s')
  const ltxEveryMs = parseDuration(settings.ltxEvery ?? Math.max(everyMs, 60_000))
  if (ltxEveryMs < everyMs)
    throw new OptionError(`${prefix}ltxEvery`, `must be at least ${prefix}every (${everyMs} ms)`)
  return { everyMs, ltxEveryMs, keepMs: parseDuration(settings.keep ?? '30d') }
}
