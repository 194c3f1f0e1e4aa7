// The checks that install packages from npm's registry into projects of their own.
//
// @module-tag posix

import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { test } from 'vitest'
import { ROOT } from './architecture/sources.ts'

const TIMEOUT_MS = 40 * 60_000
const OUTPUT_LENGTH = 8000

/** Without the variables of this Vitest, which the tools in those projects would obey. */
const env = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^(VITEST.*|NODE_ENV|TEST)$/.test(name)),
)

// These checks run copies of the packages, which `npm run coverage` does not count.
test.skipIf(env['QL_COVERAGE']).each([
  ['bundlers, test runners and package managers can use the packages', 'test/consumers/run.mjs'],
  ['the adapters work with their tools from npm, as on better-sqlite3', 'test/adapters/run.mjs'],
])(
  '%s (node %s)',
  async (_, file) => {
    const options = { cwd: ROOT, env, timeout: TIMEOUT_MS }
    await promisify(execFile)(process.execPath, [file], options).catch(
      // The message has only the standard error, but Node's test runner reports to the output.
      (error: Error & { stdout: string }) => {
        throw new Error(`${error.message}\n${error.stdout.slice(-OUTPUT_LENGTH)}`)
      },
    )
  },
  // The process is ended first, so that the error shows how far it has come.
  TIMEOUT_MS + 60_000,
)
