// When the calling thread blocks for a confirmation, and which reads may use the lease afterward. The
// layer `pauses` of the simulator checks the resulting guarantee.

import { nextTick } from 'node:process'
import { systemClock } from '@quorumlite/runtime'
import { createVirtualClock } from '@quorumlite/testing'
import { describe, expect, test } from 'vitest'
import { ReadConfirmations } from '../../../../packages/core/node/src/host/read-confirmations.ts'
import { SharedConfirmation } from '../../../../packages/core/node/src/host/shared-confirmation.ts'
import { LeaseCluster } from '../../../sim/leases/lease-cluster.ts'

/** The replica answers after `tookMs`. The time that it reports can be different. */
function create(mode: boolean | 'confirmed' = 'confirmed') {
  const clock = createVirtualClock()
  const replica = { index: 5, tookMs: 1, reportedMs: undefined, rounds: 0, blocks: 0 }
  const request = (round: number): void => {
    const { index, tookMs, reportedMs = tookMs } = replica
    replica.rounds++
    if (tookMs < Infinity)
      clock.setTimer(tookMs, () => confirmations.onAnswer(round, index, reportedMs))
  }
  const block = (round: number, timeoutMs: number, resume: (index?: number) => void): void => {
    expect(timeoutMs).toBeLessThanOrEqual(5)
    replica.blocks++
    if (replica.tookMs > timeoutMs) return (request(round), resume())
    replica.rounds++
    resume(replica.index)
  }
  const confirmations = new ReadConfirmations({ request, block }, clock, mode)
  /** Resolves with the index, and with whether the next read could have used the lease. */
  const read = async (times = 1): Promise<unknown> => {
    let outcome
    for (let i = 0; i < times; i++) {
      outcome = confirmations.confirm().then((index) => [index, confirmations.allowsLease])
      await clock.advance(300)
    }
    return outcome
  }
  return { confirmations, replica, read }
}

describe('a confirmation', () => {
  test('is shared by the reads of a turn, and starts a chain', async () => {
    const { confirmations, replica, read } = create()
    const other = confirmations.confirm()
    expect([await read(), await other, replica.rounds]).toEqual([[5, true], 5, 1])
    expect(confirmations.allowsLease).toBe(false)
  })

  test('starts no chain if it fails', async () => {
    const { replica, read } = create()
    replica.index = 0
    expect(await read()).toEqual([0, false])
  })

  test('neither blocks nor starts a chain with readLeases: false', async () => {
    const { replica, read } = create(false)
    expect([await read(), replica.blocks]).toEqual([[5, false], 0])
  })

  test.each([
    ['slow', 20, 5],
    ['partitioned', Infinity, 0],
  ])('blocks once in a %s cluster, and again when that is over', async (_, tookMs, index) => {
    const { replica, read } = create()
    replica.tookMs = tookMs
    expect([await read(20), replica.blocks]).toEqual([[index, false], 1])
    replica.tookMs = 1
    expect(await read(3)).toEqual([5, true])
  })

  test('blocks ever more rarely if only the blocked rounds are slow', async () => {
    const { replica, read } = create()
    Object.assign(replica, { tookMs: 20, reportedMs: 1 })
    await read(200)
    expect(replica.blocks).toBeLessThan(8)
  })
})

test('a chain includes nextTick callbacks, and no other callback of the event loop', async () => {
  const link = { request: () => undefined, block: (_round, _ms, resume) => resume(5) }
  const confirmations = new ReadConfirmations(link, systemClock, 'confirmed')
  const after = (schedule: (callback: () => void) => unknown): Promise<boolean> =>
    new Promise((resolve) => schedule(() => resolve(confirmations.allowsLease)))
  const earlier = after(setImmediate)
  const confirmed = confirmations.confirm()
  const later = after(setImmediate)
  await confirmed
  const inChain = [nextTick, queueMicrotask, setImmediate, setTimeout].map(after)
  expect(await Promise.all([earlier, later])).toEqual([false, false])
  expect(await Promise.all(inChain)).toEqual([true, true, false, false])
})

test('a blocked thread gets its own answer, and not an answer to another round', () => {
  const host = new SharedConfirmation()
  const replica = new SharedConfirmation(host.memory)
  const taken: boolean[] = []
  const wait = (round: number, answered: number): number | undefined =>
    host.wait(round, () => taken.push(replica.answer(answered, 10 * answered)), 1, systemClock)
  expect([wait(2, 1), wait(3, 3)]).toEqual([undefined, 30])
  expect([...taken, replica.answer(2, 20)]).toEqual([false, true, false])
})

test('a late grant does not lower the required indexes below a confirmed one', async () => {
  const cluster = new LeaseCluster({
    seed: 1,
    clock: createVirtualClock({ turnEvery: 256 }),
    voters: 3,
    others: 0,
    isSticky: true,
    rateOf: () => 1,
    hostOffsetMs: () => 0,
    delayMs: () => 0.1,
    route: () => [0.2],
  })
  cluster.elect(1)
  await cluster.clock.advance(200)
  const node = cluster.node(2)
  node.leases.holder.cover(100)
  node.readInReplica()
  await cluster.clock.advance(200)
  expect([node.leases.holder.isValid, node.shared.required.common]).toEqual([true, 100])
})
