// Faults of a disk, followed by a power failure before later writes can hide what they have caused.

import type { SeededRandom } from '../../random.ts'
import type { Machines } from '../cluster/machines.ts'

/**
 * All syncs of the journal or of LevelDB fail. A node has to stop at the first one; if it continues, the power fails. A single failed
 * sync would nearly always hit the journal, and the next one would make up for it.
 */
export function failSyncs(machines: Machines, i: number, random: SeededRandom): void {
  const { disk } = machines.cluster.machines[i]!
  machines.statuses[i]!.mayFail = true
  disk.brokenPart = random.pick(['journal', 'level'] as const)
  if (disk.brokenPart === 'level') startCheckpoint(machines, i)
  machines.clock.setTimer(random.scale(200, 3_000), () => {
    if (disk.brokenPart) machines.crash(i, random.pick(['all', 'any'] as const))
  })
}

/** The power fails during one of the first writes of a checkpoint. */
export function crashInCheckpoint(machines: Machines, i: number, random: SeededRandom): void {
  machines.statuses[i]!.stepsToCrash = 1 + random.below(15)
  startCheckpoint(machines, i)
}

function startCheckpoint({ cluster }: Machines, i: number): void {
  const { replica } = cluster.node(i).server
  replica.checkpoint().catch(() => undefined)
}
