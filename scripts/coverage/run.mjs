// `npm run coverage -- [arguments of vitest]`: runs tests, and leaves in coverage/ which functions
// they have reached. unreached.mjs prints the others.

import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, renameSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { globSync } from 'tinyglobby'

process.chdir(join(import.meta.dirname, '../..'))
const records = join(process.cwd(), 'coverage/records')
rmSync('coverage', { recursive: true, force: true })
mkdirSync(records, { recursive: true })
mkdirSync('coverage/maps')
const env = { ...process.env, QUORUMLITE_COVERAGE: records }

// With that variable, the bundles of the workers get source maps. These must not stay in the
// packages, where they would be published.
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
      NODE_OPTIONS: `${env.NODE_OPTIONS ?? ''} ${flags}`,
      QUORUMLITE_THREAD_OPTIONS: flags,
    },
    stdio: 'inherit',
  },
)
process.exitCode = status ?? 1
