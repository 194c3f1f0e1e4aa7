// Crashes at every step of every write of a scripted sequence: before the write, before its sync,
// and before its acknowledgement.

import { type CrashLoss, type SimulatedDisk, createSimulatedDisk } from '@quorumlite/testing'
import { openStorage } from '@quorumlite/storage'
import { describe, expect, it } from 'vitest'

import {
  type Model,
  type Operation,
  EMPTY_MODEL,
  lastIndexOf,
  lastTermOf,
  pageKey,
  verifyCollection,
  verifyGroup,
} from '../model.ts'
import {
  abandonInstall,
  append,
  beginCheckpoint,
  collect,
  commit,
  compact,
  finishCheckpoint,
  install,
  installChanges,
  installSuspended,
  pin,
  replaceDatabase,
  suspendInstall,
  unpin,
  vote,
  writePages,
} from '../operations.ts'

type Step = (model: Model) => Operation

/** A segment has space for a few records, and page maps have several levels. */
const SMALL = { segmentBytes: 512, fanOut: 2 }

function changes(
  ...pages: [number, number, number | undefined][]
): Map<string, number | undefined> {
  return new Map(pages.map(([database, pgno, fill]) => [pageKey(database, pgno), fill]))
}

const SCRIPT: readonly Step[] = [
  (m) => vote(m, 1),
  (m) => append(m, 1, 4, 1),
  (m) => append(m, 5, 3, 2),
  (m) => append(m, 8, 3, 3),
  // Conflicts inside the second record, between two records, and at the first uncommitted entry.
  (m) => append(m, 6, 2, 4),
  (m) => append(m, 8, 2, 5),
  (m) => append(m, 8, 4, 6),
  (m) => commit(m, 3),
  (m) => append(m, 4, 9, 7),
  (m) => vote(m, 3),
  (m) => commit(m, 8),
  (m) => beginCheckpoint(m, 6),
  (m) => writePages(m, changes([1, 1, 11], [1, 2, 12], [2, 1, 21])),
  (m) => append(m, lastIndexOf(m) + 1, 2, 8),
  (m) => finishCheckpoint(m, 1),
  (m) => compact(m, 5),
  (m) => append(m, 10, 3, 9),
  (m) => commit(m, 11),
  (m) => beginCheckpoint(m, 8),
  (m) => writePages(m, changes([1, 1, 13], [1, 2, undefined], [1, 3, 14])),
  (m) => replaceDatabase(m, 3, 1),
  (m) => replaceDatabase(m, 2),
  pin,
  (m) => writePages(m, changes([3, 1, 31])),
  (m) => finishCheckpoint(m, 2),
  (m) => collect(m, Infinity),
  unpin,
  (m) => compact(m, 8),
  (m) => suspendInstall(m, 20, changes([1, 5, 71])),
  (m) => collect(m, Infinity),
  (m) => abandonInstall(m, 5),
  (m) => beginCheckpoint(m, 10),
  (m) => writePages(m, changes([1, 1, 15])),
  (m) => install(m, 30, lastTermOf(m) + 1, 41),
  (m) => append(m, 31, 3, 10),
  (m) => append(m, 33, 2, 11),
  (m) => commit(m, 32),
  (m) => beginCheckpoint(m, 32),
  (m) => finishCheckpoint(m, 3),
  (m) => compact(m, 32),
  (m) => install(m, 60, lastTermOf(m), 42),
  (m) => append(m, 61, 1, 12),
  (m) => installChanges(m, 70, lastTermOf(m), changes([1, 1, 51], [1, 2, undefined], [2, 1, 52])),
  (m) => append(m, 71, 4, 13),
  (m) => commit(m, 71),
  // As in a repair of pages: acknowledged entries stay.
  (m) => installChanges(m, 72, lastTermOf(m), changes([1, 2, 61], [2, 1, undefined])),
  (m) => append(m, 75, 1, 14),
  (m) => install(m, 80, lastTermOf(m), 43),
  (m) => append(m, 81, 1, 15),
  (m) => suspendInstall(m, 90, changes([1, 1, 81], [2, 2, undefined])),
  (m) => collect(m, 2),
  (m) => suspendInstall(m, 91, changes([2, 9, 82])),
  (m) => installSuspended(m, 91, lastTermOf(m)),
  (m) => collect(m, Infinity),
]

function createDisk(): SimulatedDisk {
  return createSimulatedDisk({ random: { next: () => 0 } })
}

/**
 * Runs the script to its end or to the crash. Returns the acknowledged state and the interrupted
 * operation.
 */
async function live(
  disk: SimulatedDisk,
): Promise<{ acknowledged: Model; interrupted?: Operation }> {
  let model = EMPTY_MODEL
  let operation: Operation | undefined
  try {
    const storage = await openStorage({ ...disk.open(), ...SMALL })
    for (const step of SCRIPT) {
      operation = step(model)
      await operation.run(storage)
      model = operation.after
      operation = undefined
    }
    await storage.settled()
    await storage.close()
    return { acknowledged: model }
  } catch (error) {
    if (disk.counters.crashes === 0) throw error
    return operation === undefined
      ? { acknowledged: model }
      : { acknowledged: model, interrupted: operation }
  }
}

async function crashAt(number: number, loss: CrashLoss): Promise<void> {
  const disk = createDisk()
  disk.onStep = (step) => {
    if (step.number === number) disk.crash(loss)
  }
  const { acknowledged, interrupted } = await live(disk)
  expect(disk.counters.crashes).toBe(1)
  disk.onStep = undefined
  const recovered = await openStorage({ ...disk.open(), ...SMALL })
  const model = await verifyGroup(recovered.replica, acknowledged, interrupted)
  // The storage can be used after the crash, and no garbage stays.
  const next = append(model, lastIndexOf(model) + 1, 2, 99)
  await next.run(recovered)
  await verifyCollection(recovered.replica, disk)
  await recovered.close()
  const again = await openStorage({ ...disk.open(), ...SMALL })
  await verifyGroup(again.replica, next.after)
  await again.close()
  expect(disk.counters.unsyncedMax).toBe(1)
}

describe('crashes at each step of each write', () => {
  it('do not happen without an injected fault', async () => {
    const disk = createDisk()
    const { acknowledged, interrupted } = await live(disk)
    expect(interrupted).toBeUndefined()
    const storage = await openStorage({ ...disk.open(), ...SMALL })
    await verifyGroup(storage.replica, acknowledged)
    await storage.close()
    expect(disk.counters.unsyncedMax).toBe(1)
  })

  it.each(['all', 'none'] as const)(
    'keep all acknowledged writes and no partial ones (loss of unsynced writes: %s)',
    async (loss) => {
      const golden = createDisk()
      await live(golden)
      const { steps } = golden.counters
      expect(steps).toBeGreaterThan(100)
      for (let number = 1; number <= steps; number++) {
        await crashAt(number, loss).catch((error: unknown) => {
          throw new Error(`crash at step ${number} of ${steps}`, { cause: error })
        })
      }
    },
  )
})
