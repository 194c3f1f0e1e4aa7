// The interface of a suite. A new suite is a file in suites/, listed in main.ts and in the README,
// with a smoke test in test/integration/bench/smoke-tests.ts.

import type { SystemName } from './online/system-names.ts'
import type { Circumstance } from './peers/circumstances.ts'

/** One line of the result. Rates are of the whole load, latencies of single operations. */
export interface Result {
  readonly name: string
  /** Concurrent callers, which each wait for their own operation. */
  readonly callers?: number
  /** Connections to the cluster: 1 if all callers share one `connect()`. */
  readonly connections?: number
  readonly opsPerSecond?: number
  readonly p50Ms?: number
  readonly p99Ms?: number
  /** Other results, by name with unit. */
  readonly extra?: Readonly<Record<string, number>>
  /** Results to compare with, and their source. */
  readonly reference?: string
}

export interface SuiteOptions {
  /** Duration of each measurement. */
  readonly seconds: number
  /**
   * Duration of the load before the measurement: V8 compiles the code of a node for ten seconds and
   * more.
   */
  readonly warmUpSeconds: number
  readonly repeats: number
  /** The factor for data sizes and numbers of rounds. See `scaleSize`. */
  readonly scale: number
  /** The directory of another build to compare with. */
  readonly base: string | undefined
  /** The round trip between all processes, or 0 for that of loopback. */
  readonly roundTripMs: number
  /** Whether `--only` selects this measurement. A suite asks before each one. */
  readonly selects: (name: string) => boolean
  /** Whether `--only` was passed. */
  readonly hasFilter: boolean
  /** Shows what is running now. */
  readonly progress: (words: string) => void
  /** Adds a sentence below the table, for example if something was skipped. */
  readonly remark: (words: string) => void
  /** Adds a version to those of Node, quorumlite and SQLite in the report. */
  readonly addVersion: (what: string, version: string) => void
  /** For `peers`: the file for the chart. */
  readonly svg: string | undefined
  /** For `peers`: the warehouses of the load that is derived from TPC-C. */
  readonly warehouses: number
  /** For `peers`: each of these gets a further cluster. */
  readonly circumstances: readonly Circumstance[]
  /** For `peers`: the names of the systems that are left out. */
  readonly without: readonly string[]
  /** For `online`: the systems to measure, if not the usual ones. */
  readonly systems: readonly SystemName[] | undefined
  /** For `online`: the directory that keeps the generated data between runs. */
  readonly keep: string | undefined
}

export interface Suite {
  readonly name: string
  readonly summary: string
  /** For a suite with so many measurements that the usual durations would take too long. */
  readonly defaults?: Pick<SuiteOptions, 'seconds' | 'warmUpSeconds'>
  /** Installs what the selected measurements need. With `--round-trip`, `run` has no network. */
  readonly install?: (options: Pick<SuiteOptions, 'selects' | 'progress' | 'base'>) => Promise<void>
  /** Measures, and returns the median repeat of each measurement. */
  readonly run: (options: SuiteOptions) => Promise<readonly Result[]>
}

/** Applies `--scale` to a data size or a number of rounds. The result is a positive integer. */
export function scaleSize(size: number, { scale }: Pick<SuiteOptions, 'scale'>): number {
  return Math.max(1, Math.round(size * scale))
}

/** The name of a measurement in progress lines and for `--only`. */
export function labelOf({
  name,
  callers,
  connections,
}: Pick<Result, 'name' | 'callers' | 'connections'>): string {
  const parts = [name]
  if (callers !== undefined) parts.push(`callers=${callers}`)
  if (connections !== undefined) parts.push(`connections=${connections}`)
  return parts.join(' ')
}

export interface Measurement {
  /** Its name for `--only` and progress lines. */
  readonly label: string
  readonly once: (repeat: number) => Promise<Result>
}

/**
 * Repeats one measurement, and returns the median repeat; nothing if `--only` does not select it.
 */
export function repeated(
  options: Pick<SuiteOptions, 'repeats' | 'selects' | 'progress'>,
  label: string,
  once: Measurement['once'],
): Promise<Result[]> {
  return interleaved(options, [{ label, once }])
}

/**
 * Measures alternately, so that other load on the machine affects all measurements alike. Returns
 * the median repeat of each one that `--only` selects.
 */
export async function interleaved(
  options: Pick<SuiteOptions, 'repeats' | 'selects' | 'progress'>,
  measurements: readonly Measurement[],
): Promise<Result[]> {
  const selected = measurements.filter(({ label }) => options.selects(label))
  const runs = selected.map((): Result[] => [])
  for (let repeat = 0; repeat < options.repeats; repeat++) {
    for (const [i, { label, once }] of selected.entries()) {
      options.progress(`${label}: repeat ${repeat + 1} of ${options.repeats}`)
      runs[i]!.push(await once(repeat))
    }
  }
  return runs.map(median)
}

/**
 * Returns the result with the median rate (or, without a rate, with the median of the first extra
 * figure). Of two results, it is the lower one.
 */
export function median(results: readonly Result[]): Result {
  const key = (result: Result): number =>
    result.opsPerSecond ?? Object.values(result.extra ?? {})[0] ?? 0
  const sorted = results.toSorted((a, b) => key(a) - key(b))
  const middle = sorted[Math.floor((sorted.length - 1) / 2)]
  if (middle === undefined) throw new Error('a median needs a result')
  return middle
}
