// Checks the option `limits` and the flag `--limit`, and computes the value of every limit. The
// limits and their defaults are defined in node-limits.ts of @quorumlite/wire.

import {
  checkOption,
  CONSTANT_LIMITS,
  describeLimit,
  EXPERIMENTAL_LIMITS,
  FIXED_LIMITS,
  type LimitOptions,
  type NodeLimits,
  OptionError,
  type OptionRule,
  type Ratio,
  rule,
  STABLE_LIMITS,
  checkOptions,
} from '@quorumlite/wire'

export type { LimitOptions, NodeLimits }

export const LIMITS_RULE: OptionRule = ruleOf(STABLE_LIMITS, {
  experimental: ruleOf(EXPERIMENTAL_LIMITS),
})

/**
 * By default, the page memory takes at most this fraction of the machine's memory. The rest is left
 * for the service and the file cache.
 */
const MACHINE_RATIO = 1 / 4

export const DEFAULT_NODE_LIMITS: NodeLimits = resolveNodeLimits()

/**
 * Returns all limits, with defaults for those that are not given. The caller has already checked
 * the given ones against `LIMITS_RULE`.
 *
 * @throws OptionError
 */
export function resolveNodeLimits(
  { experimental, ...stable }: LimitOptions = {},
  machineBytes: number = Infinity,
): NodeLimits {
  const values: Record<string, number> = { ...stable, ...experimental }
  const machineShare = Math.floor(machineBytes * MACHINE_RATIO)
  if (stable.memoryBytesMax === undefined && machineShare < STABLE_LIMITS.pageMemoryBytes[2]!) {
    values['pageMemoryBytes'] ??= machineShare
  }
  const valueOf = (it: number | Ratio): number =>
    typeof it === 'number' ? it : Math.max(it.atLeast, Math.ceil(it.factor * values[it.of]!))
  for (const [name, [byDefault]] of Object.entries({ ...STABLE_LIMITS, ...EXPERIMENTAL_LIMITS })) {
    values[name] ??= valueOf(byDefault)
  }
  for (const [name, value] of Object.entries(FIXED_LIMITS)) values[name] = valueOf(value)
  const limits = values as NodeLimits
  const aboveImport = rule.atLeast(limits.importBytesMax + 1, 'importBytesMax + 1')
  checkOption('limits.experimental.pendingBytesMax', limits.pendingBytesMax, aboveImport)
  return limits
}

/**
 * Parses the `NAME=VALUE` of one `--limit` flag, and returns a copy of `limits` with that value.
 *
 * @throws OptionError
 * @example
 * parseLimit('experimental.sessionsMax=1000', { transactionTotalMs: 60_000 })
 */
export function parseLimit(setting: string, limits: LimitOptions = {}): LimitOptions {
  const [, isExperimental, name, text = ''] = /^(experimental\.)?([^=]+)=(.*)$/.exec(setting) ?? []
  if (!name) throw new OptionError('--limit', 'must be NAME=VALUE, as in transactionTotalMs=60000')
  const added = { [name]: /^(-?\d+|Infinity)$/.test(text) ? Number(text) : text }
  const experimental = { ...limits.experimental, ...added }
  const parsed = { ...limits, ...(isExperimental ? { experimental } : added) }
  checkOptions(parsed, LIMITS_RULE)
  return parsed
}

function ruleOf(table: typeof STABLE_LIMITS | typeof EXPERIMENTAL_LIMITS, nested = {}): OptionRule {
  const rules = Object.entries(table).map(([name, [, min, max]]) => [name, rule.integer(min, max)])
  const all = { ...STABLE_LIMITS, ...EXPERIMENTAL_LIMITS, ...FIXED_LIMITS }
  const known = [...Object.keys(all), ...CONSTANT_LIMITS]
  return {
    ...rule.object({ ...Object.fromEntries(rules), ...nested }),
    whyRefused(name) {
      if (name === 'databaseBytesMax') return 'cannot be set here: it is set by setSizeLimit'
      if (name === 'transactionIdleMs')
        return 'is replaced: a transaction asks for its time with timeoutMs, up to transactionTotalMs'
      if (name === 'importCheckMs')
        return 'is replaced: an import has its timeoutMs, and with a token longWriteTimeLimitMs'
      if (name === 'evictIdleMs') return 'is replaced: pages are evicted above pageMemoryBytes'
      return known.includes(name)
        ? `cannot be set here: it is the ${describeLimit(name)}`
        : undefined
    },
  }
}
