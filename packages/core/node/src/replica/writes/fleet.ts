// The fleet's part of the write path on the leader: it pauses a database for the last steps of a
// move, and prepares `changeFleet` entries. Outside a fleet, it holds no write back.

import { type Clock, queueMicrotask, sleep } from '@quorumlite/runtime'
import {
  type ChangePlacement,
  type FleetChange,
  isServing,
  QuorumliteError,
  stateOf,
} from '@quorumlite/wire'
import type { Database } from '../state-machine/database-catalog.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { CommitProposer } from './commit-proposer.ts'
import type { DraftMembers } from './draft-members.ts'
import type { PendingWrite, PendingWrites } from './pending-writes.ts'
import type { WriteOperation } from './write-operation-types.ts'

/**
 * A database that stays frozen for this long is reactivated, because the process that was moving it
 * may have died.
 */
const FROZEN_MS_MAX = 2_000
/** How long a freeze waits for transactions, and then for writes. */
const DRAIN_MS_MAX = 1_000
const DRAIN_POLL_MS = 1
/** An agent that names no cluster version runs on a node that supports at most this one. */
const UNNAMED_TARGET_VERSION = 6

export interface PlacementGateOptions {
  readonly state: StateMachine
  readonly commits: CommitProposer
  readonly members: DraftMembers
  readonly pending: PendingWrites
  readonly clock: Clock
}

/** What the gate needs of the service that accepts writes. */
export interface GatedWrites {
  /** The name of each open transaction's database. */
  readonly openTransactions: ReadonlyMap<number, string>
  /** The pending writes that have not begun to run. */
  readonly held: ReadonlySet<PendingWrite>
  run(write: PendingWrite): void
  /** Submits the held writes to the gate again. */
  releaseHeld(): void
}

/** Makes the writes of one database wait on the leader during the last steps of its move. */
export class PlacementGate {
  readonly #options: PlacementGateOptions
  /** The databases that are about to be frozen, by name. Each refuses BEGIN already. */
  readonly #draining = new Map<string, { holdsWrites: boolean }>()
  /** When this leader first saw each frozen copy, by the revision of its placement. */
  #frozenSinceMs = new Map<number, number>()

  constructor(options: PlacementGateOptions) {
    this.#options = options
  }

  /** Whether the operation has to wait, because its database is moving. */
  holds(operation: WriteOperation): boolean {
    return this.#options.state.fleet !== undefined && this.#holdsWrites(changedBy(operation))
  }

  /** Returns a retryable error if no transaction may begin in the database now. */
  beginRefusal(name: string): QuorumliteError | undefined {
    if (!this.#draining.has(name) && !this.#holdsWrites(name)) return undefined
    return new QuorumliteError('UNAVAILABLE', `database '${name}' is moving to another cluster`)
  }

  /** Proposes a change of the fleet after the checks and waits that only the leader can make. */
  async runChange(write: PendingWrite, change: FleetChange, writes: GatedWrites): Promise<void> {
    const { members, pending, commits } = this.#options
    let reopen: (() => void) | undefined
    const release = (): void => {
      reopen?.()
      writes.releaseHeld()
    }
    try {
      if (change.kind === 'createCopy' && change.value.pagesExpected > 0)
        await members.requireRoom(change.value.pagesExpected)
      if (change.kind === 'changePlacement') {
        this.#requireTargetVersion(change.value)
        reopen = await this.#drain(change.value, writes)
      }
    } catch (error) {
      if (!(error instanceof QuorumliteError)) throw error
      if (pending.has(write)) commits.reject(write, error)
      return release()
    }
    if (!pending.has(write)) return release()
    write.waiters.push({ respond: () => queueMicrotask(release) })
    writes.run(write)
  }

  /** Thaws the databases that have been frozen for too long. Called at each tick of the leader. */
  tick(): void {
    const { state, commits, clock } = this.#options
    if (!state.fleet || state.databases.isUnconfirmed) return
    const nowMs = clock.nowMs()
    const sinceMs = new Map<number, number>()
    for (const { name, placement } of state.databases.unsettled) {
      if (placement?.state !== 'frozen') continue
      const { revision } = placement
      const frozenAtMs = this.#frozenSinceMs.get(revision) ?? nowMs
      if (nowMs - frozenAtMs < FROZEN_MS_MAX) {
        sinceMs.set(revision, frozenAtMs)
        continue
      }
      const active = { ...placement, state: 'active', peer: undefined }
      const value = { name, revision, placement: active, checksum: '', isUnconfirmed: false }
      const change = { kind: 'changePlacement', value } as const
      commits.proposeInternal(
        { kind: 'changeFleet', value: { ...INTERNAL, change } },
        { onApplied: () => undefined },
      )
    }
    this.#frozenSinceMs = sinceMs
  }

  #holdsWrites(name: string): boolean {
    const { fleet, databases } = this.#options.state
    if (!fleet) return false
    if (this.#draining.get(name)?.holdsWrites) return true
    const serving = databases.find(name)
    if (serving) return stateOf(serving) === 'frozen'
    return !databases.isUnconfirmed && databases.copiesOf(name).some(isSealed)
  }

  /**
   * Keeps a database from moving to a cluster of a lower version, which may not know the features
   * that it uses. The source has to check that, because the target's agent may run an older release.
   * It checks the release as well as the freeze, because its version can rise in between.
   *
   * @throws QuorumliteError MOVE_FAILED
   */
  #requireTargetVersion(request: ChangePlacement): void {
    const { name, revision, placement, targetVersion = UNNAMED_TARGET_VERSION } = request
    const { clusterVersion, databases, fleet } = this.#options.state
    const isLeaving = placement?.state === 'frozen' || placement?.state === 'released'
    if (!isLeaving || !placement.peer || targetVersion >= clusterVersion) return
    // The controller also updates copies that have left already.
    const copy = databases.findCopy(name, revision)
    if (!copy || !isServing(copy)) return
    const message = `cluster ${placement.peer} has a lower cluster version than ${fleet?.cluster} (${clusterVersion}), and must be upgraded first`
    throw new QuorumliteError('MOVE_FAILED', message)
  }

  /**
   * Before a freeze, waits for the transactions of the database while other writes continue, and
   * then holds new writes back and waits for those in flight. They stay held until the returned
   * function is called.
   *
   * @throws QuorumliteError DATABASE_BUSY if they take too long, unless `force` is set
   */
  async #drain(
    { name, placement }: ChangePlacement,
    { openTransactions, held }: GatedWrites,
  ): Promise<(() => void) | undefined> {
    if (placement?.state !== 'frozen') return undefined
    const { force = false } = placement
    const hasTransactions = (): boolean => [...openTransactions.values()].includes(name)
    const hasWrites = (): boolean =>
      !!this.#options.pending.search(
        (write) => !held.has(write) && this.#concerns(write.operation, name),
      )
    const busy = (what: string): QuorumliteError =>
      new QuorumliteError('DATABASE_BUSY', `database '${name}' is busy with ${what}`)
    if (this.#draining.has(name)) throw busy('another move')
    const phase = { holdsWrites: false }
    this.#draining.set(name, phase)
    const reopen = (): void => void this.#draining.delete(name)
    const isIdle = (await this.#ends(hasTransactions)) || force
    phase.holdsWrites = isIdle
    if (isIdle && ((await this.#ends(hasWrites)) || force)) return reopen
    reopen()
    throw busy(isIdle ? 'a long write' : 'a transaction')
  }

  #concerns(operation: WriteOperation, name: string): boolean {
    if (operation.kind !== 'commit') return changedBy(operation) === name
    return this.#options.state.databases.get(operation.database)?.name === name
  }

  async #ends(isRunning: () => boolean): Promise<boolean> {
    const { clock } = this.#options
    const endMs = clock.nowMs() + DRAIN_MS_MAX
    while (isRunning()) {
      if (clock.nowMs() >= endMs) return false
      await sleep(clock, DRAIN_POLL_MS)
    }
    return true
  }
}

const NO_BYTES = new Uint8Array(0)
const INTERNAL = {
  request: { session: 0, sequenceNumber: 0, lowWatermark: 0 },
  page1: NO_BYTES,
  checksum: NO_BYTES,
}

function isSealed(database: Database): boolean {
  return stateOf(database) === 'sealed'
}

/** The name of the database that a client's operation changes; empty if it names none. */
function changedBy(operation: WriteOperation): string {
  if (operation.kind === 'execute') return operation.writes.database
  if (operation.kind === 'dropDatabase') return operation.name
  return operation.kind === 'import' || operation.kind === 'setSizeLimit' ? operation.database : ''
}
