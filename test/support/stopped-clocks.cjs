// Preloaded into all threads of a process. It hides from both clocks the milliseconds that are stored,
// as a double, in the file `QL_HIDDEN_TIME`. With SIGSTOP, that emulates a paused virtual machine.
const { openSync, readSync } = require('node:fs')
const { performance } = require('node:perf_hooks')

const file = openSync(process.env.QL_HIDDEN_TIME, 'r')
const value = new Float64Array(1)

function hiddenMs() {
  readSync(file, value, 0, value.byteLength, 0)
  return value[0]
}

/** Reads a clock again if the process was paused between the two readings. */
const stopped = (read) => () => {
  for (;;) {
    const before = hiddenMs()
    const nowMs = read()
    if (hiddenMs() === before) return nowMs - before
  }
}

performance.now = stopped(performance.now.bind(performance))
Date.now = stopped(Date.now)
