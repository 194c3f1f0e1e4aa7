// Proposes random configuration changes. Changes after which the remaining nodes could never form a quorum are left out.

import {
  changeConfiguration,
  type ConfChange,
  ConfChangeTransition,
  type ConfChangeSingle,
  ConfChangeType,
  type ConfState,
  isJoint,
} from '@quorumlite/raft'
import { check } from './invariants.ts'
import type { Machine } from './machine.ts'
import type { SimulatedCluster } from './simulated-cluster.ts'

const NO_CONTEXT = new Uint8Array(0)
export const LEAVE: ConfChange = {
  transition: ConfChangeTransition.auto,
  changes: [],
  context: NO_CONTEXT,
}

export class MembershipChanges {
  readonly #cluster: SimulatedCluster
  /** Accepted configurations that may not be applied yet. */
  #promised: { readonly index: number; readonly conf: ConfState }[] = []

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster
  }

  changeAtRandom(): void {
    const { random, leaders, ids } = this.#cluster
    if (leaders.length === 0) {
      return
    }
    const leader = random.pick(leaders)
    const types = Object.values(ConfChangeType)
    const changes: ConfChangeSingle[] = Array.from({ length: random.below(4) }, () => ({
      type: random.pick(types),
      nodeId: random.pick(ids),
    }))
    const transition = random.pick(Object.values(ConfChangeTransition))
    this.propose(leader, { transition, changes, context: NO_CONTEXT })
  }

  /** Removes one node whose disk is lost, if there is any. */
  removeLost(leader: Machine): void {
    const { confState } = leader.node
    const lost = [...confState.voters, ...confState.learners].find(
      (id) => this.#cluster.machine(id).isLost,
    )
    if (lost !== undefined) {
      const changes = [{ type: ConfChangeType.remove, nodeId: lost }]
      const transition = ConfChangeTransition.auto
      this.propose(leader, { transition, changes, context: NO_CONTEXT })
    }
  }

  propose(leader: Machine, change: ConfChange): void {
    if (!leader.isRunning) {
      return
    }
    const { coverage } = this.#cluster
    const { node } = leader
    const next = changeConfiguration(node.confState, change)
    if (typeof next !== 'string' && !this.#isElectable(next)) {
      return
    }
    // Fewer than three voters do not tolerate a rolled-back disk.
    if (typeof next !== 'string' && this.#cluster.plan.restoresDisks && next.voters.length < 3) {
      return
    }
    let index = 0
    const isSettled = hasCommittedInTerm(leader)
    const isAccepted = this.#cluster.attempt(leader, () => {
      index = node.raw.proposeConfChange(change)
    })
    check(
      !isAccepted || isSettled,
      () => `${leader.id} changes the configuration before it has committed in its term`,
    )
    if (isAccepted && typeof next !== 'string') {
      coverage.count(isJoint(next) ? 'joint change accepted' : 'simple change accepted')
      this.#promised.push({ index, conf: next })
      this.#cluster.log(`change ${JSON.stringify(change.changes)} accepted by ${leader.id}`)
    }
  }

  /** The configurations that any node uses, or may apply later. */
  configurations(): ConfState[] {
    const machines = [...this.#cluster.machines.values()]
    const leastApplied = Math.min(
      ...machines.filter(({ isLost }) => !isLost).map(({ node }) => node.state.index),
    )
    this.#promised = this.#promised.filter(({ index }) => index > leastApplied)
    return [
      ...machines.map(({ node }) => node.confState),
      ...this.#promised.map(({ conf }) => conf),
    ]
  }

  /** Whether every current and proposed configuration still has a quorum if this node's disk is lost. */
  canLose(machine: Machine): boolean {
    const configurations = this.configurations()
    machine.isLost = true
    const isElectable = configurations.every((conf) => this.#isElectable(conf))
    machine.isLost = false
    return isElectable
  }

  #isElectable(conf: ConfState): boolean {
    return [conf.voters, conf.votersOutgoing].every((voters) => {
      const living = voters.filter((id) => !this.#cluster.machine(id).isLost)
      return voters.length === 0 || living.length > voters.length / 2
    })
  }
}

/** True also if the entry at the commit index is not written yet, since its term is unknown then. */
function hasCommittedInTerm({ node: { raw, storage } }: Machine): boolean {
  return raw.commit > storage.lastIndex() || storage.term(raw.commit) === raw.term
}
