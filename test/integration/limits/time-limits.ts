import { expect } from 'vitest'
import { MANY_VIEWS, SLOW_CHECK, fileOf } from '../../../bench/src/hostile/slow-files.ts'
import { SLOW_STATEMENTS } from '../../../bench/src/hostile/slow-statements.ts'
import type { LimitCase, LimitCases } from './limit-case.ts'
import { DEFAULT_NODE_LIMITS as NODE } from '../../../packages/node/src/api/limits.ts'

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
    cluster.run(client.importDatabase('loaded', await fileOf(script)))

export const TIME_LIMITS: LimitCases = {
  statementTimeLimitMs: timed(NODE.statementTimeLimitMs, ({ cluster, client }) =>
    cluster.run(client.execute(SLOW_WRITE)),
  ),
  maintenanceTimeLimitMs: timed(NODE.maintenanceTimeLimitMs, async ({ cluster, client }) => {
    await cluster.run(client.execute('insert into t values (1)'))
    await cluster.run(client.execute(`create index slow on t (v + ${SLOW_CALL})`))
  }),
  sessionPauseMs: timed(NODE.sessionPauseMs, async ({ cluster, client }) => {
    const startMs = cluster.clock.nowMs()
    await expect(cluster.run(client.execute(SLOW_WRITE))).rejects.toThrow('interrupted')
    await cluster.run(client.execute('insert into t values (1)'))
    expect(cluster.clock.nowMs() - startMs).toBeGreaterThanOrEqual(NODE.sessionPauseMs)
  }),
  importCheckMs: timed(NODE.importCheckMs, load(SLOW_CHECK)),
  importCompileMs: timed(NODE.importCompileMs, load(MANY_VIEWS)),
}
