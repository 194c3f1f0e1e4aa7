// Follows "Running a fleet on Kubernetes" in docs/guides/deployment.md, with pods as local processes.
//
// @module-tag linux

import { describe, expect, test } from 'vitest'
import { CAN_RUN_PODS, GATEWAY_NAME, prepareRelease } from './local-release.ts'
import { post } from './post.ts'
import { run, VARIANTS } from './tools.ts'

describe.skipIf(!CAN_RUN_PODS)('pods', () => {
  test.each(VARIANTS)(
    'of $kind become a fleet, grow without a restart, and shrink after a drain',
    async (variant) => {
      const { pods, secrets, upgrade } = await prepareRelease(variant)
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
      expect(first.filter((pod) => pod.process.running)).toHaveLength(3)
      await expect
        .poll(() => at(0, 'fleet'), { interval: 500 })
        .toContain('2 clusters, no problems')

      await at(0, 'fleet', 'move', 'main', 'c2')
      expect(await at(1, 'sql', 'select text from note')).toContain('from before')
      expect(await at(4, 'status')).toMatch(/db-3.*this is cluster c2/s)

      await at(0, 'principals', 'grant', 'app', 'write', 'main')
      const token = (await at(0, 'tokens', 'create', 'app')).trim()
      const writeThrough = async (ordinal: number): Promise<void> => {
        const url = `https://${pods.addressOf(pods.running.get(ordinal)!, 'gateway')}/db/execute`
        const body = await post(url, JSON.stringify(["insert into note values ('later')"]), {
          headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
          ca: secrets['db-tls']['tls.crt'],
          servername: GATEWAY_NAME,
        })
        expect(body).not.toContain('"error"')
      }
      await writeThrough(0)
      // The pods of c2 get new addresses under load, while DNS keeps the old ones.
      const thawDns = pods.freezeDns()
      const restarted = new AbortController()
      const restart = async (): Promise<void> => {
        for (const ordinal of [5, 4, 3]) {
          expect(await pods.stop(ordinal)).toBe(0)
          await pods.untilPasses(pods.start(ordinal), 'readinessProbe')
        }
      }
      const write = async (): Promise<void> => {
        while (!restarted.signal.aborted) await writeThrough(0)
      }
      await Promise.all([restart().finally(() => restarted.abort()), write()])
      thawDns()

      await at(0, 'fleet', 'drain', 'c2')
      await writeThrough(4)
      await upgrade('fleet.enabled=true', 'fleet.drained={c2}')
      await writeThrough(0)
      expect(await at(0, 'fleet')).toMatch(/no problems.*^c2 +drained/ms)
    },
    600_000,
  )
})
