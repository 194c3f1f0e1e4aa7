// Runs one trial with one application. run.mjs starts it in a network namespace.

import assert from 'node:assert/strict'
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { until } from '@quorumlite/harness/wait'
import { Ledger } from './ledger.mjs'
import { Cluster, Machine, PATIENTLY, query } from './machines.mjs'

const LOSSES = 5
const USERS_PER_GATE = 2
const WRITES_PER_GATE = 10
const DATABASE_BYTES = 10_000_000
/** The warm-up, and then the measurement, each end at the first of these limits. */
const SAMPLE_LIMITS = { requests: 1000, ms: 8000 }

const [name, trial] = process.argv.slice(2)
const { default: app } = await import(`./apps/${name}.mjs`)
const scratch = makeDirectory(name)
const cluster = new Cluster(app, scratch)
const control = new Machine(app, join(scratch, 'control'), 3003)
const report = (text) => console.log(`${name}, ${trial}: ${text}`)

for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => void end(1))
try {
  await { losses, restore, upgrade, latency }[trial]()
  await end(0)
} catch (error) {
  console.error(error)
  await end(1)
}

async function end(code) {
  await Promise.all([...cluster.machines, control].map((machine) => machine.kill()))
  if (code !== 0 || process.env.QL_KEEP_LOGS) report(`the logs are in ${scratch}`)
  else removeDirectory(scratch)
  process.exit(code)
}

async function losses() {
  await cluster.start()
  const session = await signUp(...cluster.machines)
  const ledger = new Ledger(app, session)
  const outages = []
  for (let loss = 0; loss < LOSSES; loss++) {
    await writeAtAllGates(ledger)
    outages.push(await underLoad(ledger, () => cluster.losePrimary()))
  }
  await writeAtAllGates(ledger)
  report(`the program was back after ${outages.map((ms) => (ms / 1000).toFixed(1)).join(', ')} s`)
  await verify(ledger)
  await cluster.export(join(scratch, 'export'))
  await ledger.verify(join(scratch, 'export'), cluster.machines)
  report('the export has these rows too')
}

/** One machine takes the program's own backup, its successor restores it, and is then lost too. */
async function restore() {
  await cluster.start()
  const [gate] = cluster.machines
  const session = await signUp(...cluster.machines)
  const ledger = new Ledger(app, session)
  await writeAtAllGates(ledger)
  await app.backUp(gate, session)
  const inBackup = new Set(ledger.acknowledged)
  await writeAtAllGates(ledger)
  await cluster.losePrimary()
  await verify(ledger)

  await app.restore(gate, session)
  ledger.acknowledged = inBackup
  await verify(ledger)
  await writeAtAllGates(ledger)
  await cluster.losePrimary()
  await verify(ledger)
}

async function upgrade() {
  const earlier = app.installEarlier()
  await Promise.all([cluster.start(earlier), control.start(earlier)])
  const controlSession = await signUp(control)
  const session = await signUp(...cluster.machines)
  const ledger = new Ledger(app, session)
  await writeAtAllGates(ledger)

  const earlierSchema = schemaOf(control, controlSession)
  await control.stop()
  await control.start()
  const schema = schemaOf(control, controlSession)
  assert.notDeepEqual(schema, earlierSchema, 'the release has no migration')

  // The primary is last, so that the earlier release never gets the migrated files.
  const primary = await cluster.primary()
  await underLoad(ledger, async () => {
    for (const machine of [...cluster.machines.filter((it) => it !== primary), primary]) {
      await machine.stop()
      await machine.start()
    }
  })
  await writeAtAllGates(ledger)
  await cluster.losePrimary()
  assert.deepEqual(schemaOf(await cluster.primary(), session), schema)
  report('the migrated schema is that of the program alone')
  await verify(ledger)
}

async function latency() {
  await Promise.all([cluster.start(), control.start()])
  const sides = []
  for (const machine of [control, await cluster.primary()]) {
    const session = await signUp(machine)
    const file = join(machine.directory, app.database(session))
    fill(file)
    sides.push({ machine, session, file })
  }
  const [{ journal_mode: mode }] = query(sides[0].file, 'pragma journal_mode')
  const bars = { write: { ratio: 2, ms: mode === 'wal' ? 10 : 20 }, read: { ratio: 1.3, ms: 1 } }
  report(`${(statSync(sides[1].file).size / 1e6).toFixed(1)} MB, journal mode ${mode}`)

  let count = 0
  for (const [kind, bar] of Object.entries(bars)) {
    const request = ({ machine, session }) => app[kind](machine, session, `key-${count++}`)
    // The first sample is the warm-up.
    await sample(sides, request)
    const times = await sample(sides, request)
    const [aloneMs, gateMs] = times.map(median)
    const isWithin = gateMs <= Math.max(aloneMs * bar.ratio, aloneMs + bar.ms)
    report(
      `a ${kind} takes ${gateMs.toFixed(2)} ms, and ${aloneMs.toFixed(2)} ms alone (medians of ${times[0].length}): ` +
        `${(gateMs / aloneMs).toFixed(2)}x, ${isWithin ? 'within' : 'ABOVE'} the bar of ${bar.ratio}x or ${bar.ms} ms more`,
    )
  }
}

/** Creates the first account, logs in, and creates what the writes need, each at another gate. */
async function signUp(first, second = first, third = first) {
  await app.setUp?.(first)
  const session = await app.logIn(second)
  await app.prepare?.(third, session)
  return session
}

/** No machine is disturbed meanwhile, so each request has to succeed. */
async function writeAtAllGates(ledger) {
  const user = async (machine) => {
    for (let i = 0; i < WRITES_PER_GATE; i++) await ledger.add(machine)
  }
  await Promise.all(cluster.machines.map(user))
}

/** Calls `disturb` while users write at each gate that is up. Their requests may fail. */
async function underLoad(ledger, disturb) {
  const errors = []
  let isOver = false
  const user = async (machine) => {
    for (;;) {
      if (isOver) return
      if (machine.isUp) await ledger.add(machine).catch((error) => errors.push(error.message))
      // While a machine starts, the load leaves it a part of the processor.
      if (!cluster.machines.every(({ isUp }) => isUp)) await pause(2000)
    }
  }
  const target = ledger.acknowledged.size + WRITES_PER_GATE * cluster.machines.length
  const users = Array.from({ length: USERS_PER_GATE }, () => cluster.machines.map(user)).flat()
  await until(() => ledger.acknowledged.size >= target, 'the load to begin', PATIENTLY)
  const result = await disturb().finally(() => (isOver = true))
  await Promise.all(users)
  if (errors.length > 0)
    report(`${errors.length} requests have failed, the last with: ${JSON.stringify(errors.at(-1))}`)
  return result
}

async function verify(ledger) {
  const { directory } = await cluster.primary()
  report(await ledger.verify(directory, cluster.machines))
}

function schemaOf({ directory }, session) {
  const sql = 'select name, sql from sqlite_schema order by name'
  return query(join(directory, app.database(session)), sql)
}

/** Grows a database with a table of random bytes, which the program does not use. */
function fill(file) {
  query(file, 'pragma wal_checkpoint(truncate)')
  const rows = Math.ceil((DATABASE_BYTES - statSync(file).size) / 1024)
  query(file, `create table filler as select randomblob(1000) b from generate_series(1, ${rows})`)
  query(file, 'pragma wal_checkpoint(truncate)')
}

/** The sides alternate, so that a change of the machine's speed concerns both. */
async function sample(sides, request) {
  const times = sides.map(() => [])
  const endMs = performance.now() + SAMPLE_LIMITS.ms
  for (let i = 0; i < SAMPLE_LIMITS.requests && performance.now() < endMs; i++) {
    for (const [index, side] of sides.entries()) {
      const startMs = performance.now()
      await request(side)
      times[index].push(performance.now() - startMs)
    }
  }
  return times
}

function median(values) {
  return values.toSorted((a, b) => a - b)[values.length >> 1]
}
