// Delays some checkpoints. Otherwise they end before the next write, and nothing ever waits for one.

import type { Clock } from '@quorumlite/runtime'
import type { NodeStorage } from '@quorumlite/storage'
import type { SeededRandom } from '../../random.ts'

const DELAY_MS_MAX = 400

/** `clock` is that of the process, so that a checkpoint does not continue after a crash. */
export function slowCheckpoints(storage: NodeStorage, clock: Clock, random: SeededRandom): void {
  const group = storage.replica
  const begin = group.beginCheckpoint.bind(group)
  group.beginCheckpoint = (index) => {
    const writer = begin(index)
    if (!random.chance(0.4)) return writer
    const finish = writer.finish.bind(writer)
    writer.finish = async (checkpoint) => {
      await new Promise<void>(
        (resolve) => void clock.setTimer(random.next() * DELAY_MS_MAX, resolve),
      )
      return finish(checkpoint)
    }
    return writer
  }
}
