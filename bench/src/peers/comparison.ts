import type { Result } from '../suite.ts'
import type { Bars, Baseline } from './loads/loads.ts'
import type { Slice } from './service.ts'

/** What is compared: a rate, or a cost. Each load is one of these. */
export type Figure =
  | { readonly name: string; readonly bars: Bars }
  | { readonly name: string; readonly bars: Bars; readonly cost: string; readonly unit: string }

/** The result of one slice. */
export interface Sample {
  readonly value: number
  /** For rates: the CPU time of servers and client for one operation. */
  readonly cpuSecondsPerOp?: number
  /** For rates: what each process with callers has measured. */
  readonly slices?: readonly Slice[]
}

/** One load on quorumlite and on a baseline. */
export interface Comparison {
  readonly load: Figure
  readonly baseline: Baseline
  /** Medians of the slices. */
  readonly ours: number
  readonly theirs: number
  readonly ratio: number
  /** Of the ratios within each round. They show the noise. */
  readonly lowest: number
  readonly highest: number
  readonly cpuRatio: number | undefined
}

/** @param ours one sample for each round, like `theirs` */
export function compareSamples(
  load: Figure,
  baseline: Baseline,
  ours: readonly Sample[],
  theirs: readonly Sample[],
): Comparison {
  const value = (samples: readonly Sample[]): number => medianOf(samples.map((each) => each.value))
  const cpu = (samples: readonly Sample[]): number =>
    medianOf(samples.map((each) => each.cpuSecondsPerOp!))
  const ratios = ours.map((each, round) => each.value / theirs[round]!.value)
  return {
    load,
    baseline,
    ours: value(ours),
    theirs: value(theirs),
    ratio: value(ours) / value(theirs),
    lowest: Math.min(...ratios),
    highest: Math.max(...ratios),
    cpuRatio: 'cost' in load ? undefined : cpu(ours) / cpu(theirs),
  }
}

/** Undefined if there is no bar. */
export function meetsBar({ load, baseline, ratio }: Comparison): boolean | undefined {
  const bar = load.bars[baseline]
  if (typeof bar !== 'number') return undefined
  return 'cost' in load ? ratio <= bar : ratio >= bar
}

export function toResult(comparison: Comparison): Result {
  const { load, baseline, ours, theirs, ratio, lowest, highest, cpuRatio } = comparison
  const isCost = 'cost' in load
  const isMet = meetsBar(comparison)
  const bar = `${isCost ? 'at most' : 'at least'} ${load.bars[baseline]}: ${isMet ? 'met' : 'MISSED'}`
  return {
    name: isCost ? `${load.name} (${load.unit})` : load.name,
    extra: { ours, theirs, ratio, lowest, highest, ...(cpuRatio !== undefined && { cpuRatio }) },
    reference: isMet === undefined ? baseline : `${baseline}, ${bar}`,
  }
}

export function medianOf(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b)
  const middle = (sorted.length - 1) / 2
  return (sorted[Math.floor(middle)]! + sorted[Math.ceil(middle)]!) / 2
}
