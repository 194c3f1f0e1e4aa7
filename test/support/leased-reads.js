// For leased-reads.test.ts: a service with an embedded node that writes to its own table, and reads
// the tables of all services. They tell each other through a file what they have seen, so a read is
// stale if it returns less than the file had when the read began.
import { openSync, readSync, writeSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { BroadcastChannel } from 'node:worker_threads'
import { open } from 'quorumlite'

const { own, boardFile, fields, options } = JSON.parse(process.argv[2])
const count = options.peers.length
const [READS, LOCAL_READS, STALE_READS, WRITES, FIRST_SEEN] = [0, 1, 2, 3, 4]
const READS_BETWEEN_PAUSES = 40

const file = openSync(boardFile, 'r+')
const readBoard = () => {
  const board = new Float64Array(count * fields)
  readSync(file, board, 0, board.byteLength, 0)
  return board
}
const row = readBoard().slice(own * fields, (own + 1) * fields)
const writeRow = () => writeSync(file, row, 0, row.byteLength, own * row.byteLength)

/** The highest value of a table that any service has seen. Reading twice rules out a torn number. */
function highestSeen(table) {
  const highestOf = (board) =>
    Math.max(...options.peers.map((_, i) => board[i * fields + FIRST_SEEN + table]))
  return Math.min(highestOf(readBoard()), highestOf(readBoard()))
}

function note(field, table, value) {
  row[field]++
  row[FIRST_SEEN + table] = Math.max(row[FIRST_SEEN + table], value)
  writeRow()
}

const faults = new BroadcastChannel('faults')
process.on('message', (fault) => faults.postMessage(fault))
process.once('disconnect', () => process.exit())

const { db } = await open({ ...options, client: { timeoutMs: 60_000, waitForMajority: true } })
await db.batch(
  options.peers.flatMap((_, i) => [
    `create table if not exists t${i} (id integer primary key, n)`,
    `insert or ignore into t${i} values (1, 0)`,
  ]),
)

async function write() {
  for (;;) {
    const { rows } = await db.execute(`update t${own} set n = n + 1 returning n`)
    note(WRITES, own, rows[0].n)
    await pause(1)
  }
}

async function read() {
  for (let i = 1; ; i++) {
    const table = i % count
    const least = highestSeen(table)
    const rows = await db.query(`select n from t${table} where id = 1`)
    if (rows[0].n < least) row[STALE_READS]++
    note(READS, table, rows[0].n)
    if (i % READS_BETWEEN_PAUSES === 0) await pause(1)
  }
}

/** Reads that never wait for the network, so that a node that is cut off goes on trying its lease. */
async function probe() {
  for (let i = 0; ; i++) {
    const table = i % count
    const least = highestSeen(table)
    const signal = new AbortController()
    const reading = db.query(`select n from t${table} where id = 1`, [], { signal: signal.signal })
    signal.abort()
    const [found] = await reading.catch(() => [])
    if (found?.n < least) row[STALE_READS]++
    if (found) note(LOCAL_READS, table, found.n)
    await pause(1)
  }
}

await Promise.all([write(), write(), read(), probe()])
