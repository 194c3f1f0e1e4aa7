import { expect, test } from 'vitest'
import { startFleet } from './start-fleet.ts'

test('small writes make a cluster busy although they take no time in SQL, until their database leaves', async () => {
  let activeMs = 0
  const { world, fleet, run, create } = await startFleet({ activeMs: () => activeMs })
  for (const name of ['written', 'quiet']) await create(name, 'c1')
  /** The busy time that the first cluster reports, of its last 15 minutes. */
  const busyMs = async (): Promise<number> => {
    await world.clock.advance(1000)
    return (await run(fleet.overview())).clusters[0]!.usage!.busy * 15 * 60_000
  }
  expect(await busyMs()).toBe(0)
  for (let i = 0; i < 100; i++, activeMs += 2)
    await run(fleet.database('written').execute('insert into t values (1)'))
  expect(await busyMs()).toBeGreaterThan(180)
  await run(fleet.move('quiet', 'c2'))
  expect(await busyMs()).toBeGreaterThan(180)
  await run(fleet.move('written', 'c2'))
  expect(await busyMs()).toBeLessThan(20)
})
