import { inspect } from 'node:util'
import { systemRandom } from '@quorumlite/runtime'
import {
  CLIENT_PROTOCOL,
  DISCOVERY_PROTOCOL,
  generateSecret,
  generateToken,
  initiateHandshake,
  loadToken,
  RAFT_PROTOCOL,
  RELAY_PROTOCOL,
  requestRelay,
  SNAPSHOT_PROTOCOL,
  type Channel,
  type ScramKeys,
} from '@quorumlite/transport'
import { errorToFailure } from '@quorumlite/wire'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { address, type InlineCluster } from '../../support/inline-cluster.ts'
import { joining } from '../../unit/wire/arbitraries.ts'
import { startTenants } from './tenants.ts'

let peers = 0

async function prove(
  { network, clock }: InlineCluster,
  token: ScramKeys,
  protocol: string = CLIENT_PROTOCOL,
): Promise<Channel> {
  const transport = network.createTransport(`unauthenticated-${peers++}`, { listen: false })
  const channel = await transport.open(address('peer-0'), protocol)
  await initiateHandshake(channel, {
    localPeer: transport.peerId,
    side: { clusterId: new Uint8Array(0), nodeId: 0, storageId: '' },
    credential: { role: 'member', token },
    clock,
    random: systemRandom,
  })
  return channel
}

test('unknown, wrong, revoked and expired tokens get the same refusal; only the operator learns the reason', async () => {
  const { cluster, access, run, codeOf, tokenFor, audits } = await startTenants({ nodes: 1 })
  const valid = await tokenFor('app', 'read', 'shop')
  const revoked = await run(access.createToken('app'))
  await run(access.revokeToken(revoked.id))
  const expired = await run(
    access.createToken('app', { expiresAt: new Date(cluster.clock.wallMs() + 100) }),
  )
  await cluster.clock.advance(100)
  const foreign = await (await startTenants({ nodes: 1, seed: 2 })).tokenFor('app', 'admin', '*')
  const wrong = Object.assign(await loadToken(generateToken()), { id: valid.id })

  const refusals = new Set<string>()
  for (const keys of [
    wrong,
    ...(await Promise.all([revoked, expired, foreign].map(({ token }) => loadToken(token)))),
  ]) {
    refusals.add(JSON.stringify(await run(prove(cluster, keys).catch(errorToFailure))))
  }
  expect([...refusals]).toEqual([expect.stringContaining('AUTHENTICATION_FAILED')])
  expect(await codeOf(cluster.connecting({ secret: generateSecret() }))).toBe(
    'AUTHENTICATION_FAILED',
  )
  const reasons = audits().flatMap(({ details }) => details['reason'] ?? [])
  expect(reasons.slice(0, 5)).toEqual([
    'wrong_proof',
    'unknown_token',
    'expired_token',
    'unknown_token',
    'wrong_secret',
  ])
})

test('not even the token of an administrator acts as a member', async () => {
  const { cluster, run, codeOf, tokenFor, openRaw } = await startTenants({ nodes: 2 })
  const admin = await tokenFor('ops', 'admin', '*')
  const keys = await loadToken(admin.token)
  for (const protocol of [RAFT_PROTOCOL, SNAPSHOT_PROTOCOL, DISCOVERY_PROTOCOL]) {
    expect(await codeOf(prove(cluster, keys, protocol)), protocol).toBe('AUTHENTICATION_FAILED')
  }
  const relay = await run(prove(cluster, keys, RELAY_PROTOCOL))
  expect(
    await codeOf(
      requestRelay(relay, { nodeId: 1, clientPeer: 'peer-1', clientAddress: '' }, cluster.clock),
    ),
  ).toBe('NOT_A_MEMBER')
  const [value] = await fc.sample(fc.record(joining), { seed: 1, numRuns: 1 })
  expect(await (await openRaw(admin)).codeOf({ kind: 'join', value: value! })).toBe(
    'PERMISSION_DENIED',
  )
})

test('a client behind a relay has its own permissions, not those of the relay', async () => {
  const { cluster, codeOf, tokenFor, connect, audits } = await startTenants()
  cluster.network.partition('client-1', 'peer-0')
  const db = await connect(await tokenFor('app', 'write', 'shop'))
  expect(await codeOf(db.execute('insert into t values (1)'))).toBe('ok')
  expect(await codeOf(db.dropDatabase('shop'))).toBe('PERMISSION_DENIED')
  expect(audits().at(-1)).toMatchObject({ principal: 'app', peer: 'client-1' })
})

test('a token is created once although the leader dies, reaches new nodes, and is stored and logged nowhere', async () => {
  const { cluster, access, run, connect, openRaw } = await startTenants()
  await run(access.grant('app', 'read', 'shop'))
  cluster.network.partition('peer-0', 'client-0')
  const creating = access.createToken('app')
  const { state } = cluster.node(1).server.replica
  await cluster.until(() => state.access.list().tokens.length > 0, 'token')
  cluster.crash(0)
  const created = await run(creating)
  const tokens = await run(access.tokens())
  expect(tokens).toMatchObject([{ id: created.id, principal: 'app', expiresAt: null }])

  for (const i of cluster.running()) await run(cluster.node(i).server.replica.checkpoint())
  await cluster.startNode(cluster.addMachine(), { peers: [address('peer-1')] })
  await openRaw(created, 3)
  const mistake = await run(access.createToken(created.token).catch((error: unknown) => error))
  const visible = [created, tokens, mistake, cluster.events, await connect(created)]
  expect(
    inspect(visible, { depth: null, maxArrayLength: null }) + JSON.stringify(visible),
  ).not.toContain(created.token)
  expect(Buffer.from(state.encode()).includes(created.token)).toBe(false)
})

test('mistakes have their own errors, and change nothing', async () => {
  const { cluster, access, run, codeOf, tokenFor } = await startTenants({ nodes: 1 })
  const { token } = await tokenFor('app', 'read', '*')
  expect(await codeOf(access.grant('new', 'read', 'missing'))).toBe('DATABASE_NOT_FOUND')
  expect(await codeOf(access.grant('(secret)', 'read', '*'))).toBe('INVALID_ARGUMENT')
  expect(await codeOf(access.grant('new', 'read', undefined as never))).toBe('INVALID_ARGUMENT')
  expect(await codeOf(access.grant('new', 'root' as never, '*'))).toBe('INVALID_ARGUMENT')
  expect(await codeOf(access.revokeGrant('app', 'shop'))).toBe('INVALID_ARGUMENT')
  expect(await codeOf(access.revokeGrant('new', 'shop'))).toBe('NOT_FOUND')
  expect(await codeOf(access.createToken('new'))).toBe('NOT_FOUND')
  expect(await codeOf(access.revokeToken('0123456789abcdef'))).toBe('NOT_FOUND')
  for (const ms of [0, 1, Number.NaN])
    expect(await codeOf(access.createToken('app', { expiresAt: new Date(ms) }))).toBe(
      'INVALID_ARGUMENT',
    )
  for (const options of [{ token }, { secret: undefined }, { secret: token }])
    expect(await codeOf(cluster.connecting(options))).toBe('INVALID_ARGUMENT')
  expect(await run(access.principals())).toEqual([
    { name: 'app', grants: [{ database: '*', role: 'read' }] },
  ])
  expect(await run(access.tokens())).toHaveLength(1)
})

const DAY_MS = 86_400_000

test.each([
  ['on a running node', 1],
  ['at a start', 1],
  ['at a failover', 3],
])('a clock that leaps ahead %s deletes no token', async (when, nodes) => {
  const { cluster, access, run, tokenFor } = await startTenants({ nodes })
  const { clock } = cluster
  const create = (days: number) =>
    run(access.createToken('app', { expiresAt: new Date(clock.wallMs() + days * DAY_MS) }))
  const find = async (id: string) => (await run(access.tokens())).find((it) => it.id === id)
  await tokenFor('app', 'read', 'shop')
  const { id, token } = await create(7)
  const client = await cluster.connect({ token, secret: undefined })
  await clock.advance(65_000)

  clock.shiftWall(28 * DAY_MS)
  const leader = await cluster.awaitLeader()
  if (when !== 'on a running node') await cluster.stopNode(leader)
  if (when === 'at a start') await cluster.startNode(leader)
  await create(1)
  await clock.advance(3000)
  await create(1)
  clock.shiftWall(-28 * DAY_MS)
  expect(await find(id)).toBeDefined()
  expect(await run(client.database('shop').query('select 1 as a'))).toEqual([{ a: 1 }])

  // A time that lasts is believed.
  clock.shiftWall(9 * DAY_MS)
  await clock.advance(120_000)
  const nowMs = clock.wallMs()
  const last = await find((await create(1)).id)
  expect(last?.createdAt.getTime()).toBeGreaterThanOrEqual(nowMs)
  expect(await find(id)).toBeUndefined()
})
