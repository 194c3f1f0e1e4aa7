// Some or all clusters lose their majority for good, and are recovered, while databases move.

import { loadRecoverySteps } from '@quorumlite/node'
import { createEngine } from '@quorumlite/sqlite'
import { type NodeStorage, openStorage } from '@quorumlite/storage'
import type { Machines } from '../full/cluster/machines.ts'
import { LEDGER } from '../full/workload/schema.ts'
import { type FleetContext, pause } from './fleet-context.ts'

const { beginTimeline, describeSurvivor } = await loadRecoverySteps()
const engine = await createEngine()

/** The acknowledged writes that a recovery may have lost: those that ended in this time. */
export interface Loss {
  readonly fromMs: number
  readonly toMs: number
}

/**
 * Each victim continues from its best log, or from a follower that had stopped earlier. `onLossy` is
 * called before the first entry that may be lost. Returns undefined if the ledger must lack nothing.
 */
export async function recoverClusters(
  context: FleetContext,
  onLossy: () => void,
): Promise<Loss | undefined> {
  const { world, owners, random, note, until } = context
  const names = [...context.machines.keys()]
  const victims = random.chance(0.7) ? [random.pick(names)] : random.some(names, 0.8)
  const stopped = new Map<string, number>()
  let fromMs = world.clock.nowMs()
  for (const name of victims.filter(() => random.chance(0.8))) {
    const follower = await stopFollower(context, context.machines.get(name)!, onLossy)
    if (follower !== undefined) stopped.set(name, follower)
  }
  const { onStep } = owners
  let stepsLeft = 1 + random.below(20)
  owners.onStep = (copy, before) => {
    onStep(copy, before)
    stepsLeft--
    // The released copy has all writes so far, and stays.
    if (copy.name === LEDGER && copy.state === 'released' && !stopped.has(copy.cluster))
      fromMs = world.clock.nowMs()
  }
  await world.clock.runUntil(() => stepsLeft <= 0, 3_000)
  owners.onStep = onStep
  const owner = owners.ownerOf(LEDGER)?.cluster
  const mayLose = owner === undefined ? stopped.size > 0 : stopped.has(owner)
  for (const machines of victims.map((name) => context.machines.get(name)!))
    for (const i of machines.cluster.running()) machines.crash(i, 'any')
  const toMs = world.clock.nowMs()
  for (const name of victims) {
    const machines = context.machines.get(name)!
    const survivor = stopped.get(name) ?? (await findBestLog(machines))
    note(stopped.has(name) ? 'recovery from an old log' : 'recovery from the best log', name)
    for (const i of machines.present) machines.statuses[i]!.isRemoved = i !== survivor
    await withStorage(machines, survivor, (storage) =>
      beginTimeline(storage, engine, machines.cluster.machines[survivor]!.random, {
        keepTokens: true,
      }),
    )
    await world.run(pause(context, random.scale(1, 2_000)))
    await machines.start(survivor)
    await until(() => machines.isRunning(survivor), 'recovered node')
  }
  for (const name of names.filter((it) => victims.includes(it)))
    await world.run(context.clients[0]!.replace(name))
  await until(() => owners.areAllConfirmed, 'confirmation of the recovered clusters')
  // Answers that were on their way when the cluster was lost may have arrived a little later.
  return mayLose ? { fromMs, toMs: toMs + 100 } : undefined
}

/** Stops a follower that has all entries so far on its disk, if the others remain a majority. */
async function stopFollower(
  { world, random, until }: FleetContext,
  machines: Machines,
  onLossy: () => void,
): Promise<number | undefined> {
  const { cluster } = machines
  await until(() => cluster.leader() !== undefined, 'leader')
  const leader = cluster.leader()!
  const { appliedIndex, confState } = cluster.node(leader).server.replica.state
  const followers = cluster
    .running()
    .filter((i) => i !== leader && confState.voters.includes(cluster.node(i).info.nodeId))
  if (followers.length < 2) return undefined
  onLossy()
  const follower = random.pick(followers)
  const { replica } = cluster.node(follower).server
  await until(() => replica.state.appliedIndex >= appliedIndex, 'follower that has caught up')
  await world.run(replica.checkpoint())
  machines.crash(follower)
  return follower
}

async function findBestLog(machines: Machines): Promise<number> {
  const logs = []
  for (const i of machines.present) {
    const log = await withStorage(machines, i, async (storage) => describeSurvivor('', storage))
    if (log) logs.push({ i, ...log })
  }
  return logs.toSorted((a, b) => b.term - a.term || b.index - a.index)[0]!.i
}

function withStorage<T>(
  { cluster }: Machines,
  machine: number,
  use: (storage: NodeStorage) => Promise<T>,
): Promise<T> {
  const { disk, random } = cluster.machines[machine]!
  const open = async (): Promise<T> => {
    await using storage = await openStorage({ ...disk.open(), segmentBytes: 64 << 10, random })
    return await use(storage)
  }
  return cluster.run(open())
}
