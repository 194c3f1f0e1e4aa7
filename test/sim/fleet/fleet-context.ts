import type { Fleet } from '@quorumlite/fleet'
import type { InlineFleet } from '../../support/inline-fleet.ts'
import type { Coverage } from '../coverage.ts'
import type { Machines } from '../full/cluster/machines.ts'
import type { SeededRandom } from '../random.ts'
import type { OwnershipChecker } from './ownership-checker.ts'

/** What the parts of one seed of the fleet layer share. */
export interface FleetContext {
  readonly world: InlineFleet
  /** By the name of their cluster. */
  readonly machines: ReadonlyMap<string, Machines>
  /** The clients of the workload, and their peer ids. */
  readonly clients: readonly Fleet[]
  readonly peerIds: readonly string[]
  readonly owners: OwnershipChecker
  readonly random: SeededRandom
  readonly coverage: Coverage
  /** Counts an event, and adds it to the trace. */
  readonly note: (event: string, details?: string) => void
  /** Advances the clock until the condition holds, and throws at a violation or after `limitMs`. */
  readonly until: (condition: () => boolean, what: string, limitMs?: number) => Promise<void>
}

export function pause({ world }: FleetContext, durationMs: number): Promise<void> {
  return new Promise((resolve) => void world.clock.setTimer(durationMs, resolve))
}
