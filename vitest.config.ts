import { randomInt } from 'node:crypto'
import { defaultExclude, defineConfig } from 'vitest/config'
import { RunReporter } from './test/support/run-reporter.ts'

process.env['QUORUMLITE_SEED'] ||= String(randomInt(1, 1e9))

// Tests import the packages' sources through the '@quorumlite/source' export condition, so they never see a stale
// build. Process tests start the built files: `npm test` builds first.
export default defineConfig({
  resolve: { conditions: ['@quorumlite/source'] },
  ssr: { resolve: { conditions: ['@quorumlite/source', 'node', 'import', 'default'] } },
  test: {
    include: ['test/**/*.test.ts'],
    // test/upgrades/run.mjs builds the previous release for this test.
    exclude: defaultExclude.concat(
      process.env['QUORUMLITE_PREVIOUS_BUILD'] ? [] : ['test/upgrades/mixed-cluster.test.ts'],
    ),
    setupFiles: ['test/support/setup.ts'],
    reporters: ['minimal', new RunReporter()],
    pool: 'forks',
    maxWorkers: 2,
    // For tests that never end. A busy machine of two cores can be ten times as slow as an idle one.
    testTimeout: 300_000,
    hookTimeout: 300_000,
  },
})
