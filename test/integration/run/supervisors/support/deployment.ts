import assert from 'node:assert'
import { execFile, execFileSync, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import type { Client } from '@quorumlite/client'
import { MAIN } from '@quorumlite/harness/command-line'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { freeMachinePorts, nodeAddresses } from '@quorumlite/harness/supervised-machines'
import { expect, onTestFailed, onTestFinished } from 'vitest'
import { Machine, scenarioFlags, type StartOptions } from './machine.ts'

export const CAN_RUN = spawnSync('sqlite3', ['--version']).status === 0
const LOG_LINES = 40

interface Outcome {
  readonly code: unknown
  readonly out: string
  readonly err: string
}

type Three = [Machine, Machine, Machine]

/** One or three machines that run service.cjs under `quorumlite run`. */
export class Deployment {
  readonly machines: Three
  readonly #cluster: ProcessCluster

  /** Starts no machine. The service uses better-sqlite3, unless DRIVER is empty. */
  static async prepare(
    size: 1 | 3,
    { flags = [], env, wrapper = [] }: StartOptions = {},
  ): Promise<Deployment> {
    const cluster = await ProcessCluster.prepare(0)
    const ports = await freeMachinePorts(size)
    cluster.peers = nodeAddresses(ports)
    const shared = {
      peers: ports,
      secretFile: cluster.secretFile,
      flags,
      wrapper,
      env: { ...env, DRIVER: env?.['DRIVER'] ?? installDriver() },
    }
    const machines = ports.map((own, i) => new Machine(`m${i}`, cluster.directory, own, shared))
    return new Deployment(cluster, machines as Three)
  }

  /** As `prepare`, for the time of the current test. */
  static async forTest(size: 1 | 3, options?: StartOptions): Promise<Deployment> {
    const deployment = await Deployment.prepare(size, options)
    onTestFinished(() => deployment.close())
    deployment.showLogsOnFailure()
    return deployment
  }

  private constructor(cluster: ProcessCluster, machines: Three) {
    this.#cluster = cluster
    this.machines = machines
  }

  /** Returns a path that is deleted with the deployment. */
  path(name: string): string {
    return join(this.#cluster.directory, name)
  }

  portsOf(...kinds: ('node' | 'forward')[]): number[] {
    return this.machines.flatMap(({ ports }) => kinds.map((kind) => ports[kind]))
  }

  /** Starts the machines that do not run, and then is `settled`. */
  start(): Promise<Three> {
    for (const machine of this.machines) if (!machine.isRunning) machine.start()
    return this.settled()
  }

  /** Waits until one of the running machines serves, and the others are secondaries. It comes first. */
  async settled(): Promise<Three> {
    const running = this.machines.filter(({ isRunning }) => isRunning)
    const having = (text: string): Machine[] => running.filter(({ news }) => news === text)
    let found: Machine[] = []
    const count = (): number => {
      found = [
        ...having('the program serves').slice(0, 1),
        ...having('is a secondary').slice(0, running.length - 1),
      ]
      return found.length
    }
    await expect
      .poll(count, { message: 'the primary and its secondaries', timeout: 120_000 })
      .toBe(running.length)
    return found as Three
  }

  connect(): Promise<Client> {
    return this.#cluster.connect({ addresses: this.#cluster.peers })
  }

  /** Runs a command line that connects to the cluster. */
  command(args: readonly string[], scenario?: string): Promise<Outcome> {
    const { peers, secretFile } = this.#cluster
    return quorumlite([...args, '-c', peers.join(), '-s', secretFile], scenario)
  }

  /** Runs `quorumlite program`, which has to succeed, and returns its output. */
  async program(...args: string[]): Promise<string> {
    if (args[0] === 'move' && args[1]) await this.untilEligible(args[1])
    const { code, out, err } = await this.command(['program', ...args])
    assert.equal(code, 0, out + err)
    return out
  }

  /** A machine logs that it is a secondary before its report reaches the cluster. */
  async untilEligible(name: string): Promise<void> {
    await expect
      .poll(async () => (await this.command(['program', 'status'])).out)
      .toMatch(new RegExp(`${name}\\W+(secondary|serving)`))
  }

  showLogsOnFailure(): void {
    onTestFailed(() => {
      for (const { name, formerLogs, log } of this.machines)
        console.log([name, ...(formerLogs + log).split('\n').slice(-LOG_LINES)].join('\n'))
    })
  }

  async close(): Promise<void> {
    await Promise.all(this.machines.map((machine) => machine.kill()))
    await this.#cluster[Symbol.asyncDispose]()
  }
}

/** Runs a command line as a process. */
export function quorumlite(args: readonly string[], scenario?: string): Promise<Outcome> {
  const env = { ...process.env, FAILURE_SCENARIO: scenario }
  return new Promise((resolve) => {
    execFile(
      process.execPath,
      [...scenarioFlags(scenario), MAIN, ...args],
      { env },
      (error, out, err) => resolve({ code: error?.signal ?? error?.code ?? 0, out, err }),
    )
  })
}

function installDriver(): string | undefined {
  const script = join(import.meta.dirname, 'install-driver.mjs')
  return execFileSync(process.execPath, [script], { encoding: 'utf8' }).trim().split('\n').at(-1)
}
