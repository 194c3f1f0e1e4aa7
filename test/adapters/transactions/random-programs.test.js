// Random programs run at once on a healthy cluster, in the clients of all three nodes and in
// `connect()` clients with and without a page cache. Each acknowledged increment has to be stored,
// and no other. A program may fail only with an error that it has caused.
// The seed repeats the programs, but not their timing.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as pause } from 'node:timers/promises'
import { createSeededRandom } from '@quorumlite/runtime'
import {
  atOnce,
  cachedClient,
  client,
  countCacheHits,
  countLocalTransactions,
  countMismatches,
  CREATE_TASKS,
  createDatabase,
  messagesOf,
  nodes,
  SWAP_TASKS,
  tasksExcept,
  testEachTool,
} from './cluster.js'
import { TOOLS } from './tools/index.js'
import { scaled } from './scale.mjs'

const SEED = Number(process.env.QL_SEED)
const PROGRAMS_PER_CALLER = scaled(3, { nightly: 500 })
const CALLER_COUNT = 8
const COUNTER_IDS = [1, 2, 3]

/** Draws programs, and runs them one after the other. */
class Caller {
  #name
  #random
  #tool
  #openTool
  #ledger
  #hasColumn = false

  /** `openTool(options)` opens another instance of `tool`. All callers of a database share `ledger`. */
  constructor({ name, random, tool, openTool, ledger }) {
    this.#name = name
    this.#random = random
    this.#tool = tool
    this.#openTool = openTool
    this.#ledger = ledger
  }

  async run() {
    for (let i = 0; i < PROGRAMS_PER_CALLER; i++) {
      const receipt = `${this.#name} ${i}`
      const [, kind, program] = this.#drawWeighted([
        [12, 'commit', () => this.#commit(this.#tool, receipt)],
        [1, 'long', () => this.#withOptions({ long: true }, (it) => this.#commit(it, receipt))],
        [2, 'throw', () => this.#throw(receipt)],
        [2, 'abort', () => this.#abort(receipt)],
        [3, 'no write', () => this.#read(this.#tool.transaction)],
        [2, 'read only', () => this.#read(this.#tool.readOnly)],
        [2, 'single write', () => this.#writeAlone()],
        [2, 'analyze', () => this.#analyze()],
        [1, 'alter table', () => this.#alterTable()],
      ])
      await program().catch((cause) => {
        throw new Error(`seed ${SEED}, ${receipt} (${kind}): ${messagesOf(cause)}`, { cause })
      })
      this.#ledger.kinds[kind] = (this.#ledger.kinds[kind] ?? 0) + 1
    }
  }

  async #commit(tool, receipt) {
    const { id, work } = this.#drawIncrement(receipt)
    await tool.transaction(work)
    this.#ledger.counters[id]++
    this.#ledger.receipts.push(receipt)
  }

  async #throw(receipt) {
    const { work } = this.#drawIncrement(receipt)
    const own = new Error('the program gives up')
    const failing = this.#tool.transaction((tx) => work(tx).then(() => Promise.reject(own)))
    await assert.rejects(failing, (error) => error === own)
  }

  /** The abort comes while the transaction waits for the write lock, runs, or is about to commit. */
  async #abort(receipt) {
    const { work } = this.#drawIncrement(receipt)
    const delayMs = this.#oneOf(0, 5, 50, 200, 5000)
    const controller = new AbortController()
    const abort = () => controller.abort()
    await this.#withOptions({ signal: controller.signal }, async (tool) => {
      const timer = setTimeout(abort, delayMs)
      const failing = tool.transaction((tx) => work(tx).then(abort))
      await assert.rejects(failing, (error) => messagesOf(error).includes('ABORTED'))
      clearTimeout(timer)
    })
  }

  async #read(inTransaction) {
    const id = this.#oneOf(...COUNTER_IDS)
    const pauseMs = this.#drawPauseMs()
    const acknowledged = this.#ledger.counters[id]
    await inTransaction(async (tx) => {
      const n = await tx.find(id)
      assert.ok(n >= acknowledged, `read ${n} after ${acknowledged} acknowledged increments`)
      await pause(pauseMs)
      assert.equal(await tx.find(id), n)
    })
  }

  async #writeAlone() {
    const id = this.#oneOf(...COUNTER_IDS)
    await this.#tool.pool.execute(`update item set n = n + 1 where id = ${id}`)
    this.#ledger.counters[id]++
  }

  /** A long transaction has another connection than the writer, as each ANALYZE of a large database. */
  async #analyze() {
    const work = (db) => db.execute(SWAP_TASKS).then(() => db.execute('analyze'))
    if (this.#oneOf(true, false)) await work(this.#tool.pool)
    else await this.#withOptions({ long: true }, (tool) => tool.transaction(work))
  }

  async #alterTable() {
    const change = this.#hasColumn ? `drop ${this.#name}` : `add ${this.#name} integer default 7`
    const work = (db) => db.execute(`alter table task ${change}`)
    await (this.#oneOf(true, false) ? work(this.#tool.pool) : this.#tool.transaction(work))
    this.#hasColumn = !this.#hasColumn
  }

  /** Returns a function that reads a counter and writes the next value, between other steps. */
  #drawIncrement(receipt) {
    const id = this.#oneOf(...COUNTER_IDS)
    const readsThroughPool = this.#oneOf(true, false)
    const [before, between, after] = [this.#drawStep(), this.#drawStep(), this.#drawStep()]
    const work = async (tx) => {
      await before(tx)
      const n = await (readsThroughPool ? this.#tool.pool : tx).find(id)
      await between(tx)
      await tx.update(id, n + 1)
      await tx.execute(`insert into receipt (name) values ('${receipt}')`)
      await after(tx)
    }
    return { id, work }
  }

  #drawStep() {
    const pauseMs = this.#drawPauseMs()
    const tasks = tasksExcept(this.#below(200))
    const [, step] = this.#drawWeighted([
      [15, () => undefined],
      [10, () => pause(pauseMs)],
      [15, (tx) => tx.query(tasks)],
      [5, () => this.#tool.pool.query(tasks)],
      [2, (tx) => tx.execute(SWAP_TASKS)],
      [1, (tx) => tx.execute('analyze')],
      [1, (tx) => tx.execute('create index if not exists by_due on task (due)')],
      [1, (tx) => tx.execute('drop index if exists by_due')],
    ])
    return step
  }

  /** A process keeps the write lock for 25 ms, and a transaction stays in its thread for 250 ms. */
  #drawPauseMs() {
    const [, pauseMs] = this.#drawWeighted([
      [12, 1],
      [6, 30],
      [1, 300],
      [1, 700],
    ])
    return pauseMs
  }

  async #withOptions(options, use) {
    const tool = await this.#openTool(options)
    await use(tool)
    await tool.close()
  }

  /** Each choice is an array that begins with its weight. */
  #drawWeighted(choices) {
    return this.#oneOf(...choices.flatMap((it) => Array.from({ length: it[0] }, () => it)))
  }

  #oneOf(...choices) {
    return choices[this.#below(choices.length)]
  }

  #below(limit) {
    return Math.floor(this.#random.next() * limit)
  }
}

const localBefore = await countLocalTransactions()

await testEachTool(`random programs of seed ${SEED} lose no update`, async (openTool, name, t) => {
  const database = await createDatabase()
  await database.execute(`${CREATE_TASKS};
    insert into item values (2, 0), (3, 0);
    create table receipt (id integer primary key, name text);
    analyze`)
  const handles = [cachedClient, ...nodes, client].map((it) => it.database(database.name))
  const tools = await Promise.all(handles.map((handle) => openTool(handle)))
  const ledger = { counters: { 1: 0, 2: 0, 3: 0 }, receipts: [], kinds: {} }
  const firstSeed = SEED + Object.keys(TOOLS).indexOf(name) * CALLER_COUNT
  await atOnce(CALLER_COUNT, (i) => {
    const caller = new Caller({
      name: `caller${i}`,
      random: createSeededRandom(firstSeed + i),
      tool: tools[i % tools.length],
      openTool: (options) => openTool(handles[i % handles.length], options),
      ledger,
    })
    return caller.run()
  })
  const counters = await database.query('select id, n from item', [], { values: true })
  assert.deepEqual(Object.fromEntries(counters), ledger.counters)
  const receipts = await database.query('select name from receipt', [], { values: true })
  assert.deepEqual(new Set(receipts.flat()), new Set(ledger.receipts))
  t.diagnostic(JSON.stringify(ledger.kinds))
})

await test('the leader has had the same results as the calling threads', async (t) => {
  t.diagnostic(`${(await countLocalTransactions()) - localBefore} local transactions`)
  assert.equal(await countMismatches(), 0)
  assert.ok((await countCacheHits()) > 0)
})
