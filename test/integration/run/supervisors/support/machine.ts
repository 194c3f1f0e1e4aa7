import assert from 'node:assert'
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Subprocess } from '@quorumlite/harness/subprocess'
import {
  type MachinePorts,
  type SupervisedMachine,
  supervisorArguments,
  supervisorMetric,
} from '@quorumlite/harness/supervised-machines'
import { expect } from 'vitest'

export interface StartOptions {
  readonly flags?: readonly string[]
  /** The variables of service.cjs. */
  readonly env?: NodeJS.ProcessEnv
  /** A name in failure-scenarios.mjs. */
  readonly scenario?: string
  readonly service?: string
  /** A command that runs the supervisor, such as `WITHOUT_ROOT`. */
  readonly wrapper?: readonly string[]
  /** Whether to pass `--user root`. */
  readonly asRoot?: boolean
}

type Ports = Required<MachinePorts>
type SharedOptions = StartOptions & Pick<SupervisedMachine, 'peers' | 'secretFile'>

const beside = (file: string): string => join(import.meta.dirname, file)
export const SERVICE = beside('service.cjs')
const NEWS =
  /the program (serves|has stopped|terminated)|stepping down as primary|stopping the program|is a secondary|comparing/g
const REQUEST_TIMEOUT_MS = 90_000
/** Root's files belong to this user within the namespace, but it is subject to their permissions. */
export const WITHOUT_ROOT =
  process.getuid?.() === 0 ? ['unshare', '--user', '--map-user=1000', '--map-group=1000'] : []

export function canRunUnder(wrapper: readonly string[]): boolean {
  return spawnSync('env', [...wrapper, 'true']).status === 0
}

/** A supervisor as a process, with its directories and ports. */
export class Machine {
  readonly name: string
  readonly ports: Ports
  readonly directory: string
  readonly dataDir: string
  formerLogs = ''
  /** Resolves with the exit code or the signal, when the program has ended as well. */
  exited: Promise<number | string> = Promise.resolve(0)
  readonly #shared: SharedOptions
  #process: Subprocess | undefined
  #isRunning = false

  constructor(name: string, parent: string, ports: Ports, shared: SharedOptions) {
    this.name = name
    this.ports = ports
    this.directory = join(parent, `${name}-files`)
    this.dataDir = join(parent, `${name}-node`)
    this.#shared = shared
  }

  get isRunning(): boolean {
    return this.#isRunning
  }

  /** The output of the supervisor and the program since the last start. */
  get log(): string {
    return this.#process?.output ?? ''
  }

  /** The ids of the program's processes since the last start. */
  get programIds(): number[] {
    return Array.from(this.log.matchAll(/the service has the id (\d+)/g), ([, id]) => Number(id))
  }

  /** What the log has last said about the program. Metrics would cost the supervisor more time. */
  get news(): string | undefined {
    return this.log.match(NEWS)?.at(-1)
  }

  start({
    flags = [],
    env,
    scenario,
    service = SERVICE,
    wrapper = this.#shared.wrapper ?? [],
    asRoot = wrapper !== WITHOUT_ROOT && process.geteuid?.() === 0,
  }: StartOptions = {}): this {
    assert(!this.isRunning)
    const { name, ports, directory, dataDir } = this
    const args = supervisorArguments(
      { ...this.#shared, ports, directory, dataDir },
      ['node', service, directory],
      // On a busy machine, a handover can take longer than the default.
      ['--name', name, '--drain-timeout', '30s', ...(this.#shared.flags ?? []), ...flags],
      asRoot,
    )
    const partition = beside('partition.cjs')
    const QUORUMLITE_THREAD_OPTIONS = `--require ${JSON.stringify(partition)}`
    const node = [process.execPath, '--require', partition, ...scenarioFlags(scenario)]
    const child = new Subprocess([...wrapper, ...node, ...args], {
      ipc: true,
      env: {
        ...process.env,
        ...this.#shared.env,
        ...env,
        QUORUMLITE_THREAD_OPTIONS,
        FAILURE_SCENARIO: scenario,
      },
    })
    this.formerLogs += this.log
    this.#process = child
    this.#isRunning = true
    this.exited = child.closed.finally(() => (this.#isRunning = false))
    return this
  }

  signal(name: NodeJS.Signals): void {
    this.#process?.signal(name)
  }

  /** Freezes the supervisor, but not the program. */
  freeze(): void {
    this.#process?.freeze()
  }

  resume(): void {
    this.#process?.resume()
  }

  /** Returns whether the program runs here. */
  signalProgram(name: NodeJS.Signals | 0): boolean {
    const id = this.programIds.at(-1)
    try {
      // Another process may have got the id of a program that has ended.
      if (!id || !readFileSync(`/proc/${id}/cmdline`, 'utf8').includes(this.directory)) return false
      return process.kill(id, name)
    } catch {
      return false
    }
  }

  stop(): Promise<number | string> {
    this.signal('SIGTERM')
    return this.exited
  }

  async kill(): Promise<void> {
    this.signal('SIGKILL')
    await this.exited
  }

  /** Cuts its connections from and to these ports, and no others. */
  async cut(ports: readonly number[], isSilent = true): Promise<void> {
    assert(this.#process)
    await this.#process.ask({ ports, isSilent })
  }

  /** @throws Error with the status and the body, unless the service has answered with success */
  async request(path: string): Promise<string> {
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS)
    const response = await fetch(`http://127.0.0.1:${this.ports.gate}${path}`, { signal })
    const body = await response.text()
    if (!response.ok) throw new Error(`${response.status}: ${body}`)
    return body
  }

  /** Makes the service write a file, and resolves when that is acknowledged. */
  async write(name: string, text = 'text'): Promise<void> {
    await this.request(`/write/${encodeURIComponent(name)}/${text}`)
  }

  read(name: string): Promise<string> {
    return this.request(`/file/${encodeURIComponent(name)}`)
  }

  /** Whether `/ready` responds with success. */
  isReady(): Promise<boolean> {
    return fetch(`http://127.0.0.1:${this.ports.health}/ready`).then(
      (response) => response.text().then(() => response.ok),
      () => false,
    )
  }

  /** Returns the metric `quorumlite_run_NAME`, or NaN if the supervisor does not answer with it. */
  metric(name: string): Promise<number> {
    return supervisorMetric(this.ports, name)
  }

  async logs(text: string): Promise<void> {
    await expect
      .poll(() => this.log.includes(text) || !this.isRunning, { message: text })
      .toBe(true)
    expect(this.log).toContain(text)
  }

  async serves(): Promise<this> {
    await this.logs('the program serves')
    return this
  }

  async failsWith(text: string): Promise<void> {
    await this.logs(text)
    expect(await this.exited).toBeGreaterThan(0)
  }
}

export function scenarioFlags(scenario: string | undefined): string[] {
  return scenario ? ['--import', beside('failure-scenarios.mjs')] : []
}
