// npm run soak: see README.md.

import { randomInt } from 'node:crypto'
import { setMaxListeners } from 'node:events'
import { cpSync, existsSync, mkdirSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join, resolve } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { removeLeftoversAtExit } from '@quorumlite/harness/leftovers'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { createProgressLine } from '@quorumlite/harness/progress'
import { verifyDirectory } from '@quorumlite/node'
import { openArchive } from 'quorumlite/archive'
import { SeededRandom } from '../sim/random.ts'
import { Deployment } from './deployment.ts'
import { Journal } from './journal.ts'
import { writeReport } from './report.ts'
import { compareLevels, FIGURES, GROWTH_MAX, type Sample, takeSample } from './samples.ts'
import type { ServiceSettings } from './service-process.ts'
import { judge } from './verdict.ts'
import { Workload } from './workload.ts'

const HELP = `Usage: npm run soak -- [OPTION...]

Runs a three-process service on this machine, exercises many features together, and verifies every result.
Requires two dedicated cores, 2 GB of memory and 2 GB of temporary disk space. Press Ctrl-C to stop early.

  --minutes N        test duration (default: 120)
  --steady           inject no faults. Runs of 40 minutes or more fail if memory, disk usage, file
                     descriptors or latency grow by more than ${100 * GROWTH_MAX}% from the second quarter to the last
  --fault-every N    mean number of seconds between faults (default: 40)
  --rate N           write transactions per second; other workloads scale with it (default: 40, or
                     130 with --steady)
  --seed N           random seed; reproduces the choice of faults and requests, but not their timing
  --out DIR          directory for the report and logs (default: build/soak-SEED). If it contains
                     an earlier run, the new output goes to DIR/run-2, and so on
  --inject BUG       inject 'leak' or 'lost-write' to check that the soak test detects it

Exit codes: 0 if the run passes, 1 if it fails, 2 for an invalid option, and 130 if it is
interrupted with Ctrl-C before any failure.`

/** Before this, the histories that the service keeps have not filled by the second quarter. */
const LEVEL_MINUTES_MIN = 40
const SAMPLES_MAX = 240
/** One Ctrl-C can arrive twice within this time: from the terminal, and forwarded by npm. */
const SAME_SIGNAL_MS = 500

const options = readOptions()
const { minutes, steady, seed, directory } = options
const journal = new Journal(directory)
const samples: Sample[] = []
const progress = createProgressLine(process.stdout)
const over = new AbortController()
setMaxListeners(0)
const setting = `\`npm run soak -- --minutes ${minutes} --rate ${options.rate} ${steady ? '--steady' : `--fault-every ${options.faultEvery}`} --seed ${seed}${options.inject ? ` --inject ${options.inject}` : ''}\`, with Node ${process.versions.node} on ${availableParallelism()} cores`

removeLeftoversAtExit()
// The first Ctrl-C ends the load, and still checks and reports.
const [exitAtOnce] = process.listeners('SIGINT')
let isInterrupted = false
process.removeAllListeners('SIGINT').on('SIGINT', () => {
  if (isInterrupted) return
  isInterrupted = true
  setTimeout(() => process.once('SIGINT', exitAtOnce!), SAME_SIGNAL_MS)
  console.log('\nChecking what has run so far. Press Ctrl-C again to quit.')
  over.abort()
})
console.log(`${setting}\nThe report and the logs are in ${directory}`)
journal.note(setting)
const cluster = await ProcessCluster.prepare(3)
const deployment = new Deployment(cluster, journal, options.inject)
await run().catch((error: unknown) =>
  journal.violate(error instanceof Error ? error.stack! : JSON.stringify(error)),
)
over.abort()
const { text: verdict, exitCode } = judge(journal, isInterrupted)
const hasFailed = journal.violations.length > 0
await Promise.allSettled(deployment.instances.map(async (it) => it.end('SIGKILL')))
if (hasFailed)
  cpSync(cluster.directory, join(directory, 'data'), {
    recursive: true,
    filter: (it) => !it.endsWith('.sock'),
  })
const growth = judgesGrowth()
  ? ''
  : ` Growth was not judged: that needs --steady and ${LEVEL_MINUTES_MIN} minutes.`
const summary = `${describeProgress()}.${growth}`
writeReport(journal, samples, verdict, `${setting}\n\n${summary}`)
progress.clear()
for (const text of journal.violations.slice(0, 5)) console.log(text)
console.log(`${verdict}: ${summary} See ${join(directory, 'report.md')}`)
process.exit(exitCode)

async function run(): Promise<void> {
  await deployment.bootstrap()
  const client = await cluster.connect({ addresses: deployment.addresses, timeoutMs: 120_000 })
  const workload = new Workload(deployment, client, journal, seed)
  await workload.createTables()
  for (const instance of deployment.instances) await instance.begin()
  const loadOver = new AbortController()
  const faults = injectFaults().then(() => loadOver.abort())
  await Promise.all([workload.run(options.rate, loadOver.signal), faults, watch()])
  await client.close()
  await journal.during('the end', () =>
    Promise.all(deployment.instances.map((it) => it.end('SIGTERM'))),
  )
  journal.faults.pop()
  for (const { dataDir, name } of deployment.instances) {
    const { sound, findings } = await verifyDirectory(dataDir)
    if (!sound) journal.violate(`the directory of ${name} is damaged: ${JSON.stringify(findings)}`)
  }
  await (await openArchive(deployment.archiveUrl)).verify()
  if (!judgesGrowth()) return
  for (const { figure, line, early, late, hasGrown } of compareLevels(samples))
    if (hasGrown)
      journal.violate(
        `${FIGURES[figure]}: ${line} has grown from ${early.toFixed(1)} to ${late.toFixed(1)}`,
      )
}

function judgesGrowth(): boolean {
  return steady && (samples.at(-1)?.minute ?? 0) >= LEVEL_MINUTES_MIN - 1
}

async function injectFaults(): Promise<void> {
  const random = new SeededRandom(seed)
  const nextMs = (): number => (steady ? 60_000 : options.faultEvery * (500 + random.below(1000)))
  while (await goesOnAfter(nextMs())) if (!steady) await deployment.strike(random)
}

async function watch(): Promise<void> {
  const sampleMs = Math.max(10_000, (minutes * 60_000) / SAMPLES_MAX)
  // A single timer would overflow in a run of more than 24 days.
  const endMs = performance.now() + minutes * 60_000
  const timer = setInterval(() => {
    if (journal.violations.length > 0 || performance.now() >= endMs) over.abort()
    else if (process.stdout.isTTY) progress.show(describeProgress())
  }, 1000)
  while (await goesOnAfter(sampleMs)) {
    samples.push(await takeSample(deployment, journal))
    progress.show(describeProgress())
    writeReport(journal, samples, 'Running', setting)
  }
  clearInterval(timer)
}

function goesOnAfter(durationMs: number): Promise<boolean> {
  return pause(durationMs, true, over).catch(() => false)
}

function describeProgress(): string {
  const { writes = 0, restores = 0 } = journal.counts
  const minute = ((performance.now() - journal.startMs) / 60_000).toFixed(1)
  return `${minute} of ${minutes} minutes, ${writes.toLocaleString('en')} writes, ${journal.faults.length} faults, ${restores} restores`
}

/** A seed is repeated after it has failed, so the evidence of an earlier run is never overwritten. */
function createDirectory(out: string): string {
  const first = resolve(process.env['INIT_CWD'] ?? '.', out)
  let path = first
  for (let i = 2; existsSync(join(path, 'soak.log')); i++) path = join(first, `run-${i}`)
  mkdirSync(path, { recursive: true })
  return path
}

function readOptions() {
  const text = { type: 'string' } as const
  const flag = { type: 'boolean' } as const
  try {
    const { values } = parseArgs({
      options: {
        minutes: text,
        steady: flag,
        'fault-every': text,
        rate: text,
        seed: text,
        out: text,
        inject: text,
        help: flag,
      },
    })
    if (values.help) {
      console.log(HELP)
      process.exit(0)
    }
    const positive = (
      name: 'minutes' | 'fault-every' | 'rate' | 'seed',
      otherwise: number,
    ): number => {
      const value = Number(values[name] ?? otherwise)
      if (!(value > 0 && value < 2 ** 31)) throw new Error(`--${name} needs a positive number`)
      return value
    }
    if (!['leak', 'lost-write', undefined].includes(values.inject))
      throw new Error("--inject needs 'leak' or 'lost-write'")
    const given = {
      minutes: positive('minutes', 120),
      faultEvery: positive('fault-every', 40),
      // The steady load nearly fills two cores, and would leave no room for processes that start.
      rate: positive('rate', values.steady ? 130 : 40),
      seed: positive('seed', randomInt(1, 2 ** 30)),
      steady: values.steady === true,
      inject: values.inject as ServiceSettings['inject'],
    }
    return {
      ...given,
      directory: createDirectory(values.out ?? join('build', `soak-${given.seed}`)),
    }
  } catch (error) {
    console.error(`${(error as Error).message}\n\n${HELP}`)
    process.exit(2)
  }
}
