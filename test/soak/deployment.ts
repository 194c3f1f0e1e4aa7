// The instances of the service, and the faults that strike them.

import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import type { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { removeDirectory } from '@quorumlite/harness/temporary-directory'
import { freeAddresses } from 'quorumlite'
import type { SeededRandom } from '../sim/random.ts'
import type { Journal } from './journal.ts'
import type { Problem, Requests, ServiceMessage, ServiceSettings } from './service-process.ts'

const SERVICE_PROCESS = join(import.meta.dirname, 'service-process.js')
/** A start or a stop that takes longer is a violation. */
const TIMEOUT_MS = 120_000
const KILLED: Problem = { code: 'KILLED', message: 'the process has ended' }

export class Instance {
  /** Undefined while the instance takes no requests. */
  urls: Awaited<ReturnType<Requests['begin']>> | undefined
  readonly name: string
  readonly address: string
  readonly dataDir: string
  readonly #journal: Journal
  readonly #calls = new Map<number, (message: ServiceMessage) => void>()
  #child!: Subprocess
  #ended = Promise.resolve()
  /** How the process is meant to end: with this signal or exit code. */
  #expectedEnd: string | number | undefined
  #lastId = 0

  constructor(name: string, address: string, directory: string, journal: Journal) {
    this.name = name
    this.address = address
    this.dataDir = join(directory, name)
    this.#journal = journal
  }

  /** Resolves when its node is open. */
  async start(shared: Omit<ServiceSettings, 'dataDir' | 'listen'>): Promise<void> {
    const journal = this.#journal
    const settings: ServiceSettings = { ...shared, dataDir: this.dataDir, listen: [this.address] }
    const reports = ['--report-on-signal', `--report-directory=${journal.directory}`]
    const child = Subprocess.fork([...reports, SERVICE_PROCESS, JSON.stringify(settings)], {
      output: { file: join(journal.directory, `${this.name}.log`) },
      // Ctrl-C is meant only for the soak.
      group: true,
    })
    this.#child = child
    journal.note(`${this.name} starts as process ${child.pid} at ${this.address}`)
    this.#expectedEnd = undefined
    child.onMessage((message: ServiceMessage) => {
      if ('id' in message) this.#calls.get(message.id)?.(message)
      else journal.fail(`${message.work} of ${this.name}`, message.problem)
    })
    this.#ended = child.closed.then((status) => {
      this.urls = undefined
      if (status !== this.#expectedEnd) journal.violate(`${this.name} has ended with ${status}`)
      for (const [id, answer] of this.#calls) answer({ id, problem: KILLED })
    })
    await this.#inTime('start', this.#answerTo(0))
  }

  async begin(): Promise<void> {
    this.urls = await this.ask('begin')
  }

  /** @throws Problem */
  ask<Name extends keyof Requests>(
    name: Name,
    ...[argument]: Parameters<Requests[Name]>
  ): ReturnType<Requests[Name]> {
    const id = ++this.#lastId
    const answer = this.#child.running ? this.#answerTo(id) : Promise.reject(KILLED)
    this.#child.send({ id, name, argument })
    return answer as ReturnType<Requests[Name]>
  }

  end(signal: 'SIGKILL' | 'SIGTERM'): Promise<unknown> {
    this.urls = undefined
    this.#expectedEnd = signal === 'SIGTERM' ? 0 : signal
    this.#child.signal(signal)
    return this.#inTime('stop', this.#ended)
  }

  async freeze(durationMs: number): Promise<void> {
    this.#child.freeze()
    await pause(durationMs)
    this.#child.resume()
  }

  #answerTo(id: number): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.#calls.set(id, (message) => {
        this.#calls.delete(id)
        if (message.problem) reject(message.problem)
        else resolve('result' in message ? message.result : undefined)
      })
    })
  }

  /** A process that hangs writes a report of Node with its stacks and its handles, as evidence. */
  async #inTime(what: string, work: Promise<unknown>): Promise<unknown> {
    const done = new AbortController()
    const hang = async (): Promise<never> => {
      await pause(TIMEOUT_MS, undefined, done)
      this.#child.signal('SIGUSR2')
      await pause(5000)
      throw new Error(`the ${what} of ${this.name} has not ended within ${TIMEOUT_MS / 1000} s`)
    }
    return Promise.race([work, hang()]).finally(() => done.abort())
  }
}

export class Deployment {
  /** Always three. A new instance takes the place of the one that it replaces. */
  readonly instances: Instance[]
  readonly cluster: ProcessCluster
  readonly archiveUrl: string
  readonly #journal: Journal
  readonly #inject: ServiceSettings['inject']
  #created = 0

  constructor(cluster: ProcessCluster, journal: Journal, inject: ServiceSettings['inject']) {
    this.cluster = cluster
    this.archiveUrl = join(cluster.directory, 'archive')
    this.#journal = journal
    this.#inject = inject
    this.instances = cluster.peers.map((address) => this.#create(address))
  }

  get addresses(): string[] {
    return this.instances.map(({ address }) => address)
  }

  async bootstrap(): Promise<void> {
    await Promise.all(this.instances.map((it) => this.#start(it, false)))
  }

  /** Resolves with an instance that takes requests, as a load balancer would choose it. */
  async pick(random: SeededRandom): Promise<Instance & { readonly urls: object }> {
    for (; ; await pause(50)) {
      const serving = this.instances.filter(({ urls }) => urls)
      if (serving.length > 0) return random.pick(serving) as Instance & { readonly urls: object }
    }
  }

  /** Injects one fault, and resolves when all instances serve again. */
  async strike(random: SeededRandom): Promise<void> {
    const states = await Promise.all(this.instances.map((it) => it.ask('state')))
    const leader = this.instances.find((_, i) => states[i]!.leader)
    const victim = (random.chance(0.5) && leader) || random.pick(this.instances)
    const restart = async (
      signal: 'SIGKILL' | 'SIGTERM',
      some: readonly Instance[],
    ): Promise<void> => {
      await Promise.all(some.map((it) => it.end(signal)))
      await pause(random.below(3000))
      await Promise.all(some.map((it) => this.#start(it, true).then(() => it.begin())))
    }
    const faults: [string, () => Promise<unknown>][] = [
      ['kill', () => restart('SIGKILL', [victim])],
      ['kill', () => restart('SIGKILL', [victim])],
      ['kill of all', () => restart('SIGKILL', this.instances)],
      ['restart', () => restart('SIGTERM', [victim])],
      ['freeze', () => victim.freeze(500 + random.below(2000))],
      ['freeze', () => victim.freeze(2000 + random.below(18_000))],
      ['replacement', () => this.#replace([victim])],
      ['replacement of all', () => this.#replace([...this.instances])],
    ]
    const [name, fault] = random.pick(faults)
    this.#journal.note(`${victim.name} is chosen, and ${leader?.name} leads`)
    await this.#journal.during(name, fault)
  }

  /** New instances with empty disks get ready before the old ones stop, as in a deployment. */
  async #replace(old: readonly Instance[]): Promise<void> {
    const fresh = (await freeAddresses(old.length)).map((address) => this.#create(address))
    await Promise.all(fresh.map((it) => this.#start(it, true).then(() => it.begin())))
    for (const [i, it] of old.entries()) this.instances[this.instances.indexOf(it)] = fresh[i]!
    await Promise.all(old.map((it) => it.end('SIGTERM')))
    for (const { dataDir } of old) removeDirectory(dataDir)
  }

  #create(address: string): Instance {
    return new Instance(
      `instance-${++this.#created}`,
      address,
      this.cluster.directory,
      this.#journal,
    )
  }

  #start(instance: Instance, joinOnly: boolean): Promise<void> {
    const { addresses: peers, archiveUrl, cluster } = this
    return instance.start({
      peers,
      joinOnly,
      archiveUrl,
      secretFile: cluster.secretFile,
      inject: this.#inject,
    })
  }
}
