import type { Metrics } from '@quorumlite/wire'

/** Returns the sample with this value of a label, or else the first. NaN if there is no such metric. */
export function metricOf(metrics: Metrics, name: string, label?: string): number {
  const sample = metrics[`quorumlite_${name}`]?.samples.find(
    ({ labels }) => label === undefined || Object.values(labels).includes(label),
  )
  return sample?.value ?? Number.NaN
}
