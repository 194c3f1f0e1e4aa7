// The leader replays the logs of a grant while the client runs later transactions.

import type { Client } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { expect, test, vi } from 'vitest'
import { NodeConnection } from '../../../packages/core/client/src/connections/node-connection.ts'
import { ShortExecutor } from '../../../packages/core/sql/src/writer/transactions/short-executor.ts'
import { valuesOf, withLocalCluster } from './local-cluster.ts'

const SCHEMA = 'create table item (id integer primary key, v)'
const INSERT = 'insert into item (v) values (?) returning id'
const COUNT = 'select count(*), max(id) from item'

/** Four transactions of 50 inserts. `last` follows those of the second one. */
function saveAll(db: Client, last = 'select 1'): Promise<PromiseSettledResult<void>[]> {
  const save = (n: number): Promise<void> =>
    db.transaction(async (tx) => {
      for (let i = 0; i < 50; i++) await tx.execute(INSERT, [n])
      await tx.query(n === 1 ? last : 'select 1')
    })
  return Promise.allSettled([0, 1, 2, 3].map(save))
}

test('each log runs once on the leader, even if parts are lost, repeated or altered', () =>
  withLocalCluster(SCHEMA, async ({ db, remote, pause }) => {
    const send = Reflect.get(NodeConnection.prototype, 'send')
    using runs = vi.spyOn(ShortExecutor.prototype, 'runLogs')
    type Part = { logs: Uint8Array; predecessors: number }
    const altered = (part: Part, text: string, other: string): Part[] => [
      {
        ...part,
        logs: Buffer.from(Buffer.from(part.logs).toString('latin1').replace(text, other), 'latin1'),
      },
    ]
    const faults: [(part: Part, index: number) => Part[], number | undefined][] = [
      [(part) => [part], 4],
      [(part, index) => (index === 1 ? [] : [part]), 2],
      [(part) => [part, part], 4],
      [(part) => [{ ...part, predecessors: 1 }], 1],
      [(part) => altered(part, '(v) values (?)', '(v)values(?+9)'), undefined],
      [(part) => altered(part, 'item', 'none'), undefined],
    ]
    for (const [fault, runCount] of faults) {
      let index = 0
      using _sending = vi.spyOn(NodeConnection.prototype, 'send').mockImplementation(function (
        this: NodeConnection,
        body,
      ) {
        if (body.kind !== 'replayAhead') return send.call(this, body)
        for (const value of fault(body.value, index++)) send.call(this, { ...body, value })
      })
      runs.mockClear()
      await remote.execute('delete from item')
      expect((await saveAll(db)).map(({ status }) => status)).toEqual(Array(4).fill('fulfilled'))
      expect(await valuesOf(remote, `${COUNT} where v < 4`)).toEqual([200, 200])
      if (runCount) expect(runs).toHaveBeenCalledTimes(runCount)
      await pause(1_100)
    }
    const { statements } = await clusterOf(remote).statements()
    expect(statements.filter(({ sql }) => /^insert/i.test(sql))).toMatchObject([
      { calls: 200 * faults.length },
    ])
  }))

test('a mismatch in a log that was sent ahead commits nothing of that transaction', () =>
  withLocalCluster(SCHEMA, async ({ db, remote, forged }) => {
    forged.set('select 2 as n', 'select 3 as n')
    const outcomes = await saveAll(db, 'select 2 as n')
    expect(outcomes[1]).toMatchObject({
      reason: {
        code: 'TRANSACTION_LOST',
        message: expect.stringContaining('different outcome on the leader'),
      },
    })
    expect(await valuesOf(remote, 'select distinct v from item')).toEqual([0])
  }))
