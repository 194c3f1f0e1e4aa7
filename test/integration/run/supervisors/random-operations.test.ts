// Random sequences of what operators and programs do, with the three invariants checked after each
// step. A sequence continues with the files that the previous one has left.
//
// @module-tag linux

import * as fs from 'node:fs'
import { basename, join } from 'node:path'
import { expect, onTestFailed, test } from 'vitest'
import { SeededRandom } from '../../../sim/random.ts'
import { scaled } from '../../../support/scale.mjs'
import { SEED } from '../../../support/seed.ts'
import { CAN_RUN, Deployment } from './support/deployment.ts'
import { listFiles, longPath } from './support/files.ts'
import { canRunUnder, type Machine, WITHOUT_ROOT } from './support/machine.ts'

const SEQUENCES = scaled(3, { nightly: 200 })
const STEPS_PER_SEQUENCE = 3
const SEQUENCES_PER_DEPLOYMENT = 10
const HEALTH = ['--app-health', '/health', '--unhealthy-timeout', '2s']
const EXCLUDE = ['--exclude', '*.local']
const REFUSAL = 'no longer excluded'

const deployments = Array.from(
  { length: Math.ceil(SEQUENCES / SEQUENCES_PER_DEPLOYMENT) },
  (_, i) => i,
)

test.runIf(CAN_RUN && canRunUnder(WITHOUT_ROOT)).each(deployments)(
  'the invariants hold in deployment %d',
  { timeout: 1_800_000 },
  async (number) => {
    const options = { env: { DRIVER: '' }, flags: HEALTH, wrapper: WITHOUT_ROOT }
    const random = new SeededRandom(SEED * deployments.length + number)
    const site = new Site(await Deployment.forTest(3, options), random)
    const story: string[] = []
    onTestFailed(() => console.log(story.join('\n')))
    await site.start()
    const left = SEQUENCES - number * SEQUENCES_PER_DEPLOYMENT
    while (story.length < Math.min(left, SEQUENCES_PER_DEPLOYMENT) * STEPS_PER_SEQUENCE) {
      const [name, step] = random.pick(Object.entries(site.steps))
      story.push(`${new Date().toISOString()} ${name}`)
      await site.writeFiles()
      await step()
      await site.check()
    }
  },
)

/** A deployment, its operator, and a model of its files. */
class Site {
  readonly #deployment: Deployment
  readonly #machines: readonly Machine[]
  readonly #random: SeededRandom
  readonly #excluding = new Set<Machine>()
  /** The names and texts of the acknowledged files. */
  #stored = new Map<string, string>()
  /** The excluded files that only one machine has. */
  readonly #unstored = new Map<string, Machine>()
  #backup: { readonly directory: string; readonly stored: Map<string, string> } | undefined
  /** How much of each machine's log the operator has read. */
  readonly #readLengths = new Map<Machine, number>()
  #primary: Machine
  #lastNumber = 0

  constructor(deployment: Deployment, random: SeededRandom) {
    this.#deployment = deployment
    this.#machines = deployment.machines
    this.#random = random
    this.#primary = deployment.machines[0]
  }

  readonly steps: Record<string, () => Promise<unknown>> = {
    'a changed exclude': async () => {
      const machine = this.#random.pick(this.#machines)
      if (!this.#excluding.delete(machine)) this.#excluding.add(machine)
      expect(await machine.stop()).toBe(0)
      this.#start(machine)
    },
    'a backup or a restore': () => (this.#backup ? this.#restore() : this.#takeBackup()),
    'a crash': async () => {
      await this.#primary.kill()
      this.#start(this.#primary)
    },
    'a move': () => this.#deployment.command(['program', 'move']),
    'an unusual path': () => {
      const unique = `u${++this.#lastNumber}`
      const longest = longPath(this.#primary.directory, 4_095, unique)
      return this.#write(this.#random.pick([longest, `-\n*\\ é/${unique} `, `${unique}-shm`]))
    },
    'a file that cannot be replicated': async () => {
      const gate = this.#random.pick(this.#machines)
      const written = this.#random.chance(0.5)
        ? gate.write(longPath(gate.directory, this.#random.between(4_096, 5_000)))
        : gate.request(`/unreadable/private${++this.#lastNumber}`)
      await expect(written).rejects.toThrow('502')
    },
    'a program that hangs, stops listening or exits': async () => {
      const runs = (): number => this.#machines.flatMap((it) => it.programIds).length
      const before = runs()
      const fault = this.#random.pick(['hang', 'unlisten', 'exit'])
      this.#primary.request(`/${fault}`).catch(() => undefined)
      await expect.poll(runs).toBeGreaterThan(before)
    },
  }

  async start(): Promise<void> {
    for (const machine of this.#machines) {
      if (this.#random.chance(0.7)) this.#excluding.add(machine)
      this.#start(machine)
    }
    await this.check()
    await this.#takeBackup()
  }

  /** Each call uses a new directory, which a restore has to remove. */
  async writeFiles(): Promise<void> {
    const number = ++this.#lastNumber
    await this.#write(`d${number}/file`)
    if (!this.#excluding.has(this.#primary)) return
    const name = `d${number}/only${number}.local`
    await this.#primary.write(name)
    const owner = this.#machines.find((it) => fs.existsSync(join(it.directory, name)))
    this.#unstored.set(name, owner!)
  }

  async check(): Promise<void> {
    await this.#waitUntilRecovered()
    // 1. Excluded files still exist, unless the cluster has stored them in the meantime.
    for (const [name, owner] of this.#unstored) {
      const copies = this.#machines.filter((it) => fs.existsSync(join(it.directory, name)))
      const preserved = listFiles(join(owner.dataDir, 'run/excluded')).map((it) => basename(it))
      if (copies.some((it) => it !== owner)) this.#unstored.delete(name)
      else expect(copies.length > 0 || preserved.includes(basename(name)), name).toBe(true)
    }
    // 3. A machine that is ready serves all acknowledged files.
    for (const [name, text] of this.#stored)
      expect(await this.#retried(() => this.#random.pick(this.#machines).read(name))).toBe(text)
  }

  /** Waits until a new file has reached all machines. */
  async #waitUntilRecovered(): Promise<void> {
    const machines = this.#machines
    const name = `marker${++this.#lastNumber}`
    let isWritten = false
    const isRecovered = async (): Promise<boolean> => {
      for (const machine of machines) await this.#followHint(machine)
      // 2. No node has exited because of the program.
      if (!machines.every((it) => it.isRunning)) return false
      if ((await Promise.all(machines.map((it) => it.isReady()))).includes(false)) return false
      isWritten ||= await machines[0]!.write(name).then(
        () => true,
        () => false,
      )
      const roles = await Promise.all(
        machines.flatMap((it) => [it.metric('serving'), it.metric('secondary')]),
      )
      const primary = machines.find((_, i) => roles[2 * i] === 1)
      this.#primary = primary ?? this.#primary
      const isEverywhere = machines.every((it) => fs.existsSync(join(it.directory, name)))
      return isWritten && isEverywhere && !!primary && roles.filter((it) => it === 1).length === 3
    }
    await expect.poll(isRecovered, { timeout: 120_000, interval: 100 }).toBe(true)
  }

  /** Moves the files out of a directory that was refused, and restarts the machine if necessary. */
  async #followHint(machine: Machine): Promise<void> {
    const isRefused = machine.log.includes(REFUSAL, this.#readLengths.get(machine))
    const hasExited = !machine.isRunning && machine.log.includes(REFUSAL)
    if (!isRefused && !hasExited) return
    this.#readLengths.set(machine, machine.log.length)
    if ((await machine.metric('secondary')) === 1) return
    for (const [name, owner] of this.#unstored) {
      if (owner === machine && fs.existsSync(join(owner.directory, name)))
        this.#unstored.delete(name)
    }
    for (const name of fs.readdirSync(machine.directory).filter((it) => /^d\d+$/.test(it)))
      fs.rmSync(join(machine.directory, name, `only${name.slice(1)}.local`), { force: true })
    if (hasExited) this.#start(machine)
  }

  #start(machine: Machine): void {
    this.#readLengths.delete(machine)
    machine.start({ flags: this.#excluding.has(machine) ? EXCLUDE : [] })
  }

  async #write(name: string): Promise<void> {
    const text = `text${++this.#lastNumber}`
    await this.#retried(() => this.#random.pick(this.#machines).write(name, text))
    this.#stored.set(name, text)
  }

  /** On a busy machine, a healthy program can fail its health check, which interrupts requests. */
  #retried<T>(request: () => Promise<T>): Promise<T> {
    return request().catch((error: Error) =>
      error.message.startsWith('502') ? request() : Promise.reject(error),
    )
  }

  async #takeBackup(): Promise<void> {
    // The name is short, because the longest paths have to fit.
    const directory = this.#deployment.path(`b${++this.#lastNumber}`)
    await this.#deployment.program('export', directory)
    this.#backup = { directory, stored: new Map(this.#stored) }
  }

  async #restore(): Promise<void> {
    const { directory, stored } = this.#backup!
    const { err } = await this.#deployment.command(['program', 'restore', directory])
    expect(err).toContain('waiting for the program to start')
    this.#stored = new Map(stored)
    if (this.#random.chance(0.5)) this.#backup = undefined
  }
}
