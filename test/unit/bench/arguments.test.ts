import { describe, expect, test } from 'vitest'
import { helpText, parseArguments, UsageError } from '../../../bench/src/arguments.ts'
import type { Suite } from '../../../bench/src/suite.ts'

const suite = (name: string): Suite => ({ name, summary: `what ${name} is`, run: async () => [] })
const SUITES = [suite('writes'), suite('reads')]

test('by default, a suite has three repeats of ten seconds after a warm-up', () => {
  expect(parseArguments(['reads'], SUITES)).toEqual({
    suite: SUITES[1],
    seconds: 10,
    warmUpSeconds: 10,
    repeats: 3,
    roundTripMs: 0,
    only: undefined,
    json: undefined,
    scale: 1,
    warehouses: 4,
    circumstances: [],
    without: [],
  })
})

test('options are parsed', () => {
  const line = 'writes --seconds 0.5 --warm-up 0 --repeats 2 --only callers=16 --json out.json'
  expect(parseArguments(line.split(' '), SUITES)).toMatchObject({
    seconds: 0.5,
    warmUpSeconds: 0,
    repeats: 2,
    only: 'callers=16',
    json: 'out.json',
  })
})

test('a suite may have durations of its own, which options replace', () => {
  const suites = [{ ...suite('peers'), defaults: { seconds: 1, warmUpSeconds: 3 } }]
  expect(parseArguments(['peers', '--warm-up', '0', '--svg', 'a.svg'], suites)).toMatchObject({
    seconds: 1,
    warmUpSeconds: 0,
    svg: 'a.svg',
  })
})

test('peers takes lists of circumstances and of systems to leave out', () => {
  const parse = (line: string): unknown => parseArguments(line.split(' '), [suite('peers')])
  expect(
    parse('peers --with tables=600,cores=0.5 --with read-ms=20 --without postgresql'),
  ).toMatchObject({
    circumstances: [{ tables: 600 }, { cores: 0.5 }, { readMs: 20, dataPerMemory: 3 }],
    without: ['PostgreSQL'],
  })
  for (const text of ['tables', 'tables=0', 'processes=1.5', 'rain=1'])
    expect(() => parse(`peers --with ${text}`)).toThrow(`unknown condition '${text}'`)
  expect(() => parse('peers --without base')).toThrow('--without accepts PostgreSQL and etcd')
})

test('online takes a list of systems, of which the base needs a checkout', () => {
  const parse = (line: string): unknown =>
    parseArguments(line.split(' '), [suite('online'), ...SUITES])
  expect(parse('online --systems postgresql,base-idle --base old --keep data')).toMatchObject({
    systems: ['PostgreSQL', 'base-idle'],
    keep: 'data',
  })
  expect(() => parse('online --systems base')).toThrow('--systems base requires --base')
  expect(() => parse('online --systems etcd')).toThrow('--systems accepts quorumlite, ')
  expect(() => parse('writes --keep data')).toThrow('--keep requires the online suite')
})

test('the help text lists every suite', () => {
  expect(parseArguments(['--help'], SUITES)).toBeUndefined()
  expect(parseArguments(['writes', '-h'], SUITES)).toBeUndefined()
  for (const { name, summary } of SUITES) {
    expect(helpText(SUITES)).toContain(name)
    expect(helpText(SUITES)).toContain(summary)
  }
})

describe('an invalid command line has an explanation:', () => {
  test.each([
    ['', 'no suite specified; available suites: writes, reads'],
    ['write', "unknown suite 'write'; available suites: writes, reads"],
    ['writes reads', "unexpected argument 'reads': run only one suite at a time"],
    ['writes --seconds 0', "--seconds must be a number above 0 and at most 3600, not '0'"],
    ['writes --seconds=-1', "--seconds must be a number above 0 and at most 3600, not '-1'"],
    ['writes --seconds 1e3', "--seconds must be a number above 0 and at most 3600, not '1e3'"],
    ['writes --seconds 4000', "--seconds must be a number above 0 and at most 3600, not '4000'"],
    ['writes --warm-up -1', "Option '--warm-up' argument is ambiguous"],
    ['writes --warm-up=-1', "--warm-up must be a number from 0 to 3600, not '-1'"],
    ['writes --scale 0', "--scale must be a number above 0 and at most 100, not '0'"],
    ['writes --repeats 0', "--repeats must be a whole number from 1 to 100, not '0'"],
    ['writes --repeats 1.5', "--repeats must be a whole number from 1 to 100, not '1.5'"],
    ['writes --repeat 2', "Unknown option '--repeat'"],
    ['writes --seconds', "Option '--seconds <value>' argument missing"],
    ['writes --only=', '--only requires a value'],
    ['writes --json=', '--json requires a file name'],
    ['writes --svg=', '--svg requires a file name'],
    ['writes --with restart', '--with requires the peers suite'],
    ['writes --svg a.svg', '--svg requires the peers suite'],
  ])('%s', (line, message) => {
    const parse = (): unknown => parseArguments(line.split(' ').filter(Boolean), SUITES)
    expect(parse).toThrow(UsageError)
    expect(parse).toThrow(message)
  })
})
