import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { inspect } from 'node:util'
import { resolveStopOptions } from '@quorumlite/node'
import { connect, open, OptionError, generateSecret } from 'quorumlite'
import { changes } from 'quorumlite/changes'
import { createTestCluster, createTestDatabase } from 'quorumlite/testing'
import { expect, test } from 'vitest'
import { directoryForSuite } from '../../../support/directories.ts'

const root = directoryForSuite('options')
const dataDir = join(root, 'data')
const secret = generateSecret()

const CALLS = {
  open: (options: object) => open({ dataDir, bootstrap: true, ...options }),
  connect: (options: object) => connect({ addresses: ['127.0.0.1:1'], secret, ...options }),
  createTestCluster,
  createTestDatabase,
}

async function refusal(call: keyof typeof CALLS, options: object): Promise<unknown> {
  const error: unknown = await CALLS[call](options).catch((cause: unknown) => cause)
  expect(error).toMatchObject({ code: 'INVALID_ARGUMENT' })
  expect(existsSync(dataDir)).toBe(false)
  return error
}

test.each<[keyof typeof CALLS, object, string]>([
  ['open', { role: 'learner' }, 'fixedRole'],
  ['open', { timeoutMs: 1 }, 'client.timeoutMs'],
  ['open', { timing: { heartBeat: 1 } }, 'timing.heartbeatMs'],
  ['open', { client: { integer: 'bigint' } }, 'client.integers'],
  ['open', { local: { timeoutMs: 1 } }, 'local.timeLimitMs'],
  ['open', { limits: { sessionMax: 1 } }, 'limits.experimental.sessionsMax'],
  ['connect', { timeout: 1 }, 'timeoutMs'],
  ['createTestCluster', { node: 1 }, 'nodes'],
  ['createTestDatabase', { migration: '.' }, 'migrations'],
])('%s refuses %j, and suggests %s', async (call, options, nearest) => {
  expect(await refusal(call, options)).toMatchObject({ nearest })
})

test.each<[keyof typeof CALLS, string, unknown]>([
  ['open', 'dataDir', ''],
  ['open', 'bootstrap', 'false'],
  ['open', 'threads', 'worker'],
  ['open', 'readerThreads', 17],
  ['open', 'health', '/ip4/999.0.0.1/tcp/1'],
  ['open', 'onEvent', true],
  ['open', 'logger', null],
  ['open', 'logger', true],
  ['open', 'limits', null],
  ['open', 'limits.slowStatementMs', 0],
  ['open', 'limits.sessionsMax', -1],
  ['open', 'limits.experimental.sessionsMax', -1],
  ['open', 'limits.experimental.openReadsMax', 'many'],
  ['open', 'timing.tickMs', NaN],
  ['open', 'timing.heartbeatMs', 0],
  ['open', 'timing.electionTimeoutMs', 200],
  ['open', 'client.timeoutMs', '5'],
  ['open', 'local.timeLimitMs', 0],
  ['connect', 'addresses', 'db-1:4100'],
  ['connect', 'addresses', undefined],
  ['connect', 'tracing', 0],
  ['connect', 'timeoutMs', 0],
  ['connect', 'database', 'a b'],
  ['open', 'database', 'a b'],
  ['createTestCluster', 'nodes', 8],
  ['createTestCluster', 'timing.electionTimeoutMs', 100],
  ['createTestDatabase', 'limits.transactionTotalMs', -1],
])('%s refuses %s: %o', async (call, option, value) => {
  const options = option.split('.').reduceRight((inner, name) => ({ [name]: inner }), value)
  expect(await refusal(call, options as object)).toMatchObject({ option, value })
})

test.each<[keyof typeof CALLS, object, string]>([
  ['open', { secret: '' }, 'non-empty'],
  ['connect', { token: 'a' }, 'together with secret'],
  ['open', { limits: new Map() }, 'a plain object'],
  ['open', { limits: { 'experimental.sessionsMax': 5 } }, '{ experimental: { sessionsMax: ... } }'],
  ['open', { readerThreads: 0, limits: { readerTimeLimitMs: 5 } }, 'when readerThreads is 0'],
])('%s refuses %o', async (call, options, reason) => {
  const error = await refusal(call, options)
  expect(error).toBeInstanceOf(OptionError)
  expect(String(error)).toContain(reason)
})

test('errors name the limit that a statement exceeds', async () => {
  await using ql = await open({
    dataDir: join(root, 'limits'),
    bootstrap: true,
    local: { timeLimitMs: 1 },
  })
  const { db } = ql
  await expect(db.batch(Array(5_000).fill('select 1'))).rejects.toThrow('batchStatementsMax, fixed')
  await expect(db.query(' '.repeat(2e6))).rejects.toThrow('sqlTextBytesMax, fixed')
  await expect(db.query('select zeroblob(1e8)')).rejects.toHaveProperty(
    'hint',
    expect.stringContaining('rowBytesMax, fixed'),
  )
  const endless = 'with recursive c as (select 1 union all select 1 from c) select count(*) from c'
  expect(() => db.local.get(endless)).toThrow('(limit local.timeLimitMs)')
})

test('a logger needs all methods', async () => {
  expect(await refusal('open', { logger: { info() {} } })).toMatchObject({ option: 'logger' })
})

test.each<[keyof typeof CALLS, object]>([
  ['open', { thread: 'inline' }],
  ['open', { timing: { tickM: 1 } }],
  ['open', { clock: 1 }],
  ['connect', { transports: 1 }],
])('%s refuses %j without suggesting an internal option', async (call, options) => {
  const { nearest } = (await refusal(call, options)) as { nearest: string }
  expect(nearest).not.toMatch(/^(threads|timing.tickMs|client.clock|transport)$/)
})

test('the error has name, value, range and the nearest name', async () => {
  const error = await refusal('open', { limits: { memoryBytesMaxx: 1 } })
  const expected = 'an integer from 33554432 to 4294967296'
  expect(error).toBeInstanceOf(OptionError)
  expect(error).toMatchObject({
    message: `option limits.memoryBytesMaxx (1) is unknown; the closest match is limits.memoryBytesMax (${expected})`,
    option: 'limits.memoryBytesMaxx',
    value: 1,
    expected,
    nearest: 'limits.memoryBytesMax',
  })
})

test.each<[keyof typeof CALLS, object]>([
  ['open', { secrett: secret }],
  ['open', { secret: secret.slice(4) }],
  ['open', { secret: { text: secret } }],
  ['open', { joinToken: [secret] }],
  ['open', { bootstrap: secret }],
  ['open', { secret: { file: secret } }],
  ['open', { secret: { file: `${secret}\n${secret}` } }],
  ['open', { dataDir: secret }],
  ['open', { database: `${secret}\n` }],
  ['open', { client: { token: secret } }],
  ['connect', { addresses: [secret] }],
  ['connect', { signal: { secret } }],
])('%s does not repeat a misplaced secret (%#)', async (call, options) => {
  expect(inspect(await refusal(call, options), { depth: null })).not.toContain(secret.slice(4))
})

test.each([open, connect])('%o needs options', async (call) => {
  await expect(call(undefined as never)).rejects.toBeInstanceOf(OptionError)
})

test('close rejects leaveTimeoutMs unless the caller has decided whether to leave', () => {
  expect(() => resolveStopOptions({ leaveTimeoutMs: 1 })).toThrow('option leaveTimeoutMs')
  expect(resolveStopOptions({ leave: false, leaveTimeoutMs: 1 }).leave).toBe(false)
})

test('changes rejects an integer mode that lossless would override', async () => {
  await using db = await createTestDatabase()
  expect(() => changes(db, { lossless: true, integers: 'mixed' })).toThrow('option lossless')
})
