// Random operations with random crashes.

import { createSimulatedDisk } from '@quorumlite/testing'
import { openStorage } from '@quorumlite/storage'
import { expect, it } from 'vitest'

import { seededRandom } from '../fixtures.ts'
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
  type Changes,
  abandonInstall,
  append,
  beginCheckpoint,
  collect,
  commit,
  compact,
  finishCheckpoint,
  install,
  installSuspended,
  pin,
  replaceDatabase,
  suspendInstall,
  unpin,
  vote,
  writePages,
} from '../operations.ts'
import { seeds } from '../../../support/seed.ts'

const CRASHES_PER_SEED = 8

type Random = ReturnType<typeof seededRandom>

function between(random: Random, low: number, high: number): number {
  return low + random.integer(high - low + 1)
}

/** An operation that a node could run in this state. */
function nextOperation(model: Model, random: Random): Operation {
  const salt = random.integer(256)
  const last = lastIndexOf(model)
  const floor = Math.max(model.hardState.commit, model.unfinished?.index ?? 0)
  const checkpointed = model.checkpoint?.index ?? 0
  const choices: (() => Operation | undefined)[] = [
    () => append(model, last + 1, between(random, 1, 5), salt),
    () => append(model, last + 1, between(random, 1, 5), salt),
    () => (last > floor ? append(model, between(random, floor + 1, last), 3, salt) : undefined),
    () => vote(model, between(random, 1, 3)),
    () => commit(model, between(random, model.hardState.commit, last)),
    () => {
      const lowest = Math.max(checkpointed, model.unfinished?.index ?? 1)
      const { commit: highest } = model.hardState
      return highest < lowest || highest === 0
        ? undefined
        : beginCheckpoint(model, between(random, Math.max(1, lowest), highest))
    },
    () => model.unfinished && writePages(model, randomChanges(random)),
    () => model.unfinished && writePages(model, randomChanges(random)),
    () => model.unfinished && finishCheckpoint(model, salt),
    () =>
      model.unfinished &&
      replaceDatabase(model, between(random, 1, 3), [1, 2, undefined][salt % 3]),
    () => collect(model, between(random, 1, 4)),
    () => collect(model, 1),
    () => (model.checkpoint && model.pinned.length < 2 ? pin(model) : undefined),
    () => (model.pinned.length > 0 && salt % 3 === 0 ? unpin(model) : undefined),
    () =>
      salt % 2 === 0
        ? suspendInstall(model, between(random, checkpointed + 1, last + 5), randomChanges(random))
        : undefined,
    () =>
      model.suspended && salt % 4 === 0
        ? installSuspended(model, last + 9, lastTermOf(model) + 1)
        : undefined,
    () => (checkpointed === 0 ? undefined : compact(model, between(random, 0, checkpointed))),
    () =>
      random.integer(6) === 0
        ? install(model, last + between(random, 1, 9), lastTermOf(model) + 1, salt)
        : undefined,
    () => (random.integer(6) === 0 ? abandonInstall(model, salt) : undefined),
  ]
  for (;;) {
    const operation = choices[random.integer(choices.length)]?.()
    if (operation !== undefined) return operation
  }
}

function randomChanges(random: Random): Changes {
  const changes = new Map<string, number | undefined>()
  for (let i = between(random, 1, 6); i > 0; i--) {
    const key = pageKey(between(random, 1, 2), between(random, 1, 20))
    changes.set(key, random.integer(4) === 0 ? undefined : random.integer(256))
  }
  return changes
}

async function live(seed: number): Promise<void> {
  const random = seededRandom(seed)
  const disk = createSimulatedDisk({ random })
  let model = EMPTY_MODEL
  let interrupted: Operation | undefined
  for (let life = 0; life <= CRASHES_PER_SEED; life++) {
    const crashAtStep = disk.counters.steps + between(random, 1, 160)
    disk.onStep = ({ number }) => {
      if (number === crashAtStep) disk.crash('any')
    }
    const crashes = disk.counters.crashes
    try {
      const logCacheBytes = random.integer(2) * 200
      const segmentBytes = 512 * between(random, 1, 4)
      // Only that of the first start counts.
      const fanOut = between(random, 2, 4)
      const storage = await openStorage({ ...disk.open(), logCacheBytes, segmentBytes, fanOut })
      model = await verifyGroup(storage.replica, model, interrupted)
      interrupted = undefined
      if (random.integer(3) === 0) await verifyCollection(storage.replica, disk)
      while (disk.counters.crashes === crashes) {
        if (random.integer(40) === 0) {
          await storage.close()
          break
        }
        interrupted = nextOperation(model, random)
        await interrupted.run(storage)
        model = interrupted.after
        interrupted = undefined
        if (random.integer(4) === 0) await storage.settled()
      }
      await storage.close()
    } catch (error) {
      if (disk.counters.crashes === crashes) throw error
    }
  }
  expect(disk.counters.unsyncedMax).toBe(1)
}

it.each(seeds(60))('acknowledged writes survive random crashes, seed %i', live)
