import { randomInt } from 'node:crypto'
import { globSync } from 'tinyglobby'
import { defaultExclude, defineConfig } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { needsOwnProcess } from './test/support/own-process.ts'
import { RunReporter } from './test/support/run-reporter.ts'

process.env['QL_SEED'] ||= String(randomInt(1, 1e9))

/** test/adapters/run.mjs runs the tests in test/adapters, in projects with other dependencies. */
const NOT_FOR_VITEST = [...defaultExclude, 'test/adapters/**']

/** `npm test` runs all unit tests but these, which take more than a second, and the nightly ones. */
const SLOW_UNIT_TESTS = [
  'test/unit/archive/{encrypted-store,listings,store-responses,stores}.test.ts',
  'test/unit/bench/peers.test.ts',
  'test/unit/checkers/register.test.ts',
  'test/unit/cli/table.test.ts',
  'test/unit/client/{chaos,transcripts,transactions/statements}.test.ts',
  'test/unit/node/{api/checked-options,leases/read-leases,membership/role-assignment,snapshot/page-diff}.test.ts',
  'test/unit/pages/model.test.ts',
  'test/unit/raft/untrusted-messages.test.ts',
  'test/unit/run/gate/*.test.ts',
  'test/unit/run/launcher.test.ts',
  'test/unit/sql/capture/{capture,random}.test.ts',
  'test/unit/sql/databases/page-memory.test.ts',
  'test/unit/sql/reader/{database-exports,reader-threads,replica-reader}.test.ts',
  'test/unit/sql/watchdog/import-checks.test.ts',
  'test/unit/sql/writer/{database-import,execute-limits,requests-together,temporary-objects,write-threads}.test.ts',
  'test/unit/sqlite/{connection/random-schemas,engine/engine,page-store/attach-stores,wa-sqlite}.test.ts',
  'test/unit/storage/{blocks,contract,tampering,write-discipline}.test.ts',
  'test/unit/storage/crashes/*.test.ts',
  'test/unit/storage/journal/journal.test.ts',
  'test/unit/storage/leveldb/rewrite-tables.test.ts',
  'test/unit/transport/{contract,libp2p/libp2p-peer,process}.test.ts',
]

/** Of all other tests, it runs only these. */
const QUICK_OTHER_TESTS = [
  'test/architecture*.test.ts',
  'test/{root-manifest,workflows}.test.ts',
  'test/docs/{commands,errors,formats,guarantees,limits,links}.test.ts',
  'test/integration/client/driver.test.ts',
  'test/integration/leadership/killed-leader.test.ts',
  'test/integration/server/server.test.ts',
  'test/integration/storage/power-loss.test.ts',
  'test/integration/http/libsql.test.ts',
  'test/integration/adapters/drizzle.test.ts',
]

/**
 * These take long, and a change rarely breaks them. `npm run test:all` and .ci/nightly run them,
 * and .ci/run does not. Each feature keeps a test with real nodes in .ci/run, and so does everything
 * that protects acknowledged writes in the log, the checkpoints and the snapshots. Each guarantee
 * links to a test that .ci/run runs, which test/docs/guarantees.test.ts checks.
 */
const NIGHTLY_TESTS = [
  'test/installed.test.ts',
  'test/browser/{console-access,fleet,site,sync/frameworks}.test.ts',
  'test/deploy/*.test.ts',
  'test/docs/{deployment,erase-data,grow-and-shrink,tutorial}.test.ts',
  'test/examples/{fastify-kysely,offline,tenants}.test.ts',
  'test/integration/archive/{embedded,failure-scenarios,real-stores,reference-implementations,start-and-stop,surroundings,total-loss}.test.ts',
  'test/integration/archive/lineage/{chains,commands}.test.ts',
  'test/integration/availability/{busy-client,hung-names,relay-over-tcp}.test.ts',
  'test/integration/bench/suites.test.ts',
  'test/integration/cli/{fleet,shell-script}.test.ts',
  'test/integration/console/commands.test.ts',
  'test/integration/databases/{chinook,large-database}.test.ts',
  'test/integration/feed/{random,live/random-writes}.test.ts',
  'test/integration/fleet/{archive,deployments,fencing,new-address,operations,processes,recovery,relocation,routing,tools,write-rate}.test.ts',
  'test/integration/formation/{addresses,processes}.test.ts',
  'test/integration/http/{bank,budget,fleet,restores,websocket}.test.ts',
  'test/integration/keys/processes.test.ts',
  'test/integration/lifecycle/{bad-input,deployments,other-runtimes,other-users,ways-to-start}.test.ts',
  'test/integration/limits/{configured-times,query-memory}.test.ts',
  'test/integration/membership/{command-line,deployments,quarantine}.test.ts',
  'test/integration/migrations/migrators.test.ts',
  'test/integration/monitoring/{start-reports,workers}.test.ts',
  'test/integration/purge/real-disks.test.ts',
  'test/integration/read-replica/random.test.ts',
  'test/integration/reads/random-schemas.test.ts',
  'test/integration/recovery/recover-command.test.ts',
  'test/integration/run/supervisors/{files,first-start,operations,primary-election,random-faults,random-operations,setup}.test.ts',
  'test/integration/semantics/{pragmas,shadow-tables}.test.ts',
  'test/integration/server/{leaks,long-messages}.test.ts',
  // .ci/run runs the simulator itself, with more seeds.
  'test/integration/simulator/{regressions,seeds}.test.ts',
  'test/integration/sync/{failure-scenarios,random-http}.test.ts',
  'test/integration/transactions/processes.test.ts',
  'test/integration/writes/{large-commits,large-transaction,large-values}.test.ts',
  'test/sqllogictest/sqllogictest.test.ts',
  'test/unit/http/work-in-steps.test.ts',
  'test/unit/raft/fuzz.test.ts',
  'test/unit/sql/{databases/little-memory,watchdog/stopped-writes}.test.ts',
  'test/unit/sqlite/{module/high-memory,watchdog/watchdog}.test.ts',
  'test/unit/storage/{damage,write-numbers}.test.ts',
  'test/unit/transport/libp2p/floods.test.ts',
  'test/unit/wire/malformed.test.ts',
  'test/upgrades/{automatic-restore,fleet-and-devices,shared-directory}.test.ts',
]

/** The test files that .ci/run runs, without their tests that have the tag `nightly`. */
export const PER_CHANGE_TESTS: string[] = globSync('test/**/*.test.ts', {
  cwd: import.meta.dirname,
  ignore: [...NOT_FOR_VITEST, ...NIGHTLY_TESTS],
})

/** Every other test file is in the project `slow`, or in `slow-isolated` if it cannot share a process. */
const SLOW_TESTS = globSync(['test/*.test.ts', 'test/!(unit)/**/*.test.ts', ...SLOW_UNIT_TESTS], {
  cwd: import.meta.dirname,
  ignore: [...NOT_FOR_VITEST, ...QUICK_OTHER_TESTS, ...NIGHTLY_TESTS],
})
const ISOLATED_TESTS = SLOW_TESTS.filter(needsOwnProcess)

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
          exclude: [...SLOW_UNIT_TESTS, ...NIGHTLY_TESTS],
          // A new process for each file would take as long as the tests.
          isolate: false,
          restoreMocks: true,
          unstubEnvs: true,
        },
      },
      {
        extends: true,
        test: { name: 'slow', include: SLOW_TESTS, exclude: ISOLATED_TESTS, isolate: false },
      },
      { extends: true, test: { name: 'slow-isolated', include: ISOLATED_TESTS } },
      { extends: true, test: { name: 'nightly', include: NIGHTLY_TESTS } },
    ],
    tags: [
      { name: 'nightly', description: 'A long test in a slow file. .ci/run leaves it out.' },
      {
        name: 'linux',
        description: 'Needs Linux: /proc, namespaces, abstract sockets, tmpfs or strace.',
        ...(process.platform !== 'linux' && { skip: true }),
      },
      {
        name: 'posix',
        description: 'Needs what Windows lacks: file modes, signals, symbolic links or a shell.',
        ...(process.platform === 'win32' && { skip: true }),
      },
    ],
    setupFiles: ['test/support/setup.ts'],
    reporters: ['minimal', new RunReporter()],
    sequence: { sequencer: LongestFirst },
    // For `npm run coverage`, which adds what runs in other threads and processes.
    coverage: {
      include: ['packages/**/src/**/*.ts'],
      exclude: ['packages/extensions/console/**'],
      reporter: ['json'],
      reportsDirectory: 'coverage/vitest',
      reportOnFailure: true,
    },
    // Without the cache, every project of every run transforms the same sources again.
    fsModuleCache: true,
    // The generated codecs and the vendor bundles are large files of plain JavaScript, which Node can import
    // as they are.
    server: { deps: { external: [/wire\/generated\//, /(archive|load)\/bundle\//] } },
    pool: 'forks',
    maxWorkers: 2,
    // For tests that never end. A busy machine can be ten times as slow as an idle one.
    testTimeout: 300_000,
    hookTimeout: 300_000,
    expect: { poll: { timeout: 60_000 } },
  },
})
