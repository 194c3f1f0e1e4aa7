import { buffer } from 'node:stream/consumers'
import { clusterOf } from '@quorumlite/cluster'
import { expect, test } from 'vitest'
import { query } from '../../support/raw-client.ts'
import { startTenants } from './tenants.ts'

test('each administrative act is one event with its author and outcome', async () => {
  const { run, codeOf, tokenFor, connect, openRaw, audits } = await startTenants()
  const token = await tokenFor('ops', 'admin', '*')
  const db = await connect(token)
  await run(db.execute('insert into t values (1)'))
  await run(buffer(db.export()))
  await codeOf(db.createDatabase('bank'))
  expect(
    await (await openRaw(token, 1)).codeOf({ kind: 'transferLeadership', value: { nodeId: 2 } }),
  ).toMatch(/NOT_LEADER/)
  await run(clusterOf(db).transferLeadership(2))
  await run(db.dropDatabase('bank'))
  expect(audits().map(({ message }) => message)).toEqual([
    'grant principal="ops" database="*" role="admin" by (secret): succeeded, from client-0',
    `createToken id="${token.id}" principal="ops" expiresAtMs=0 by (secret): succeeded, from client-0`,
    'export database="shop" by ops: succeeded, from client-1',
    'createDatabase name="bank" ifNotExists=false by ops: failed (DATABASE_EXISTS), from client-1',
    'transferLeadership nodeId=2 by ops: succeeded, from client-1',
    'dropDatabase name="bank" ifExists=false by ops: succeeded, from client-1',
  ])
  expect(audits().at(-1)).toMatchObject({
    tokenId: token.id,
    peer: 'client-1',
    details: { name: 'bank' },
  })
})

test('an act is recorded although its client leaves before the response', async () => {
  const { cluster, root, tokenFor, openRaw, audits } = await startTenants()
  const raw = await openRaw(await tokenFor('ops', 'admin', '*'))
  await raw.openSession()
  await cluster.run(root.execute('create table large as select zeroblob(3000000)'))
  raw.send({
    kind: 'export',
    value: { database: 'main', consistency: 'linearizable', stalenessMaxMs: 0, window: 1 },
  })
  await cluster.clock.advance(100)
  for (const peer of ['peer-1', 'peer-2'])
    cluster.network.setDelay({ minMs: 100, maxMs: 100 }, peer, 'peer-0')
  raw.send({
    kind: 'write',
    value: {
      request: raw.key(),
      operation: { kind: 'dropDatabase', value: { name: 'bank', ifExists: false } },
    },
  })
  await cluster.clock.advance(20)
  raw.channel.abort(new Error('left'))
  await cluster.clock.advance(500)
  expect(audits().slice(-2)).toMatchObject([
    { action: 'export', outcome: 'failed', code: 'ABORTED' },
    { action: 'dropDatabase', outcome: 'succeeded' },
  ])
})

test('refusals are all counted, write nothing, and can neither flood nor forge the log', async () => {
  const { cluster, tokenFor, openRaw, audits } = await startTenants({ nodes: 1 })
  const raw = await openRaw(await tokenFor('app', 'read', 'shop'))
  const { raft, metrics } = cluster.node(0).server.replica
  const { lastIndex } = raft
  for (let i = 0; i < 25; i++) {
    await raw.codeOf(query("select 'private'", { database: `x\n${'y'.repeat(9_000)}` }))
    await raw.codeOf({ kind: 'openSession', value: { ttlMs: 0 } })
  }
  const denials = audits().filter(({ outcome }) => outcome === 'denied')
  expect(denials).toHaveLength(10)
  expect(denials[0]?.message).toMatch(/^query database="x\?y{126}" by app: denied/)
  expect(metrics.collect()['quorumlite_denied_requests_total']?.samples).toMatchObject([
    { value: 50 },
  ])
  expect(raft.lastIndex).toBe(lastIndex)
})
