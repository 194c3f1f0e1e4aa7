import { expect, test } from 'vitest'
import { ServedFleet } from '../../support/served-fleet.ts'
import { startFleet } from './start-fleet.ts'

test('the metrics of the target show a move, and for how long it has been stuck', async () => {
  const { world, fleet, run, create, copiesOf } = await startFleet()
  const read = async (cluster: string, name: string): Promise<Record<string, number>> => {
    const { metrics } = await run(world.cluster(cluster).node(0).collectMetrics())
    const { samples } = metrics[`quorumlite_fleet_${name}`]!
    return Object.fromEntries(
      samples.map(({ labels, value }) => [Object.values(labels)[0]!, value]),
    )
  }
  await create('shop', 'c1')
  world.startsAgents = false
  world.killAgents('c2')
  await run(fleet.move('shop', 'c2', { wait: false }))
  const untilMs = world.clock.nowMs() + 20_000
  await world.until(() => world.clock.nowMs() >= untilMs, 'the end of the wait')
  expect(await read('c2', 'moves')).toEqual({ copying: 1, switching: 0 })
  expect(await read('c2', 'copies')).toMatchObject({ active: 0, arriving: 1 })
  const idle = await read('c2', 'move_idle_seconds')
  expect(idle).toEqual({ copying: expect.closeTo(20, -1), switching: 0 })

  world.startsAgents = true
  await world.until(() => copiesOf('shop').includes('c2:sealed'), 'the seal')
  world.startsAgents = false
  world.killAgents('c2')
  expect(await read('c2', 'moves')).toEqual({ copying: 0, switching: 1 })

  world.startsAgents = true
  await world.until(() => copiesOf('shop').includes('c2:active'), 'the end of the move')
  expect(await read('c2', 'move_idle_seconds')).toEqual({ copying: 0, switching: 0 })
  expect(await read('c2', 'copies')).toMatchObject({ active: 1, arriving: 0 })
  expect(await read('c1', 'copies')).toMatchObject({ released: 1 })
})

test("an instance in a fleet has its own node's metrics", async () => {
  await using world = await ServedFleet.start(2)
  await world.create('shop', 'c2')
  const metricsOf = (cluster: string) => world.nodes.get(cluster)!.metrics('prometheus')
  // The home has 'main' and the fleet's directory.
  expect(await metricsOf('c1')).toMatch(/^quorumlite_fleet_copies\{state="active"\} 2$/m)
  expect(await metricsOf('c2')).toMatch(/^quorumlite_fleet_copies\{state="active"\} 1$/m)
})
