import { withResolvers } from '@quorumlite/runtime'
import { expect, test, vi } from 'vitest'
import { HistoryCheck } from '../../../../packages/core/node/src/replica/raft/history-check.ts'
import { StateMachine } from '../../../../packages/core/node/src/replica/state-machine/state-machine.ts'
import { voters } from '../../raft/support/cluster.ts'
import { Single } from '../../raft/support/single.ts'

const FIRST_TERM = { index: 1, timeMs: 10 }

/** A node that has committed three entries of one term, and has applied the first. */
function setUp(confState = voters(1, 2, 3)) {
  const { raw: raft } = new Single({ log: [1, 1, 1], commit: 3 })
  const state = new StateMachine(Buffer.alloc(16), Buffer.alloc(16))
  Object.assign(state, { confState, appliedIndex: 1, appliedTerm: 1, termStarts: [FIRST_TERM] })
  const stored = withResolvers<void>()
  const [send, onFailure] = [vi.fn(), vi.fn()]
  const storeConflict = (): Promise<void> => stored.promise
  const check = new HistoryCheck({
    raft,
    state,
    network: { send },
    storeConflict,
    clearConflict: vi.fn(),
    onFailure,
  })
  return { check, stored, send, onFailure }
}

function secondTermAt(index: number) {
  return { messages: [], history: { index, termStarts: [FIRST_TERM, { index, timeMs: 20 }] } }
}

test('entries that are committed but not applied are compared too', () => {
  const { check } = setUp()
  expect(check.admitsFrame(2, secondTermAt(4))).toBe(true)
  expect(check.admitsFrame(3, secondTermAt(3))).toBe(false)
  expect(check.admitsFrame(3, { messages: [] })).toBe(false)
})

test('a member is told of a divergence only when the conflict is stored', async () => {
  const { check, stored, send } = setUp()
  check.admitsFrame(2, secondTermAt(2))
  check.tick()
  expect(send).not.toHaveBeenCalled()
  stored.resolve()
  await stored.promise
  check.tick()
  expect(send).toHaveBeenCalledOnce()
})

test('a single voter gives way to a cluster, and stops none of its members', () => {
  const stops = (own: number[], ledVoters: number): boolean => {
    const { check, onFailure } = setUp(voters(...own))
    check.admitsFrame(2, { messages: [], divergence: { ledVoters } })
    return onFailure.mock.calls.length > 0
  }
  expect([0, 1, 3].map((ledVoters) => stops([1, 2, 3], ledVoters))).toEqual([false, false, true])
  expect(stops([1], 3)).toBe(true)
})
