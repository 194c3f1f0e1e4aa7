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
const MIB = 1024 * 1024
/** The memory used by a node's threads, code and heaps, together with a small service. */
const FIXED_BYTES = 192 * MIB
/**
 * The share of the rest that `memoryBytesMax` gets by default. Sorts, long writes and messages have
 * limits that follow from it, and take about as much again.
 */
const AVAILABLE_RATIO = 0.4
/**
 * If the default of `memoryBytesMax` is below this, the usual threads and buffers do not fit beside
 * it. Room has to stay for V8, which briefly takes up to 100 MiB when it optimizes SQLite's code.
 */
const TIGHT_MEMORY_BYTES = 256 * MIB
/** With less memory, even the lowest defaults would let one query get the process killed. */
const MACHINE_BYTES_MIN = 256 * MIB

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
  const valueOf = (it: number | Ratio): number =>
    typeof it === 'number'
      ? it
      : Math.min(Math.max(it.atLeast, Math.ceil(it.factor * values[it.of]!)), it.atMost)
  if (stable.memoryBytesMax === undefined) {
    values['memoryBytesMax'] = defaultMemoryBytes(machineBytes, stable.pageMemoryBytes)
    values['pageMemoryBytes'] ??= Math.min(machineShare, valueOf(STABLE_LIMITS.pageMemoryBytes[0]))
    if (values['memoryBytesMax'] < TIGHT_MEMORY_BYTES) {
      values['readerThreadsReserve'] ??= 0
      for (const name of ['requestBytesMax', 'unreadBytesMax', 'storedResultBytesMax'])
        values[name] ??= Math.max(values['memoryBytesMax'] / 8, 8 * MIB)
    }
  }
  for (const [name, [byDefault]] of Object.entries({ ...STABLE_LIMITS, ...EXPERIMENTAL_LIMITS })) {
    values[name] ??= valueOf(byDefault)
  }
  for (const [name, value] of Object.entries(FIXED_LIMITS)) values[name] = valueOf(value)
  if (stable.memoryBytesMax === undefined)
    values['committedMemoryBytesMax'] = STABLE_LIMITS.memoryBytesMax[2]!
  const limits = values as NodeLimits
  const aboveImport = rule.atLeast(limits.importBytesMax + 1, 'importBytesMax + 1')
  checkOption('limits.experimental.pendingBytesMax', limits.pendingBytesMax, aboveImport)
  return limits
}

/** @throws OptionError if the container or machine is too small for any default */
function defaultMemoryBytes(machineBytes: number, pageMemoryBytes = 0): number {
  if (machineBytes < MACHINE_BYTES_MIN) {
    const problem = `has no default because this container or machine has only ${Math.floor(machineBytes / MIB)} MiB of memory. Provide at least ${MACHINE_BYTES_MIN / MIB} MiB (512 MiB is recommended). To run with less memory, set this limit explicitly, but note that the process may then be killed if a query uses too much memory`
    throw new OptionError('limits.memoryBytesMax', problem)
  }
  const [, min, max] = STABLE_LIMITS.memoryBytesMax
  const wanted = Math.max((machineBytes - FIXED_BYTES) * AVAILABLE_RATIO, (pageMemoryBytes * 4) / 3)
  return Math.min(Math.max(Math.floor(wanted / MIB) * MIB, min), max!)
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
  if (!name)
    throw new OptionError('--limit', 'must be NAME=VALUE, for example transactionTotalMs=60000')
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
      if (name === 'databaseBytesMax') return 'cannot be set here: use setSizeLimit instead'
      return known.includes(name)
        ? `cannot be set here: it refers to the ${describeLimit(name)}`
        : undefined
    },
  }
}
