// Runs passes of the garbage collection while roots are being replaced, listed, staged or sent. A node begins one only at a tick, which rarely
// falls into these moments.

import type { Clock } from '@quorumlite/runtime'
import type {
  ReplicaStorage,
  NodeStorage,
  SnapshotStaging,
  StorageLevel,
} from '@quorumlite/storage'
import type { SimulatedDisk } from '@quorumlite/testing'
import type { SeededRandom } from '../../random.ts'
import { isRootRow } from '../checks/block-checker.ts'

export class EarlyCollections {
  readonly #clock: Clock
  readonly #random: SeededRandom
  readonly #checkpoint: (machine: number) => Promise<void> | undefined
  readonly #groups: ReplicaStorage[] = []

  /** `checkpoint` writes one on a machine, if its node runs. */
  constructor(
    clock: Clock,
    random: SeededRandom,
    checkpoint: (machine: number) => Promise<void> | undefined,
  ) {
    this.#clock = clock
    this.#random = random
    this.#checkpoint = checkpoint
  }

  /** Some writes of new roots are so slow that a whole pass overtakes them. */
  onDisk(machine: number, disk: SimulatedDisk): void {
    const open = disk.open.bind(disk)
    disk.open = () => {
      const parts = open()
      const begin = parts.level.batch.bind(parts.level)
      parts.level.batch = (() => {
        const batch = begin()
        const [put, write] = [batch.put.bind(batch), batch.write.bind(batch)]
        batch.put = (key: Uint8Array, value: Uint8Array) => {
          if (isRootRow(key) && this.#random.chance(0.15)) {
            batch.write = (options: object = {}) =>
              collect(this.#groups[machine]!).then(() => write(options))
          }
          return put(key, value)
        }
        return batch
      }) as StorageLevel['batch']
      return parts
    }
  }

  onStorage(machine: number, storage: NodeStorage): void {
    const group = storage.replica
    this.#groups[machine] = group
    const collectSoon = (chance: number, delayMsMax: number): void => {
      if (this.#random.chance(chance))
        this.#clock.setTimer(this.#random.scale(0.01, delayMsMax), () => void collect(group))
    }
    const replaceAndCollect = (chance: number, delayMs: number): void => {
      if (!this.#random.chance(chance)) return
      this.#clock.setTimer(delayMs, () => {
        this.#checkpoint(machine)?.then(
          () => collect(group),
          () => undefined,
        )
      })
    }
    const observe = (staging: SnapshotStaging): SnapshotStaging => {
      const [putPages, suspend] = [staging.putPages.bind(staging), staging.suspend.bind(staging)]
      staging.putPages = (...pages) => putPages(...pages).then(() => collectSoon(0.3, 10))
      staging.suspend = () => suspend().then(() => collectSoon(0.8, 1))
      if (staging.merges) replaceAndCollect(0.5, 0)
      return staging
    }
    const [beginInstall, pinCheckpoint, retainRoots] = [
      group.beginInstall.bind(group),
      group.pinCheckpoint.bind(group),
      group.retainRoots.bind(group),
    ]
    let hasOldRoots = false
    group.retainRoots = (roots) => {
      hasOldRoots = roots.length > group.databasesWithPages().length
      return retainRoots(roots)
    }
    group.beginInstall = (options) => beginInstall(options).then(observe)
    group.pinCheckpoint = () => {
      const pinned = pinCheckpoint()
      if (!pinned) return undefined
      // Each checkpoint is pinned until the SQL worker has listed its roots. Only transfers keep it longer.
      let isPinned = true
      collectSoon(hasOldRoots ? 0.3 : 0, 0.05)
      this.#clock.setTimer(20, () => {
        if (isPinned) replaceAndCollect(0.5, this.#random.between(0, 480))
      })
      return {
        ...pinned,
        [Symbol.dispose]: () => {
          isPinned = false
          pinned[Symbol.dispose]()
        },
      }
    }
    collectSoon(0.3, 100)
  }
}

/** Ends early if the storage is closed or has failed. */
async function collect(group: ReplicaStorage): Promise<void> {
  group.requestCollection()
  while (await group.collectGarbage());
}
