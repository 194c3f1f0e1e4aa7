// A runner for a worker of vitest that runs the tests which `TestProcess` asks for. Loading the packages
// takes much longer than a test, so one process serves many mutants.

import { connect } from 'node:net'
import { createInterface } from 'node:readline'
import { Worker } from 'node:worker_threads'
import { startTests } from '@vitest/runner'
import { TestRunner } from 'vitest'

/** A test hangs if its process has nothing to do for this many seconds. */
const IDLE_SECONDS_MAX = 15

/** Ends a process in an endless loop. It counts CPU time, which a busy machine does not add to. */
const WATCHDOG = `
  const { workerData: limitMs } = require('node:worker_threads')
  setInterval(() => {
    if (process.cpuUsage().user / 1000 > limitMs[0]) process.kill(process.pid, 'SIGKILL')
  }, 250)`

/** The instrumented sources read `activeMutant` here, and record which mutants each test reaches. */
const stryker = (globalThis['__stryker__'] = { mutantCoverage: { static: {}, perTest: {} } })
const cpuMs = () => process.cpuUsage().user / 1000

export default class ServingRunner extends TestRunner {
  #limitMs = new Float64Array(new SharedArrayBuffer(8)).fill(Infinity)
  #idleSeconds = 0
  #startedAtMs = 0
  #answer = { tests: [], errors: [] }

  /** Controls the worker before it runs its first file. */
  async onBeforeCollect() {
    // The last three would report each test to the main process of vitest.
    this.onBeforeCollect = this.onCollectStart = this.onCollected = this.onTaskUpdate = undefined
    this.#endOnHang()
    for (const event of ['uncaughtException', 'unhandledRejection'])
      process.on(event, (error) => this.#answer.errors.push(`${event}: ${error}`))
    const socket = connect(Number(process.env.QL_MUTATION_PORT), '127.0.0.1')
    for await (const line of createInterface(socket))
      socket.write(`${JSON.stringify(await this.#serve(JSON.parse(line)))}\n`)
    process.kill(process.pid, 'SIGKILL')
  }

  /** Vitest evaluates a setup file each time, which a test file needs here as well. */
  importFile(filepath) {
    return super.importFile(filepath, 'setup')
  }

  onBeforeTryTask(test) {
    super.onBeforeTryTask(test)
    stryker.currentTestId = test.id
    this.#startedAtMs = cpuMs()
    this.#idleSeconds = 0
  }

  onAfterRunTask(test) {
    super.onAfterRunTask(test)
    stryker.currentTestId = undefined
    const reached = Object.keys(stryker.mutantCoverage.perTest[test.id] ?? {})
    const costMs = cpuMs() - this.#startedAtMs
    this.#answer.tests.push({ id: test.id, costMs, reached })
  }

  async #serve({ filepath, testIds, mutantId, cpuMsMax }) {
    this.#answer = { tests: [], errors: [] }
    this.#limitMs[0] = cpuMs() + cpuMsMax
    stryker.activeMutant = mutantId
    stryker.mutantCoverage.perTest = {}
    const files = await startTests([{ filepath, testIds }], this)
    // Node reports unhandled rejections at the end of a turn.
    await new Promise((resolve) => setImmediate(resolve))
    this.#limitMs[0] = Infinity
    this.#answer.errors.push(...files.flatMap(errorsOf))
    return { ...this.#answer, reachedOutsideTests: Object.keys(stryker.mutantCoverage.static) }
  }

  #endOnHang() {
    new Worker(WATCHDOG, { eval: true, workerData: this.#limitMs, execArgv: [] }).unref()
    let last = performance.eventLoopUtilization()
    setInterval(() => {
      const isIdle = performance.eventLoopUtilization(last).utilization < 0.01
      last = performance.eventLoopUtilization()
      if (isIdle && stryker.currentTestId && ++this.#idleSeconds > IDLE_SECONDS_MAX)
        process.kill(process.pid, 'SIGKILL')
    }, 1000)
  }
}

function errorsOf({ name, result, tasks = [] }) {
  const own = (result?.errors ?? []).map(({ message }) => `${name}: ${message}`)
  return [...own, ...tasks.flatMap(errorsOf)]
}
