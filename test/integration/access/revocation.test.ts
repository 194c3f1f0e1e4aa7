import { clusterOf } from '@quorumlite/cluster'
import { expect, test } from 'vitest'
import { query, recordedOf, write } from '../../support/raw-client.ts'
import { startTenants, type Tenants } from './tenants.ts'

const INSERT = 'insert into t values (1)'
const SLOW = { minMs: 200, maxMs: 200 }
const STALE = query('select * from t', { database: 'shop', consistency: 'stale' })

test.each<[string, string, (tenants: Tenants, id: string) => Promise<unknown>]>([
  [
    'a revoked token',
    'AUTHENTICATION_FAILED',
    ({ access, run }, id) => run(access.revokeToken(id)),
  ],
  ['an expired token', 'AUTHENTICATION_FAILED', ({ cluster }) => cluster.clock.advance(2_000)],
  [
    'a removed principal',
    'AUTHENTICATION_FAILED',
    ({ access, run }) => run(access.removePrincipal('app')),
  ],
  [
    'a revoked grant',
    'PERMISSION_DENIED',
    ({ access, run }) => run(access.revokeGrant('app', 'shop')),
  ],
  [
    'a lower role',
    'PERMISSION_DENIED',
    ({ access, run }) => run(access.grant('app', 'read', 'shop')),
  ],
])('%s ends open transactions and streams on all nodes', async (_, code, end) => {
  const tenants = await startTenants()
  const { cluster, root, access, run, codeOf, connect, openRaw } = tenants
  await run(access.grant('app', 'write', 'shop'))
  const token = await run(
    access.createToken('app', { expiresAt: new Date(cluster.clock.wallMs() + 2_000) }),
  )
  const db = await connect(token)
  const tx = await run(db.begin())
  await run(tx.execute(INSERT))
  const reader = await openRaw(token, 2)
  await reader.begin('shop', true)

  await end(tenants, token.id)
  await cluster.until(() => reader.closed, 'closed stream', 500)
  for (const i of cluster.running())
    expect(cluster.node(i).server.listener.transactions.count).toBe(0)
  expect(await codeOf(tx.commit())).not.toBe('ok')
  expect(await codeOf(db.execute(INSERT))).toBe(code)
  expect(await run(root.database('shop').query('select * from t'))).toHaveLength(0)
})

test('a lagging follower accepts a new token and a new grant at once, and shows nothing after a revocation', async () => {
  // Commits wait for the holder of a read lease, so the follower would not lag.
  const node = { readLeases: false }
  const { cluster, root, access, run, tokenFor, openRaw } = await startTenants({ node })
  cluster.network.setDelay(SLOW, 'peer-0', 'peer-2')
  const token = await tokenFor('app', 'read', 'bank')
  expect(cluster.node(2).server.replica.state.access.token(token.id)).toBeUndefined()
  const raw = await openRaw(token, 2)
  await run(access.grant('app', 'read', 'shop'))
  expect(await raw.codeOf(STALE)).toBe('rows')

  await run(access.revokeToken(token.token))
  await run(root.database('shop').execute(INSERT))
  expect(raw.closed).toBe(false)
  expect(await raw.codeOf(query('select * from t', { database: 'shop' }))).toBe('CLOSED')
})

test('a node that is cut off does not call a new token wrong, and applies revocations when it returns', async () => {
  const { cluster, access, run, codeOf, tokenFor, openRaw } = await startTenants()
  const old = await tokenFor('app', 'read', 'shop')
  const raw = await openRaw(old, 2)
  for (const peer of ['peer-0', 'peer-1']) cluster.network.partition(peer, 'peer-2')
  const fresh = await run(access.createToken('app'))
  await run(access.revokeToken(old.id))
  await expect(openRaw(fresh, 2)).rejects.toMatchObject({ retryable: true })
  expect(await raw.codeOf(STALE)).toBe('rows')
  cluster.network.heal()
  await cluster.until(() => raw.closed, 'closed stream')
  expect(await codeOf(cluster.connecting({ secret: undefined, token: old.token }))).toBe(
    'AUTHENTICATION_FAILED',
  )
})

test('a new leader that has not applied a revocation yet does not run the requests of that token', async () => {
  const { cluster, root, access, run, tokenFor, openRaw } = await startTenants()
  const token = await tokenFor('app', 'admin', 'shop')
  const first = await openRaw(token)
  await first.openSession()
  const streams = [first, await openRaw(token, 1), await openRaw(token, 2)]
  await cluster.clock.advance(500)
  for (const [from, to] of [
    [0, 1],
    [0, 2],
    [1, 2],
    [2, 1],
  ])
    cluster.network.setDelay({ minMs: 40, maxMs: 40 }, `peer-${from}`, `peer-${to}`)
  const { raft } = cluster.node(0).server.replica
  const index = raft.lastIndex + 1
  const revoked = access.revokeToken(token.id)
  await cluster.until(
    () => [1, 2].every((i) => cluster.node(i).server.replica.raft.lastIndex >= index),
    'replication',
  )
  for (const peer of ['peer-1', 'peer-2']) cluster.network.partition('peer-0', peer)
  await run(revoked)
  cluster.crash(0)
  const elected = (): number | undefined =>
    [1, 2].find((i) => cluster.node(i).server.replica.raft.role === 'leader')
  await cluster.until(() => elected() !== undefined, 'election')

  const raw = streams[elected()!]!
  expect(raw.closed).toBe(false)
  raw.send(write(first.key(), INSERT, 'shop'))
  raw.send({
    kind: 'write',
    value: {
      request: first.key(),
      operation: { kind: 'dropDatabase', value: { name: 'shop', ifExists: false } },
    },
  })
  await cluster.clock.advance(1_000)
  expect(await run(root.database('shop').query('select * from t'))).toHaveLength(0)
})

test('a write in flight when its grant is revoked still reports its outcome', async () => {
  const { cluster, root, access, run, codeOf, tokenFor, connect } = await startTenants()
  const db = await connect(await tokenFor('app', 'write', 'shop'))
  await run(db.execute(INSERT))
  for (const peer of ['peer-1', 'peer-2']) cluster.network.setDelay(SLOW, peer, 'peer-0')
  const revoked = access.revokeGrant('app', 'shop')
  await cluster.clock.advance(50)
  expect(await codeOf(db.execute(INSERT))).toBe('ok')
  await run(revoked)
  expect(await run(root.database('shop').query('select * from t'))).toHaveLength(2)
})

test.each([
  ['stays', false],
  ['has left before', true],
])('a queued write does not run after a revocation, if its client %s', async (_, leaves) => {
  const { cluster, root, access, run, tokenFor, openRaw } = await startTenants({ nodes: 1 })
  const token = await tokenFor('app', 'write', 'shop')
  const raw = await openRaw(token)
  await raw.openSession()
  const request = raw.key()
  const tx = await run(root.database('shop').begin())
  raw.send(write(request, 'delete from t returning v', 'shop'))
  await cluster.clock.advance(20)
  if (leaves) raw.channel.abort(new Error('left'))
  await cluster.clock.advance(20)
  await run(access.revokeGrant('app', 'shop'))
  await run(tx.execute("insert into t values ('written later')"))
  await run(tx.commit())

  const outcome = await (await openRaw(token)).ask({ kind: 'outcome', value: { request } })
  expect(recordedOf(outcome).kind).toBe('notExecuted')
  expect(await run(root.database('shop').query('select * from t'))).toHaveLength(1)
})

test('queued writes run once if their stream ends for another right of the principal', async () => {
  const { cluster, root, access, run, tokenFor, connect } = await startTenants({ nodes: 1 })
  await run(access.grant('app', 'read', 'bank'))
  const db = await connect(await tokenFor('app', 'write', 'shop'))
  const tx = await run(root.database('shop').begin())
  const writes = Promise.all([1, 2, 3].map((v) => db.execute('insert into t values (?)', [v])))
  await cluster.clock.advance(50)
  await run(access.revokeGrant('app', 'bank'))
  await run(tx.rollback())
  await run(writes)
  expect([...(await run(db.query('select v from t')))]).toEqual([{ v: 1 }, { v: 2 }, { v: 3 }])
})

test('administrative requests that the leader holds back end with their token', async () => {
  const { cluster, root, access, run, tokenFor, connect } = await startTenants()
  const token = await tokenFor('ops', 'admin', '*')
  const db = await connect(token)
  await run(db.execute(INSERT))
  for (const peer of ['peer-1', 'peer-2']) cluster.network.setDelay(SLOW, peer, 'peer-0')
  const revoked = access.revokeToken(token.id)
  await cluster.clock.advance(20)
  // As during a leadership transfer that fails.
  const { writes } = cluster.node(0).server.replica
  writes.closeQueues()
  const held = Promise.allSettled([
    db.dropDatabase('bank'),
    clusterOf(db).access.createToken('ops'),
  ])
  await run(revoked)
  writes.reopenQueues()
  await run(held)
  await run(root.database('shop').execute(INSERT))
  expect(await run(access.tokens())).toEqual([])
  expect(await run(root.databases())).toHaveLength(3)
})
