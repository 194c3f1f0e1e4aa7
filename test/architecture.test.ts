import { dirname, join } from 'node:path/posix'
import { describe, expect, test } from 'vitest'
import {
  filesBelow,
  findImports,
  type Import,
  importsOf,
  PACKAGE_DIRECTORIES,
  packageOf,
  parseText,
  read,
  systemUses,
} from './architecture/sources.ts'
import {
  DIRECTORY_ORDER,
  findDeepImports,
  findDirectoryCycle,
  findUpwardImports,
  importGraphOf,
} from './architecture/structure.ts'

const directoryOf = (name: string): string => PACKAGE_DIRECTORIES.get(name)!
const sourcesOf = (name: string): string[] => filesBelow(`${directoryOf(name)}/src`, '.ts', '.tsx')

interface Manifest {
  readonly name: string
  readonly dependencies?: Record<string, string>
  readonly devDependencies?: Record<string, string>
  readonly peerDependencies?: Record<string, string>
  readonly private?: boolean
}

const manifestOf = (name: string): Manifest =>
  JSON.parse(read(`${directoryOf(name)}/package.json`)) as Manifest

function declaredBy(name: string): string[] {
  const manifest = manifestOf(name)
  return Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies })
}

const isOurs = (name: string): boolean => name === 'quorumlite' || name.startsWith('@quorumlite/')

/** Reads the table in docs/internals/architecture.md: the packages, and those that each may import. */
function readTable(): Map<string, string[]> {
  const table = new Map<string, string[]>()
  for (const line of read('docs/internals/architecture.md').split('\n')) {
    const row =
      /^\| \[`((?:@quorumlite\/)?[a-z-]+)`\]\(\.\.\/\.\.\/packages\/[a-z/-]+\) \|.*\| (.*) \|$/.exec(
        line,
      )
    if (!row) continue
    const [, name = '', allowed = ''] = row
    const above = [...table.keys()]
    if (allowed === 'all') table.set(name, above)
    else if (allowed === 'nothing') table.set(name, [])
    else
      table.set(
        name,
        [...allowed.matchAll(/`([^`]+)`/g)].map(([, each]) => `@quorumlite/${each}`),
      )
  }
  return table
}

const table = readTable()

describe('the table of packages in docs/internals/architecture.md', () => {
  test('has every package of the repository', () => {
    expect([...table.keys()].toSorted()).toEqual([...PACKAGE_DIRECTORIES.keys()].toSorted())
  })

  test('allows imports only of packages above', () => {
    const above: string[] = []
    for (const [name, allowed] of table) {
      expect(above, name).toEqual(expect.arrayContaining(allowed))
      above.push(name)
    }
  })

  test('lets no package of the core import an extension, and no extension a node', () => {
    const isIn = (directory: string, name: string): boolean =>
      directoryOf(name).startsWith(`packages/${directory}/`)
    for (const [name, allowed] of table) {
      if (isIn('core', name))
        expect(
          allowed.filter((it) => !isIn('core', it)),
          name,
        ).toEqual([])
      if (isIn('extensions', name))
        expect(
          allowed.filter((it) => /\/(node|sql|storage)$/.test(it)),
          name,
        ).toEqual([])
    }
  })

  test('does not let client and cluster import node, sqlite or storage', () => {
    for (const name of ['@quorumlite/client', '@quorumlite/cluster']) {
      for (const far of ['@quorumlite/node', '@quorumlite/sqlite', '@quorumlite/storage']) {
        expect(table.get(name)).not.toContain(far)
      }
    }
  })
})

describe.each([...table])('%s', (name, allowed) => {
  test('depends only on packages that the table allows', () => {
    const declared = declaredBy(name).filter(isOurs)
    expect(allowed).toEqual(expect.arrayContaining(declared))
  })

  test('imports only its dependencies and modules of Node', () => {
    const declared = [name, ...declaredBy(name)]
    // Users do not install these: only what src/vendor or the console imports is copied into the package.
    const vendored = Object.keys(manifestOf(name).devDependencies ?? {})
    const isVendored = (path: string, { from, typeOnly }: Import): boolean =>
      (typeOnly || /\/src\/vendor\/|^packages\/extensions\/console\//.test(path)) &&
      vendored.includes(packageOf(from) ?? '')
    const undeclared = sourcesOf(name).flatMap((path) =>
      importsOf(path)
        .filter((each) => !isVendored(path, each))
        .map(({ from }) => packageOf(from))
        .filter(
          (from) => from !== undefined && !from.startsWith('node:') && !declared.includes(from),
        )
        .map((from) => `${path} imports ${from}`),
    )
    expect(undeclared).toEqual([])
  })

  test('is private, because only the tarball of `npm run pack` is published', () => {
    expect(manifestOf(name).private).toBe(true)
  })

  test('imports its own files with their extension', () => {
    const wrong = sourcesOf(name).flatMap((path) =>
      importsOf(path)
        .filter(({ from }) => from.startsWith('.') && !/\.(tsx?|js)$/.test(from))
        .map(({ from }) => `${path} imports ${from}`),
    )
    expect(wrong).toEqual([])
  })
})

test('@quorumlite/raft has no dependencies and imports nothing, not even from Node', () => {
  expect(declaredBy('@quorumlite/raft')).toEqual([])
  const imports = sourcesOf('@quorumlite/raft').flatMap((path) => importsOf(path))
  expect(imports.filter(({ from }) => !from.startsWith('.'))).toEqual([])
})

test.each(['runtime', 'wire'])('@quorumlite/%s/browser imports only its own files', (name) => {
  const imports = filesBelow(`packages/core/${name}/src/browser`, '.ts').flatMap(importsOf)
  expect(imports.length).toBeGreaterThan(0)
  expect(imports.filter(({ from }) => !from.startsWith('./'))).toEqual([])
})

test('what a browser loads of @quorumlite/sync imports nothing from Node or from the driver', () => {
  const shared = sourcesOf('@quorumlite/sync').filter(
    (path) => !/\/src\/(server|node)\//.test(path),
  )
  const wrong = shared.flatMap((path) =>
    importsOf(path)
      .filter(({ from }) => !/^@quorumlite\/(runtime|wire)\/browser$/.test(from))
      .filter(({ from }) => /^(node:|@?quorumlite)|\/(server|node)\//.test(from))
      .map(({ from }) => `${path} imports ${from}`),
  )
  expect(wrong).toEqual([])
})

describe('directories and imports', () => {
  const packages = [...table.keys()].map((name) => name.replace('@quorumlite/', ''))

  test.each(packages)('%s has no import cycles between its directories or files', (name) => {
    expect(findDirectoryCycle(importGraphOf(name))).toBeUndefined()
  })

  test.each(packages)('the cycle check reads every file that %s imports', (name) => {
    const graph = importGraphOf(name)
    const unread = [...graph.values()].flat().filter((path) => !graph.has(path))
    // The second pattern matches the import that installed-files.ts uses to stop users' bundlers.
    expect(unread.filter((path) => !/\/wire\/generated\/|cannot be bundled/.test(path))).toEqual([])
  })

  test.each([...table.keys()])('%s does not hide a cycle by importing itself by name', (name) => {
    const imports = sourcesOf(name).flatMap((path) => importsOf(path).map(({ from }) => from))
    const own = imports.filter((from) => packageOf(from) === name)
    expect(own.filter((from) => !from.startsWith(`${name}/vendor/`))).toEqual([])
  })

  test.each(Object.keys(DIRECTORY_ORDER))('a directory of %s imports only lower layers', (name) => {
    expect(findUpwardImports(name)).toEqual([])
  })

  test('packages are imported by their entry points only', () => {
    expect(findDeepImports()).toEqual([])
  })
})

describe('fleet code outside the package fleet', () => {
  const home = directoryOf('@quorumlite/fleet')
  const rows = read(`${home}/README.md`).matchAll(/^\| `[a-z-]+` \| \[[^\]]+\]\((\.\.[^)]+)\) \|/gm)
  const modules = [...rows].map(([, link]) => join(home, link!))
  const sources = [...table.keys()].flatMap(sourcesOf).filter((it) => !it.startsWith(`${home}/`))
  /** The module through which other files may import this one. */
  const moduleOf = (path: string): string => path.replace(/\/fleet\/.*/, '/fleet/index.ts')

  test("is in the modules that the package's README lists", () => {
    const found = new Set(sources.filter((path) => path.includes('fleet')).map(moduleOf))
    expect([...found].toSorted()).toEqual(modules.toSorted())
  })

  test('is imported only through those modules', () => {
    const wrong = sources.flatMap((path) =>
      importsOf(path)
        .filter(({ from }) => from.startsWith('.'))
        .map(({ from }) => join(dirname(path), from))
        .filter((other) => moduleOf(other) !== other && moduleOf(other) !== moduleOf(path))
        .map((other) => `${path} imports ${other}`),
    )
    expect(wrong).toEqual([])
  })
})

describe('the cycle check', () => {
  const graphOf = (imports: string[]) =>
    new Map(
      imports.map((line) => line.split(' imports ')).map(([path, other]) => [path!, [other!]]),
    )

  test.each([
    ['two files', ['a imports b', 'b imports a']],
    ['two directories', ['a/1 imports b/1', 'b/2 imports a/2']],
    ['three directories', ['a/1 imports b/1', 'b/2 imports c/1', 'c/2 imports a/2']],
    ['a file and a directory', ['a/1 imports b', 'b imports a/2']],
    ['nested directories', ['a/b/1 imports a/c/d/1', 'a/c/2 imports a/b/2']],
  ])('finds a cycle between %s', (_, imports) => {
    expect(findDirectoryCycle(graphOf(imports))).toEqual(imports)
  })

  test('accepts files above and below a directory', () => {
    expect(findDirectoryCycle(graphOf(['index imports a/1', 'a/1 imports limits']))).toBeUndefined()
  })

  test('fails if there is nothing to check', () => {
    expect(() => findDirectoryCycle(importGraphOf('no-such-package'))).toThrow('no imports')
  })

  test.each([
    "import './a.ts'",
    "import type { A } from './a.ts'",
    "export * from './a.ts'",
    "export type { A } from './a.ts'",
    "const load = () => import('./a.ts')",
    'const load = () => import(`./a.ts`)',
    "type A = import('./a.ts').A",
  ])('counts %s', (code) => {
    expect(findImports(parseText('b.ts', code))).toMatchObject([{ from: './a.ts' }])
  })
})

/** These packages may use system resources in any file. Every other one is in `SYSTEM_USERS`. */
const UNRESTRICTED = [
  // They implement the clock, threads and the network for the other packages.
  '@quorumlite/runtime',
  '@quorumlite/transport',
  // They work with real files, sockets, processes or browsers throughout.
  '@quorumlite/archive',
  '@quorumlite/console',
  '@quorumlite/http',
  '@quorumlite/load',
  '@quorumlite/run',
  '@quorumlite/sync',
  'quorumlite',
  '@quorumlite/cli',
]

/**
 * The only files in these packages that use the clock, randomness, files, sockets or threads of the
 * system. All others get them as parameters.
 */
const SYSTEM_USERS: Record<string, Record<string, string[]>> = {
  '@quorumlite/raft': {},
  '@quorumlite/wire': {},
  '@quorumlite/pages': {},
  '@quorumlite/sqlite': {
    'packages/core/sqlite/src/engine/engine.ts': ['performance.now'],
    'packages/core/sqlite/src/engine/reader-engine.ts': ['performance.now'],
    'packages/core/sqlite/src/functions/defined-functions.ts': ['performance.now'],
    'packages/core/sqlite/src/module/instantiate.ts': ['Date.now', 'randomFillSync'],
    'packages/core/sqlite/src/module/page-reader.ts': ['node:fs/promises'],
  },
  '@quorumlite/storage': {
    'packages/core/storage/src/journal/directory-files.ts': ['node:fs', 'node:fs/promises'],
    'packages/core/storage/src/leveldb/leveldb-directory.ts': ['node:fs', 'node:fs/promises'],
    'packages/core/storage/src/leveldb/keep-logs.ts': ['node:fs'],
    'packages/core/storage/src/directory-lock.ts': ['node:fs', 'node:fs/promises', 'systemClock'],
    'packages/core/storage/src/drive-cache.ts': ['node:fs/promises'],
    'packages/core/storage/src/file-checks/file-reader.ts': ['node:fs/promises'],
    'packages/core/storage/src/file-checks/identity-check.ts': [
      'node:fs',
      'node:fs/promises',
      'randomBytes',
    ],
    'packages/core/storage/src/file-checks/leveldb-check.ts': ['node:fs'],
    'packages/core/storage/src/journal/write-thread.ts': ['node:fs'],
    'packages/core/storage/src/storage-inspection.ts': ['node:fs/promises'],
    'packages/core/storage/src/open-storage.ts': ['node:fs/promises', 'randomBytes'],
    'packages/core/storage/src/leveldb/table-check-entry.ts': ['node:worker_threads'],
    'packages/core/storage/src/leveldb/table-check.ts': ['node:fs', 'node:fs/promises'],
  },
  '@quorumlite/node': {
    'packages/core/node/src/host/process-restrictions.ts': ['node:fs/promises'],
    'packages/core/node/src/host/private-directory.ts': ['node:fs'],
    'packages/core/node/src/host/replica-worker-entry.ts': ['node:os', 'node:worker_threads'],
    'packages/core/node/src/host/replica-worker.ts': ['systemClock'],
    'packages/core/node/src/host/thread-channel.ts': ['node:worker_threads', 'systemClock'],
    'packages/core/node/src/host/local-databases.ts': ['node:worker_threads', 'systemClock'],
    'packages/core/node/src/lifecycle/data-directory.ts': ['node:fs', 'node:fs/promises'],
    'packages/core/node/src/recovery/recover.ts': ['node:fs/promises', 'systemRandom'],
    'packages/core/node/src/recovery/seed-directory.ts': ['node:fs/promises', 'systemRandom'],
    'packages/core/node/src/formation/unfinished-restore.ts': ['node:fs/promises'],
    'packages/core/node/src/server/access/login-identity.ts': ['node:net'],
    'packages/core/node/src/open-node.ts': ['node:os', 'systemClock'],
    'packages/core/node/src/monitoring/health-server.ts': ['node:http'],
    'packages/core/node/src/lifecycle/lost-storage.ts': ['node:fs/promises'],
    'packages/core/node/src/lifecycle/platform.ts': [
      'node:fs/promises',
      'node:perf_hooks',
      'systemClock',
      'systemRandom',
    ],
    'packages/core/node/src/host/worker-node.ts': ['node:worker_threads', 'systemClock'],
  },
  '@quorumlite/sql': {
    'packages/core/sql/src/execution/function-module.ts': ['node:fs/promises'],
    'packages/core/sql/src/reader/open-reader.ts': ['systemClock', 'systemRandom'],
    'packages/core/sql/src/reader/reader-thread-entry.ts': ['node:worker_threads', 'systemClock'],
    'packages/core/sql/src/reader/start-reader-thread.ts': ['systemClock'],
    'packages/core/sql/src/service/sql-worker-entry.ts': [
      'node:worker_threads',
      'systemClock',
      'systemRandom',
    ],
    'packages/core/sql/src/writer/threads/directory-scratch-disk.ts': [
      'node:fs',
      'node:fs/promises',
    ],
    'packages/core/sql/src/writer/threads/write-thread-entry.ts': [
      'node:worker_threads',
      'systemClock',
    ],
  },
  '@quorumlite/client': {
    'packages/core/client/src/connect.ts': ['systemClock', 'systemRandom'],
  },
  '@quorumlite/cluster': { 'packages/core/cluster/src/access.ts': ['Date.now'] },
  '@quorumlite/testing': { 'packages/core/testing/src/virtual-clock.ts': ['setImmediate'] },
  '@quorumlite/feed': {
    'packages/extensions/feed/src/webhook/deliver-webhook.ts': ['systemRandom'],
    'packages/extensions/feed/src/webhook/next-message.ts': ['systemRandom'],
    'packages/extensions/feed/src/webhook/post-message.ts': ['fetch'],
  },
  '@quorumlite/fleet': {
    'packages/extensions/fleet/src/connect-fleet.ts': ['systemClock', 'systemRandom'],
  },
  '@quorumlite/migrations': {
    'packages/extensions/migrations/src/dry-run.ts': ['randomUUID'],
    'packages/extensions/migrations/src/orm-directory.ts': ['node:fs/promises'],
    'packages/extensions/migrations/src/orm-records.ts': ['randomUUID'],
    'packages/extensions/migrations/src/read-directory.ts': ['node:fs/promises'],
  },
  '@quorumlite/locks': { 'packages/extensions/locks/src/run-exclusively.ts': ['systemRandom'] },
  '@quorumlite/sqlite-files': {
    'packages/extensions/sqlite-files/src/read-committed-file.ts': ['node:fs'],
    'packages/extensions/sqlite-files/src/rollback-journal.ts': ['node:fs'],
    'packages/extensions/sqlite-files/src/temporary-file.ts': ['node:fs', 'node:os', 'randomUUID'],
  },
  '@quorumlite/orms': {
    'packages/extensions/orms/src/kysely/aborted-writes.ts': ['systemClock'],
    'packages/extensions/orms/src/kysely/connection.ts': ['node:timers/promises', 'setImmediate'],
    'packages/extensions/orms/src/shared/migration-scope.ts': ['systemClock'],
    'packages/extensions/orms/src/sqlite3/emulated-database.ts': ['systemClock'],
  },
  '@quorumlite/replica': {
    'packages/extensions/replica/src/claim-file.ts': ['node:fs'],
    'packages/extensions/replica/src/file-writer.ts': ['node:fs'],
    'packages/extensions/replica/src/writer-client.ts': ['node:child_process'],
  },
  '@quorumlite/duckdb': { 'packages/extensions/duckdb/src/sync-state.ts': ['randomUUID'] },
}

test('every package either lists the files that use system resources, or is exempt', () => {
  const classified = [...Object.keys(SYSTEM_USERS), ...UNRESTRICTED]
  expect(classified.toSorted()).toEqual([...table.keys()].toSorted())
})

test('CONTRIBUTING.md names the packages that may use system resources in any file', () => {
  const [, names = ''] = /The rule does not apply to (.*)/.exec(read('CONTRIBUTING.md')) ?? []
  expect([...names.matchAll(/`([^`]+)`/g)].map(([, name]) => name)).toEqual(
    UNRESTRICTED.map((name) => name.replace('@quorumlite/', '')),
  )
})

test.each(Object.entries(SYSTEM_USERS))(
  '%s uses system resources only in the listed files',
  (name, seams) => {
    const uses = sourcesOf(name).flatMap((path) => {
      const found = systemUses(path)
      return found.length > 0 ? [[path, found] as const] : []
    })
    expect(Object.fromEntries(uses)).toEqual(seams)
  },
)

test.each([
  [
    'instanceof Uint8Array',
    'fails for arrays of another context: use isUint8Array',
    /\/(cli|libp2p)\/|^packages\/extensions\/console\//,
  ],
  [
    "addEventListener('abort'",
    'makes Node warn when many calls share a signal: use onAbort',
    /^packages\/\w+\/(runtime|console)\/|\/cli\/src\/shell\//,
  ],
  ['.sync()', "is missing under Yarn Plug'n'Play: use syncFile", /\/sync-directory\.ts$/],
  ['.datasync()', "is missing under Yarn Plug'n'Play: use syncFile", /\/sync-directory\.ts$/],
])('no package uses %s, which %s', (text, _, exempt) => {
  const sources = [...table.keys()].flatMap(sourcesOf).filter((path) => !exempt?.test(path))
  expect(sources.filter((path) => read(path).includes(text))).toEqual([])
})

describe('the harness', () => {
  const codeBelow = (...directories: string[]): string[] =>
    directories.flatMap((it) => filesBelow(it, '.ts', '.tsx', '.js', '.mjs', '.cjs'))
  const matching = (paths: readonly string[], pattern: RegExp): string[] =>
    paths.filter((path) => pattern.test(read(path)))
  const tooling = codeBelow('test', 'bench').filter((it) => it !== 'test/architecture.test.ts')
  /** The runners copy these directories into separate projects, which cannot import the harness. */
  const COPIED = /^test\/(adapters|consumers|http-clients|runtimes)\/[^/]+\//
  const users = tooling.filter((path) => !COPIED.test(path) && !path.startsWith('test/harness/'))

  test('is not used by the product', () => {
    const product = [...codeBelow('packages', 'examples'), ...filesBelow('packages', '.json')]
    expect(matching(product, /@quorumlite\/harness|test\/harness/)).toEqual([])
  })

  test('is the only code that tests share with the benchmarks', () => {
    const tests = tooling.filter((path) => /^test\/(?!(unit|integration)\/bench\/)/.test(path))
    expect(matching(tests, /(@quorumlite|\.\.)\/bench\b/)).toEqual([])
    expect(matching(codeBelow('bench'), /\.\.\/test\/|@quorumlite\/test\b/)).toEqual([])
  })

  test('replaces the demo, which only its own test imports', () => {
    expect(matching(tooling, /\/(src|dist)\/demo\//)).toEqual([
      'test/integration/cli/spawned-node.test.ts',
    ])
  })

  test('creates all temporary directories', () => {
    expect(matching(users, /(?<!')\bmkdtemp/)).toEqual([])
  })

  test('starts all long-running child processes', () => {
    expect(matching(users, /\b(spawn|fork)\b[^}]*\} from 'node:child_process'/)).toEqual([
      // Its `rm` has to outlive the runner.
      'test/adapters/run.mjs',
      // It passes a file descriptor with a specific number.
      'test/unit/run/launcher.test.ts',
    ])
  })
})

test('architecture.md stays an overview, and the README of each package has the details', () => {
  expect(read('docs/internals/architecture.md').split(/\s+/).length).toBeLessThan(3_000)
})
