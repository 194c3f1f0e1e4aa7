// Reports each timer that fires, in each thread that loads this file (`node --require`).

const { createHook } = require('node:async_hooks')
const { BroadcastChannel, threadId } = require('node:worker_threads')

const channel = new BroadcastChannel('timers')
channel.unref()
const timers = new Map()

createHook({
  init(id, type, _, timeout) {
    if (type === 'Timeout') timers.set(id, timeout._idleTimeout)
  },
  before(id) {
    if (timers.has(id)) channel.postMessage({ threadId, delayMs: timers.get(id) })
  },
}).enable()
