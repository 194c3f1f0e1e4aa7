// Follows "Grow beyond one cluster" of docs/guides/deployment.md, with pods that are local processes.

import { describe, expect, test } from 'vitest'
import { CAN_RUN_PODS, prepareRelease } from './local-release.ts'
import { run, VARIANTS } from './tools.ts'

describe.skipIf(!CAN_RUN_PODS)('pods', () => {
  test.each(VARIANTS)(
    'of $kind become a fleet, and grow without a restart',
    async (variant) => {
      const { pods, upgrade } = await prepareRelease(variant)
      const at = async (ordinal: number, command: string, ...args: string[]): Promise<string> => {
        const connection = ['--connect', `db-${ordinal}.db.default.svc:4100`]
        const { env } = pods.running.get(0)!
        return (await run('quorumlite', [command, ...connection, ...args], { env })).stdout
      }
      await pods.apply()
      await pods.exec('sql', "create table note as select 'from before' as text")

      await upgrade('fleet.enabled=true')
      const first = [...pods.running.values()]
      await upgrade('fleet.enabled=true', 'replicas=6')
      expect(first.filter((pod) => pod.process.exitCode === null)).toHaveLength(3)
      await expect
        .poll(() => at(0, 'fleet'), { interval: 500 })
        .toContain('2 clusters, no problems')

      await at(0, 'fleet', 'move', 'main', 'c2')
      expect(await at(1, 'sql', 'select text from note')).toContain('from before')
      expect(await at(4, 'status')).toMatch(/db-3.*this is cluster c2/s)
    },
    600_000,
  )
})
