// Records function coverage in the worker threads and child processes that tests start. run.mjs
// preloads this file into each of them.
//
// NODE_V8_COVERAGE writes the same data, but only on a normal exit, and the tests kill most nodes.
// This file polls V8 instead. Calls made after the last poll before a kill are not recorded.

const { appendFileSync } = require('node:fs')
const { Session } = require('node:inspector')
const path = require('node:path')
const { isMainThread, threadId } = require('node:worker_threads')
const { gzipSync } = require('node:zlib')

const INTERVAL_MS = 200
const BUILT_FILE = /^file:.*\/packages\/(?:[\w-]+\/){1,2}(dist|bundle\/[\w-]+)\//

const directory = process.env['QL_COVERAGE']
// Vitest measures its own processes, and tools such as npm are of no interest. The process of
// `node --test` has no inspector, and runs the tests in child processes.
const isTool =
  isMainThread &&
  (/node_modules|\bnp[mx]$/.test(process.argv[1] ?? '') || process.execArgv.includes('--test'))
// Node's permission model forbids the inspector.
if (directory && !isTool && !process.permission)
  record(path.join(directory, `${process.pid}-${threadId}.jsonl.gz`))

function record(file) {
  const session = new Session()
  session.connect()
  session.post('Profiler.enable')
  // With call counts disabled, V8 reports each function only once and can still optimize it.
  session.post('Profiler.startPreciseCoverage', { callCount: false, detailed: false })
  const save = () =>
    session.post('Profiler.takePreciseCoverage', (error, coverage) => {
      const result = error ? [] : coverage.result.filter(({ url }) => BUILT_FILE.test(url))
      if (result.length === 0) return
      appendFileSync(file, gzipSync(`${JSON.stringify({ result })}\n`, { level: 1 }))
    })
  setInterval(save, INTERVAL_MS).unref()
  process.on('exit', save)
}
