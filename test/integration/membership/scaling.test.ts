// Instances that are added or stopped, in virtual time. deployments.test.ts has the longer cases.

import { sleep } from '@quorumlite/runtime'
import { expect, onTestFinished, test } from 'vitest'
import { Instances } from '../../support/instances.ts'
import { SEED } from '../../support/seed.ts'
import { deploy } from './deploy.ts'

test('three of five instances still write after two voters have stopped', async () => {
  const { instances, inline, client, first, added, close } = await deploy('listed', 2)
  await close(first[0]!)
  await close(first[1]!)
  await inline.run(client.execute('insert into t values (1)'))
  expect(instances.voters).toEqual([first[2], expect.toBeOneOf(added)])
})

test.for(['shared name', 'listed'] as const)(
  'old instances that end without close() lose their votes at once (%s)',
  async (naming) => {
    const { instances, inline, client, first, added, wait } = await deploy(naming, 3)
    for (const instance of first) {
      await wait(1_500)
      instances.kill(instance)
    }
    await wait(1_500)
    expect(instances.voters).toEqual(added)
    await inline.run(client.execute('insert into t values (1)'))
  },
)

test('instances with joinOnly wait for a cluster, and say so', async () => {
  const instances = new Instances({ seed: SEED }, 'shared name')
  const { inline } = instances
  onTestFinished(() => instances.running.forEach((each) => instances.kill(each)))
  await instances.add(3, { joinOnly: true })
  await inline.run(sleep(inline.clock, 10_000))
  expect(inline.running()).toEqual([])
  expect(inline.machines[0]!.health?.reason).toContain(
    'joinOnly prevents this node from bootstrapping',
  )
})
