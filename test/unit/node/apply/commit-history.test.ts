import type { Entry } from '@quorumlite/raft'
import { systemClock } from '@quorumlite/runtime'
import { expect, test } from 'vitest'
import { CommitHistory } from '../../../../packages/core/node/src/replica/apply/commit-history.ts'
import type { ApplyResult } from '../../../../packages/core/node/src/replica/state-machine/apply-result.ts'
import { StateMachine } from '../../../../packages/core/node/src/replica/state-machine/state-machine.ts'

test('the history forgets the effects of entries that have left the log, and keeps all others', () => {
  const [entries, keptEntries] = [10_000, 1_000]
  const state = new StateMachine(new Uint8Array(16), new Uint8Array(16))
  const log = {
    firstIndex: () => Math.max(1, state.appliedIndex - keptEntries),
    lastIndex: () => state.appliedIndex,
    entries: () => [],
  }
  const history = new CommitHistory(state, log, systemClock)
  for (let index = 1; index <= entries; index++) {
    state.appliedIndex = index
    const database = { id: index % 7, name: `db${index % 7}`, sequence: 2 * index }
    const fragmented = index % 3 === 0 ? { indexes: [index - 1] } : undefined
    const result = { kind: 'committed', database, fragmented, pages: new Uint8Array(1) }
    history.record({ index, term: 1 } as Entry, undefined, result as unknown as ApplyResult)
  }

  const { floor } = history
  expect(floor).toBeGreaterThan(entries / 2)
  expect(floor).toBeLessThan(log.firstIndex())
  const effects = [...history.after(0)]
  const indexes = Array.from({ length: entries - floor }, (_, i) => floor + 1 + i)
  expect(
    effects.map((it) => [it.index, it.sequence, it.owner?.name, it.detail?.others?.[0]]),
  ).toEqual(indexes.map((i) => [i, 2 * i, `db${i % 7}`, i % 3 === 0 ? i - 1 : undefined]))
})
