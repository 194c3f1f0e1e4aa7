import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'

// Runs the benchmark as a user does, as briefly as possible. Checks that it measures, not the
// results.

const MAIN = fileURLToPath(new URL('../../../bench/dist/main.js', import.meta.url))
const SHORT = ['--seconds', '0.1', '--warm-up', '0', '--repeats', '1']

interface Outcome {
  readonly status: number | null
  readonly out: string
  readonly err: string
}

function benchWith(variables: NodeJS.ProcessEnv, ...args: readonly string[]): Outcome {
  const { status, stdout, stderr } = spawnSync(process.execPath, [MAIN, ...args], {
    encoding: 'utf8',
    env: { ...process.env, ...variables },
  })
  return { status, out: stdout, err: stderr }
}

const bench = (...args: readonly string[]): Outcome => benchWith({}, ...args)

test('help lists every suite', () => {
  const { status, out } = bench('--help')
  expect(status).toBe(0)
  const suites = out.slice(0, out.indexOf('\n  --'))
  const listed = [...suites.matchAll(/^ {2}([a-z][\w-]*) {2,}/gm)].map(([, name]) => `${name}.ts`)
  const files = readdirSync(new URL('../../../bench/src/suites', import.meta.url))
  expect(listed.toSorted()).toEqual(files.filter((file) => file.endsWith('.ts')).toSorted())
})

test('an unknown suite or option ends with exit code 2 and an explanation', () => {
  const { status, err } = bench('write')
  expect(status).toBe(2)
  expect(err).toContain("unknown suite 'write'")
  const none = bench('failover', '--only', 'nothing', ...SHORT)
  expect(none.status).toBe(2)
  expect(none.err).toContain("no measurement contains 'nothing'; there are: ")
})

test('a suite prints a table and writes its report', () => {
  const file = join(directoryForTest(), 'writes.json')
  const { status, out } = bench('writes', '--only', 'callers=1 ', ...SHORT, '--json', file)
  expect(status).toBe(0)
  expect(out).toMatch(/^insert +1 +1 +[\d,]+ /m)
  const report = JSON.parse(readFileSync(file, 'utf8')) as Record<string, unknown>
  const positive = expect.toSatisfy((value: number) => value > 0)
  expect(report).toMatchObject({
    suite: 'writes',
    seconds: 0.1,
    repeats: 1,
    machine: { node: process.version, cores: positive },
    versions: { node: process.versions.node, sqlite: expect.stringMatching(/^3\./) },
    floor: { fdatasyncP50Ms: positive },
    results: expect.arrayContaining([expect.objectContaining({ opsPerSecond: positive })]),
  })
})

test('inserts are measured on three processes', () => {
  const { status, out } = bench('writes', '--only', 'callers=1 connections=1', ...SHORT)
  expect(status).toBe(0)
  expect(out).toContain('followerBytesPerOp')
  expect(out).toMatch(/^insert +1 +1 +\d/m)
})

test('peers says how to install a program that is missing', () => {
  const { status, err } = benchWith({ PATH: '' }, 'peers', '--only', 'frozen')
  expect(status).toBe(1)
  expect(err).toMatch(/not found in PATH: etcd\n.*apt install etcd-server/)
})

test('peers prints a ratio beside its bar, and leaves no data behind', () => {
  const TMPDIR = directoryForTest()
  // The only baseline of this load is quorumlite itself.
  const { status, out } = benchWith({ TMPDIR }, 'peers', '--only', 'hot row', ...SHORT)
  expect(status).toBe(0)
  expect(out).toMatch(/hot row( +[\d.,]+){6} +default mode, at least 0\.7: (met|MISSED)$/m)
  expect(readdirSync(TMPDIR)).toEqual([])
})
