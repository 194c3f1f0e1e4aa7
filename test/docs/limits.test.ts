// Writes the figures of docs/reference/limits.md from the table of limits:
// npx vitest run test/docs/limits.test.ts -u

import { DEFAULT_NODE_LIMITS, type NodeLimits } from '@quorumlite/node'
import { EXPERIMENTAL_LIMITS, FIXED_LIMITS, type Ratio, STABLE_LIMITS } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { read } from '../architecture/sources.ts'

const SOURCE = read('packages/core/wire/src/options/node-limits.ts')
const BYTES = { GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10 }
const TIMES = { h: 3_600_000, s: 1000, ms: 1 }

test('docs/reference/limits.md has the defaults, ranges and ratios of the code', async () => {
  const ratios = Object.entries(FIXED_LIMITS).flatMap(([name, value]) =>
    typeof value === 'number' ? [] : [`| \`${name}\` | ${defaultOf(name, value)} |\n`],
  )
  const rows: Record<string, string[]> = {
    stable: settings(STABLE_LIMITS),
    experimental: settings(EXPERIMENTAL_LIMITS),
    derived: ratios,
  }
  let page = read('docs/reference/limits.md')
  for (const [kind, lines] of Object.entries(rows)) {
    const table = new RegExp(`(\\| ${kind} limit \\|.*\\n.*\\n)(\\|.*\\n)*`)
    expect(page).toMatch(table)
    page = page.replace(table, `$1${lines.join('')}`)
  }
  // The value that the other tables have for a limit.
  page = page.replaceAll(
    /^(\| [`[](\w+)[^|]*\| [^\d|][^|]*\| )[\d,.]+(?: (?:[KMG]iB|ms|s|h)\b)?/gm,
    (row, start: string, name: string) =>
      name in DEFAULT_NODE_LIMITS ? start + amount(name) : row,
  )
  await expect(page).toMatchFileSnapshot('../../docs/reference/limits.md')
})

function settings(table: typeof STABLE_LIMITS | typeof EXPERIMENTAL_LIMITS): string[] {
  return Object.entries(table).map(([name, [byDefault, min, max]]) => {
    const range = `from ${amount(name, min)}${max === undefined ? '' : ` to ${amount(name, max)}`}`
    const [, meaning] = new RegExp(`/\\*\\* (.*) \\*/\\n  ${name}:`).exec(SOURCE)!
    return `| \`${name}\` | ${defaultOf(name, byDefault)} | ${range} | ${meaning} |\n`
  })
}

function defaultOf(name: string, value: number | Ratio): string {
  if (typeof value === 'number') return amount(name)
  const { factor, of, atLeast, atMost } = value
  const most = atMost < Infinity ? `, at most ${amount(name, atMost)}` : ''
  if (of.includes('Bytes') && !name.includes('Bytes'))
    return `${amount(name)}: one for each ${amount(of, 1 / factor)} of \`${of}\`${most}`
  const fraction = Number.isInteger(1 / factor) ? `1/${1 / factor}` : `${factor * 100} %`
  const times = factor < 1 ? `${fraction} of ` : factor > 1 ? `${factor} times ` : ''
  return `${amount(name)}: ${times}\`${of}\`${atLeast ? `, at least ${amount(name, atLeast)}` : ''}${most}`
}

function amount(name: string, value = DEFAULT_NODE_LIMITS[name as keyof NodeLimits]): string {
  if (value === Infinity) return '`Infinity`'
  const units = name.includes('Bytes') ? BYTES : name.endsWith('Ms') ? TIMES : {}
  const [unit, size] = Object.entries<number>(units).find(([, each]) => value >= each) ?? ['', 1]
  return `${(value / size).toLocaleString('en-US')} ${unit}`.trim()
}
