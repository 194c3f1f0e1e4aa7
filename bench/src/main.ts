// npm run bench -- SUITE --seconds S --repeats R --only TEXT --json FILE

import { accessSync, constants, existsSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { PRODUCT_VERSION } from '@quorumlite/wire'
import { removeLeftoversAtExit } from '@quorumlite/harness/leftovers'
import { createProgressLine } from '@quorumlite/harness/progress'
import { createEngine } from '@quorumlite/sqlite'
import { helpText, parseArguments, UsageError, type Arguments } from './arguments.ts'
import { describeMachine, measureSyncFloor } from './machine.ts'
import { formatTable, writeReport } from './report.ts'
import { HAS_ROUND_TRIP, runWithRoundTrip } from './round-trip.ts'
import type { Suite } from './suite.ts'
import { archive } from './suites/archive.ts'
import { eventLoop } from './suites/event-loop.ts'
import { failover } from './suites/failover.ts'
import { features } from './suites/features.ts'
import { footprint } from './suites/footprint.ts'
import { hostile } from './suites/hostile.ts'
import { memory } from './suites/memory.ts'
import { migrations } from './suites/migrations.ts'
import { online } from './suites/online.ts'
import { overload } from './suites/overload.ts'
import { peers } from './suites/peers.ts'
import { postgresImport } from './suites/postgres-import.ts'
import { restart } from './suites/restart.ts'
import { runSuite } from './suites/run.ts'
import { space } from './suites/space.ts'
import { vectors } from './suites/vectors.ts'
import { writes } from './suites/writes.ts'

const SUITES: readonly Suite[] = [
  writes,
  peers,
  features,
  failover,
  overload,
  eventLoop,
  restart,
  footprint,
  memory,
  space,
  archive,
  vectors,
  migrations,
  online,
  postgresImport,
  runSuite,
  hostile,
]

const EXIT_FAILURE = 1
const EXIT_USAGE = 2

removeLeftoversAtExit()
const progress = createProgressLine(process.stderr)
process.exitCode = await main(process.argv.slice(2))

async function main(args: readonly string[]): Promise<number> {
  try {
    const parsed = parseArguments(args, SUITES)
    if (parsed && !HAS_ROUND_TRIP) {
      await parsed.suite.install?.({
        selects: matcherOf(parsed.only),
        progress: progress.show,
        base: parsed.base,
      })
      progress.clear()
      if (parsed.roundTripMs > 0) return await runWithRoundTrip(parsed.roundTripMs)
    }
    if (parsed) await run(parsed)
    else console.log(helpText(SUITES))
    return 0
  } catch (error) {
    progress.clear()
    if (error instanceof UsageError) {
      console.error(`bench: ${error.message}\n  'npm run bench -- --help' lists suites and options`)
      return EXIT_USAGE
    }
    console.error(`bench: ${explain(error)}`)
    if (process.env['QL_BENCH_TRACE']) console.error(error)
    return EXIT_FAILURE
  }
}

async function run({ suite, only, json, ...settings }: Arguments): Promise<void> {
  // Checks them now instead of at the end of the run.
  if (json !== undefined) assertWritable('--json', json)
  if (settings.svg !== undefined) assertWritable('--svg', settings.svg)
  const machine = describeMachine()
  const versions: Record<string, string> = await productVersions()
  const floor = { fdatasyncP50Ms: measureSyncFloor() }
  const { cores, cpu, node } = machine
  console.log(
    `${suite.name}: ${cores} x ${cpu}, Node ${node}, fdatasync p50 ${floor.fdatasyncP50Ms.toFixed(2)} ms`,
  )
  const offered = new Set<string>()
  const remarks: string[] = []
  if (settings.roundTripMs > 0) remarks.push(`The round trip was ${settings.roundTripMs} ms.`)
  const matches = matcherOf(only)
  const results = await suite.run({
    ...settings,
    selects: (name) => {
      offered.add(name)
      return matches(name)
    },
    hasFilter: only !== undefined,
    progress: progress.show,
    remark: (words) => void remarks.push(words),
    addVersion: (what, version) => void (versions[what] = version),
  })
  progress.clear()
  const names = [...offered]
  if (only !== undefined && !names.some(matches)) {
    throw new UsageError(`no measurement contains '${only}'; there are: ${names.join('; ')}`)
  }
  if (results.length > 0) console.log(`\n${formatTable(results)}`)
  for (const words of remarks) console.log(words)
  if (json === undefined) return
  const { seconds, repeats, scale } = settings
  const suiteName = suite.name
  writeReport(json, {
    suite: suiteName,
    seconds,
    repeats,
    scale,
    machine,
    versions,
    floor,
    remarks,
    results,
  })
}

function matcherOf(only: string | undefined): (name: string) => boolean {
  return (name) => only === undefined || only.split('|').some((text) => name.includes(text))
}

async function productVersions(): Promise<Record<string, string>> {
  using engine = await createEngine()
  return {
    node: process.versions.node,
    quorumlite: PRODUCT_VERSION,
    sqlite: engine.sqliteVersion,
  }
}

function assertWritable(option: string, file: string): void {
  try {
    accessSync(existsSync(file) ? file : dirname(resolve(file)), constants.W_OK)
  } catch (cause) {
    throw new UsageError(`${option} ${file} cannot be written: ${(cause as Error).message}`, {
      cause,
    })
  }
}

/** One line for each error and its causes. */
function explain(error: unknown): string {
  const lines: string[] = []
  for (let each = error; each instanceof Error; each = each.cause) {
    const { code, hint } = each as { code?: unknown; hint?: unknown }
    lines.push(typeof code === 'string' ? `${each.message} (${code})` : each.message)
    if (typeof hint === 'string') lines.push(hint)
  }
  return lines.length > 0 ? lines.join('\n  ') : String(error)
}
