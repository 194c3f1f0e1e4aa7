// Follows the procedures of docs/guides/deployment.md for Kubernetes, with pods as local processes.
//
// @module-tag linux

import { describe, expect, test } from 'vitest'
import type { LocalPods } from './local-pods.ts'
import { CAN_RUN_PODS, prepareRelease } from './local-release.ts'
import { VARIANTS } from './tools.ts'

const FILL = "create table kept as select 'the first row' as text"

describe.skipIf(!CAN_RUN_PODS)('the pods of the chart', () => {
  test('grow from one to three and to five, and shrink to three', async () => {
    const { pods, upgrade } = await prepareRelease(VARIANTS[0])
    await upgrade('replicas=1')
    await pods.exec('sql', FILL)

    await upgrade('replicas=1', 'size=3')
    await upgrade('replicas=3')
    await expectCluster(pods, { voters: 3 })

    await upgrade('replicas=5')
    await expectCluster(pods, { voters: 3 })
    await pods.exec('policy', '--voters', '5')
    await expectCluster(pods, { voters: 5 })

    await pods.exec('policy', '--voters', '3')
    await pods.exec('remove', 'db-4')
    await pods.exec('remove', 'db-3')
    await upgrade('replicas=3')
    await expectCluster(pods, { voters: 3 })
  }, 900_000)

  test.each(VARIANTS)(
    'of $kind survive the loss of one disk after another, of all addresses, and of all disks',
    async (variant) => {
      const { pods } = await prepareRelease(variant)
      const ordinals = [0, 1, 2]
      await pods.apply()
      await pods.exec('sql', FILL)

      // The next disk may be replaced when a pod is ready, even if DNS does not know the pod yet.
      const thawDns = pods.freezeDns()
      for (const ordinal of [2, 1]) {
        await pods.stop(ordinal)
        pods.deleteVolumes(ordinal)
        await pods.apply()
      }
      thawDns()
      await expectCluster(pods, { voters: 3 })

      await Promise.all(ordinals.map((ordinal) => pods.stop(ordinal, 'SIGKILL')))
      await pods.apply()
      await expectCluster(pods, { voters: 3 })

      await expect
        .poll(() => pods.exec('status'), { interval: 500 })
        .toContain('archive: following, 0.0 s behind')
      await Promise.all(ordinals.map((ordinal) => pods.stop(ordinal, 'SIGKILL')))
      for (const ordinal of ordinals) pods.deleteVolumes(ordinal)
      await pods.apply()
      await expectCluster(pods, { voters: 3 })
    },
    900_000,
  )
})

/** Waits until the cluster is healthy and its members are the running pods, and checks its data. */
async function expectCluster(pods: LocalPods, { voters }: { voters: number }): Promise<void> {
  const describeMembers = async (): Promise<object> => {
    // `status` exits with 1 unless the cluster is healthy.
    const rows = [...(await pods.exec('status')).matchAll(/ (db-\d) +(voter|standby|spare) /g)]
    return {
      names: rows.map(([, name]) => name!).toSorted(),
      voters: rows.filter(([, , role]) => role === 'voter').length,
    }
  }
  const names = [...pods.running.values()].map(({ name }) => name).toSorted()
  await expect.poll(describeMembers, { interval: 500 }).toEqual({ names, voters })
  expect(await pods.exec('sql', 'select text from kept')).toContain('the first row')
}
