// A service of single instances without persistent volumes, in virtual time. Each is a real node, which
// takes the same steps with the archive as `open()` with `ifExists: 'restore'`.

import * as archives from '@quorumlite/archive'
import type { ArchiverStatus, ArchiveSettings } from '@quorumlite/archive'
import type { Client } from '@quorumlite/client'
import { type Clock, sleep, systemClock } from '@quorumlite/runtime'
import { createEngine } from '@quorumlite/sqlite'
import { openStorage } from '@quorumlite/storage'
import { createVirtualClock, type VirtualClock } from '@quorumlite/testing'
import type { QuorumliteError } from '@quorumlite/wire'
import { seedStorage } from '../../../../packages/core/node/src/recovery/seed-directory.ts'
import { toSeed } from '../../../../packages/quorumlite/src/archive/restore-cluster.ts'
import { directoryForTest } from '../../../support/directories.ts'
import { FakeS3 } from '../../../support/fake-s3.ts'
import { InlineCluster } from '../../../support/inline-cluster.ts'
import { SEED } from '../../../support/seed.ts'
import { createStoppableClock, type StoppableClock } from '../../../support/stoppable-clock.ts'

export const SILENCE_MS = 12_000
const POLL_MS = 50
const engine = await createEngine()

type Settings = Omit<ArchiveSettings, 'url'>

export interface InstanceOptions {
  /** By how much its clock is wrong. */
  readonly offsetMs?: number
  /** If set, an operator restores the instance, which then claims nothing. */
  readonly restoreByHand?: archives.RestoreOptions
  readonly settings?: Settings
}

export interface Write {
  readonly value: number
  readonly index: number
}

export class DisklessService {
  readonly clock: VirtualClock = createVirtualClock({ turnEvery: 50 })
  readonly s3: FakeS3 = new FakeS3(this.clock)
  readonly instances: Instance[] = []
  readonly scratchDirectory: string = directoryForTest()
  readonly settings: Settings
  readonly seed: number
  onClaim: (instance: Instance) => void = () => undefined
  lastValue = 0
  /** The number of calls that take real time, during which the virtual clock has to stand still. */
  realCalls = 0

  constructor(settings: Settings = {}, seed: number = SEED) {
    this.settings = {
      silenceTimeoutMs: SILENCE_MS,
      ltxEveryMs: 10_000,
      verifyEveryMs: Infinity,
      ...settings,
    }
    this.seed = seed
    this.s3.latencyMs = () => 2
  }

  launch(options: InstanceOptions = {}): Instance {
    const instance = new Instance(this, options)
    this.instances.push(instance)
    return instance
  }

  /** Resolves when a new instance serves. @throws its refusal */
  async start(options: InstanceOptions = {}): Promise<Instance> {
    const instance = this.launch(options)
    await this.settle(instance)
    if (instance.refusal) throw instance.refusal
    return instance
  }

  /** Starts an instance, writes the next value, and closes it. */
  async runJob(options: InstanceOptions = {}): Promise<Instance> {
    const instance = await this.start(options)
    await instance.write()
    const error = await instance.close()
    if (error) throw error
    return instance
  }

  async settle(instance: Instance): Promise<void> {
    if (!(await this.until(() => !instance.isStarting, 10 * SILENCE_MS)))
      throw new Error(`an instance is still ${instance.phase}: ${instance.reason}`)
  }

  async wait(ms: number): Promise<void> {
    await this.until(() => false, ms)
  }

  async run<Result>(promise: Promise<Result>): Promise<Result> {
    let isSettled = false
    void promise.catch(() => undefined).then(() => (isSettled = true))
    if (!(await this.until(() => isSettled, 120_000))) throw new Error('a call has not ended')
    return promise
  }

  /** Advances the clock until the condition holds or the time is over, and tells which it was. */
  async until(holds: () => boolean, limitMs: number): Promise<boolean> {
    let isOver = false
    const timer = this.clock.setTimer(limitMs, () => (isOver = true))
    const isDone = (): boolean => isOver || holds()
    while (!isDone()) await this.clock.runUntil(() => isDone() || this.#isBusy(), Infinity)
    timer.cancel()
    return holds()
  }

  /** Opens the archive as an operator does, in real time and without faults. */
  open(): Promise<archives.Archive> {
    const s3 = Object.assign(new FakeS3(), { objects: this.s3.objects })
    const clock = { ...systemClock, wallMs: () => this.clock.wallMs() }
    return archives.openArchive(s3.url, { ...s3.options, clock, keys: this.settings.keys })
  }

  #isBusy(): boolean {
    if (this.realCalls > 0) return true
    if (!this.instances.some(({ phase }) => phase === 'restoring')) return false
    return process
      .getActiveResourcesInfo()
      .some((kind) => /^(FS|Close|FileHandleClose)Req/.test(kind))
  }
}

export class Instance {
  phase: 'waiting' | 'restoring' | 'uploading' | 'serving' | 'closed' | 'killed' | 'refused' =
    'waiting'
  /** The last reason for which it has waited. */
  reason: string | undefined
  refusal: QuorumliteError | undefined
  status: ArchiverStatus | undefined
  offsetMs: number
  isCutOff = false
  requests = 0
  readonly writes: Write[] = []
  readonly #steps: archives.AutomaticRestore
  readonly #service: DisklessService
  readonly #clock: StoppableClock
  readonly #store: archives.StoreOptions & { readonly clock: Clock }
  readonly #settings: ArchiveSettings & archives.StoreOptions
  readonly #stop = new AbortController()
  #archivedIndex = 0
  #cluster: InlineCluster | undefined
  #client!: Client
  #heartbeat!: archives.Heartbeat
  #archiving!: Promise<QuorumliteError | void>

  constructor(service: DisklessService, options: InstanceOptions) {
    const { s3, clock, settings } = service
    this.#service = service
    this.offsetMs = options.offsetMs ?? 0
    this.#clock = { ...createStoppableClock(clock), wallMs: () => clock.wallMs() + this.offsetMs }
    const fetch: FakeS3['fetch'] = async (...request) => {
      if (this.isCutOff) throw new TypeError('fetch failed')
      const sent = this.isAlive ? s3.fetch(...request) : undefined
      this.requests++
      const response = await sent
      return response && this.isAlive ? response : new Promise(() => undefined)
    }
    this.#store = { ...s3.options, fetch, clock: this.#clock, keys: settings.keys }
    this.#settings = { url: s3.url, ...settings, ...options.settings, ...this.#store }
    const steps = (this.#steps = new archives.AutomaticRestore(this.#settings))
    this.#start(steps, options.restoreByHand).catch(async (error: QuorumliteError) => {
      await steps.close()
      if (!this.isAlive) return
      this.refusal = error
      this.#end('refused')
    })
  }

  get isStarting(): boolean {
    return ['waiting', 'restoring', 'uploading'].includes(this.phase)
  }

  get isAlive(): boolean {
    return this.isStarting || this.phase === 'serving'
  }

  /** The values that its status, or a close without an error, has reported as archived. */
  get archived(): number[] {
    return this.writes.filter(({ index }) => index <= this.#archivedIndex).map(({ value }) => value)
  }

  get timeline(): string {
    return this.status!.timeline!
  }

  async write(bytes = 0): Promise<Write> {
    const value = ++this.#service.lastValue
    const sql = `create table if not exists t (v, filler); insert into t values (${value}, randomblob(${bytes}))`
    const { index } = (await this.#service.run(this.#client.execute(sql))).position
    this.writes.push({ value, index })
    return { value, index }
  }

  async values(): Promise<number[]> {
    const query = (sql: string) => this.#service.run(this.#client.query(sql))
    if ((await query('select 1 from sqlite_schema')).length === 0) return []
    return (await query('select v from t')).map(({ v }) => v as number)
  }

  /** Resolves with the error that `close()` would return. */
  async close(): Promise<QuorumliteError | void> {
    this.#stop.abort()
    const error = await this.#service.run(this.#archiving)
    if (!error) {
      this.#archivedIndex = Infinity
      await this.#service.run(this.#heartbeat.close([1]))
    }
    await this.#service.run(this.#steps.close())
    this.#end('closed')
    return error
  }

  kill(): void {
    this.#end('killed')
  }

  #end(phase: Instance['phase']): void {
    this.#enter(phase)
    this.#clock.stop()
  }

  #enter(phase: Instance['phase']): void {
    if (this.isAlive) this.phase = phase
  }

  async #start(steps: archives.AutomaticRestore, byHand?: archives.RestoreOptions): Promise<void> {
    const [service, clock] = [this.#service, this.#clock]
    if (byHand) this.#cluster = await this.#restore(byHand)
    while (!this.#cluster) {
      this.#enter('waiting')
      await sleep(clock, POLL_MS)
      this.#cluster = await this.#trySucceed(steps).catch((error: QuorumliteError) => {
        if (error.code !== 'ARCHIVE_UNAVAILABLE') throw error
        this.reason = error.message
        return undefined
      })
    }
    const cluster = this.#cluster
    service.realCalls++
    this.#enter('uploading')
    await cluster.launchNode(0).finally(() => service.realCalls--)
    while (cluster.leader() === undefined) await sleep(clock, POLL_MS)
    const { info } = cluster.node(0)
    this.#heartbeat = new archives.Heartbeat(archives.heartbeatNameOf(info), this.#settings)
    void this.#heartbeat.run()
    this.#client = await cluster.connecting({ clock })
    const { silenceTimeoutMs: _, ...settings } = this.#settings
    const onStatus = (status: ArchiverStatus): void => {
      this.status = status
      this.#archivedIndex = Math.max(this.#archivedIndex, status.range?.to.index ?? 0)
    }
    this.#archiving = archives
      .runArchiver(this.#client, { ...settings, onStatus, signal: this.#stop.signal })
      .catch((error: QuorumliteError) => error)
    await steps.finish(info.clusterId)
    this.#enter('serving')
  }

  async #trySucceed(steps: archives.AutomaticRestore): Promise<InlineCluster | undefined> {
    const step = await steps.look()
    if (step.kind === 'wait') this.reason = step.reason
    if (step.kind === 'wait' || !(await steps.claim())) return undefined
    this.#service.onClaim(this)
    return step.kind === 'bootstrap' ? this.#createMachine() : this.#restore({}, steps)
  }

  async #restore(
    options: archives.RestoreOptions,
    steps?: archives.AutomaticRestore,
  ): Promise<InlineCluster> {
    this.#enter('restoring')
    const archive = await archives.openArchive(this.#settings.url, this.#store)
    const { scratchDirectory } = this.#service
    await using source = await archive.readCluster({ ...options, scratchDirectory })
    const cluster = this.#createMachine()
    const { disk, peerId } = cluster.machines[0]!
    const storage = await openStorage({ ...disk.open(), segmentBytes: 64 << 10 })
    const clusterId = await seedStorage(storage, peerId, toSeed(source, engine, {}), {})
    await storage.close()
    await steps?.link(source, clusterId)
    return cluster
  }

  #createMachine(): InlineCluster {
    const { seed, clock, instances } = this.#service
    const machineClock = (): StoppableClock => this.#clock
    return new InlineCluster({
      seed: seed + instances.indexOf(this),
      nodes: 1,
      clock,
      machineClock,
    })
  }
}
