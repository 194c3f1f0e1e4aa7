import type { Journal } from './journal.ts'
import { type Figure, FIGURES, linesOf, type Sample } from './samples.ts'

const [WIDTH, PLOT_HEIGHT, LEFT, RIGHT, TOP, BOTTOM] = [860, 150, 50, 120, 30, 26]
/** The colours of Okabe and Ito, which colour-blind readers can tell apart. */
const COLOURS = ['#0072b2', '#d55e00', '#009e73', '#cc79a7']

/** Draws each figure over time, from zero. A mark on the axis is a fault. */
export function drawPlots(samples: readonly Sample[], faults: Journal['faults']): string {
  const minutes = samples.at(-1)?.minute ?? 1
  const x = (minute: number): number =>
    Math.round(LEFT + ((WIDTH - LEFT - RIGHT) * minute) / minutes)
  const plots = (Object.entries(FIGURES) as [Figure, string][]).map(([figure, title], i) => {
    const highest = Math.max(1, ...samples.flatMap((it) => Object.values(it[figure])))
    const y = (value: number): number =>
      Math.round(PLOT_HEIGHT - BOTTOM - ((PLOT_HEIGHT - TOP - BOTTOM) * value) / highest)
    const parts = [`<text x="${LEFT}" y="18" font-weight="bold">${title}</text>`]
    for (const value of ticksUpTo(highest, 4))
      parts.push(
        `<path d="M${LEFT} ${y(value)}H${x(minutes)}" stroke="#ddd"/><text x="${LEFT - 6}" y="${y(value) + 4}" text-anchor="end">${value}</text>`,
      )
    for (const minute of ticksUpTo(minutes, 8))
      parts.push(
        `<text x="${x(minute)}" y="${y(0) + 18}" text-anchor="middle">${minute} min</text>`,
      )
    parts.push(
      `<path d="${faults.map(({ atMs }) => `M${x(atMs / 60_000)} ${y(0)}v5`).join('')}" stroke="#222"/>`,
    )
    for (const [j, line] of linesOf(samples, figure).entries()) {
      const points = samples
        .filter((it) => line in it[figure])
        .map((it) => `${x(it.minute)},${y(it[figure][line]!)}`)
      parts.push(
        `<polyline points="${points.join(' ')}" fill="none" stroke="${COLOURS[j]}"/>`,
        `<text x="${x(minutes) + 10}" y="${TOP + 10 + 16 * j}" fill="${COLOURS[j]}">${line}</text>`,
      )
    }
    return `<g transform="translate(0 ${i * PLOT_HEIGHT})">${parts.join('')}</g>`
  })
  const size = `0 0 ${WIDTH} ${plots.length * PLOT_HEIGHT}`
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="${size}" font-family="sans-serif" font-size="12" fill="#222">
<rect width="100%" height="100%" fill="#fff"/>\n${plots.join('\n')}\n</svg>\n`
}

/** Returns at most `count` round steps from zero. */
function ticksUpTo(highest: number, count: number): number[] {
  const unit = 10 ** Math.floor(Math.log10(highest / count))
  const step = unit * [1, 2, 5, 10].find((it) => it * unit * count >= highest)!
  return Array.from({ length: Math.floor(highest / step) + 1 }, (_, i) =>
    Number((i * step).toPrecision(6)),
  )
}
