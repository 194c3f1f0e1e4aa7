import { fleetAround } from '@quorumlite/fleet'
import { expect, test } from 'vitest'
import { startFleet } from './start-fleet.ts'

test("a node's status names its cluster, and only the global databases that the token may read", async () => {
  const { world, fleet, run, create } = await startFleet()
  await create('mine', 'c2')
  await create('confidential', 'c1')
  for (const name of ['mine', 'confidential']) await run(fleet.setGlobal(name, true))
  await run(fleet.access.grant('tenant', 'read', 'mine'))
  const { token } = await run(fleet.access.createToken('tenant'))
  const tenant = await world.connect({ secret: undefined, token })
  const client = await run(tenant.cluster('c2'))
  const status = await run(client.status(client.members[0]!.nodeId))
  expect(status.fleet).toMatchObject({ cluster: 'c2', config: { globals: ['mine'] } })
})

test('a client of a cluster without a majority still reaches the rest of the fleet', async () => {
  const { world, fleet, run, create } = await startFleet({ nodes: 3 })
  await create('shop', 'c1')
  const client = await run(fleet.cluster('c2'))
  for (const machine of [0, 1]) world.cluster('c2').crash(machine)
  const transport = world.network.createTransport('late', { listen: false })
  const around = await run(
    fleetAround(client, { secret: world.home.key, transport, clock: world.clock }),
  )
  expect(await run(around.database('shop').query('select * from t'))).toEqual([])
  await run(around.close())
})
