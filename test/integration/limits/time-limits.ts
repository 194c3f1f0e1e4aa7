import { fileOf, MANY_VIEWS } from '@quorumlite/harness/hostile/slow-files'
import { SLOW_STATEMENTS } from '@quorumlite/harness/hostile/slow-statements'
import type { LimitCase, LimitCases } from './limit-case.ts'
import { lowered, tokenOf } from './scene-steps.ts'
import { DEFAULT_NODE_LIMITS as NODE } from '../../../packages/core/node/src/api/resolve-limits.ts'

const SLOW_CALL = SLOW_STATEMENTS['instr']!.replace('select', '')
const SLOW_WRITE = `insert into t values (${SLOW_CALL})`

/** SQLite's clock advances whenever it is read. */
function timed(value: number, exceed: LimitCase['exceed']): LimitCase {
  let nowMs = 0
  return { value, exceed, cluster: { engineNowMs: () => (nowMs += 20) } }
}

const load =
  (script: string): LimitCase['exceed'] =>
  async ({ cluster, client }) =>
    cluster.run(client.importDatabase('loaded', await fileOf(script), { replace: true }))

export const TIME_LIMITS: LimitCases = {
  statementTimeLimitMs: timed(NODE.statementTimeLimitMs, ({ cluster, client }) =>
    cluster.run(client.transaction((tx) => tx.execute(SLOW_WRITE))),
  ),
  longWriteTimeLimitMs: timed(NODE.longWriteTimeLimitMs, async (scene) => {
    const token = await tokenOf(scene, 'app')
    const app = await scene.cluster.connect({ secret: undefined, token, timeoutMs: 120_000 })
    await scene.cluster.run(app.execute(SLOW_WRITE))
  }),
  writeThreads: {
    ...lowered('writeThreads', 1),
    async exceed({ cluster, client }) {
      for (const name of ['a', 'b']) await cluster.run(client.createDatabase(name))
      const held = await cluster.run(client.database('a').begin({ long: true }))
      const waiting = client.database('b').begin({ long: true, timeoutMs: 1_000 })
      await cluster.run(waiting.finally(() => held.rollback()))
    },
  },
  importCompileMs: timed(NODE.importCompileMs, load(MANY_VIEWS)),
}
