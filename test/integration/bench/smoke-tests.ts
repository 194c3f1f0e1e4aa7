// How to run each benchmark suite at a tiny size, and what it has to report.

export interface SmokeTest {
  /** Servers that must be installed. The test is skipped without them. */
  readonly requires?: readonly ('PostgreSQL' | 'etcd' | 'MinIO')[]
  /** Selects measurements with `--only`, for a suite that has too many to run them all. */
  readonly only?: readonly string[]
  readonly options?: readonly string[]
  /** The name of each result, and the figures that it must contain. */
  readonly results: Readonly<Record<string, readonly string[]>>
}

export const SMOKE_SCALE = 0.01

const RATE = ['opsPerSecond', 'p50Ms', 'p99Ms']
const ATTACK = ['gapMs', 'errors', 'elections', 'grownMiB']

const each = (names: readonly string[], figures: readonly string[]): SmokeTest['results'] =>
  Object.fromEntries(names.map((name) => [name, figures]))

/** One workload of each kind. The name of a cost ends with its unit. */
const PEER_LOADS = [
  'memory of fresh servers (MiB)',
  'pause after a frozen leader (ms)',
  "web requests in a second process on a follower's machine",
  'inserts, 16 connections',
  'CPU time when idle (ms/s)',
  'bulk rows, 1,000 in each commit',
  'point reads, 1 caller',
  'results of 10,000 rows',
  'concurrent transactions, hot row',
  'save, 48 callers',
  'save through Drizzle, 48 callers',
  'TPC-C, 3 callers',
  'habit: executeMany in transactions',
  'writes of 1 MB',
]

const ONLINE_OPERATIONS = [
  'no operation',
  'rebuild',
  'CREATE INDEX',
  'ADD COLUMN',
  'DROP COLUMN',
  'constraint check',
  'UPDATE',
  'DELETE',
  'ANALYZE',
  'VACUUM',
  'CSV import',
  'DROP TABLE',
]

export const SMOKE_TESTS: Readonly<Record<string, SmokeTest>> = {
  archive: {
    requires: ['MinIO'],
    results: { 'backup lag': [...RATE, 'lagP99Ms', 'lagMaxMs', 'commits'] },
  },
  'event-loop': {
    only: ['default'],
    results: each(['default, busy', 'default, partitioned'], ['p50Ms', 'p99Ms']),
  },
  failover: { results: { failover: ['medianMs', 'worstMs', 'rounds'] } },
  features: {
    only: ['bulk inserts: http', 'pipe a dump', 'migrations: embedded'],
    results: each(
      ['bulk inserts: http', 'pipe a dump into the shell: cli', 'migrations: embedded'],
      ['cpuMs', 'growth', 'peakMiB', 'cpuOfNative'],
    ),
  },
  footprint: {
    only: ['first query', 'idle gateway', 'failover'],
    results: each(
      [
        'first query: connectMs',
        'first query: openMs',
        'idle gateway and archive: anonymousMiB',
        'failover: nextWriteMs',
      ],
      ['ours'],
    ),
  },
  hostile: {
    only: [
      'service: thousands of errors',
      'own server: thousands of errors',
      'sync: four pushes',
      'alone: huge term',
    ],
    results: {
      ...each(
        [
          'service: thousands of errors',
          'own server: thousands of errors',
          'sync: four pushes of 1 MB against a Zod schema',
        ],
        [...ATTACK, 'pauseMs'],
      ),
      'huge term': [...ATTACK, 'peakMiB'],
    },
  },
  memory: {
    results: {
      ...each(
        ['node after filling', 'node after inserts', 'node after a restart'],
        ['mostMb', 'leaderMb'],
      ),
      'read replicas of 10 databases': ['kibEach'],
    },
  },
  online: {
    requires: ['PostgreSQL'],
    results: each(
      ONLINE_OPERATIONS.flatMap((name) => [`${name}: quorumlite`, `${name}: PostgreSQL`]),
      ['p99Ms', 'longestMs', 'failed'],
    ),
  },
  overload: {
    only: ['writes, HTTP', 'on one row, embedded', 'burst of 300, embedded'],
    results: {
      'writes, HTTP': ['opsPerSecond', 'goodputAt5xPercent', 'recoverySeconds'],
      'concurrent transactions on one row, embedded': ['opsPerSecond', 'longestCallMs'],
      'burst of 300, embedded': ['committed', 'cpuRelativeToGroups'],
    },
  },
  peers: {
    requires: ['PostgreSQL', 'etcd'],
    only: PEER_LOADS.map((name) => name.replace(/ \(.*/, '')),
    options: ['--warehouses', '1'],
    results: each(PEER_LOADS, ['ours', 'theirs']),
  },
  'postgres-import': {
    requires: ['PostgreSQL'],
    results: each(['pg_dump | psql', 'quorumlite load'], ['seconds', 'ratioToPgDump']),
  },
  restart: {
    options: ['--base', '.'],
    results: each(
      ['single node, 100 rows', 'single node, 10,000 rows', 'killed follower, 10,000 rows'].flatMap(
        (name) => [`${name}, base`, name],
      ),
      ['firstReadMs', 'readyMs'],
    ),
  },
  run: {
    only: ['CPU', 'requests', 'writes with 2 MB', 'failover with 1 MB', 'upload'],
    results: {
      ...each(['idle CPU', 'CPU per read'], ['cpuMs', 'referenceMs']),
      ...each(
        [
          'read',
          ...[1, 2].flatMap((mb) => [`write with ${mb} MB, rollback`, `write with ${mb} MB, wal`]),
          'failover with 1 MB',
          'writes during an upload of 3 MB at 5 MB/s',
        ],
        ['p50Ms', 'longestMs'],
      ),
    },
  },
  migrations: { results: each(['empty', 'populated'], ['p50Ms', 'ratioToEmpty']) },
  space: { results: { 'random updates': ['opsPerSecond', 'medianOfData', 'peakOfData'] } },
  vectors: {
    only: ['100 vectors'],
    results: each(
      [
        'libSQL in memory, ORDER BY',
        'query, ORDER BY',
        'query, vector_top_k',
        'db.local, vector_top_k',
      ].map((name) => `100 vectors: ${name}`),
      [...RATE, 'ratioToLibsql'],
    ),
  },
  writes: {
    only: ['callers=16 '],
    results: { insert: [...RATE, 'nodesCpuMicrosPerOp', 'followerBytesPerOp'] },
  },
}
