// The three nodes that all tests share, with real threads, sockets and disks. No test waits for one
// of their time limits, which are long so that a slow machine does not reach them.

import assert from 'node:assert'
import { mkdtempSync } from 'node:fs'
import { test } from 'node:test'
import { inspect } from 'node:util'
import { connect, freeAddresses, generateSecret, open } from 'quorumlite'
import { TOOLS } from './tools/index.js'

export const WAIT_OPTIONS = { timeoutMs: 90_000, waitForMajority: true }
const limits = { statementTimeLimitMs: 60_000, contendedTransactionIdleMs: 60_000 }
const timing = { electionTimeoutMs: 10_000 }
const peers = await freeAddresses(3)
const secret = generateSecret()

export const nodes = await Promise.all(
  peers.map((address) => {
    const dataDir = mkdtempSync('node-')
    return open({ dataDir, peers, listen: [address], secret, limits, timing, client: WAIT_OPTIONS })
  }),
)
export const client = await connect({ addresses: peers, secret, ...WAIT_OPTIONS })
export const cachedClient = await connect({
  addresses: peers,
  secret,
  pageCacheBytes: 1 << 20,
  ...WAIT_OPTIONS,
})

/** Two indexes fit the query of `tasksExcept`, so the order of its rows depends on the statistics. */
export const CREATE_TASKS = `
  create table task (id integer primary key, owner integer, project integer, due integer);
  create index by_owner on task (owner, due);
  create index by_project on task (project);
  with recursive s(i) as (select 1 union all select i + 1 from s where i < 200)
  insert into task select i, i % 50, 1, -i from s`
/** After this and an ANALYZE, the other index is the better one. */
export const SWAP_TASKS = 'update task set project = owner, owner = project'
export const tasksExcept = (id) =>
  `select * from task where owner = 1 and project = 1 and id <> ${id}`

let databaseCount = 0

/** Returns a new database on one of the nodes. Its table `item` has the row (1, 0). */
export async function createDatabase() {
  const name = `db-${databaseCount++}`
  const database = nodes[databaseCount % nodes.length].database(name)
  await client.createDatabase(name)
  await database.execute(`
    create table item (id integer primary key, n integer not null);
    insert into item values (1, 0)`)
  return database
}

/**
 * Runs `body(openTool, toolName, t)` as a test of each tool, and closes the tools that it has opened.
 * The tests overlap unless `concurrency` is 1, because they spend most of their time in pauses.
 */
export function testEachTool(title, body, { concurrency = true } = {}) {
  const testTool = async (t, name) => {
    const opened = new Set()
    const openTool = async (database, options = {}) => {
      const tool = await TOOLS[name](database, options)
      opened.add(tool)
      return { ...tool, close: async () => opened.delete(tool) && tool.close() }
    }
    t.after(() => Promise.all([...opened].map(async (tool) => tool.close())))
    await body(openTool, name, t)
  }
  return test(title, { concurrency }, async (parent) => {
    await Promise.all(Object.keys(TOOLS).map((name) => parent.test(name, (t) => testTool(t, name))))
  })
}

export const countLocalTransactions = () => sumOf('quorumlite_local_transactions_total')
export const countCacheHits = () => sumOf('quorumlite_page_cache_reads_total')
export const countMismatches = () => sumOf('quorumlite_local_transaction_mismatches_total')

async function sumOf(counter) {
  const line = new RegExp(`^${counter}\\S* (\\d+)`, 'm')
  const texts = await Promise.all(nodes.map((node) => node.metrics('prometheus')))
  assert.ok(
    texts.some((text) => line.test(text)),
    `no node reports ${counter}`,
  )
  return texts.reduce((sum, text) => sum + Number(line.exec(text)?.[1] ?? 0), 0)
}

/** Returns the texts of an error and of the driver's error, which each ORM wraps in its own way. */
export function messagesOf(error) {
  if (!(error instanceof Error)) return inspect(error)
  const inner = error.cause ?? error.parent ?? error.driverError ?? error.meta?.cause
  return `${error.code} ${error.message} ${error.hint ?? ''} ${inner ? messagesOf(inner) : ''}`
}

/** Like `Promise.all`, but it leaves no call running when it rejects. */
export async function allEnded(calls) {
  await Promise.allSettled(calls)
  return Promise.all(calls)
}

export const atOnce = (count, call) => allEnded(Array.from({ length: count }, (_, i) => call(i)))

export async function closeCluster() {
  await Promise.all([client.close(), cachedClient.close()])
  await Promise.all(nodes.map((node) => node.close()))
}
