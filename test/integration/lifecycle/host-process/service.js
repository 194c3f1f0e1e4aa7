// node service.js DATA_DIR TICK_MS: uses quorumlite, and prints what it has changed in the process
// and which timers repeat while it is idle.

import cluster from 'node:cluster'
import { EventEmitter } from 'node:events'
import { cachedDataVersionTag } from 'node:v8'
import { runInNewContext } from 'node:vm'
import protobuf from 'protobufjs/minimal.js'

const [dataDir, tickMs] = [process.argv[2], Number(process.argv[3])]
/** Long enough for a reader thread. */
const LONG_QUERY =
  'with recursive n(i) as (select 1 union all select i + 1 from n limit 200000) select count(*) from n'
const IDLE_TICKS = 40
/** Timers of one delay that the last requests may have left. */
const LEFT_OVER_MAX = 3

// Node defines some globals when they are first read.
await import('node:process')
readState()
const before = readState()
const changes = {}

const { connect, generateSecret, open } = await import('quorumlite')
changes.import = findChanges()

const secret = generateSecret()
const ql = await open({ dataDir, bootstrap: true, secret, timing: { tickMs } })
await ql.db.execute('create table t (a)')
await ql.db.query(LONG_QUERY)
await ql.db.local.waitFor()
;(await ql.db.local.waSqlite()).close()

const client = await connect({ addresses: ql.node.addresses, secret })
await client.execute('insert into t values (1)')

const repeating = await findRepeatingTimers()
changes.use = findChanges()
await client.close()
await ql.close()
changes.close = findChanges()
console.log(JSON.stringify({ changes, repeating, hasGc: before.get('gc') === 'function' }))

function findChanges() {
  const now = readState()
  const paths = new Set([...before.keys(), ...now.keys()])
  return [...paths].filter((path) => !Object.is(before.get(path), now.get(path)))
}

/** What a library could change for the whole process, by path. */
function readState() {
  const state = new Map()
  const visit = (path, value, depth) => {
    state.set(path, value)
    if (depth === 0 || Object(value) !== value) return
    for (const key of Reflect.ownKeys(value)) {
      const property = Object.getOwnPropertyDescriptor(value, key)
      visit(
        `${path}.${String(key)}`,
        Reflect.get(property, 'value' in property ? 'value' : 'get'),
        depth - 1,
      )
    }
  }
  for (const key of Reflect.ownKeys(globalThis)) {
    const value = globalThis[key]
    visit(String(key), value, typeof value === 'function' ? 2 : 1)
  }
  visit('process.env', process.env, 1)
  visit('protobuf', protobuf, 3)
  visit('EventEmitter', EventEmitter, 2)
  state.set('defaultMaxListeners', EventEmitter.defaultMaxListeners)
  for (const [name, emitter] of Object.entries({ process, cluster })) {
    for (const event of emitter.eventNames()) {
      state.set(`${name}.on(${String(event)})`, emitter.listenerCount(event))
    }
  }
  // The tag includes a hash of all flags.
  state.set('V8 flags', cachedDataVersionTag())
  state.set('gc', runInNewContext('typeof gc'))
  return state
}

/** The timers other than Raft's tick that fire more often than once a second, during some ticks. */
function findRepeatingTimers() {
  const counts = new Map()
  const beganMs = performance.now()
  const channel = new BroadcastChannel('timers')
  let ticks = 0
  return new Promise((resolve) => {
    channel.onmessage = ({ data: { threadId, delayMs } }) => {
      const name = `${delayMs} ms in thread ${threadId}`
      if (delayMs === tickMs) ticks++
      else if (delayMs < 1000) counts.set(name, (counts.get(name) ?? 0) + 1)
      if (ticks < IDLE_TICKS) return
      channel.close()
      const countMax = Math.ceil((performance.now() - beganMs) / 1000) + LEFT_OVER_MAX
      resolve([...counts.keys()].filter((each) => counts.get(each) > countMax))
    }
  })
}
