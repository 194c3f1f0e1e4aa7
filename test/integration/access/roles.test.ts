import { buffer } from 'node:stream/consumers'
import { inspect } from 'node:util'
import type { PageStream } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { disableChanges, enableChanges, trimChanges } from '@quorumlite/feed'
import {
  encodeBatch,
  encodeWrite,
  type ClientRequestBody,
  type WriteOperation,
} from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { storeCursor } from '../../../packages/extensions/feed/src/capture/stored-cursors.ts'
import { recordedOf, statement, write } from '../../support/raw-client.ts'
import { startTenants } from './tenants.ts'

const INSERT = 'insert into t values (1)'
const READ = ['query', 'stream', 'snapshot']
const WRITE = [...READ, 'execute', 'coalesced', 'transaction', 'storeCursor']
const ADMIN = [
  ...WRITE,
  'export',
  'import',
  'enableChanges',
  'trimChanges',
  'disableChanges',
  'drop',
]
const CLUSTER = [
  'create',
  'importNew',
  'copy',
  'limit',
  'grant',
  'createToken',
  'tokens',
  'transfer',
  'purge',
]

test.each([
  ['admin', 'bank', []],
  ['read', 'shop', READ],
  ['read', '*', READ],
  ['write', 'shop', WRITE],
  ['write', '*', WRITE],
  ['admin', 'shop', ADMIN],
  ['admin', '*', [...ADMIN, ...CLUSTER]],
] as const)('the role %s for %s allows exactly its calls', async (role, database, allowed) => {
  const { root, run, codeOf, tokenFor, connect } = await startTenants({ nodes: 2 })
  const file = await run(buffer(root.database('shop').export()))
  await run(enableChanges(root.database('shop')))
  const db = await connect(await tokenFor('app', role, database))
  const { access } = clusterOf(db)
  const calls: Record<string, () => Promise<unknown>> = {
    query: () => db.query('select * from t', [], { readFrom: 2 }),
    stream: () => db.stream('select * from t')[Symbol.asyncIterator]().next(),
    snapshot: () => db.transaction((tx) => tx.query('select * from t'), { readOnly: true }),
    execute: () => db.execute(INSERT),
    coalesced: () => Promise.all([1, 2, 3, 4].map(() => db.execute(INSERT))),
    transaction: () => db.transaction((tx) => tx.execute(INSERT)),
    export: () => buffer(db.export()),
    import: () => db.importDatabase('shop', file, { replace: true }),
    enableChanges: () => enableChanges(db.database('shop')),
    trimChanges: () => trimChanges(db.database('shop')),
    storeCursor: () => storeCursor(db.database('shop'), 'c', { expected: undefined, value: '' }),
    disableChanges: () => disableChanges(db.database('shop')),
    importNew: () => db.importDatabase('imported', file),
    create: () => db.createDatabase('new'),
    copy: () => db.copyDatabase('shop', 'copy'),
    limit: () => db.setSizeLimit(2 ** 30, { database: 'shop' }),
    grant: () => access.grant('app', 'admin', 'shop'),
    createToken: () => access.createToken('app'),
    tokens: () => access.tokens(),
    transfer: () => clusterOf(db).transferLeadership(),
    purge: () => clusterOf(db).purge(),
    drop: () => db.dropDatabase('shop'),
  }
  for (const [name, call] of Object.entries(calls)) {
    const isAllowed = (allowed as readonly string[]).includes(name)
    expect(await codeOf(call()), name).toBe(isAllowed ? 'ok' : 'PERMISSION_DENIED')
  }
})

test('a reader cannot write or reach another database through SQL', async () => {
  const { run, codeOf, tokenFor, connect } = await startTenants({ nodes: 1 })
  const db = await connect(await tokenFor('app', 'read', 'shop'))
  for (const sql of [
    `${INSERT} returning v`,
    `select 1; ${INSERT}`,
    'pragma user_version = 7',
    "attach 'bank' as b",
    "vacuum into 'bank'",
    'select * from sqlite_dbpage',
  ]) {
    expect(await codeOf(db.query(sql)), sql).not.toBe('ok')
    expect(await codeOf(db.transaction((tx) => tx.execute(sql), { readOnly: true })), sql).not.toBe(
      'ok',
    )
  }
  expect(await run(db.query('select * from t'))).toHaveLength(0)
})

test('a tenant does not learn which other databases exist', async () => {
  const { run, codeOf, tokenFor, connect } = await startTenants({ nodes: 1 })
  const app = await tokenFor('app', 'admin', 'shop')
  const db = await connect(app)
  expect(await run(db.databases())).toMatchObject([{ name: 'shop' }])
  const status = inspect(await run(clusterOf(db).status()), { depth: null })
  expect(status).toContain('shop')
  expect(status).not.toContain('bank')
  for (const name of ['bank', 'missing']) {
    expect(await codeOf(db.database(name).query('select 1'))).toBe('PERMISSION_DENIED')
    expect(await codeOf(db.dropDatabase(name, { ifExists: true }))).toBe('PERMISSION_DENIED')
  }
})

test('a second name in an encoded batch does not lead to another database', async () => {
  const { root, run, tokenFor, openRaw } = await startTenants({ nodes: 1 })
  const raw = await openRaw(await tokenFor('app', 'write', 'shop'))
  await raw.openSession()
  const send = (operation: WriteOperation): Promise<string> =>
    raw.codeOf({ kind: 'write', value: { request: raw.key(), operation } })
  const insert = encodeWrite({
    database: '',
    statements: [statement(INSERT)],
    foreignKeysOff: false,
  }).statements
  const bank = encodeBatch({ database: 'bank', count: 1, statements: new Uint8Array(0) })
  for (const [parts, expected] of [
    [[bank, insert], 'PERMISSION_DENIED'],
    [[insert, bank], 'writeResult'],
  ] as const) {
    const value = { database: 'shop', count: 1, statements: Buffer.concat(parts) }
    expect(await send({ kind: 'execute', value })).toBe(expected)
    await raw.ask({
      kind: 'importChunk',
      value: { upload: 1, offset: 0, data: encodeBatch(value) },
    })
    expect(await send({ kind: 'executeUploaded', value: { upload: 1 } })).toBe(expected)
  }
  await send({
    kind: 'execute',
    value: { database: 'shop', count: 2, statements: Buffer.concat([bank, insert, insert]) },
  })
  expect(await run(root.database('bank').query('select * from t'))).toHaveLength(0)
  expect(await run(root.database('shop').query('select * from t'))).toHaveLength(4)
})

test('a session and its results belong to their principal, also after a restart', async () => {
  const { cluster, access, run, tokenFor, openRaw } = await startTenants({ nodes: 1 })
  const owner = await openRaw(await tokenFor('owner', 'write', 'bank'))
  const session = await owner.openSession()
  const request = owner.key()
  const result = recordedOf(await owner.ask(write(request, `${INSERT} returning v`, 'bank')))
  await run(cluster.node(0).server.replica.checkpoint())
  await cluster.stopNode(0)
  await cluster.startNode(0)

  const thief = await openRaw(await tokenFor('thief', 'admin', 'shop'))
  const outcome: ClientRequestBody = { kind: 'outcome', value: { request } }
  const attempts: ClientRequestBody[] = [
    outcome,
    write(request, INSERT, 'shop'),
    {
      kind: 'keepSessions',
      value: { sessions: [await thief.openSession(), session], lowWatermarks: [0, 9] },
    },
    { kind: 'closeSession', value: { session } },
    { kind: 'closeSession', value: { session: session + 1000 } },
    { kind: 'commit', value: { transaction: await thief.begin('shop'), request } },
  ]
  for (const body of attempts) expect(await thief.codeOf(body), body.kind).toBe('SESSION_EXPIRED')
  expect(cluster.node(0).server.listener.transactions.count).toBe(0)

  const successor = await openRaw(await run(access.createToken('owner')))
  expect(recordedOf(await successor.ask(outcome))).toEqual(result)
  await run(access.removePrincipal('owner'))
  const sameNamed = await openRaw(await tokenFor('owner', 'write', 'shop'))
  expect(await sameNamed.codeOf(outcome)).toBe('SESSION_EXPIRED')
})

test('a grant does not pass to the next database of the same name', async () => {
  const { root, access, run, codeOf, tokenFor, connect } = await startTenants({ nodes: 1 })
  const db = await connect(await tokenFor('app', 'admin', 'shop'))
  await run(root.dropDatabase('shop'))
  await run(root.copyDatabase('bank', 'shop'))
  expect(await codeOf(db.query('select * from t'))).toBe('PERMISSION_DENIED')
  expect(await run(access.principals())).toEqual([{ name: 'app', grants: [] }])
})

test('a new tenant gets no pages of the former database of its name from an old checkpoint', async () => {
  const { root, run, tokenFor, connect } = await startTenants({ nodes: 1 })
  const idsOf = async (stream: PageStream): Promise<number[]> => {
    await using _stream = stream
    return (await stream.catalog()).databases.map(({ id }) => id)
  }
  const { position } = await run(root.database('shop').execute(INSERT))
  const former = await run(idsOf(root.pages({ database: 'shop' })))
  await run(root.dropDatabase('shop'))
  await run(root.createDatabase('shop'))
  const tenant = await connect(await tokenFor('next', 'admin', 'shop'))
  const ids = await run(idsOf(tenant.pages({ database: 'shop', consistency: 'session', position })))
  expect(ids).toHaveLength(1)
  expect(ids).not.toEqual(former)
})

test('a write that is held while its database is replaced does not run on the new one', async () => {
  const { cluster, root, run, codeOf, tokenFor, connect } = await startTenants()
  const db = await connect(await tokenFor('app', 'write', 'shop'))
  await run(db.execute(INSERT))
  cluster.network.setDelay({ minMs: 50, maxMs: 50 }, 'peer-1', 'peer-0')
  cluster.network.setDelay({ minMs: 50, maxMs: 50 }, 'peer-2', 'peer-0')
  const replaced = Promise.all([root.dropDatabase('shop'), root.copyDatabase('bank', 'shop')])
  await cluster.clock.advance(20)
  // As during a leadership transfer that fails.
  const { writes } = cluster.node(0).server.replica
  writes.closeQueues()
  const held = db.execute(INSERT)
  await run(replaced)
  writes.reopenQueues()
  expect(await codeOf(held)).toBe('PERMISSION_DENIED')
  expect(await run(root.database('shop').query('select * from t'))).toHaveLength(0)
})
