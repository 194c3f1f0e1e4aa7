// A replica appends, writes checkpoints, compacts its log and collects garbage concurrently,
// with small segments, crashes and disk errors.

import type { Entry, HardState } from '@quorumlite/raft'
import { type ReplicaStorage, type NodeStorage, openStorage } from '@quorumlite/storage'
import { createSimulatedDisk } from '@quorumlite/testing'
import { expect, it } from 'vitest'

import { seededRandom } from '../fixtures.ts'
import { pagesOf, pageWrite } from '../model.ts'
import { writeCheckpoint } from '../../../conformance/storage-fixtures.ts'
import { seeds } from '../../../support/seed.ts'

const LIVES = 8

type Random = ReturnType<typeof seededRandom>

/** The expected log of a group, including compacted entries. */
interface Log {
  readonly hardState: HardState
  readonly entries: readonly Entry[]
}

const EMPTY: Log = { hardState: { term: 0, vote: 0, commit: 0 }, entries: [] }

class ReplicaLife {
  readonly #random: Random
  /** The acknowledged log. */
  #log: Log = EMPTY
  /** The logs that a crash during the running append may leave. */
  #possible: readonly Log[] = []
  #target = 0

  constructor(random: Random) {
    this.#random = random
  }

  /** Verifies that everything acknowledged before the crash exists. */
  recover(group: ReplicaStorage): void {
    const found = [this.#log, ...this.#possible].find((log) => hasLog(group, log))
    expect(found, 'the acknowledged log, with or without the interrupted append').toBeDefined()
    this.#log = { ...found!, hardState: group.initialState().hardState }
    this.#possible = []
    this.#target = group.checkpoint?.index ?? 0
  }

  async appendMore(group: ReplicaStorage, isOver: () => boolean): Promise<void> {
    while (!isOver()) {
      const steps = this.#nextAppend()
      const { hardState } = steps.at(-1)!
      const first = steps[0]!.entries.length
      const entries = steps.at(-1)!.entries.slice(first - 1)
      const isVote = steps[0]!.entries === this.#log.entries
      this.#possible = steps
      await group.append(isVote ? { hardState } : { hardState, entries })
      this.#log = steps.at(-1)!
      this.#possible = []
      expect(hasLog(group, this.#log)).toBe(true)
    }
  }

  /** The log after the append, preceded by the logs after each of its first entries. */
  #nextAppend(): readonly Log[] {
    const { hardState: known, entries } = this.#log
    if (this.#random.integer(8) === 0) {
      const vote = 1 + this.#random.integer(3)
      return [{ hardState: { ...known, term: known.term + 1, vote }, entries }]
    }
    const floor = Math.max(known.commit, this.#target)
    const isConflict = entries.length > floor && this.#random.integer(4) === 0
    const kept = isConflict ? floor + this.#random.integer(entries.length - floor) : entries.length
    const term = isConflict || known.term === 0 ? known.term + 1 : known.term
    const vote = term > known.term ? 0 : known.vote
    const size = [8, 100, 900, 3000][this.#random.integer(4)]!
    const steps: Log[] = []
    const next = entries.slice(0, kept)
    for (let i = this.#random.integer(6); i >= 0; i--) {
      const data = new Uint8Array(this.#random.integer(size)).fill(this.#random.integer(256))
      next.push({ index: next.length + 1, term, type: 0, data })
      steps.push({ hardState: { term, vote, commit: known.commit }, entries: [...next] })
    }
    const commit = known.commit + this.#random.integer(next.length - known.commit + 1)
    return steps.map((log) => ({
      ...log,
      hardState: { ...log.hardState, commit: Math.min(commit, log.entries.length) },
    }))
  }

  async checkpoint(group: ReplicaStorage, isOver: () => boolean): Promise<void> {
    await expectPages(group)
    while (!isOver()) {
      await new Promise((resolve) => setImmediate(resolve))
      const { commit } = this.#log.hardState
      if (commit <= this.#target || this.#random.integer(3) > 0) continue
      this.#target = commit
      const { confState } = group.initialState()
      const state = new Uint8Array(3)
      const checkpoint = { index: commit, term: group.term(commit), confState, state }
      // Page 1 stays as the first checkpoint wrote it.
      const pages = [
        ...(group.checkpoint ? [] : [pageWrite('1/1', 0)]),
        pageWrite('1/5', commit % 256),
      ]
      await writeCheckpoint(group, checkpoint, pages)
      await expectPages(group)
      await group.compact(commit - this.#random.integer(3))
    }
  }
}

async function expectPages(group: ReplicaStorage): Promise<void> {
  const index = group.checkpoint?.index
  expect([...(await pagesOf(group)).values()]).toEqual(index ? [0, index % 256] : [])
}

async function collect(group: ReplicaStorage, isOver: () => boolean): Promise<void> {
  while (!isOver()) {
    await new Promise((resolve) => setImmediate(resolve))
    if (!(await group.collectGarbage())) group.requestCollection()
  }
}

function hasLog(group: ReplicaStorage, { hardState, entries }: Log): boolean {
  const { term, vote, commit } = group.initialState().hardState
  if (term !== hardState.term || vote !== hardState.vote || commit > hardState.commit) return false
  if (group.lastIndex() !== entries.length) return false
  const first = group.firstIndex()
  const found = group.entries(first, group.lastIndex() + 1, Infinity)
  return found.every(({ index, term, data }, i) => {
    const entry = entries[first - 1 + i]!
    return entry.index === index && entry.term === term && Buffer.compare(entry.data, data) === 0
  })
}

/** Resumes waiting operations in random order. */
function shuffled(random: Random): (resume: () => void) => void {
  const waiting: (() => void)[] = []
  const runOne = (): void => {
    waiting.splice(random.integer(waiting.length), 1)[0]!()
    if (waiting.length > 0) setImmediate(runOne)
  }
  return (resume) => {
    if (waiting.push(resume) === 1) setImmediate(runOne)
  }
}

async function live(seed: number): Promise<void> {
  const random = seededRandom(seed)
  const disk = createSimulatedDisk({ random, schedule: shuffled(random) })
  const expected = new ReplicaLife(random)
  for (let life = 0; life < LIVES; life++) {
    const { crashes, steps } = disk.counters
    const endsAt = steps + 1 + random.integer(400)
    const isFault = random.integer(2) === 0
    disk.onStep = ({ number }) => {
      if (number !== endsAt) return
      if (isFault) disk.failNextSync('EIO')
      else disk.crash('any')
    }
    let storage: NodeStorage | undefined
    let isWrong = false
    const isOver = (): boolean =>
      isWrong ||
      disk.counters.crashes > crashes ||
      storage?.failed !== undefined ||
      disk.counters.steps > endsAt + 200
    try {
      const segmentBytes = 4096 * (1 + random.integer(3))
      const opened = await openStorage({
        ...disk.open(),
        segmentBytes,
        logCacheBytes: 500,
        fanOut: 2,
      })
      storage = opened
      const { replica } = opened
      expected.recover(replica)
      const work = [
        expected.appendMore(replica, isOver),
        expected.checkpoint(replica, isOver),
        collect(replica, isOver),
      ]
      for (const each of work) each.catch(() => (isWrong = true))
      const outcomes = await Promise.allSettled(work)
      for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason
      await opened.close()
    } catch (error) {
      const { code } = error as { code?: string }
      const isExpected = code === 'NODE_FAILED' || code === 'LEVEL_IO_ERROR'
      if (!isExpected) throw error
    }
    if (disk.counters.crashes === crashes) disk.crash('any')
  }
}

it.each(seeds(60))('concurrent work keeps the log, seed %i', live)
