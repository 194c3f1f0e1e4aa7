// Every place that takes a duration as text accepts the same spellings, and gives them the same meaning.

import { readFileSync } from 'node:fs'
import { parseRestorePoint } from '@quorumlite/archive'
import { globSync } from 'tinyglobby'
import { expect, test } from 'vitest'
import { COMMANDS } from '../../../packages/cli/src/commands/index.ts'
import { lifetime } from '../../../packages/cli/src/option-parsers.ts'
import { ROOT } from '../../architecture/sources.ts'
import { quorumlite } from '../../support/command-line.ts'

const DAY = 86_400_000
/** The milliseconds of each text; undefined if it is no duration. */
const SPELLINGS: readonly (readonly [string, number | undefined])[] = [
  ['1500ms', 1500],
  ['90s', 90_000],
  ['2 secs', 2000],
  ['90min', 5_400_000],
  ['1.5h', 5_400_000],
  ['1 hour', 3_600_000],
  ['7d', 7 * DAY],
  ['7 days', 7 * DAY],
  [' 1w ', 7 * DAY],
  ['2 weeks', 14 * DAY],
  ['7', undefined],
  ['-1d', undefined],
  ['1 fortnight', undefined],
  ['1 constructor', undefined],
  ['1h30m', undefined],
]

const PLACES: Record<string, (text: string) => number> = {
  'a restore point': (text) => 100 * DAY - Number(parseRestorePoint(`${text} ago`, 100 * DAY)),
  'an expiry on the command line': lifetime,
}

test.each(Object.entries(PLACES))('%s', async (_name, parse) => {
  for (const [text, ms] of SPELLINGS) {
    const parsing = (async () => parse(text))()
    if (ms !== undefined) expect(await parsing, text).toBe(ms)
    else await expect(parsing, text).rejects.toThrow(/a (valid )?duration|invalid restore point/)
  }
})

test('no flag takes a duration as a bare number', async () => {
  const sources = globSync('packages/cli/src/**/*.ts', { cwd: ROOT, absolute: true })
  const flags = sources.flatMap((file) => readFileSync(file, 'utf8').match(/--[\w-]+ <\w+>/g) ?? [])
  expect(flags).toContain('--timeout <DURATION>')
  const named = /-(ms|seconds|minutes|hours|days|timeout|interval|every|duration) </
  const withUnit = /-(ms|seconds|minutes|hours|days) </
  expect(flags.filter((it) => named.test(it) && !it.endsWith('<DURATION>'))).toEqual([])
  expect(flags.filter((it) => withUnit.test(it))).toEqual([])
})

test('every flag that takes a duration', async () => {
  const flags = [
    ['archive', 'prune', '--keep'],
    ['archive', 'run', '--verify-every'],
    ['changes', 'enable', '--keep'],
  ]
  for (const [name] of COMMANDS) {
    const { out } = await quorumlite(name, '--help')
    for (const [, flag] of out.matchAll(/^ {2}(--[\w-]+) <DURATION>/gm)) flags.push([name, flag!])
  }
  expect(flags.length).toBeGreaterThan(10)
  for (const flag of flags) {
    for (const [text, ms] of SPELLINGS) {
      // The unknown flag keeps the command from running.
      const { err } = await quorumlite(...flag, text, '--unknown')
      expect(err.includes('must be a duration'), `${flag.join(' ')} ${text}`).toBe(ms === undefined)
    }
  }
})
