// Runs many seeds in several processes. If a process hangs or exits, only its current seeds are lost.

import { join } from 'node:path'
import { Subprocess } from '@quorumlite/harness/subprocess'
import type { Chunk, ChunkResult, Failure } from './chunk.ts'
import { Coverage } from './coverage.ts'
import type { Layer } from './layer.ts'

export interface BatchOptions {
  readonly layer: Layer
  readonly first: number
  readonly seeds: number
  readonly jobs: number
  /** No seed is started after so much real time. */
  readonly limitMs: number
  /** Stops after the first failure. */
  readonly failFast: boolean
  readonly onProgress: (done: number, failures: readonly Failure[]) => void
}

export interface BatchResult {
  readonly seeds: number
  readonly repeated: number
  readonly failures: readonly Failure[]
  readonly coverage: Coverage
  readonly least: ReadonlyMap<string, number>
}

const CHUNK_MS = 500
/**
 * Each process has one processor core, so that threads of V8 only cost time. A large young generation avoids garbage collections, since
 * few objects live longer than a seed. Stack traces of expected errors, thousands in each seed, are left out.
 */
const NODE_FLAGS = [
  '--min-semi-space-size=64',
  '--max-semi-space-size=64',
  '--initial-old-space-size=1024',
  '--stack-trace-limit=0',
  '--single-threaded',
]
const FAILURES_MAX = 20

export async function runBatch(options: BatchOptions): Promise<BatchResult> {
  const batch = new Batch(options)
  const jobs = Math.min(options.jobs, options.seeds)
  await Promise.all(Array.from({ length: jobs }, () => batch.work()))
  return batch.result
}

class Batch {
  readonly #options: BatchOptions
  readonly #deadlineMs: number
  readonly #coverage: Coverage
  readonly #failures: Failure[] = []
  #next: number
  #done = 0
  #repeated = 0
  readonly #least = new Map<string, number>()
  #chunkSeeds = 1

  constructor(options: BatchOptions) {
    this.#options = options
    this.#deadlineMs = Date.now() + options.limitMs
    this.#coverage = new Coverage(options.layer.coverage.flatMap(({ counters }) => counters))
    this.#next = options.first
  }

  get result(): BatchResult {
    return {
      seeds: this.#done,
      repeated: this.#repeated,
      failures: this.#failures,
      coverage: this.#coverage,
      least: this.#least,
    }
  }

  /** Runs chunks in a child process, and starts another one if it fails. */
  async work(): Promise<void> {
    while (this.#hasMore()) {
      const worker = join(import.meta.dirname, 'worker.js')
      await using child = Subprocess.fork([...NODE_FLAGS, worker, this.#options.layer.name])
      await answerOf(child, this.#options.layer.seedLimitMs)
      while (this.#hasMore()) {
        if (!(await this.#runOne(child))) {
          break
        }
      }
    }
  }

  #hasMore(): boolean {
    const { first, seeds } = this.#options
    return (
      this.#next < first + seeds &&
      Date.now() < this.#deadlineMs &&
      this.#failures.length < (this.#options.failFast ? 1 : FAILURES_MAX)
    )
  }

  /** False if the process failed. */
  async #runOne(child: Subprocess): Promise<boolean> {
    const { first, seeds, layer } = this.#options
    const count = Math.min(this.#chunkSeeds, first + seeds - this.#next)
    const chunk: Chunk = { first: this.#next, seeds: count, batchFirst: first }
    this.#next += count
    const beganMs = Date.now()
    child.send(chunk)
    let result: ChunkResult
    try {
      result = (await answerOf(child, layer.seedLimitMs * 2 * count)) as ChunkResult
    } catch (cause) {
      const reason = `seeds ${chunk.first} to ${chunk.first + count - 1}: ${String(cause)}`
      this.#add({
        seeds: count,
        repeated: 0,
        failures: [{ seed: chunk.first, reason }],
        counts: {},
        least: {},
      })
      return false
    }
    this.#add(result)
    const seedMs = (Date.now() - beganMs) / count
    this.#chunkSeeds = Math.max(1, Math.min(100, Math.floor(CHUNK_MS / seedMs)))
    return true
  }

  #add(result: ChunkResult): void {
    this.#done += result.seeds
    this.#repeated += result.repeated
    this.#failures.push(...result.failures)
    this.#coverage.add(result.counts)
    for (const [name, times] of Object.entries(result.least)) {
      this.#least.set(name, Math.min(this.#least.get(name) ?? Infinity, times))
    }
    this.#options.onProgress(this.#done, result.failures)
  }
}

/** Resolves with the next message of the process. */
function answerOf(child: Subprocess, limitMs: number): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`no answer in ${limitMs / 1000} s`)), limitMs)
    void child
      .nextMessage()
      .then(resolve, reject)
      .finally(() => clearTimeout(timer))
  })
}
