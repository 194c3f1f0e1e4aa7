import { PRODUCT_VERSION } from '@quorumlite/wire'
import { generateSecret } from '@quorumlite/transport'
import { describe, expect, test } from 'vitest'
import { COMMANDS } from '../../../packages/cli/src/commands/index.ts'
import { quorumlite } from '../../support/command-line.ts'

/** The lines name no cluster and no directory, so a command that ran would fail differently. */
async function refusal(line: string): Promise<string> {
  const { code, out, err } = await quorumlite(...line.split(' '))
  expect({ code, out }, line).toEqual({ code: 2, out: '' })
  expect(err).toContain('(INVALID_ARGUMENT)')
  return err
}

describe.each(COMMANDS.map(([name]) => name))('%s', (name) => {
  async function options(): Promise<{ flag: string; value: string }[]> {
    const { out } = await quorumlite(name, '--help')
    const found = [...out.matchAll(/^ {2}(?:-\w, )?(--[\w-]+)(?: <(.+?)>)?/gm)]
    expect(found.length).toBeGreaterThan(1)
    return found.map(([, flag = '', value = '']) => ({ flag, value }))
  }

  test('is listed and explained', async () => {
    expect((await quorumlite('--help')).out).toContain(`\n  ${name} `)
    const help = await quorumlite(name, '-h')
    expect(help).toMatchObject({ code: 0, err: '' })
    expect(help.out).toContain(`Usage: quorumlite ${name} `)
    expect(await quorumlite('help', name)).toEqual(help)
  })

  test('and its options are suggested for misspelled names', async () => {
    expect(await refusal(`${name}x`)).toContain(`'${name}x'. Did you mean ${name}?`)
    for (const { flag } of await options()) {
      const error = await refusal(`${name} ${flag}x=1`)
      expect(error).toContain(`unknown option '${flag}x'. Did you mean ${flag}?`)
      expect(error).toContain(`See 'quorumlite ${name} --help'.`)
    }
  })

  test('refuses missing and wrong values, and says which are right', async () => {
    for (const { flag, value } of await options()) {
      if (value === '') continue
      expect(await refusal(`${name} ${flag}`)).toContain('argument missing')
      expect(await refusal(`${name} ${flag} --help`)).toContain(`'${flag}' requires a value`)
      if (!['N', 'ID', 'DURATION', 'LEVEL', 'MODE', 'ROLE'].includes(value)) continue
      for (const wrong of ['many', '-1', '1.5', '', '9'.repeat(20)]) {
        const error = await refusal(`${name} ${flag} ${wrong}`)
        expect(error).toContain(`${flag} <${value}>' argument '${wrong}' is invalid`)
        expect(error).toMatch(/from \w+ to \w+|(one of|choices are) \w+, \w+/)
      }
    }
  })
})

test.each([
  ['start --no-read-leases --read-leases', "cannot be used with option '--no-read-leases'"],
  ['tokens craete app', "'craete'. Did you mean create?"],
  ['databases dorp a', "'dorp'. Did you mean drop?"],
  ['principals grnt', "'grnt'. Did you mean grant?"],
  ['tokens create app --expire 1d', 'Did you mean --expires?'],
  ['tokens create app --expires 36501d', 'from 1s to 36500d'],
  ['tokens revoke 1 --expires 1d', "can only be used with 'create'"],
  ['principals grant app owner main', 'one of read, write-data, write, admin'],
  ['databases limit big', "'big' is invalid for argument 'SIZE'"],
  ['databases create a/b', "'a/b' is invalid for argument 'NAME'"],
  ['databases copy main', "missing required argument 'NAME'"],
  ['role 1 leader', 'one of voter, standby, spare, auto'],
  ['health localhost:1 alive', 'one of live, ready, leader'],
  ['remove 1 2', 'too many arguments'],
  ['remove 1 --force=no', "unknown option '--force=no'"],
  ['start --bootstrap false', 'too many arguments'],
  ['start -v', "unknown option '-v'"],
  ['start --memory-mib 31', 'from 32 to 4096'],
  ['start --memory-mib 32', '--data DIR is required'],
  ['start --role learner', 'Did you mean --fixed-role?'],
  ['start -d a --memory-mib 64 --limit memoryBytesMax=99999999', 'is set both'],
  ['start -d a --scrub-kib 1 --limit experimental.scrubBytesPerSecond=1', 'is set both'],
  ['sql --database main vacuum', 'pass --connect ADDRESS or --data DIR'],
  ['migrate a --db main', 'pass --connect ADDRESS or --data DIR'],
  ['status --token a --secret b', 'cannot be used with'],
  ['sql -- --db', 'pass --connect ADDRESS or --data DIR'],
  ['backup a --keep 1', 'must be a duration'],
  ['sql --archive a --data b vacuum', 'either --archive or --data'],
  ['program exec -- true', '--data DIR is required'],
  ['restore a --data b --as c', '--as cannot be used with --data'],
  ['restore a --db main', 'specify exactly one destination'],
  ['restore a -o b --data c', 'specify exactly one destination'],
  ['restore a -o b --without-principals', '--without-principals cannot be used with --output'],
  ['restore a -o b --at noon', 'expected a time or a log position'],
  ['sql --at latest vacuum', 'require --archive URL'],
  ['start -d a --archive-keep 1d', 'require --archive URL'],
  ['status --timeout-ms 500', "unknown option '--timeout-ms'. Did you mean --timeout?"],
  ['backup a --every 1h', "unknown option '--every'"],
  ['start -d a --fleet --fleet-home a:1 --fleet-cluster b', 'makes this the home cluster'],
  ['start -d a --bootstrap --fixed-role standby', 'cannot be combined with bootstrap'],
  ['status --timeout 500', 'must be a duration'],
  ['archive prune a', '--keep DURATION is required'],
  ['recover --inspect --rejoin', 'cannot be used with'],
  ['secret --add --list', 'cannot be combined'],
])('%s is refused', async (line, reason) => {
  expect(await refusal(line)).toContain(reason)
})

test.each([
  '',
  '--secret=',
  'status --secrt=',
  'status --timeout ',
  'tokens ',
  'secret ',
  'role 1 ',
  'health ',
])("a secret after '%s' is not printed", async (line) => {
  const secret = generateSecret()
  const error = await refusal(line + secret)
  for (const part of [secret.slice(4, 12), secret.slice(-8)]) expect(error).not.toContain(part)
})

test('--json also applies to a refusal', async () => {
  const { code, out, err } = await quorumlite('top', '--count', 'x', '--json')
  expect([code, err]).toEqual([2, ''])
  expect(JSON.parse(out)).toMatchObject({ error: { code: 'INVALID_ARGUMENT', retryable: false } })
})

test('the help lists the commands under their tasks', async () => {
  const { out } = await quorumlite('--help')
  const paragraphs = out.split('\n\n')
  for (const [name, , , task] of COMMANDS) {
    expect(paragraphs.find((each) => each.startsWith(`${task}:\n`))).toContain(`\n  ${name} `)
  }
  expect(out).not.toContain('Commands:')
})

test('without a command, it prints the version or the help', async () => {
  expect(await quorumlite('-v')).toEqual({ code: 0, out: PRODUCT_VERSION, err: '' })
  expect(await quorumlite()).toEqual({ ...(await quorumlite('help')), code: 2 })
})
