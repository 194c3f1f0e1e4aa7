// Runs one application as three instances beside its control on a file. Started by run.mjs.

import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { Instance, quorumlite } from './instance.mjs'

const [name, scenario] = process.argv.slice(2)
const { default: app } = await import(`./apps/${name}.mjs`)
const KILLS = Number(process.env.QUORUMLITE_APPLICATION_KILLS ?? 5)
const REQUESTS = 150

const scratch = mkdtempSync(join(tmpdir(), `quorumlite-${name}-`))
quorumlite('secret', join(scratch, 'secret'))
const all = [0, 1, 2, 3].map((index) => new Instance(app, scratch, index))
const [cluster, control] = [all.slice(0, 3), all[3]]
const report = (text) => console.log(`${name}: ${text}`)
/** The keys of the writes that the cluster has acknowledged. */
const acknowledged = new Set()
let keyCount = 0

for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void end(1))
try {
  await (scenario === 'upgrade' ? takeOverAndUpgrade() : startAndDisturb())
  await end(0)
} catch (error) {
  console.error(error, `\nThe logs are in ${scratch}`)
  await end(1)
}

async function end(code) {
  await Promise.all(all.map((instance) => instance.stop('SIGKILL')))
  if (code === 0 && !process.env.QUORUMLITE_KEEP_LOGS) rmSync(scratch, { recursive: true })
  process.exit(code)
}

async function startAndDisturb() {
  // The control starts three times too, because some applications add rows at their second start.
  await control.start()
  for (let i = 0; i < 2; i++) await restart(control, 'SIGTERM')
  const startMs = Date.now()
  await Promise.all(cluster.map((instance) => instance.start()))
  report(`three instances have started in ${Math.round((Date.now() - startMs) / 1000)} s`)
  await pause(3_000)
  compare(countRows)
  const session = await app.signIn(cluster[0])
  await measure(session, await app.signIn(control))
  if (KILLS === 0) return
  const ofOne = await underLoad(1, session, async () => {
    for (let i = 0; i < KILLS; i++) await restart(await findLeader(), 'SIGKILL')
    for (const instance of cluster) await restart(instance, 'SIGTERM')
  })
  const ofEight = await underLoad(8, session, async () => {
    for (let i = 0; i < KILLS; i++) await restart(await findLeader(), 'SIGKILL')
  })
  const stored = cluster[0]
    .openData()
    .prepare(app.keysSql)
    .all()
    .map(({ key }) => key)
  const unique = new Set(stored)
  assert.equal(stored.length, unique.size, 'writes were doubled')
  assert.deepEqual(
    [...acknowledged].filter((key) => !unique.has(key)),
    [],
    'writes were lost',
  )
  report(`all ${acknowledged.size} acknowledged writes are stored once`)
  assert.deepEqual(ofOne, [], 'one user has had errors at surviving instances')
  for (const message of new Set(ofEight)) report(`an error of eight users: ${message}`)
  for (const instance of cluster) assert(!existsSync(instance.file), 'the file was created')
}

/** Data is written to a file by the earlier release, which is then replicated and upgraded. */
async function takeOverAndUpgrade() {
  for (const instance of all) instance.use(app.earlier.name)
  await control.start()
  const session = await app.signIn(control)
  for (let i = 0; i < 200; i++) await app.write(control, session, `key-${i}`)
  await control.stop('SIGTERM')
  const [, bringer] = cluster
  cpSync(control.file, bringer.file)
  const digest = () => createHash('sha256').update(readFileSync(bringer.file)).digest('hex')
  const before = digest()
  await Promise.all(all.map((instance) => instance.start()))
  compare(countRows)
  for (const instance of all) {
    instance.use(app.name)
    await restart(instance, 'SIGTERM')
  }
  compare((data, table) =>
    table in app.earlier.differing
      ? countRows(data, table)
      : data.prepare(`select * from "${table}"`).all(),
  )
  assert.equal(digest(), before, 'the file was changed')
  // The way back: the export takes the place of the control's file.
  await control.stop('SIGTERM')
  cpSync(join(scratch, 'export.db'), control.file)
  await control.start()
  await app.write(control, session, 'after the way back')
  assert.equal(control.openData().prepare(app.keysSql).all().length, 201)
  report('the application runs on the export')
}

function countRows(data, table) {
  return data.prepare(`select count(*) as n from "${table}"`).get().n
}

/** Compares the schema, and what `read` returns for each table, with those of the control. */
function compare(read) {
  const [replicated, expected] = [cluster[0], control].map((instance) => {
    const data = instance.openData()
    const schema = data
      .prepare('select type, name, trim(sql) as sql from sqlite_schema order by name')
      .all()
    const tables = schema.filter((it) => it.type === 'table' && !(it.name in (app.perStart ?? {})))
    return { schema, rows: Object.fromEntries(tables.map((it) => [it.name, read(data, it.name)])) }
  })
  assert.deepEqual(replicated, expected)
  for (const instance of all) instance.assertRunning()
  report(
    `${expected.schema.length} objects of the schema, and the rows of their tables, are as on the file`,
  )
}

async function write(instance, session) {
  const key = `key-${keyCount++}`
  await app.write(instance, session, key)
  if (instance !== control) acknowledged.add(key)
}

/** The instances take turns, so that a change of the machine's speed concerns all of them. */
async function measure(session, controlSession) {
  for (const [kind, request] of Object.entries({ write, read: app.read })) {
    const times = all.map(() => [])
    for (let i = 0; i < 2 * REQUESTS; i++) {
      for (const instance of all) {
        const startMs = performance.now()
        await request(instance, instance === control ? controlSession : session)
        if (i >= REQUESTS) times[instance.index].push(performance.now() - startMs)
      }
      // The control gets as many rows as the cluster, without a time.
      if (kind === 'write') for (let j = 0; j < 2; j++) await write(control, controlSession)
    }
    const median = (values) => values.toSorted((a, b) => a - b)[values.length >> 1]
    const [ms, fileMs] = [median(times.slice(0, 3).flat()), median(times[3])]
    report(
      `a ${kind} takes ${ms.toFixed(1)} ms, and ${fileMs.toFixed(1)} ms on the file: ${(ms / fileMs).toFixed(2)}x`,
    )
  }
  await control.stop('SIGTERM')
}

/** Returns the errors at instances that the test has not ended. */
async function underLoad(users, session, disturb) {
  const errors = []
  const before = acknowledged.size
  let isOver = false
  const user = async (_, turn) => {
    for (; !isOver; turn++) {
      const instance = cluster[turn % 3]
      if (!instance.isUp) continue
      await write(instance, session).catch((error) => instance.isUp && errors.push(error.message))
      // While an instance boots, the load leaves it a part of the processor.
      await pause(cluster.every(({ isUp }) => isUp) ? 0 : 50 * users)
    }
  }
  const load = Promise.all(Array.from({ length: users }, user))
  await disturb().finally(() => (isOver = true))
  await load
  for (const instance of cluster) instance.assertRunning()
  report(
    `${users} writing: ${acknowledged.size - before} writes, ${errors.length} errors at surviving instances`,
  )
  return errors
}

async function findLeader() {
  for (;;) for (const instance of cluster) if (await instance.leads()) return instance
}

async function restart(instance, signal) {
  await pause(2_000)
  await instance.stop(signal)
  await instance.start()
}
