// Random chains of instances without disks: they overlap, are killed at any request to the store,
// have wrong clocks, and lose the store. Each start has to serve all archived writes, or to wait or
// refuse for a reason that is true.

import { expect, test } from 'vitest'
import { SeededRandom } from '../../../sim/random.ts'
import { scaled } from '../../../support/scale.mjs'
import { seeds } from '../../../support/seed.ts'
import { DisklessService, type Instance, SILENCE_MS } from './diskless-service.ts'

const CHAINS = scaled(20, { nightly: 300 })
const STEPS = 5
const HOUR_MS = 3_600_000
const OFFSETS_MS = [0, 0, 0, 2, -2, 28 * 24, -28 * 24].map((hours) => hours * HOUR_MS)
const FAILURE_SCENARIOS = [
  'deploy',
  'overlap',
  'crash',
  'crashLoop',
  'race',
  'outage',
  'cutOff',
] as const

class Chain {
  readonly log: string[] = []
  readonly #random: SeededRandom
  readonly #service: DisklessService
  /** The values of the histories that an operator has decided against. */
  readonly #abandoned = new Set<number>()
  readonly #wrongClaims: string[] = []
  #current!: Instance
  /** The values with which the current instance has started. */
  #inherited: number[] = []

  constructor(seed: number) {
    const random = (this.#random = new SeededRandom(seed))
    const service = (this.#service = new DisklessService(
      { keepMs: random.pick([20_000, 30 * 86_400_000]) },
      seed,
    ))
    service.s3.latencyMs = () => 1 + random.next() * 8
    service.onClaim = (claimant) => {
      for (const other of service.instances)
        if (other !== claimant && other.isAlive && other.phase !== 'waiting' && !other.isCutOff)
          this.#wrongClaims.push(`a claim beside an instance that is ${other.phase}`)
    }
    this.#endOutage()
  }

  async run(): Promise<void> {
    if (this.#random.next() < 0.3) await this.#killStarts()
    await this.#startOneOf(this.#random.pick([1, 2]))
    for (let i = 0; i < STEPS; i++) {
      await this.#work(this.#current)
      const name = this.#random.pick(FAILURE_SCENARIOS)
      this.log.push(name)
      await this[name]()
    }
    expect(await this.#current.close()).toBeUndefined()
    await (await this.#service.open()).verify()
  }

  async deploy(): Promise<void> {
    expect(await this.#current.close()).toBeUndefined()
    await this.#expectToServe(this.#launch())
    expect(this.#current.reason).toBeUndefined()
  }

  async overlap(): Promise<void> {
    const next = this.#launch()
    await this.#service.wait(2_000 + this.#upTo(2 * SILENCE_MS))
    await this.#work(this.#current)
    expect(next.reason).toContain(`(${this.#current.timeline.slice(0, 32)}) may still be running`)
    await this.#end(this.#current)
    await this.#expectToServe(next)
  }

  async crash(): Promise<void> {
    this.#current.kill()
    await this.#expectToServe(this.#launch())
  }

  async crashLoop(): Promise<void> {
    await this.#end(this.#current)
    await this.#killStarts()
    await this.#expectToServe(this.#launch())
  }

  async race(): Promise<void> {
    await this.#end(this.#current)
    await this.#startOneOf(3)
  }

  /** The store fails for all, while an instance waits for its predecessor or already restores. */
  async outage(): Promise<void> {
    const [service, random, old] = [this.#service, this.#random, this.#current]
    if (random.next() < 0.4) await this.#end(old)
    const next = this.#launch()
    await service.wait(this.#upTo(2_500))
    const fault = random.pick(['down', '500', 'timeout', 'late'] as const)
    const onlyWrites = random.next() < 0.4
    this.log.push(`(${fault}${onlyWrites ? ' for writes' : ''})`)
    service.s3.fault = ({ method }) => (onlyWrites && method === 'GET' ? undefined : fault)
    if (old.isAlive) await old.write()
    if (old.isAlive && random.next() < 0.3) await old.close()
    await service.wait(this.#upTo(3 * SILENCE_MS))
    this.#endOutage()
    await service.wait(2 * SILENCE_MS)
    if (old.isAlive) await this.#end(old)
    await this.#expectToServe(next)
  }

  /** Only the running instance loses the store, gets a successor, and finds the store again. */
  async cutOff(): Promise<void> {
    const [service, old] = [this.#service, this.#current]
    old.isCutOff = true
    await this.#expectToServe(this.#launch())
    const sides = [old, this.#current]
    for (const side of sides) await this.#work(side)
    const { value } = await old.write()
    old.isCutOff = false
    if (this.#random.next() < 0.5) {
      const haveReported = (): boolean =>
        sides.every((it) => it.status?.error?.code === 'ARCHIVE_IN_USE')
      expect(await service.until(haveReported, 90_000)).toBe(true)
    }
    // Otherwise it may be killed before it has noticed its successor.
    expect(await service.until(() => old.archived.includes(value), 60_000)).toBe(true)
    const chosen = this.#random.pick(sides)
    old.kill()
    await this.#end(this.#current)
    await expect(service.start()).rejects.toMatchObject({ code: 'ARCHIVE_AMBIGUOUS' })
    await (await service.open()).choose(chosen.timeline)
    const inherited = chosen === old ? [] : this.#inherited
    for (const write of sides.find((side) => side !== chosen)!.writes)
      if (!inherited.includes(write.value)) this.#abandoned.add(write.value)
    await this.#expectToServe(this.#launch())
  }

  async #expectToServe(instance: Instance): Promise<void> {
    await this.#service.settle(instance)
    expect(this.#wrongClaims).toEqual([])
    expect(instance.refusal).toBeUndefined()
    this.#current = instance
    this.#inherited = await instance.values()
    const archived = this.#service.instances.flatMap((it) => it.archived)
    const missing = archived.filter(
      (it) => !this.#inherited.includes(it) && !this.#abandoned.has(it),
    )
    expect(missing, 'archived writes are missing').toEqual([])
    expect(instance.status?.error?.code).not.toBe('ARCHIVE_IN_USE')
  }

  async #startOneOf(count: number): Promise<void> {
    const all = Array.from({ length: count }, () => this.#launch())
    await this.#service.until(() => all.some((it) => !it.isStarting), 10 * SILENCE_MS)
    const first = all.find((it) => !it.isStarting) ?? all[0]!
    await this.#expectToServe(first)
    for (const other of all.filter((it) => it !== first)) {
      expect(other.phase).toBe('waiting')
      other.kill()
    }
  }

  /** Kills some instances, each at a random request after its claim. */
  async #killStarts(): Promise<void> {
    for (let count = this.#random.pick([1, 2, 3]); count > 0; count--) {
      const instance = this.#launch()
      const phase = this.#random.pick(['restoring', 'uploading'] as const)
      const hasReached = (): boolean =>
        [phase, 'uploading'].includes(instance.phase) || !instance.isStarting
      expect(await this.#service.until(hasReached, 10 * SILENCE_MS)).toBe(true)
      const last = instance.requests + this.#upTo(150)
      await this.#service.until(() => instance.requests >= last || !instance.isStarting, SILENCE_MS)
      this.log.push(`(killed while ${instance.phase})`)
      expect(instance.refusal).toBeUndefined()
      instance.kill()
    }
  }

  async #work(instance: Instance): Promise<void> {
    for (let count = this.#random.pick([0, 1, 2, 3]); count > 0; count--) {
      await this.#service.wait(this.#upTo(1_500))
      await instance.write()
    }
  }

  async #end(instance: Instance): Promise<void> {
    if (this.#random.next() < 0.4) instance.kill()
    else expect(await instance.close()).toBeUndefined()
  }

  #launch(): Instance {
    return this.#service.launch({ offsetMs: this.#random.pick(OFFSETS_MS) })
  }

  /** Single requests fail at any time. */
  #endOutage(): void {
    const random = this.#random
    this.#service.s3.fault = () =>
      random.next() < 0.01 ? random.pick(['500', 'lostResponse'] as const) : undefined
  }

  #upTo(max: number): number {
    return Math.floor(this.#random.next() * max)
  }
}

test.each(seeds(CHAINS))('a chain of instances loses no archived write, seed %i', async (seed) => {
  const chain = new Chain(seed)
  await chain.run().catch((error: unknown) => {
    console.log(`the steps of seed ${seed}: ${chain.log.join(', ')}`)
    throw error
  })
})
