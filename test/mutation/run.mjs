// Measures which share of Stryker's mutants of the client's transactions the tests notice. See README.md.

import assert from 'node:assert'
import { createHash, randomInt } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { parseArgs } from 'node:util'
import { globSync } from 'tinyglobby'
import { instrument } from './instrument.mjs'
import { TestProcess } from './test-process.mjs'

const SOURCES = 'packages/core/client/src/{transactions,sql-session}/*.ts'
/** These tests run in virtual time, so their results do not depend on the load of the machine. */
const TESTS = [
  'test/unit/client/{transcripts,transactions/*}.test.ts',
  'test/integration/transactions/{local-transactions,replay,shared-grant,write-lock}.test.ts',
  'test/integration/recovery/open-transaction.test.ts',
  'test/integration/semantics/{savepoints,session-counters}.test.ts',
]
/** A change of these files can change the result of any test in their parent directory. */
const TEST_INPUTS = '{support,transcripts}/*'
/** These files contain test cases that the listed tests import. */
const SHARED_CASES = 'test/conformance/database-*.ts'
const NOTICED_PERCENT_MIN = 90
const RESULTS = 'build/mutation'
/** A test hangs after this CPU time, plus ten times what it needs without a mutant. */
const HANG_MS = 12_000
/** Cheap tests of a file run together up to this time, because each run evaluates the file again. */
const BATCH_MS = 500
const NEARBY_LINES = 12

const { values: options } = parseArgs({
  options: {
    seed: { type: 'string', default: String(randomInt(1, 1e9)) },
    count: { type: 'string', default: '200' },
    only: { type: 'string', default: '' },
    seconds: { type: 'string', default: '15' },
  },
})

process.chdir(join(import.meta.dirname, '../..'))
mkdirSync(RESULTS, { recursive: true })
const sourceFiles = globSync(SOURCES).toSorted()
const sourcesHash = hash(sourceFiles.map(read))
const { sources, mutants } = await stored(['mutants', process.cwd()], () =>
  instrument(sourceFiles, 'node_modules/.cache'),
)
const sample = mutants
  .filter(({ file, line }) => new RegExp(options.only).test(`${file}:${line}`))
  .map((mutant) => ({ ...mutant, rank: hash([options.seed, mutant.id]) }))
  .toSorted((a, b) => a.rank.localeCompare(b.rank))
  .slice(0, Number(options.count))
console.log(`--seed ${options.seed} chooses ${sample.length} of ${mutants.length} mutants.`)

const worker = await TestProcess.open(sources)
const { tests, testsByMutant, constants } = await measureCoverage()
let noticed = 0
for (const mutant of sample) {
  const { isNoticed, reason } = await tryMutant(mutant)
  if (isNoticed) noticed++
  const place = `${basename(mutant.file)}:${mutant.line}`
  const change = `${shorten(mutant.original)} → ${shorten(mutant.replacement)}`
  console.log(`${isNoticed ? 'noticed ' : 'SURVIVED'} ${place}  ${change}  (${reason})`)
}
await worker.close()
const percent = (100 * noticed) / sample.length
console.log(
  `The tests have noticed ${noticed} of ${sample.length} mutants: ${percent.toFixed(1)} %.`,
)
process.exitCode = percent >= NOTICED_PERCENT_MIN ? 0 : 1

/** Runs all tests without a mutant. `constants` are the mutants that act while a module is loaded. */
async function measureCoverage() {
  const coverage = {
    tests: [],
    testsByMutant: new Map(mutants.map(({ id }) => [id, []])),
    constants: new Set(),
  }
  for (const file of globSync(TESTS).toSorted()) {
    const fileHash = hash(
      [file, ...globSync([join(dirname(file), TEST_INPUTS), SHARED_CASES]).toSorted()].map(read),
    )
    const result = await stored(['coverage', fileHash], async () => {
      const run = await worker.run(file, { cpuMsMax: 600_000 })
      assert(run.errors.length === 0, `${file} fails without a mutant:\n${run.errors.join('\n')}`)
      console.log(`${file}: ${run.tests.length} tests pass without a mutant.`)
      return run
    })
    for (const id of result.reachedOutsideTests) coverage.constants.add(id)
    for (const each of result.tests) {
      const test = { ...each, file, fileHash }
      coverage.tests.push(test)
      for (const id of test.reached) coverage.testsByMutant.get(id).push(test)
    }
  }
  return coverage
}

async function tryMutant(mutant) {
  const reaching = testsByMutant.get(mutant.id)
  const isConstant = reaching.length === 0 && constants.has(mutant.id)
  const candidates = mostPromisingFirst(isConstant ? tests : reaching, mutant, isConstant)
  let leftMs = 1000 * Number(options.seconds)
  let passed = 0
  for (const batch of toBatches(candidates)) {
    const key = ['trial', mutant.id, batch.fileHash, batch.testIds]
    const failure = await stored(key, () => findFailure(batch, { mutantId: mutant.id, isConstant }))
    if (failure) return { isNoticed: true, reason: shorten(failure) }
    passed += batch.testIds.length
    leftMs -= batch.costMs
    if (leftMs <= 0) break
  }
  return { isNoticed: false, reason: `${passed} of ${candidates.length} tests were tried` }
}

/** The first batches are small, because one of the first tests notices most mutants. */
function toBatches(candidates) {
  const batches = []
  for (const { id, file, fileHash, costMs } of candidates) {
    const hasRoom = (it, i) =>
      it.file === file && it.testIds.length < 2 ** (i + 1) && it.costMs + costMs <= BATCH_MS
    let batch = batches.find(hasRoom)
    if (!batch) batches.push((batch = { file, fileHash, testIds: [], costMs: 0 }))
    batch.testIds.push(id)
    batch.costMs += costMs
  }
  return batches
}

/** Returns an error of the tests with the mutant, if they pass without it right afterwards. */
async function findFailure({ file, testIds, costMs }, mutation) {
  const request = { testIds, cpuMsMax: HANG_MS + 10 * costMs }
  const errorWith = async (change) =>
    (await worker.run(file, { ...request, ...change })).errors[0] ?? null
  const error = await errorWith(mutation)
  if (!error || !(await errorWith({}))) return error
  // This mutant or an earlier one has damaged the state of the process.
  await worker.stop()
  assert.equal(await errorWith({}), null, `a test of ${file} fails without the others`)
  return await errorWith(mutation).finally(() => worker.stop())
}

/** Prefers cheap tests, and those that reach code near the mutant which few others reach. */
function mostPromisingFirst(candidates, mutant, isConstant) {
  const weights = new Map()
  for (const { id, file, line } of mutants) {
    if (file !== mutant.file) continue
    const isNearby = isConstant || Math.abs(line - mutant.line) <= NEARBY_LINES
    const reaching = testsByMutant.get(id)
    for (const test of reaching)
      weights.set(test, (weights.get(test) ?? 0) + (isNearby ? 1 : 0.02) / reaching.length)
  }
  const promise = (test) => (weights.get(test) ?? 0) / (test.costMs + 20)
  return candidates.toSorted((a, b) => promise(b) - promise(a))
}

/** Keeps a result for as long as the mutated sources are the same, so that a run can be resumed. */
async function stored([kind, ...key], compute) {
  const path = join(RESULTS, `${kind}-${hash([sourcesHash, ...key])}.json`)
  if (!existsSync(path)) {
    writeFileSync(`${path}.partial`, JSON.stringify(await compute()))
    renameSync(`${path}.partial`, path)
  }
  return JSON.parse(read(path))
}

function hash(values) {
  return createHash('sha256').update(JSON.stringify(values)).digest('hex').slice(0, 16)
}

function read(path) {
  return readFileSync(path, 'utf8')
}

function shorten(text) {
  const line = text.replaceAll(/\s+/g, ' ')
  return line.length > 70 ? `${line.slice(0, 69)}…` : line
}
