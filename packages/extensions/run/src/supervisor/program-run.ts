import { AbortScope, onAbort, sleep, systemClock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import type { Snapshotter } from '../directory/snapshotter.ts'
import type { Serving } from '../gate/gate.ts'
import type { Program } from '../program/program.ts'
import { type Context, describeError } from './context.ts'
import { HealthCheck } from './health-check.ts'
import type { Replication } from './replication.ts'
import { SetupCheck } from './setup-check.ts'

const INSPECT_MS = 1_000
/** While the program sends no output, its open files are inspected only in every so many rounds. */
const IDLE_ROUNDS = 5
/** How long to wait for the last responses to be sent after the program exits on its own. */
const LAST_ANSWERS_MS = 1_000
/** A process that outlives the command by this time is taken for a daemon. */
const DAEMON_MS = 250
/** A program gets this long between SIGTERM and SIGKILL, as under Docker. */
export const STOP_GRACE_MS = 10_000

/** One run of the program, from its start until all its processes are gone. */
export class ProgramRun {
  readonly setup: SetupCheck
  program: Program | undefined
  /** How long the program has served until its last successful health check. */
  healthyMs = 0
  readonly #context: Context
  readonly #snapshotter: Snapshotter
  readonly #replication: Replication
  /** Aborts, with the problem as a string, if the program has to be killed. */
  readonly #broken = new AbortController()
  #serving: Serving | undefined
  #roundsUntilInspection = 0

  constructor(context: Context, snapshotter: Snapshotter, replication: Replication) {
    this.#context = context
    this.#snapshotter = snapshotter
    this.#replication = replication
    this.setup = new SetupCheck(snapshotter.tree, context.log)
  }

  /**
   * Returns the problem if the program could not start, has exited on its own, or had to be killed.
   *
   * @param stopping stops the program gracefully
   * @param failed kills the program immediately, and its reason is thrown
   */
  async run(stopping: AbortSignal, failed: AbortSignal): Promise<string | undefined> {
    const { monitor, drainMs, log } = this.#context
    const program = await this.#start()
    if (typeof program === 'string') return program
    const kill = (): Promise<void> => {
      this.#serving?.close()
      return program.kill()
    }
    using _ = onAbort(failed, () => void kill())
    const broken = this.#broken.signal
    using running = new AbortScope(stopping, failed, broken)
    void program.exited.then(running.abort)
    try {
      await this.#serve(program, running.signal)
      failed.throwIfAborted()
      if (!stopping.aborted) {
        monitor.state = 'starting'
        return broken.aborted ? String(broken.reason) : await this.#describeExit(program)
      }
      log('info', 'stopping the program')
      await this.#serving?.drain(drainMs)
      // Many servers end only when their last connection has closed.
      this.#serving?.close()
      await program.stop(STOP_GRACE_MS)
      return undefined
    } finally {
      await kill()
    }
  }

  async #start(): Promise<Program | string> {
    const { gate, launcher, monitor, appPort, log } = this.#context
    // The gate would take the answers of that process for the program's.
    if (await gate.isProgramListening())
      return `another process is listening on port ${appPort}. Stop that process, or choose a different --app-port`
    log('info', 'starting the program')
    monitor.counts.programStarts++
    try {
      return (this.program = await launcher.start())
    } catch (error) {
      const isRefused = error instanceof QuorumliteError && error.code === 'INVALID_ARGUMENT'
      if (isRefused) return describeError(error).replace(/\.$/, '')
      throw error
    }
  }

  /** Routes requests to the program once it is ready. Resolves when `signal` has aborted. */
  async #serve(program: Program, signal: AbortSignal): Promise<void> {
    const { gate, monitor, appPort, log } = this.#context
    const health = new HealthCheck(this.#context, program)
    this.#failIf(await health.waitUntilStarted(signal))
    // The checks have to know the databases that the program has created while it started.
    await this.#replication.confirm()
    if (!signal.aborted) await this.#inspect(program)
    if (signal.aborted) return
    this.setup.checkPort(appPort)
    this.setup.checkOwners()
    this.#serving = gate.serve(() => this.#confirmOutput(program))
    monitor.state = 'serving'
    monitor.problem = undefined
    log('info', 'ready: the program serves requests on this machine')
    await Promise.all([this.#keepChecking(health, signal), this.#keepInspecting(program, signal)])
  }

  async #keepChecking(health: HealthCheck, signal: AbortSignal): Promise<void> {
    const { monitor, log } = this.#context
    const startMs = systemClock.nowMs()
    const onResult = (failure: string | undefined): void => {
      const problem = failure && `the program is unhealthy: ${failure}`
      if (problem !== monitor.problem)
        log(problem ? 'warn' : 'info', problem ?? 'the program is healthy again')
      monitor.problem = problem
      monitor.state = problem ? 'unhealthy' : 'serving'
      this.#serving?.setHealthy(!problem)
      if (!problem) this.healthyMs = systemClock.nowMs() - startMs
    }
    this.#failIf(await health.watch(signal, onResult))
  }

  async #keepInspecting(program: Program, signal: AbortSignal): Promise<void> {
    for (;;) {
      await sleep(systemClock, INSPECT_MS, signal)
      if (signal.aborted) return
      if (--this.#roundsUntilInspection <= 0) await this.#inspect(program)
      await this.#snapshotter.releaseWatches()
    }
  }

  async #confirmOutput(program: Program): Promise<void> {
    const startMs = systemClock.nowMs()
    await this.#replication.confirm()
    // The program may open its database lazily, so check the location before releasing the
    // response.
    if (!this.setup.hasDatabase) await this.#inspect(program)
    this.#broken.signal.throwIfAborted()
    this.#roundsUntilInspection = 0
    this.#context.monitor.recordWait(systemClock.nowMs() - startMs)
  }

  async #inspect(program: Program): Promise<void> {
    const check = (): string | undefined =>
      this.setup.checkOpenFiles(program.pids(), this.#context.unreplicated)
    const hadDatabase = this.setup.hasDatabase
    const problem = check()
    this.#roundsUntilInspection = IDLE_ROUNDS
    if (problem === undefined) return
    // The program may just have created a database in the directory as well.
    await this.#replication.confirm()
    this.#failIf(hadDatabase === this.setup.hasDatabase ? problem : check())
  }

  async #describeExit(program: Program): Promise<string> {
    await this.#serving?.drain(LAST_ANSWERS_MS)
    const { code, signal } = await program.exited
    const isDetached = (): boolean => code === 0 && program.pids().length > 0
    if (isDetached()) await sleep(systemClock, DAEMON_MS)
    const problem = `the program terminated with ${signal ?? `exit code ${code}`}`
    if (!isDetached()) return problem
    return `${problem}, but left background processes, which were killed. The program must not daemonize: configure it to run in the foreground`
  }

  #failIf(problem: string | undefined): void {
    if (problem !== undefined) this.#broken.abort(problem)
  }
}
