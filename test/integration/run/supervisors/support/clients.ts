import { setTimeout as pause } from 'node:timers/promises'
import { expect } from 'vitest'
import {
  checkListAppend,
  type ListStep,
  type ListTransaction,
} from '../../../../checkers/list-append.ts'
import { SeededRandom } from '../../../../sim/random.ts'
import { SEED } from '../../../../support/seed.ts'
import type { Machine } from './machine.ts'

const CLIENTS_PER_GATE = 2
const THINK_MS_MAX = 200
/** The clients then go on to the next list, which keeps their reads short. */
const VALUES_PER_LIST = 100

let lastList = 0

/** Clients that append to lists and read them through some gates, and record their history. */
export class Clients implements Disposable {
  readonly history: ListTransaction[] = []
  readonly failures: string[] = []
  readonly #gates: readonly Machine[]
  readonly #random = new SeededRandom(SEED)
  readonly #running: Promise<void>[]
  /** When the last acknowledged write through each gate was sent. */
  readonly #writtenMs = new Map<Machine, number>()
  readonly #firstList = ++lastList
  #lastValue = 0
  #isStopped = false

  constructor(gates: readonly Machine[]) {
    this.#gates = gates
    this.#running = gates.flatMap((gate) =>
      Array.from({ length: CLIENTS_PER_GATE }, () => this.#run(gate)),
    )
  }

  /** Resolves when a new write has been acknowledged at each of these gates. */
  async progress(gates = this.#gates): Promise<void> {
    const startMs = performance.now()
    const waiting = () => gates.filter((it) => (this.#writtenMs.get(it) ?? 0) < startMs)
    await expect
      .poll(() => waiting().map(({ name }) => name), { message: 'gates without a write' })
      .toEqual([])
  }

  /** Stops the clients, reads all lists, and expects a linearizable history and a sound database. */
  async verify(gate: Machine): Promise<void> {
    await this.progress()
    this.#isStopped = true
    await Promise.all(this.#running)
    // A history is linearizable if that of each list is (Herlihy and Wing, 1990, theorem 1).
    for (let key = this.#firstList; key <= lastList; key++) {
      await this.#read(gate, key)
      expect(checkListAppend(this.history.filter(({ steps }) => steps[0]?.key === key))).toEqual([])
    }
    expect(await gate.request('/check')).toBe('ok')
    expect(this.failures.filter((failure) => failure.startsWith('500'))).toEqual([])
  }

  [Symbol.dispose](): void {
    this.#isStopped = true
  }

  async #run(gate: Machine): Promise<void> {
    while (!this.#isStopped) {
      const request = this.#random.chance(0.5) ? this.#read(gate, lastList) : this.#append(gate)
      await request.catch((error: Error) => this.failures.push(describeFailure(error)))
      await pause(this.#random.below(THINK_MS_MAX))
    }
  }

  async #read(gate: Machine, key: number): Promise<void> {
    const call = performance.now()
    const values = JSON.parse(`[${await gate.request(`/list/${key}`)}]`) as number[]
    this.#record(call, { kind: 'read', key, values }, 'committed')
  }

  async #append(gate: Machine): Promise<void> {
    if (++this.#lastValue % VALUES_PER_LIST === 0) lastList++
    const step = { kind: 'append', key: lastList, value: this.#lastValue } as const
    const call = performance.now()
    try {
      await gate.request(`/append/${step.key}/${step.value}`)
    } catch (error) {
      const isRefused = /^503|ECONNREFUSED/.test(describeFailure(error as Error))
      this.#record(call, step, isRefused ? 'aborted' : 'open')
      throw error
    }
    this.#record(call, step, 'committed')
    this.#writtenMs.set(gate, call)
  }

  #record(call: number, step: ListStep, outcome: ListTransaction['outcome']): void {
    const end = outcome === 'open' ? Infinity : performance.now()
    this.history.push({ call, return: end, steps: [step], outcome })
  }
}

function describeFailure(error: Error): string {
  return error.cause instanceof Error ? error.cause.message : error.message
}
