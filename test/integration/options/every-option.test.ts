// Every public call with every option of the others: the option is honored, harmless or rejected.
//
// The calls and options come from the declaration files. The test runs a call to see what it does,
// and `MEANINGS` says whether an option concerns such a call. If so, the call must reject the
// option, or its result must show that it obeyed. If not, the option must change nothing.

import { inspect, isDeepStrictEqual } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { scaledStride } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { type GatewayFixture, startGateway } from '../http/gateway-fixture.ts'
import { ANY, type Behavior, createProbes, MARK, type Probe } from './probes.ts'
import { readPublicCalls } from './public-calls.ts'

/** These calls have no probe. */
const UNPROBED = [
  // Users implement these, or an ORM calls them.
  /^(ChangesetTarget|DuckDB\w+Like|Gateway(Archive|Logger)|ImportFile|PrismaQuorumlite|QuorumliteDialect|Real|Sql(Aggregate|Function)|WorkerHandle)\./,
  // They follow the API of another project, or of the language.
  /^(Sqlite3\w+|WaSqliteApi)\.|^(Gateway|SyncHandler)\.(fetch|listener|upgrade)$|^QuorumliteDatabase\.batch$|^new \w+Error$/,
  /^(date|numeric|time|timestamp)$/,
  // It runs only in a browser's worker, and has the check of `openSynced`.
  /^serveSynced$/,
]
/** These have no options parameter, and no sibling from which a caller could expect one. */
const WITHOUT_OPTIONS = [
  /\.(close|rollback)$/,
  /^(RowStream|ExportStream|ChangeStream|MessageDelivery|LiveRows|TestCluster|SyncedDatabase|MutationContext)\./,
  /^(real|sql|message|mutation|defineMutations|toChangeset|applyChangeset|Quorumlite\.health)$/,
  /^(generateSecret|addSecret|retireSecret|addArchiveKey|setDataAside|readDatabaseFile|freeAddresses)$/,
  /^(indexedDb|opfs|file|memory)$/,
]

type Given = Record<string, unknown>
type Concerns = (call: Behavior, value: unknown, options: Given) => boolean | undefined

const changes = (call: Behavior) => call.changesRows || call.administers
const nothing: Concerns = () => false
const ifTrueAndChanging: Concerns = (call, value) => value === true && changes(call)
const creation: Concerns = (call, value) => (value ? changes(call) : call.createsDatabase)
const format: Concerns = (call, value) => value !== false && call.returnsRows

/** Which calls each option concerns, by its documentation. Any other option concerns all calls. */
const MEANINGS: Record<string, Concerns> = {
  readOnly: ifTrueAndChanging,
  foreignKeysOff: (call, value) => (value ? changes(call) : 'foreignKeysOff' in Object(call.does)),
  migration: ifTrueAndChanging,
  ifExists: ifTrueAndChanging,
  ifNotExists: ifTrueAndChanging,
  replace: ifTrueAndChanging,
  force: ifTrueAndChanging,
  create: creation,
  ifEmpty: creation,
  commit: (call, value) => value === 'chunk' && changes(call),
  onCommit: changes,
  durationMs: (call) => call.administers || call.staysOpen,
  drainMs: (call) => call.administers,
  tables: (call, value) => value !== false && call.administers,
  values: format,
  columnTypes: format,
  integers: format,
  rowsBytesMax: (call) => call.returnsRows && !call.staysOpen,
  attach: (call) => call.returnsRows || call.staysOpen || changes(call) || call.compilesSql,
  consistency: (call, value) => value !== 'stale' && call.mayBeBehind,
  maxStalenessMs: (call) => call.mayBeBehind,
  readFrom: (call, value) => value !== 'any' && call.mayBeBehind && call.returnsRows,
  position: (call, _, { consistency }) =>
    consistency !== 'session' || call.mayBeBehind || call.copiesDatabase,
  retries: nothing,
  long: nothing,
  concurrent: nothing,
  pipelined: nothing,
  chunkRows: nothing,
  onProgress: nothing,
}

/** How a result shows that a call has obeyed an option that its type does not have. */
const EVIDENCE: Record<string, RegExp> = {
  values: new RegExp(`\\[ ${MARK} \\]`),
  columnTypes: /columnTypes: \[/,
}

const { calls, values } = readPublicCalls()
const stack = new AsyncDisposableStack()
let fixture: GatewayFixture
let probes: [name: string, probe: Probe][]

beforeAll(async () => {
  fixture = await startGateway({}, { client: { timeoutMs: 60_000 } })
  stack.defer(() => fixture.close())
  probes = Object.entries(await createProbes(fixture, stack)).map(([name, probe]) => [
    name,
    typeof probe === 'function' ? { run: probe } : probe,
  ])
})

afterAll(() => stack.disposeAsync())

const callOf = (name: string): string => name.split(':')[0]!
const subjectOf = (options: Given): string => Object.keys(options).at(-1)!
const ownOptionsOf = (name: string): ReadonlySet<string> =>
  (name.endsWith('statement') ? new Set(['name']) : calls.get(callOf(name))) ?? new Set()

/** Each sample has one option as its last property, after those that this option requires. */
function samplesOf(option: string): Given[] {
  const position = { ...fixture.ql.client.position, index: 1e9 }
  if (option === 'position') return [{ position }, { consistency: 'session', position }]
  if (option === 'signal') return [{ signal: new AbortController().signal }]
  return Array.from(values.get(option)!, (value) => ({ [option]: value }))
}

/** Adds an unknown option at the end, so that the call fails in any case, and has no effect. */
async function isAccepted({ run }: Probe, options: Given): Promise<boolean> {
  const error = await Promise.try(run, { ...options, unknownOption: 1 } as never).then(
    () => new Error('the call has accepted an unknown option'),
    (cause: Error & { code?: string }) => cause,
  )
  const rejected = /^(?:option|unknown option) `?(\w+)/.exec(error.message)?.[1] ?? ''
  if (rejected === 'unknownOption' || rejected in options) return rejected === 'unknownOption'
  throw error
}

async function readState() {
  const { db, client, cluster } = fixture.ql
  const databases = await client.databases()
  return {
    rows: [...(await db.query('select * from t'))],
    databaseCount: databases.length,
    settings: [
      databases.map(({ pagesMax }) => pagesMax),
      (await cluster.access.principals()).length,
      (await cluster.access.tokens()).length,
    ],
  }
}

/** Runs a call. Returns what it did, and its rows as text. */
async function observe({ run }: Probe, options: Given | undefined) {
  const before = await readState()
  let result = await run(options as never)
  const staysOpen = Symbol.asyncIterator in Object(result)
  if (staysOpen) for await (result of result as AsyncIterable<unknown>) break
  const after = await readState()
  const text = inspect(result, { depth: 4, breakLength: Infinity, showHidden: true })
  const rows = new RegExp(`mark: ${MARK}n?|\\[ ${MARK}n?,`).exec(text)?.[0]
  const behavior = {
    changesRows: !isDeepStrictEqual(before.rows, after.rows),
    administers: !isDeepStrictEqual(before.settings, after.settings),
    createsDatabase: after.databaseCount > before.databaseCount,
    returnsRows: rows !== undefined,
    staysOpen,
  }
  return { behavior, rows, result }
}

/** Makes the call for real, because some checks come after those of the options' names. */
async function isHonoredOrRejected(probe: Probe, sample: Given): Promise<boolean> {
  const option = subjectOf(sample)
  const before = await readState()
  try {
    const { result } = await observe(probe, sample)
    return EVIDENCE[option]?.test(inspect(result, { depth: 4, breakLength: Infinity })) ?? false
  } catch (error) {
    const message = expect.stringContaining(option)
    expect(error).toMatchObject({ code: 'INVALID_ARGUMENT', message })
    return isDeepStrictEqual(await readState(), before)
  }
}

/** Joins samples of different options, so that few runs try them all. */
function combine(samples: readonly Given[]): Given[] {
  const groups = [...Map.groupBy(samples, subjectOf).values()]
  const length = Math.max(...groups.map((group) => group.length))
  return Array.from({ length }, (_, i) => Object.assign({}, ...groups.map((group) => group[i])))
}

async function findProblems(name: string, probe: Probe): Promise<string[]> {
  const own = ownOptionsOf(name)
  const accepted: Given[] = []
  // An option without a meaning has to be rejected like any unknown name, so a part of them will do.
  const stride = scaledStride(4)
  for (const [i, option] of [...values.keys()].entries()) {
    const isShared = option in MEANINGS || option === 'timeoutMs' || option === 'signal'
    if (own.has(option) || (!isShared && (i + SEED) % stride !== 0)) continue
    for (const sample of samplesOf(option))
      if (await isAccepted(probe, sample)) accepted.push(sample)
  }
  if (accepted.length === 0) return []
  const plain = probe.isOnlyChecked ? undefined : await observe(probe, undefined)
  const behavior = { ...plain?.behavior, ...probe.known }
  const problems: string[] = []
  const harmless: Given[] = []
  for (const sample of accepted) {
    const option = subjectOf(sample)
    const done = (behavior.does as Given | undefined)?.[option]
    const isDone = done === ANY || done === sample[option]
    const concerns = MEANINGS[option] ?? (() => true)
    if (isDone || !concerns(behavior, sample[option], sample)) harmless.push(sample)
    else if (!plain || !(await isHonoredOrRejected(probe, sample)))
      problems.push(`${name} ignores ${inspect(sample, { depth: 0 })}`)
  }
  for (const options of plain ? combine(harmless) : []) {
    const { behavior: actual, rows } = await observe(probe, options)
    if (!isDeepStrictEqual([actual, rows], [plain!.behavior, plain!.rows]))
      problems.push(`${name} is changed by one of ${inspect(options, { depth: 0 })}`)
  }
  return problems
}

test('every public call has a probe', () => {
  expect(values.size).toBeGreaterThan(150)
  const probed = new Set(probes.map(([name]) => callOf(name)))
  const isExempt = (name: string): boolean =>
    [...UNPROBED, ...(calls.get(name) ? [] : WITHOUT_OPTIONS)].some((it) => it.test(name))
  expect([...calls.keys()].filter((name) => !probed.has(name) && !isExempt(name))).toEqual([])
  expect([...probed].filter((name) => !calls.has(name))).toEqual([])
})

test('every option of another call is honored, harmless or rejected', async () => {
  const problems: string[] = []
  for (const [name, probe] of probes)
    problems.push(...(await findProblems(name, probe).catch((error) => [`${name}: ${error}`])))
  expect(problems).toEqual([])
})

test('one object serves for transactions, their statements and all other calls of a client', async () => {
  const { signal } = new AbortController()
  const shared = { timeoutMs: 60_000, signal, retries: 2, concurrent: true, integers: 'mixed' }
  const ofDriver =
    /^(Database\.(?!begin)|Transaction\.(?!transaction)|Client\.(?!database$)|ClusterAccess\.|migrate$|liveQuery)/
  for (const [name, probe] of probes) {
    if (!ofDriver.test(name) || name.endsWith('statement')) continue
    expect(await isAccepted(probe, shared), name).toBe(true)
  }
})
