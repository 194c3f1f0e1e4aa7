import { execFile, spawnSync } from 'node:child_process'
import { chmodSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { versionOf } from '@quorumlite/harness/minio'
import { findEtcd, findPostgres } from '../../../bench/src/peers/servers/programs.ts'
import { directoryForTest } from '../../support/directories.ts'
import { SMOKE_SCALE, SMOKE_TESTS } from './smoke-tests.ts'

// Runs the benchmark as a user does, as briefly as possible. Checks that it measures, not the
// results.
// @module-tag linux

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

const IS_INSTALLED = {
  PostgreSQL: () => succeeds(findPostgres),
  etcd: () => succeeds(findEtcd),
  MinIO: () => versionOf('minio') !== undefined,
}

function succeeds(find: () => string): boolean {
  try {
    find()
    return true
  } catch {
    return false
  }
}

test.for(Object.entries(SMOKE_TESTS))(
  '%s prints a table, writes its report and leaves no data behind',
  // The first run compiles better-sqlite3 and installs the ORMs.
  { timeout: 1_800_000 },
  async ([suite, { requires = [], only, options = [], results }], { skip, signal }) => {
    for (const server of requires) skip(!IS_INSTALLED[server](), `${server} is not installed`)
    const file = join(directoryForTest(), 'report.json')
    const TMPDIR = directoryForTest()
    // PostgreSQL runs as another user if this one is root.
    chmodSync(TMPDIR, 0o755)
    const args = [MAIN, suite, ...SHORT, '--scale', String(SMOKE_SCALE), '--json', file, ...options]
    if (only) args.push('--only', only.join('|'))
    // Otherwise, npm would write its compile cache to TMPDIR.
    const env = { ...process.env, TMPDIR, NODE_DISABLE_COMPILE_CACHE: '1' }
    const { stdout } = await promisify(execFile)(process.execPath, args, { env, signal })

    const report = JSON.parse(readFileSync(file, 'utf8')) as { results: Record<string, unknown>[] }
    const positive = expect.toSatisfy((value: number) => value > 0)
    expect(report).toMatchObject({
      suite,
      seconds: 0.1,
      repeats: 1,
      scale: SMOKE_SCALE,
      machine: { node: process.version, cores: positive },
      versions: { node: process.versions.node, sqlite: expect.stringMatching(/^3\./) },
      floor: { fdatasyncP50Ms: positive },
    })
    expect(new Set(report.results.map(({ name }) => name))).toEqual(new Set(Object.keys(results)))
    for (const result of report.results) {
      const name = String(result['name'])
      expect(stdout).toContain(`\n${name}  `)
      // JSON has no NaN or Infinity, so a figure that could not be computed is null.
      for (const figure of results[name]!)
        expect(result[figure], `${name}: ${figure}`).toBeTypeOf('number')
    }
    expect(readdirSync(TMPDIR)).toEqual([])
  },
)

test('peers says how to install a program that is missing', () => {
  const { status, err } = benchWith({ PATH: '' }, 'peers', '--only', 'frozen')
  expect(status).toBe(1)
  expect(err).toMatch(/not found in PATH: etcd\n.*apt install etcd-server/)
})
