// Decides whether the program can serve, like the startup and liveness probes of Kubernetes.

import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { AbortScope, sleep, systemClock } from '@quorumlite/runtime'
import type { Program } from '../program/program.ts'
import type { Context } from './context.ts'

const STARTUP_INTERVAL_MS = { tcp: 20, http: 200 }
const STARTUP_WARNING_MS = 30_000
const INTERVAL_MS_MAX = 3_000
/** A single check can also fail because the supervisor was frozen. */
const FAILURES_MIN = 3

export class HealthCheck {
  readonly #context: Context
  readonly #program: Program

  constructor(context: Context, program: Program) {
    this.#context = context
    this.#program = program
  }

  /** Resolves when a check has passed or the signal aborts, or with the problem after the timeout. */
  async waitUntilStarted(signal: AbortSignal): Promise<string | undefined> {
    const { health, log } = this.#context
    const startMs = this.#program.unpausedMs
    for (let warnings = 0; ;) {
      const failure = await this.#check(signal)
      if (failure === undefined || signal.aborted) return undefined
      const elapsedMs = this.#program.unpausedMs - startMs
      if (elapsedMs > health.startupTimeoutMs)
        return `the program did not become ready within --startup-timeout (${health.startupTimeoutMs / 1_000} s): ${failure}`
      if (elapsedMs > (warnings + 1) * STARTUP_WARNING_MS) {
        warnings++
        log('warn', `the program is not ready yet: ${failure}. Check --app-port and --app-health`)
      }
      await sleep(systemClock, STARTUP_INTERVAL_MS[health.path ? 'http' : 'tcp'], signal)
    }
  }

  /** Reports the result of each check. Resolves with the problem if they keep failing. */
  async watch(
    signal: AbortSignal,
    onResult: (failure: string | undefined) => void,
  ): Promise<string | undefined> {
    const { unhealthyTimeoutMs } = this.#context.health
    const intervalMs = Math.min(INTERVAL_MS_MAX, unhealthyTimeoutMs / FAILURES_MIN)
    let failing: { readonly sinceMs: number; count: number } | undefined
    for (;;) {
      await sleep(systemClock, failing ? intervalMs / FAILURES_MIN : intervalMs, signal)
      const sinceMs = this.#program.unpausedMs
      const failure = signal.aborted ? undefined : await this.#check(signal)
      if (signal.aborted) return undefined
      onResult(failure)
      failing = failure === undefined ? undefined : (failing ?? { sinceMs, count: 0 })
      if (!failing || ++failing.count < FAILURES_MIN) continue
      if (this.#program.unpausedMs - failing.sinceMs >= unhealthyTimeoutMs)
        return `the program was unhealthy for longer than --unhealthy-timeout (${unhealthyTimeoutMs / 1_000} s): ${failure}`
    }
  }

  /** Returns why the check has failed, if it has. */
  async #check(parent: AbortSignal): Promise<string | undefined> {
    const { gate, appPort: port, health } = this.#context
    const { path } = health
    const socket = await gate.dialProgram()
    if (socket instanceof Error) {
      if (socket.code === 'ECONNREFUSED') return `nothing is listening on 127.0.0.1:${port}`
      // A full backlog shows that the program is busy, but not that it is broken.
      return path && socket.message
    }
    if (!path) return void socket.destroy()
    const timeoutMs = Math.ceil(health.unhealthyTimeoutMs / FAILURES_MIN)
    using limit = new AbortScope(parent).abortAfter(systemClock, timeoutMs)
    try {
      const headers = { host: `127.0.0.1:${port}`, 'user-agent': 'quorumlite-health-check' }
      const request = get({ path, headers, signal: limit.signal, createConnection: () => socket })
      request.on('error', () => undefined)
      const [response] = (await once(request, 'response')) as [IncomingMessage]
      // Many servers log an error if their response is not read.
      await once(response.resume(), 'end')
      const { statusCode = 0 } = response
      return statusCode < 400 ? undefined : `GET ${path} returned status ${statusCode}`
    } catch (error) {
      if (limit.isTimedOut) return `GET ${path} timed out after ${timeoutMs} ms`
      return `GET ${path} failed: ${(error as Error).message}`
    } finally {
      socket.destroy()
    }
  }
}
