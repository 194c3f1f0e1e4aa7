// Injects one random fault.

import { PARTITIONS } from './network.ts'
import type { Fault } from './plan.ts'
import type { CoreRun } from './run.ts'
import type { Machine } from './machine.ts'

const MACHINES_MAX = 12

export function injectFault(run: CoreRun): void {
  const { cluster } = run
  const { random, plan } = cluster
  // Leaders are chosen more often, since faults matter most there.
  const machine =
    cluster.leaders.length > 0 && random.chance(0.3)
      ? random.pick(cluster.leaders)
      : cluster.machine(random.pick(cluster.ids))
  const what = random.pick(plan.faults)
  if (what === 'partition') {
    partition(run)
  } else if (what === 'membership') {
    run.membership.changeAtRandom()
  } else if (what === 'crash all') {
    cluster.coverage.count('crash of all')
    cluster.crashAll()
  } else if (machine.isRunning) {
    injectFaultAt(run, machine, what)
    if (machine.isUp) {
      cluster.update(machine)
    }
  }
}

function injectFaultAt(run: CoreRun, machine: Machine, what: Fault): void {
  const { cluster } = run
  const { random, coverage } = cluster
  const { node } = machine
  switch (what) {
    case 'campaign':
      coverage.count(`campaign ${node.raw.campaign()}`)
      break
    case 'compact':
      if (node.state.index > 0) {
        coverage.count('compaction')
        node.compact(random.below(4))
      }
      break
    case 'crash':
      cluster.crash(machine)
      break
    case 'forget leader':
      coverage.count(node.raw.forgetLeader() ? 'leader forgotten' : 'no leader to forget')
      break
    case 'pause':
      cluster.pause(machine)
      break
    case 'slow disk':
      coverage.count('slow disk')
      machine.diskFactor = random.pick([1, 1, 20])
      break
    case 'snapshot unavailable':
      coverage.count('snapshot unavailable')
      node.storage.setSnapshotUnavailable(random.chance(0.3))
      break
    case 'transfer':
      coverage.count(`transfer ${node.raw.transferLeader(random.pick(cluster.ids))}`)
      break
    case 'wipe':
      if (cluster.machines.size < MACHINES_MAX && run.membership.canLose(machine)) {
        cluster.wipe(machine)
      }
      break
    default:
      throw new Error(`${what} does not happen to one machine`)
  }
}

function partition({ cluster }: CoreRun): void {
  const { random, links, coverage } = cluster
  links.heal()
  if (random.chance(0.4)) {
    coverage.count('partition healed')
    cluster.log('the network is whole')
    return
  }
  const kind = random.pick(PARTITIONS)
  coverage.count(`partition ${kind}`)
  cluster.log(links.partition(kind, cluster.ids, random))
}
