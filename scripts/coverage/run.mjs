// `npm run coverage -- [vitest arguments]`: runs tests and writes function coverage to coverage/.
// unreached.mjs lists the functions that were not covered.

import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, renameSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { globSync } from 'tinyglobby'

process.chdir(join(import.meta.dirname, '../..'))
const records = join(process.cwd(), 'coverage/records')
rmSync('coverage', { recursive: true, force: true })
mkdirSync(records, { recursive: true })
mkdirSync('coverage/maps')
const env = { ...process.env, QL_COVERAGE: records }

// QL_COVERAGE enables source maps for the worker bundles. Move the maps out of the packages
// so that they are not published.
const bundled = ['--workspace', 'packages/core/node', '--workspace', 'packages/core/sql']
execFileSync('npm', ['run', '--silent', 'bundle', ...bundled], { env, stdio: 'inherit' })
for (const map of globSync('packages/*/*/bundle/*/*.map')) {
  renameSync(map, join('coverage/maps', basename(map)))
}

const recorder = JSON.stringify(join(import.meta.dirname, 'record.cjs'))
const flags = `--require ${recorder} --conditions=@quorumlite/modules`
const { status } = spawnSync(
  process.execPath,
  ['node_modules/vitest/vitest.mjs', 'run', '--coverage', ...process.argv.slice(2)],
  {
    env: {
      ...env,
      NODE_DISABLE_COMPILE_CACHE: '1',
      NODE_OPTIONS: `${env.NODE_OPTIONS ?? ''} ${flags}`,
      QUORUMLITE_THREAD_OPTIONS: flags,
    },
    stdio: 'inherit',
  },
)
process.exitCode = status ?? 1
