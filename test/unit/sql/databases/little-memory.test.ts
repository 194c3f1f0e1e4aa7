import { createSeededRandom, randomInteger } from '@quorumlite/runtime'
import { expect, test } from 'vitest'
import type { Executed } from '../../../../packages/core/sql/src/protocol/request-messages.ts'
import { MAIN, openWorker, openLeader, outcomeOf, type TestWorker } from '../support/sql-worker.ts'
import { SEED } from '../../../support/seed.ts'

/** Replicates a commit like the log: in one entry, or in fragments and a final header. */
async function replicate(
  leader: TestWorker,
  follower: TestWorker,
  executed: Executed,
): Promise<void> {
  const { pages, speculation, isFragmented } = executed
  if (!isFragmented) {
    if (speculation > 0) {
      follower.post({ kind: 'applyCommit', database: MAIN, pages })
    }
    return leader.publish(executed)
  }
  for (let first = true; ; first = false) {
    const requestId = leader.request({ kind: 'encodeFragment', database: MAIN, speculation })
    await leader.runPending()
    const { fragment, header } = leader.answer(requestId, 'encodedFragment')
    if (fragment) {
      follower.post({ kind: 'stageFragment', database: MAIN, first, pages: fragment })
    } else {
      follower.post({ kind: 'applyStagedCommit', database: MAIN, header: header! })
      return leader.publish(executed)
    }
  }
}

test('commits that fill the memory are replicated in fragments', async () => {
  const random = createSeededRandom(SEED)
  const below = (n: number): number => randomInteger(random, 0, n - 1)
  let fragmentedCommits = 0
  let refusals = 0
  for (let run = 0; run < 12; run++) {
    using leader = await openLeader({ memoryLimitBytes: (3 << 20) + below(32) * 65_536 })
    using follower = await openWorker()
    follower.createDatabase()
    const inFlight: Executed[] = []
    let seen = 0
    const execute = async (text: string): Promise<string | undefined> => {
      leader.execute(text)
      await leader.runPending()
      const executed = leader.of('executed').slice(seen)
      seen += executed.length
      // A write that does not fit becomes a draft, which this test gives up.
      for (const { draft, speculation } of executed) {
        if (!draft) continue
        leader.post({ kind: 'endDraft', database: MAIN, speculation })
        return 'MEMORY_LOW'
      }
      inFlight.push(...executed)
      return executed.map((each) => outcomeOf(each).error?.code).find((code) => code !== undefined)
    }
    const commit = async (): Promise<void> => {
      for (const executed of inFlight.splice(0)) {
        if (executed.isFragmented) fragmentedCommits++
        await replicate(leader, follower, executed)
      }
    }
    await execute('CREATE TABLE t (id INTEGER PRIMARY KEY, v)')
    // Small commits leave no memory for a large one.
    while (leader.hasMemory) {
      await execute('INSERT INTO t (v) VALUES (randomblob(1000))')
      await commit()
    }
    for (let width = 0; width < 300; width += 5) {
      const code = await execute(`UPDATE t SET v = randomblob(1000) WHERE id % 400 < ${width}`)
      if (code) refusals++
      expect([undefined, 'MEMORY_LOW']).toContain(code)
      if (below(4) === 0) await commit()
    }
    await commit()
    // The follower verifies the checksum of each commit.
    await follower.runPending()
  }
  expect(fragmentedCommits).toBeGreaterThan(0)
  expect(refusals).toBeGreaterThan(0)
})
