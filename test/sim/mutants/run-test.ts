// Runs one test with a fixed seed, so that it finds its mutant every time or never.

import { spawnSync, type SpawnSyncReturns } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isC, type NamedTest } from './mutant.ts'

export interface TestResult {
  readonly outcome: 'passed' | 'failed' | 'not run'
  /** What has failed, or why nothing has run. */
  readonly reason: string
}

const SEED = '1'
/** For a bug that makes its test hang. The first native test compiles SQLite. */
const TIMEOUT_MS = 900_000

/** `root` is a repository. */
export function runTest(root: string, test: NamedTest): TestResult {
  return isC(test.file) ? runNative(root, test) : runVitest(root, test)
}

function runNative(root: string, { name }: NamedTest): TestResult {
  const args = ['wasm/test/native.sh', '--seed', SEED, name]
  const { status, stdout, stderr } = run(root, 'bash', args)
  // The program prints the name of a test before it runs it.
  if (!stdout.includes(`\n${name} `)) return { outcome: 'not run', reason: stderr }
  const reason = /FAILED.*|ERROR.*/.exec(stderr)?.[0] ?? stderr
  return { outcome: status === 0 ? 'passed' : 'failed', reason }
}

function runVitest(root: string, { file, name }: NamedTest): TestResult {
  // See RunReporter.
  const results = join(root, 'results.txt')
  writeFileSync(results, '')
  const pattern = name.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&')
  const args = ['node_modules/vitest/vitest.mjs', 'run', file, '-t', pattern, '--no-cache']
  const env = { QL_SEED: SEED, QL_RESULTS: results, NO_COLOR: '1' }
  const { stderr } = run(root, process.execPath, [...args, '--bail', '1'], env)
  const lines = readFileSync(results, 'utf8')
  const reason = / FAIL .*\n(.+)/.exec(stderr)?.[1] ?? stderr
  if (/^failed: /m.test(lines)) return { outcome: 'failed', reason }
  return { outcome: /^passed: /m.test(lines) ? 'passed' : 'not run', reason }
}

function run(cwd: string, command: string, args: string[], more = {}): SpawnSyncReturns<string> {
  const env = { ...process.env, ...more }
  return spawnSync(command, args, { cwd, env, encoding: 'utf8', timeout: TIMEOUT_MS })
}
