// Rules for directories and imports within the packages. Each function returns the violations.

import assert from 'node:assert'
import { dirname, join } from 'node:path/posix'
import { findCycle } from '../checkers/graph.ts'
import { filesBelow, importsOf, PACKAGE_DIRECTORIES, read } from './sources.ts'

/**
 * No package may have a cycle, and these packages also prescribe the direction of imports. A
 * directory imports only directories below it in this list. `.` is the directory `src` itself. A
 * file that is listed has a rank of its own. The directories of an inner list share a rank.
 */
export const DIRECTORY_ORDER: Readonly<Record<string, readonly (string | readonly string[])[]>> = {
  client: [
    'index.ts',
    'internal.ts',
    'sql-session',
    '.',
    'transactions',
    'page-streams',
    'writes',
    'reads',
    'connections',
    'encoding',
    'sql-text',
    'tracing',
    'timing',
    'api',
    'gateway-hooks.ts',
    'limits.ts',
  ],
  node: [
    '.',
    'host',
    'recovery',
    'lifecycle',
    'keys',
    'formation',
    ['server', 'server/fleet'],
    'server/access',
    'server/quotas',
    'replica/wiring',
    'replica/reporting',
    'replica',
    'replica/purge',
    'replica/page-streams',
    'replica/snapshot',
    'replica/integrity',
    'replica/apply',
    'replica/leadership',
    'replica/membership',
    'replica/writes',
    'replica/feed-expiry',
    'replica/leases',
    'replica/reads',
    'replica/checkpoint',
    'replica/raft',
    'replica/old-formats',
    ['replica/state-machine', 'replica/state-machine/fleet'],
    'monitoring',
    'api',
  ],
  sql: [
    '.',
    'service',
    'client',
    'databases',
    'writer/threads',
    'writer/online',
    'writer/online/catch-up',
    'writer/online/plan',
    ['writer', 'writer/transactions', 'writer/long-writes'],
    'planner',
    'capture',
    'page-cache',
    'reader',
    'reader/filtered-feed',
    'import',
    'execution',
    'execution/migration',
    'execution/table-guard',
    'execution/lineage',
    'protocol',
  ],
}

const SOURCES = filesBelow('packages', '.ts', '.tsx').filter((path) => path.includes('/src/'))

const rootOf = (name: string): string =>
  `${PACKAGE_DIRECTORIES.get(name) ?? PACKAGE_DIRECTORIES.get(`@quorumlite/${name}`)}/src/`

function sourcesOf(name: string): string[] {
  return SOURCES.filter((path) => path.startsWith(rootOf(name)))
}

/** The files of its own package that a file imports, also for types only. */
function dependenciesOf(path: string): string[] {
  return importsOf(path).flatMap(({ from }) =>
    from.startsWith('.') ? [join(dirname(path), from)] : [],
  )
}

/** For each file, the files that it imports. */
export type ImportGraph = ReadonlyMap<string, readonly string[]>

/** The imports within a package, including type-only and dynamic imports. */
export function importGraphOf(name: string): ImportGraph {
  return new Map(sourcesOf(name).map((path) => [path, dependenciesOf(path)]))
}

/**
 * Looks for a cycle among the entries of a directory, at any depth. Each file is an entry, and so
 * is each subdirectory with everything in it. A cycle between files is therefore found as well.
 *
 * @returns one import for each step of a cycle, or undefined if there is no cycle
 */
export function findDirectoryCycle(imports: ImportGraph): string[] | undefined {
  const ids = new Map<string, number>()
  const idOf = (entry: string): number => ids.get(entry) ?? ids.set(entry, ids.size).size - 1
  const graph = new Map<number, Set<number>>()
  const examples = new Map<string, string>()
  for (const [path, others] of imports) {
    for (const other of others) {
      const [from, to] = [idOf(entryOf(path, other)), idOf(entryOf(other, path))]
      graph.set(from, (graph.get(from) ?? new Set<number>()).add(to))
      examples.set(`${from} ${to}`, `${path} imports ${other}`)
    }
  }
  assert(graph.size > 0, 'there are no imports to check')
  return findCycle(graph)?.map((id, i, cycle) => examples.get(`${id} ${cycle[i + 1] ?? cycle[0]}`)!)
}

/** The entry that contains `path`, in the deepest directory that also contains `other`. */
function entryOf(path: string, other: string): string {
  const directory = dirname(path)
  return directory === '.' || other.startsWith(`${directory}/`) ? path : entryOf(directory, other)
}

/** Imports of a directory above, and directories that are not listed. */
export function findUpwardImports(name: string): string[] {
  const order = DIRECTORY_ORDER[name]
  assert(order && sourcesOf(name).length > 0, `${name} has no layers or no files to check`)
  const rankOf = (path: string): number => {
    const file = path.slice(rootOf(name).length)
    const listed = order.includes(file) ? file : dirname(file)
    return order.findIndex((entry) => [entry].flat().includes(listed))
  }
  return sourcesOf(name).flatMap((path) => {
    const rank = rankOf(path)
    if (rank < 0) return [`${path} is in a directory without a rank`]
    return dependenciesOf(path)
      .filter((other) => rankOf(other) < rank)
      .map((other) => `${path} imports ${other}`)
  })
}

/** Imports of files that the `exports` of their package do not list. */
export function findDeepImports(): string[] {
  const entries = new Set(
    [...PACKAGE_DIRECTORIES].flatMap(([name, directory]) => {
      const { exports = {} } = JSON.parse(read(`${directory}/package.json`)) as { exports?: object }
      return Object.keys(exports).map((entry) => join(name, entry))
    }),
  )
  return SOURCES.flatMap((path) =>
    importsOf(path)
      .filter(({ from }) => /^(@quorumlite|quorumlite)\b/.test(from) && !entries.has(from))
      .map(({ from }) => `${path} imports ${from}`),
  )
}
