// Client streams get the write lock of a database round-robin.

import type { Client } from '@quorumlite/client'
import { encodeStatement } from '@quorumlite/wire'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { RawClient, statement } from '../../support/raw-client.ts'
import { tokenOf, wait } from './scene-steps.ts'

let cluster: InlineCluster
let client: Client
let holder: RawClient
let transaction: number

beforeEach(async () => {
  cluster = await InlineCluster.start({ seed: 1 })
  client = await cluster.connect()
  await cluster.run(client.execute('create table t(who, v)'))
  holder = await RawClient.open(cluster, cluster.leader()!, 'holder')
  transaction = await holder.begin()
})

afterEach(() => cluster.close())

/**
 * Queues a write behind the others, frees the write lock, and returns how many of the others ran
 * before it.
 */
async function positionBehind(
  others: Promise<unknown>[],
  write: () => Promise<unknown>,
): Promise<number> {
  await wait({ cluster }, 300)
  const written = write()
  await wait({ cluster }, 100)
  await holder.ask({ kind: 'rollback', value: { transaction } })
  await cluster.run(Promise.all([written, ...others]))
  const rows = await cluster.run(client.query('select who from t order by rowid'))
  return rows.findIndex(({ who }) => who === 'last')
}

const LAST = "insert into t values ('last', 0)"

test(
  'a small write passes the large values of several clients',
  { tags: ['nightly'] },
  async () => {
    const others = [await cluster.connect(), await cluster.connect(), await cluster.connect()]
    const large = others.map((other) =>
      other.execute("insert into t values ('', length(?))", [new Uint8Array(2 << 20)]),
    )
    expect(await positionBehind(large, () => client.execute(LAST))).toBe(0)
  },
)

test('a write waits for one large commit of a client that has queued several', async () => {
  const other = await cluster.connect()
  const large = [1, 2].map(() =>
    other.batch(['select 1', "insert into t values ('', hex(zeroblob(9 << 19)))"]),
  )
  expect(await positionBehind(large, () => client.execute(LAST))).toBe(1)
})

test(
  'a client that waits for each answer writes several times between two large values',
  { tags: ['nightly'] },
  async () => {
    const others = [await cluster.connect(), await cluster.connect()]
    const large = others.map((other) =>
      other.execute("insert into t values ('large', ?)", [new Uint8Array(9 << 20).fill(1)]),
    )
    await wait({ cluster }, 300)
    cluster.network.setDelay({ minMs: 20, maxMs: 20 })
    await holder.ask({ kind: 'rollback', value: { transaction } })
    for (let n = 0; n < 3; n++)
      await cluster.run(client.execute("insert into t values ('small', 0)"))
    await cluster.run(Promise.all(large))
    const rows = await cluster.run(client.query('select who from t order by rowid'))
    expect(rows.map(({ who }) => who)).toEqual(['large', 'small', 'small', 'small', 'large'])
  },
)

test(
  'a small write does not share its commit with a large one behind it',
  { tags: ['nightly'] },
  async () => {
    const small = client.execute(LAST)
    const large = client.execute("insert into t values ('', ?)", [new Uint8Array(2 << 20)])
    await wait({ cluster }, 300)
    await holder.ask({ kind: 'rollback', value: { transaction } })
    const [first, second] = await cluster.run(Promise.all([small, large]))
    expect(first.position.index).toBeLessThan(second.position.index)
  },
)

test('a transaction waits for one of the many that another client has begun', async () => {
  const other = await cluster.connect()
  const many = Array.from({ length: 100 }, () =>
    other.transaction((tx) => tx.execute("insert into t values ('', 0)")),
  )
  expect(await positionBehind(many, () => client.transaction((tx) => tx.execute(LAST)))).toBe(1)
})

test(
  'a transaction waits for one of those that the many clients of another principal have begun',
  { tags: ['nightly'] },
  async () => {
    const token = await tokenOf({ cluster, client }, 'greedy')
    const many: Promise<unknown>[] = []
    for (let i = 0; i < 6; i++) {
      const other = await cluster.connect({ token, secret: undefined as never })
      many.push(other.transaction((tx) => tx.execute("insert into t values ('', 0)")))
    }
    expect(await positionBehind(many, () => client.transaction((tx) => tx.execute(LAST)))).toBe(1)
  },
)

test(
  'a transaction is not idle while its statement is uploaded, here byte by byte',
  { tags: ['nightly'] },
  async () => {
    const waiting = client.execute(LAST)
    for (const [offset, byte] of encodeStatement(statement(LAST)).entries()) {
      await holder.ask({
        kind: 'importChunk',
        value: { upload: 1, offset, data: Uint8Array.of(byte) },
      })
      await wait({ cluster }, 100)
    }
    expect(
      await holder.codeOf({ kind: 'step', value: { transaction, statement: { upload: 1 } } }),
    ).toBe('stepResult')
    await cluster.run(waiting)
  },
)
