// Bun and Deno themselves are too large to install here: test/runtimes/run.mjs runs them at night.

import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'
import { preloading } from '../../support/preload.ts'

const RUNTIMES = join(import.meta.dirname, '../../runtimes')

test('a service works without what Bun and Deno lack of Node', async ({ signal }) => {
  const cwd = directoryForTest('runtimes')
  const options = { cwd, signal, ...preloading(join(RUNTIMES, 'simulate-missing-apis.cjs')) }
  const args = [join(RUNTIMES, 'project/service.js')]
  const { stdout } = await promisify(execFile)(process.execPath, args, options)
  expect(stdout).toBe('done\n')
})
