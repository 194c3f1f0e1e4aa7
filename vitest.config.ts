import { randomInt } from 'node:crypto'
import { defaultExclude, defineConfig } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { RunReporter } from './test/support/run-reporter.ts'

process.env['QUORUMLITE_SEED'] ||= String(randomInt(1, 1e9))

/** `npm test` runs all unit tests but these, which take five seconds or more. */
const SLOW_UNIT_TESTS = [
  'test/unit/raft/fuzz.test.ts',
  'test/unit/sql/little-memory.test.ts',
  'test/unit/sqlite/watchdog/watchdog.test.ts',
  'test/unit/storage/{crash-concurrent,damage}.test.ts',
  'test/unit/transport/process.test.ts',
  'test/unit/wire/malformed.test.ts',
]

/** Of all other tests, it runs only these. */
const QUICK_OTHER_TESTS = [
  'test/architecture*.test.ts',
  'test/docs/{errors,formats,limits,links}.test.ts',
  'test/integration/{concurrent-transactions,driver,killed-leader,power-loss,server,simulator,transactions}.test.ts',
  'test/integration/http/{hrana,rqlite}.test.ts',
  'test/integration/tools/{drizzle,kysely}.test.ts',
]

/**
 * These take long, and a change rarely breaks them. `npm run test:all` and .ci/nightly run them,
 * and .ci/run does not.
 */
const NIGHTLY_TESTS = [
  'test/installed.test.ts',
  'test/docs/{deployment,grow-and-shrink}.test.ts',
  'test/examples/{fastify-kysely,tenants}.test.ts',
  'test/integration/{bench,chinook,leaks,page-memory,simulator-regressions}.test.ts',
  'test/integration/large-{commits,database,loads,transaction,values}.test.ts',
  'test/integration/availability/hung-names.test.ts',
  'test/integration/formation/processes.test.ts',
]

/** Vitest begins with large files. This small one takes longest, and would run alone at the end. */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number =>
      moduleId.endsWith('test/installed.test.ts') ? 0 : 1
    return (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b))
  }
}

// Tests import the packages' sources through the '@quorumlite/source' export condition, so they
// never see a stale build. Process tests start the built files: `npm test` builds first.
export default defineConfig({
  resolve: { conditions: ['@quorumlite/source'] },
  ssr: { resolve: { conditions: ['@quorumlite/source', 'node', 'import', 'default'] } },
  test: {
    projects: [
      {
        extends: true,
        test: {
          name: 'quick',
          include: ['test/unit/**/*.test.ts', ...QUICK_OTHER_TESTS],
          exclude: SLOW_UNIT_TESTS,
          // A new process for each file would take as long as the tests.
          isolate: false,
          restoreMocks: true,
          unstubEnvs: true,
        },
      },
      {
        extends: true,
        test: {
          name: 'slow',
          include: ['test/*.test.ts', 'test/!(unit)/**/*.test.ts', ...SLOW_UNIT_TESTS],
          exclude: [...defaultExclude, ...QUICK_OTHER_TESTS, ...NIGHTLY_TESTS],
        },
      },
      { extends: true, test: { name: 'nightly', include: NIGHTLY_TESTS } },
    ],
    setupFiles: ['test/support/setup.ts'],
    reporters: ['minimal', new RunReporter()],
    sequence: { sequencer: LongestFirst },
    pool: 'forks',
    maxWorkers: 2,
    // For tests that never end. A busy machine can be ten times as slow as an idle one.
    testTimeout: 300_000,
    hookTimeout: 300_000,
    expect: { poll: { timeout: 60_000 } },
  },
})
