// A service that embeds a node. It takes the arguments of `quorumlite start`, so that ProcessFleet
// can start it. While it works, it makes transfers in the database `bank`, and reads each one back.
// SIGUSR2 begins and ends the work. bank.ts reads what it prints.

import { writeSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { open, sql } from 'quorumlite'

const ACCOUNTS = 10
/** Seven processes share the machine. Without this pause, their transfers would starve the moves. */
const PAUSE_MS = 50
/** ProcessFleet gives up a start after a minute, and then shows what the process has printed. */
const COMPLAINT_MS = 55_000
const CHECK = `select (select sum(balance) from account) as total,
  (select count(*) from transfer where id = ?) as found`

const flags = ['data', 'name', 'listen', 'secret', 'peers', 'fleet-peers']
const { values } = parseArgs({
  options: Object.fromEntries(flags.map((flag) => [flag, { type: 'string' }])),
  allowPositionals: true,
})
let waitsFor = 'open()'
const complaint = setTimeout(() => console.error(`still waiting: ${waitsFor}`), COMPLAINT_MS)
const ql = await open({
  onWaiting: (reason) => (waitsFor = reason),
  dataDir: values.data,
  name: values.name,
  listen: [values.listen],
  secret: { file: values.secret },
  database: 'bank',
  client: { timeoutMs: 60_000 },
  ...(values.peers
    ? { peers: values.peers.split(',') }
    : { fleet: { peers: values['fleet-peers'].split(',') } }),
})
const { db } = ql
let isWorking = false
let working
let transfers = 0

process.on('SIGUSR2', () => {
  isWorking = !isWorking
  if (isWorking) working = work()
})
process.once('SIGTERM', async () => {
  isWorking = false
  await working
  await ql.close()
})
// Outside the home, `open` may resolve before the node has started.
for (; !ql.health().ready; await pause(PAUSE_MS)) waitsFor = JSON.stringify(ql.health())
clearTimeout(complaint)
report(JSON.stringify({ ...ql.node, pid: process.pid }))

/** The line is in the pipe before the call returns, so SIGKILL cannot lose it. */
function report(line) {
  writeSync(1, `${line}\n`)
}

async function work() {
  while (isWorking) {
    const id = `${values.name}/${process.pid}/${++transfers}`
    report(`sent ${id}`)
    try {
      const position = await transfer(id)
      report(`acknowledged ${id}`)
      await readBack(id, position).catch((error) => report(`unread ${id} ${describe(error)}`))
    } catch (error) {
      const isRefused = error.details?.outcome === 'not-executed'
      report(`${isRefused ? 'refused' : 'unknown'} ${id} ${describe(error)}`)
    }
    await pause(PAUSE_MS)
  }
  report(`idle ${values.name}`)
}

/** Every fourth transfer is an interactive transaction, which writes the balance that it has read. */
async function transfer(id) {
  const [source, target] = [transfers % ACCOUNTS, (transfers * 7 + process.pid) % ACCOUNTS]
  const amount = 1 + (transfers % 9)
  const credit = sql`update account set balance = balance + ${amount} where id = ${target}`
  const record = sql`insert into transfer values (${id}, ${source}, ${target}, ${amount})`
  if (transfers % 4 > 0) {
    const debit = sql`update account set balance = balance - ${amount} where id = ${source}`
    return (await db.batch([debit, credit, record]))[2].position
  }
  await db.transaction(async (tx) => {
    const [{ balance }] = await tx.query(sql`select balance from account where id = ${source}`)
    await tx.execute(sql`update account set balance = ${balance - amount} where id = ${source}`)
    await tx.execute(credit)
    await tx.execute(record)
  })
  return undefined
}

async function readBack(id, position) {
  const check = (how, { total, found }) => {
    if (total !== 0 || found !== 1) report(`wrong ${id} ${how}: total ${total}, found ${found}`)
  }
  const consistency = transfers % 3 > 0 ? 'linearizable' : 'session'
  check(consistency, (await db.query(CHECK, [id], { consistency }))[0])
  try {
    await db.local.waitFor(position)
    check('db.local', db.local.get(CHECK, [id]))
    report(`local ${id}`)
  } catch (error) {
    if (error.code !== 'DATABASE_MOVED') throw error
  }
}

function describe(error) {
  return `${error.code}: ${error.message}`
}
