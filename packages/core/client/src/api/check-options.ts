// The rules for the options of `connect`, and for write handles. calls.ts has those of calls.

import { ADDRESS_RULE, KEY_SOURCE_RULE } from '@quorumlite/transport'
import {
  type OptionRule,
  type OptionRules,
  QuorumliteError,
  rule,
  DATABASE_NAME_RULE,
} from '@quorumlite/wire'
import { SHARED_RULES } from './call-rules.ts'
import type { ClientOptions, ConnectOptions } from './options.ts'

/** A smaller number was probably meant as MiB. */
const PAGE_CACHE_BYTES_MIN = 16_384

const isId = rule.integer(1).accepts

export const CLIENT_RULES: OptionRules<ClientOptions> = {
  timeoutMs: rule.number(1),
  waitForMajority: rule.boolean,
  outcomeGraceMs: rule.internal(rule.number(0)),
  integers: SHARED_RULES.integers,
  rowsBytesMax: SHARED_RULES.rowsBytesMax,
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
