// Invalid options are rejected before anything is sent. A malformed request would close the connection, which other requests share.

import type { Client } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { FakeCluster } from './support/fake-cluster.ts'

let cluster: FakeCluster

beforeEach(async () => {
  cluster = await FakeCluster.start()
  cluster.answerQuery = () => ({ columns: ['x'], rows: [[1]] })
})

afterEach(async () => {
  await cluster.stop()
})

type Call = (client: Client, options: never) => Promise<unknown>

async function firstOf(client: Client, options: never): Promise<unknown> {
  for await (const row of client.stream('select 1', [], options)) return row
  return undefined
}

const CALLS: Record<string, Call> = {
  execute: (client, options) => client.execute('insert', [], options),
  batch: (client, options) => client.batch(['insert'], options),
  query: (client, options) => client.query('select 1', [], options),
  stream: firstOf,
  export: async (client, options) => client.export(options).head(),
  begin: (client, options) => client.begin(options),
  transaction: (client, options) => client.transaction(async () => 1, options),
  createDatabase: (client, options) => client.createDatabase('other', options),
  databases: (client, options) => client.databases(options),
}

const WRONG: [string, object][] = [
  ['timeoutMs', { timeoutMs: NaN }],
  ['timeoutMs', { timeoutMs: -1 }],
  ['timeoutMs', { timeoutMs: '1s' }],
  ['timeoutMs', { timeout: 1 }],
  ['readOnly', { readonly: true }],
  ['readOnly', { readOnly: 'true' }],
  ['signal', { signal: 5 }],
  ['consistency', { consistency: 'eventual' }],
  ['readFrom', { readFrom: 'follower' }],
  ['readFrom', { readFrom: 1.5 }],
  ['integers', { integers: 'string' }],
  ['rowsBytesMax', { rowsBytesMax: 0 }],
  ['maxStalenessMs', { consistency: 'stale', maxStalenessMs: -5 }],
  ['position', { consistency: 'session', position: { index: 1 } }],
]

describe.each(Object.keys(CALLS))('%s', (name) => {
  it.each(WRONG)('rejects an invalid %s: %o', async (option, options) => {
    const client = await cluster.connect()
    const error = await cluster.failure((async () => CALLS[name]!(client, options as never))())
    expect(error).toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.stringContaining(option) as unknown,
    })
    const kinds = ['write', 'query', 'export', 'begin', 'listDatabases'] as const
    for (const kind of kinds) expect(cluster.leader!.received(kind)).toEqual([])
  })
})

describe('conflicting options', () => {
  const position = { timelineId: new Uint8Array(16), index: 1 }
  const READS = ['query', 'stream', 'export', 'describe']
  const TRANSACTIONS = ['begin', 'transaction']
  const calls: Record<string, Call> = {
    ...CALLS,
    describe: (client, options) => client.describe('select 1', options),
  }

  it.each<[option: string, options: object, calls: string[]]>([
    ['long', { readOnly: true, long: true, concurrent: true }, TRANSACTIONS],
    ['concurrent', { readOnly: true, concurrent: true }, TRANSACTIONS],
    ['concurrent', { long: true, concurrent: true }, TRANSACTIONS],
    ['consistency', { consistency: 'stale' }, TRANSACTIONS],
    ['readFrom', { readFrom: 2 }, TRANSACTIONS],
    ['position', { readOnly: true, position }, TRANSACTIONS],
    ['position', { consistency: 'stale', position }, READS],
    ['maxStalenessMs', { maxStalenessMs: 5 }, [...READS, ...TRANSACTIONS]],
    ['migration', { migration: true, foreignKeysOff: false }, ['execute', 'batch']],
  ])('are rejected, naming %s: %o', async (option, options, names) => {
    const client = await cluster.connect()
    for (const name of names) {
      const error = await cluster.failure((async () => calls[name]!(client, options as never))())
      expect(error, name).toMatchObject({ code: 'INVALID_ARGUMENT', option })
    }
  })

  it.each([
    { readOnly: true },
    { long: true },
    { pipelined: false },
    { readOnly: true, long: false, concurrent: false },
    { readOnly: false, consistency: 'session', readFrom: 'leader' },
  ] as const)("do not include the client's defaults or options that hold: %o", async (options) => {
    const client = await cluster.connect({ concurrent: true, pipelined: false })
    expect(await cluster.settle(client.transaction(async () => 1, options))).toBe(1)
  })
})

describe('an option that a call would ignore', () => {
  const WRITES = [
    'createDatabase',
    'dropDatabase',
    'copyDatabase',
    'importDatabase',
    'setSizeLimit',
  ]
  const calls: Record<string, Call> = {
    ...CALLS,
    dropDatabase: (client, options) => client.dropDatabase('other', options),
    copyDatabase: (client, options) => client.copyDatabase('main', 'other', options),
    importDatabase: (client, options) => client.importDatabase('other', new Uint8Array(), options),
    setSizeLimit: (client, options) => client.setSizeLimit(null, options),
    removeNode: (client, options) => clusterOf(client).removeNode(2, options),
    grant: (client, options) => clusterOf(client).access.grant('app', 'read', 'main', options),
    statement: (client, options) => client.transaction((tx) => tx.execute('insert', [], options)),
  }

  it.each<[object, string[]]>([
    [{ readOnly: true }, [...WRITES, 'removeNode', 'grant', 'execute', 'statement']],
    [{ ifEmpty: true }, ['dropDatabase', 'execute']],
    [{ ifNotExists: true }, ['importDatabase', 'dropDatabase']],
    [{ replace: true }, ['createDatabase', 'copyDatabase']],
    [{ foreignKeysOff: true }, ['transaction', 'begin', 'statement']],
    [{ migration: true }, ['transaction', 'statement']],
    [{ retries: 3 }, ['begin']],
  ])('is rejected: %o', async (options, names) => {
    const client = await cluster.connect()
    const [option] = Object.keys(options)
    for (const name of names) {
      const error = await cluster.failure((async () => calls[name]!(client, options as never))())
      expect(error, name).toMatchObject({ code: 'INVALID_ARGUMENT', option })
    }
    expect(cluster.leader!.received('write')).toEqual([])
  })
})

describe('a time limit', () => {
  it.each([1_000.5, 1e12, Infinity])('may be %d ms', async (timeoutMs) => {
    const client = await cluster.connect()
    expect(await cluster.settle(client.query('select 1', [], { timeoutMs }))).toEqual([{ x: 1 }])
    const first = firstOf(client, { timeoutMs } as never)
    expect(await cluster.settle(first)).toEqual({ x: 1 })
  })
})

it.each(['query', 'execute'] as const)(
  '%s of a transaction rejects an unknown option',
  async (name) => {
    const client = await cluster.connect()
    const work = client.transaction(async (tx) =>
      tx[name]('select 1', [], { value: true } as never),
    )
    expect(await cluster.failure(work)).toMatchObject({ nearest: 'values' })
  },
)

it('waitFor rejects an invalid position', async () => {
  const client = await cluster.connect()
  const error = await cluster.failure(client.waitFor(undefined as never))
  expect(error).toMatchObject({ code: 'INVALID_ARGUMENT' })
})

it.each([null, {}, { session: 7, sequenceNumber: 0 }, { session: '7', sequenceNumber: '12' }])(
  '%o names no write whose outcome could be asked for',
  async (handle) => {
    const client = await cluster.connect()
    const error = await cluster.failure(client.outcomeOf(handle as never))
    expect(error).toMatchObject({ code: 'INVALID_ARGUMENT' })
    expect(cluster.leader!.received('outcome')).toEqual([])
  },
)

it.each([null, 'file.db', 5])('an import rejects the source %s', async (source) => {
  const client = await cluster.connect()
  const error = await cluster.failure(client.importDatabase('other', source as never))
  expect(error).toMatchObject({ code: 'INVALID_ARGUMENT' })
})

it.each([null, undefined, {}])('%s is rejected as the name of a database', async (name) => {
  const client = await cluster.connect()
  for (const call of [
    async () => client.createDatabase(name as never),
    async () => client.database(name as never),
  ]) {
    expect(await cluster.failure(call())).toMatchObject({ code: 'INVALID_ARGUMENT' })
  }
})

it('the options of connect() are checked', async () => {
  const connecting = cluster.connecting({ timeoutMs: NaN })
  expect(await cluster.failure(connecting)).toMatchObject({ code: 'INVALID_ARGUMENT' })
})
