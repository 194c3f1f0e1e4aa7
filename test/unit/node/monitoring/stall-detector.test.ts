import { createVirtualClock } from '@quorumlite/testing'
import { beforeEach, describe, expect, test } from 'vitest'
import { ThreadHeartbeat } from '../../../../packages/core/node/src/host/thread-heartbeat.ts'
import {
  type ApplyProgress,
  StallDetector,
} from '../../../../packages/core/node/src/monitoring/stall-detector.ts'
import { createStoppableClock } from '../../../support/stoppable-clock.ts'

const TICK_MS = 100

let apply: { -readonly [Key in keyof ApplyProgress]: ApplyProgress[Key] }
let disk: { progress: number | undefined }
let sql: { pending: number; answers: boolean; isPinged: boolean }
let steps: Int32Array
let listeners: Map<string, () => void>
let detector: StallDetector

beforeEach(() => {
  apply = {
    commitIndex: 5,
    appliedIndex: 5,
    publishedIndex: 5,
    durableIndex: Infinity,
    pageTransfers: 0,
    isReplacingDatabases: false,
  }
  disk = { progress: undefined }
  sql = { pending: 0, answers: true, isPinged: false }
  steps = new Int32Array(1)
  listeners = new Map()
  detector = new StallDetector({
    nodeId: 1,
    disk,
    sql: Object.assign(sql, {
      on: (kind: string, listener: unknown) => void listeners.set(kind, listener as () => void),
      send: () => void (sql.isPinged = true),
    }),
    steps,
    readApplyProgress: () => apply,
    timing: { tickMs: TICK_MS, electionTimeoutMs: 1_000 },
    onEvent: () => undefined,
  })
})

/** Calls `step` once a second. Returns the part that is stalled then. */
function run(seconds: number, step: () => unknown = () => undefined): string | undefined {
  for (let ms = 0; ms < seconds * 1_000; ms += TICK_MS) {
    if (ms % 1_000 === 0) step()
    if (sql.isPinged && sql.answers) {
      sql.isPinged = false
      for (const kind of ['pong', 'batchEnd']) listeners.get(kind)!()
    }
    detector.tick()
  }
  return detector.stall?.part
}

test('an apply loop that stands still beside a working disk and SQL worker is stalled, until it publishes', () => {
  apply.commitIndex = 9
  expect(run(5)).toBeUndefined()
  expect(run(1)).toBe('apply loop')
  expect(run(1, () => apply.publishedIndex++)).toBeUndefined()
})

test('the apply loop may wait for a long append, for as long as the disk advances', () => {
  Object.assign(apply, { commitIndex: 9, durableIndex: 5 })
  disk.progress = 0
  for (let ms = 0; ms < 60_000; ms += TICK_MS) {
    disk.progress++
    expect(run(TICK_MS / 1_000)).toBeUndefined()
  }
  expect(run(6)).toBe('disk')
})

test('a pause of the apply loop is progress for as long as its checkpoint advances', () => {
  apply.commitIndex = 9
  sql.pending = 1
  expect(run(60, () => apply.pageTransfers++)).toBeUndefined()
  expect(detector.behindMs).toBeGreaterThan(59_000)
  expect(run(5)).toBe('apply loop')
})

test('the time that the apply loop has waited for a hung disk does not count against it', () => {
  apply.commitIndex = 9
  disk.progress = 1
  expect(run(20)).toBe('disk')
  disk.progress = undefined
  expect(run(4)).toBeUndefined()
  expect(run(2)).toBe('apply loop')
})

test('the installation of a snapshot is progress for as long as the disk works', () => {
  Object.assign(apply, { commitIndex: 9, isReplacingDatabases: true })
  expect(run(60, () => (disk.progress = (disk.progress ?? 0) + 1))).toBeUndefined()
  expect(run(5)).toBe('disk')
})

test('a long statement is progress for as long as it checks its time limit, also if commits wait for it', () => {
  Object.assign(apply, { commitIndex: 9, appliedIndex: 9 })
  sql.answers = false
  expect(run(60, () => steps[0]!++)).toBeUndefined()
  expect(detector.blockage).toBeUndefined()
  expect(run(1)).toBeUndefined()
  expect(detector.blockage?.code).toBe('UNAVAILABLE')
  expect(run(4)).toBe('SQL worker')
  expect(detector.blockage?.code).toBe('NODE_STALLED')
})

test('a request that waits in an idle SQL worker is no stall', () => {
  sql.pending = 1
  expect(run(60)).toBeUndefined()
})

test('a hung disk does not block reads', () => {
  disk.progress = 1
  run(2)
  expect(detector.blockage).toBeUndefined()
})

describe('the heartbeat of the replica thread', () => {
  test('tells the host that the thread is blocked, and ends a wait for it', async () => {
    const clock = createVirtualClock()
    const workerClock = createStoppableClock(clock)
    const host = new ThreadHeartbeat(clock)
    // Threads may count their time from different moments.
    const nowMs = (): number => clock.nowMs() + 2 ** 31 - 30_000
    const shifted = { ...workerClock, nowMs, setTimer: workerClock.setTimer.bind(workerClock) }
    new ThreadHeartbeat(shifted, host.memory).beat()
    host.watch(1_000)
    let result: string | undefined
    void host
      .unlessStalled(new Promise<string>(() => undefined), 'blocked')
      .then((it) => (result = it))
    await clock.advance(60_000)
    workerClock.stop()
    await clock.advance(4_000)
    expect([host.isStalled, result]).toEqual([false, undefined])
    await clock.advance(4_000)
    expect([host.isStalled, result]).toEqual([true, 'blocked'])
  })
})
