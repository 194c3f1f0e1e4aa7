// What a move costs the writes of its own database, and those of the others.

import { setTimeout as pause } from 'node:timers/promises'
import { clusterOf } from '@quorumlite/cluster'
import type { Fleet } from 'quorumlite/fleet'
import { fillDatabase, untilCheckpointed } from '../../cluster/large-database.ts'
import { ProcessFleet } from '../../cluster/process-fleet.ts'
import { NumberedWrites, type Pauses } from '../../load/numbered-writes.ts'
import { median, medianOf, type Result, type SuiteOptions } from '../../suite.ts'
import { againstBar } from './against-bar.ts'

const CALLERS = 4
/** The moving database gets about 300 writes a second, so that its copy has commits to follow. */
const REST_MS = 10
/** A small database moves this many times for each repeat, and there are as many transfers. */
const ROUNDS = 5
/** A new leader starts its agent within this time, which would otherwise slow the next round. */
const SETTLE_MS = 1_500
/** Beside other writes, a move of this size takes about as long as a measurement of rates. */
const NEIGHBOUR_MIB_MAX = 64

const targetOf = (round: number): string => (round % 2 === 0 ? 'c2' : 'c1')

/** Compares the pause of writes in a move with that in a leadership transfer, at two sizes. */
export async function measureMovePauses(options: SuiteOptions): Promise<Result[]> {
  const results: Result[] = []
  for (const mib of new Set([1, options.databaseMib])) {
    const name = `pause: ${mib} MiB`
    if (options.selects(name)) results.push(...(await measurePauses(name, mib, options)))
  }
  return results
}

async function measurePauses(name: string, mib: number, options: SuiteOptions): Promise<Result[]> {
  const { repeats, warmUpSeconds, progress } = options
  await using processes = await ProcessFleet.create()
  const fleet = await start(processes)
  // The clusters share the cores and the disk of one machine, which delays writes without any move.
  await fleet.createDatabase('beside', { cluster: 'c2' })
  const beside = await NumberedWrites.start(fleet.database('beside'), CALLERS, REST_MS)
  await pause(warmUpSeconds * 1000)
  const filling = await beside.pausesDuring(() => fill(fleet, mib, progress))
  await beside.stopAndCheck()
  const writes = await NumberedWrites.start(fleet.database('moving'), CALLERS, REST_MS)
  await pause(warmUpSeconds * 1000)
  const moves: (Pauses & { seconds: number })[] = []
  const transfersMs: number[] = []
  const [moveCount, transfersEach] = mib === 1 ? [repeats * ROUNDS, 1] : [repeats, ROUNDS]
  for (let round = 0; round < moveCount; round++) {
    const target = targetOf(round)
    const beganMs = performance.now()
    const pauses = await writes.pausesDuring(() => fleet.move('moving', target))
    moves.push({ ...pauses, seconds: (performance.now() - beganMs) / 1000 })
    progress(`${name}: move ${round + 1} of ${moveCount}: ${Math.round(pauses.longestMs)} ms`)
    const client = await fleet.cluster(target)
    await untilCheckpointed(client)
    for (let i = 0; i < transfersEach; i++) {
      const { longestMs } = await writes.pausesDuring(() => clusterOf(client).transferLeadership())
      transfersMs.push(longestMs)
      await pause(SETTLE_MS)
    }
  }
  await writes.stopAndCheck()
  const referenceMs = medianOf(transfersMs)
  const reference = `leadership transfer, worst ${Math.round(Math.max(...transfersMs))} ms`
  const moveSeconds = medianOf(moves.map(({ seconds }) => seconds))
  const row = (what: string, key: keyof Pauses, more?: Record<string, number>): Result => {
    const pausesMs = moves.map((it) => it[key])
    const [pauseMs, worstMs] = [medianOf(pausesMs), Math.max(...pausesMs)]
    const ratio = pauseMs / referenceMs
    return {
      name: `${name}, ${what}`,
      callers: CALLERS,
      extra: { pauseMs, worstMs, referenceMs, moveSeconds, ratio, ...more },
      reference: againstBar(reference, ratio, { max: 3 }),
    }
  }
  return [
    row('at the switch', 'switchMs'),
    row('longest write of the whole move', 'longestMs', { besideFillMs: filling.longestMs }),
  ]
}

/** Compares the rate of writes to a database in each cluster during a move with that around it. */
export async function measureNeighbours(options: SuiteOptions): Promise<Result[]> {
  const { repeats, seconds, warmUpSeconds, progress } = options
  const mib = Math.min(options.databaseMib, NEIGHBOUR_MIB_MAX)
  const name = `neighbours: ${mib} MiB move`
  if (!options.selects(name)) return []
  await using processes = await ProcessFleet.create()
  const fleet = await start(processes)
  await fill(fleet, mib, progress)
  const neighbours = new Map<string, NumberedWrites>()
  for (const cluster of processes.clusterNames) {
    await fleet.createDatabase(`in-${cluster}`, { cluster })
    neighbours.set(cluster, await NumberedWrites.start(fleet.database(`in-${cluster}`), CALLERS))
  }
  await pause(warmUpSeconds * 1000)
  const [ofSource, ofTarget]: [Result[], Result[]] = [[], []]
  for (let round = 0; round < repeats; round++) {
    progress(`${name}: repeat ${round + 1} of ${repeats}`)
    const writes = [targetOf(round + 1), targetOf(round)].map((it) => neighbours.get(it)!)
    const before = await ratesDuring(writes, () => pause(seconds * 500))
    const during = await ratesDuring(writes, () => fleet.move('moving', targetOf(round)))
    const after = await ratesDuring(writes, () => pause(seconds * 500))
    for (const [i, results] of [ofSource, ofTarget].entries()) {
      const [rate, referenceRate] = [during.rates[i]!, (before.rates[i]! + after.rates[i]!) / 2]
      const ratio = rate / referenceRate
      results.push({
        name: `${name}, writes in its ${i === 0 ? 'source' : 'target'}`,
        callers: CALLERS,
        // The first figure decides which repeat is the median.
        extra: { ratio, rate, referenceRate, moveSeconds: during.seconds },
        reference: againstBar('before and after the move', ratio, { min: 0.6 }),
      })
    }
  }
  for (const writes of neighbours.values()) await writes.stopAndCheck()
  return [median(ofSource), median(ofTarget)]
}

async function ratesDuring(
  writes: readonly NumberedWrites[],
  work: () => Promise<unknown>,
): Promise<{ rates: number[]; seconds: number }> {
  const [before, beganMs] = [writes.map((it) => it.acknowledged), performance.now()]
  await work()
  const seconds = (performance.now() - beganMs) / 1000
  return { rates: writes.map((it, i) => (it.acknowledged - before[i]!) / seconds), seconds }
}

async function start(processes: ProcessFleet): Promise<Fleet> {
  await processes.grow(2)
  return processes.connect()
}

/** Creates and fills the database `moving` in the first cluster. */
async function fill(fleet: Fleet, mib: number, progress: SuiteOptions['progress']): Promise<void> {
  await fleet.createDatabase('moving', { cluster: 'c1' })
  await fillDatabase(fleet.database('moving'), mib, progress)
  await untilCheckpointed(await fleet.cluster('c1'))
}
