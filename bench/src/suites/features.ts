import { fileURLToPath } from 'node:url'
import { NODE_FLAGS } from '@quorumlite/harness/node-subprocess'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { MIB } from '../cluster/large-database.ts'
import { FEATURES } from '../features/all-features.ts'
import type { Feature, Interface } from '../features/feature.ts'
import type { Usage } from '../features/usage.ts'
import { openNative } from '../peers/native-sqlite.ts'
import { repeated, type Result, scaleSize, type Suite, type SuiteOptions } from '../suite.ts'

const TRIAL = fileURLToPath(new URL('../features/trial-process.js', import.meta.url))
const GROWTH = 10

export const features: Suite = {
  name: 'features',
  summary: 'CPU time, growth and memory of each feature, relative to native SQLite',
  install: async ({ selects, progress }) => {
    const isSelected = (feature: Feature): boolean =>
      feature.interfaces.some((via) => selects(nameOf(feature, via)))
    if (FEATURES.some((feature) => feature.reference && isSelected(feature)))
      (await openNative(progress)).close()
  },
  run: async (options) => {
    const results: Result[] = []
    for (const feature of FEATURES) {
      for (const via of feature.interfaces) {
        const once = (): Promise<Result> => measure(feature, via, options)
        results.push(...(await repeated(options, nameOf(feature, via), once)))
      }
    }
    options.remark(`growth is the CPU time at this size, divided by that at 1/${GROWTH} of it.`)
    return results
  },
}

function nameOf({ name }: Feature, via: Interface): string {
  return `${name}: ${via}`
}

async function measure(feature: Feature, via: Interface, options: SuiteOptions): Promise<Result> {
  const { reference } = feature
  const usual = scaleSize(feature.size, options)
  const size = usual * GROWTH
  const atBothSizes = async (where: string): Promise<Usage & { growth: number }> => {
    const small = await runTrial(feature, where, usual)
    const large = await runTrial(feature, where, size)
    return { ...large, growth: large.cpuMs / small.cpuMs }
  }
  const { cpuMs, wallMs, growth, peakBytes } = await atBothSizes(via)
  const result = { name: nameOf(feature, via) }
  const extra = { cpuMs, size, wallMs, peakMiB: peakBytes / MIB, growth }
  if (!reference) return { ...result, extra }
  const native = await atBothSizes('native')
  return {
    ...result,
    extra: { ...extra, nativeGrowth: native.growth, cpuOfNative: cpuMs / native.cpuMs },
    reference: reference.program,
  }
}

async function runTrial({ name }: Feature, where: string, size: number): Promise<Usage> {
  await using trial = Subprocess.node([...NODE_FLAGS, TRIAL, name, where, String(size)])
  if ((await trial.closed) !== 0) throw trial.error('failed')
  return JSON.parse(trial.stdout) as Usage
}
