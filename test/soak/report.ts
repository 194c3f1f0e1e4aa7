import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Journal } from './journal.ts'
import { drawPlots } from './plots.ts'
import { compareLevels, FIGURES, type Sample } from './samples.ts'

/** Writes `report.md`, with the plots in `soak.svg` and their numbers in `samples.json`. */
export function writeReport(
  journal: Journal,
  samples: readonly Sample[],
  verdict: string,
  setting: string,
): void {
  const { directory, faults, counts, violations } = journal
  const all = { ...counts }
  for (const { name } of faults) all[`fault: ${name}`] = (all[`fault: ${name}`] ?? 0) + 1
  // A short run has quarters without a sample.
  const measured = compareLevels(samples).filter(({ early, late }) => !Number.isNaN(early + late))
  const levels = measured.map(({ figure, line, early, late }) => {
    const change = `${(100 * (late / early - 1)).toFixed(1)} %`
    return `| ${FIGURES[figure]} | ${line} | ${early.toFixed(2)} | ${late.toFixed(2)} | ${change} |`
  })
  const lines = [
    `# Soak: ${verdict}\n\n${setting}\n`,
    ...violations.slice(0, 50).map((it) => `- ${it.replaceAll('\n', '\n  ')}`),
    '\n![Memory, disk, descriptors and latency over time](soak.svg)\n',
    '| figure | of | second quarter | last quarter | change |\n|---|---|---|---|---|',
    ...levels,
    '\n| what | count |\n|---|---|',
    ...Object.keys(all)
      .toSorted()
      .map((name) => `| ${name} | ${all[name]!.toLocaleString('en')} |`),
  ]
  writeFileSync(join(directory, 'report.md'), `${lines.join('\n')}\n`)
  writeFileSync(join(directory, 'soak.svg'), drawPlots(samples, faults))
  writeFileSync(join(directory, 'samples.json'), JSON.stringify(samples))
}
