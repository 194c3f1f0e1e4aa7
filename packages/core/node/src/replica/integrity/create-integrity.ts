import type { ReplicaContext, Collaborators } from '../raft/replica-context.ts'
import { type DatabaseRebuildOptions, DatabaseRebuild } from './database-rebuild.ts'
import { type RepairOptions, Repair } from './corruption-repair.ts'
import { Scrubber, type ScrubberOptions } from './disk-scrubber.ts'

/** Finds corrupt pages, and replaces them from the disk or from a peer. */
export interface Integrity {
  readonly repair: Repair
  readonly scrubber: Scrubber
}

export function createIntegrity(
  { clock, limits, onEvent, onFailure }: ReplicaContext,
  others: Collaborators<
    DatabaseRebuildOptions & RepairOptions & ScrubberOptions,
    'rebuild' | 'repair'
  >,
): Integrity {
  const { storage, sql, state, queue, checkpointer, databases } = others
  const repair = new Repair({
    storage,
    network: others.network,
    state,
    sql,
    databases,
    queue,
    rebuild: new DatabaseRebuild({ storage, sql, state, queue, checkpointer, clock }),
    raft: others.raft,
    published: others.published,
    writes: others.writes,
    readIndexes: others.readIndexes,
    peerPages: others.peerPages,
    leader: others.leader,
    stepDown: others.stepDown,
    clock,
    onEvent,
    onFailure,
  })
  const scrubber = new Scrubber({
    position: others.position,
    storage,
    sql,
    state,
    checkpointer,
    databases,
    repair,
    clock,
    limits,
    onFailure,
  })
  checkpointer.onDamaged((page) => void scrubber.rewrite([page]))
  return { repair, scrubber }
}
