// The rules for the options of `connect` and of calls. They are checked before anything is sent.

import { isUint8Array } from 'node:util/types'
import { ADDRESS_RULE, KEY_SOURCE_RULE } from '@quorumlite/transport'
import {
  checkOption,
  CHUNK_CREDIT_MAX,
  type OptionRule,
  type OptionRules,
  QuorumliteError,
  rule,
  checkOptions,
  DATABASE_NAME_RULE,
} from '@quorumlite/wire'
import type { ClientOptions, ConnectOptions } from './options.ts'

/** A smaller number was probably meant as MiB. */
const PAGE_CACHE_BYTES_MIN = 16_384

const isCount = rule.integer(0).accepts
const isId = rule.integer(1).accepts

export const CLIENT_RULES: OptionRules<ClientOptions> = {
  timeoutMs: rule.number(1),
  waitForMajority: rule.boolean,
  outcomeGraceMs: rule.internal(rule.number(0)),
  integers: rule.oneOf('number', 'bigint', 'mixed'),
  rowsBytesMax: rule.number(1),
  concurrent: rule.boolean,
  pipelined: rule.boolean,
  pageCacheBytes: rule.where(
    `0, or a number of bytes of at least ${PAGE_CACHE_BYTES_MIN}`,
    (it) => it === 0 || rule.integer(PAGE_CACHE_BYTES_MIN).accepts(it),
  ),
  createPageCache: rule.internal(rule.callback),
  loadPageCache: rule.internal(rule.callback),
  purgeListeners: rule.internal(rule.withMethods('add', 'delete', 'forEach')),
  paramsInErrors: rule.boolean,
  tracing: rule.boolean,
  signal: rule.signal,
  clock: rule.internal(rule.withMethods('nowMs', 'setTimer')),
  random: rule.internal(rule.withMethods('next', 'bytes')),
}

export const CONNECT_RULE: OptionRule = rule.object<ConnectOptions>({
  ...CLIENT_RULES,
  addresses: rule.required(rule.array(ADDRESS_RULE)),
  secret: KEY_SOURCE_RULE,
  token: KEY_SOURCE_RULE,
  database: DATABASE_NAME_RULE,
  transport: rule.internal(rule.withMethods('open', 'close')),
})

export const POSITION_RULE: OptionRule = rule.where(
  'a log position taken from a result or a client',
  isPosition,
)

/** The options of all calls. Writes also use `checkApplicable`. */
export const CALL_RULES: Readonly<Record<string, OptionRule>> = {
  timeoutMs: rule.number(0),
  durationMs: rule.number(1),
  signal: rule.signal,
  integers: CLIENT_RULES.integers,
  rowsBytesMax: CLIENT_RULES.rowsBytesMax,
  consistency: rule.oneOf('linearizable', 'session', 'stale'),
  position: POSITION_RULE,
  maxStalenessMs: rule.number(0),
  readFrom: rule.where(
    "a node ID, 'leader' or 'any'",
    (it) => it === 'leader' || it === 'any' || isId(it),
  ),
  attach: { ...rule.anyObject, isRequired: false },
  window: rule.internal(rule.integer(1, CHUNK_CREDIT_MAX)),
  commit: rule.oneOf('all', 'chunk'),
  chunkRows: rule.integer(1),
  onCommit: rule.callback,
  onProgress: rule.callback,
  retries: rule.integer(0, Infinity),
  drainMs: rule.number(0),
  values: rule.boolean,
  columnTypes: rule.boolean,
  tables: rule.boolean,
  readOnly: rule.boolean,
  long: rule.boolean,
  concurrent: rule.boolean,
  pipelined: rule.boolean,
  foreignKeysOff: rule.boolean,
  migration: rule.boolean,
  ifNotExists: rule.boolean,
  ifExists: rule.boolean,
  create: rule.boolean,
  ifEmpty: rule.boolean,
  replace: rule.boolean,
  force: rule.boolean,
}

/**
 * Validates the options of a call. It visits only the options that were given, because it runs for
 * every call.
 *
 * @throws OptionError
 */
export function checkCallOptions(options: object): void {
  checkOption('argument', options, rule.anyObject)
  for (const name in options) {
    if (!Object.hasOwn(CALL_RULES, name)) return checkOptions(options, rule.object(CALL_RULES))
    checkOption(name, (options as Record<string, unknown>)[name], CALL_RULES[name]!)
  }
}

/**
 * Validates the argument of `outcomeOf`. Without this check, nodes would reject a malformed handle
 * again and again until the call times out.
 *
 * @throws QuorumliteError INVALID_ARGUMENT
 */
export function checkHandle(handle: unknown): void {
  const { session, sequenceNumber, fingerprint } = (handle ?? {}) as Record<string, unknown>
  const isFingerprint =
    fingerprint === undefined || rule.integer(1, 2 ** 32 - 1).accepts(fingerprint)
  if (isId(session) && isId(sequenceNumber) && isFingerprint) return
  const message =
    'invalid write handle: expected the session and sequence number from an OUTCOME_UNKNOWN error'
  throw new QuorumliteError('INVALID_ARGUMENT', message)
}

function isPosition(position: unknown): boolean {
  const { timelineId, index } = (position ?? {}) as Record<string, unknown>
  return isCount(index) && isUint8Array(timelineId)
}
