// Failures of the gateway's sockets and of its calls, which the tests inject.

import { once } from 'node:events'
import { Server } from 'node:http'
import { connect, type Socket } from 'node:net'
import { Admission } from '@quorumlite/runtime'
import { QuorumliteError, SQL_TEXT_BYTES_MAX } from '@quorumlite/wire'
import { afterAll, afterEach, expect, test, vi } from 'vitest'
import { send, startGateway } from './gateway-fixture.ts'

const ignore = (): void => undefined
// The log must not depend on a logger that works.
const error = vi.fn<(fields: object, message: string) => void>(() => {
  throw new Error('the logger is broken')
})
const listen = vi.spyOn(Server.prototype, 'listen')
const fixture = await startGateway(
  {},
  { logger: { debug: ignore, info: ignore, warn: ignore, error } },
)
const server = listen.mock.contexts.find((it) => it instanceof Server)!
const token = await fixture.tokenFor('read', 'main')

afterEach(() => void vi.restoreAllMocks())
afterAll(() => fixture.close())

test('a connection that cannot be accepted is logged, and the gateway serves on', async () => {
  server.emit('error', new Error('too many open files'))
  expect(error.mock.lastCall![1]).toBe('could not accept an HTTP connection: too many open files')
  expect((await send(`${fixture.url}/api/me`, token)).status).toBe(200)
})

test('a connection that is idle after a response is closed at its timeout', async () => {
  const accepted = once(server, 'connection') as Promise<[Socket]>
  const client = connect(Number(new URL(fixture.url).port), '127.0.0.1')
  client.write('GET /missing HTTP/1.1\r\nHost: a\r\n\r\n')
  const [[socket]] = await Promise.all([accepted, once(client, 'data')])
  expect(socket.timeout).toBeGreaterThan(0)
  socket.emit('timeout')
  expect(socket.destroyed).toBe(true)
  client.destroy()
})

test('a statement above the length limit is refused for its length', async () => {
  const sql = `select '${'x'.repeat(SQL_TEXT_BYTES_MAX)}'`
  const response = await send(`${fixture.url}/db/request`, token, [sql])
  expect((await response.text()).slice(0, 1_000)).toContain(String(SQL_TEXT_BYTES_MAX))
})

test('a status that fails is answered with its error, or with the revocation behind it', async () => {
  const { cluster } = fixture.ql
  const status = vi.spyOn(Object.getPrototypeOf(cluster) as typeof cluster, 'status')
  const failure = new QuorumliteError('UNAVAILABLE', 'no node has answered')
  status.mockRejectedValueOnce(failure)
  expect(await (await send(`${fixture.url}/api/cluster`, token)).text()).toContain(failure.message)

  const revoked = await cluster.access.createToken('principal-1')
  status.mockImplementationOnce(async () => {
    await cluster.access.revokeToken(revoked.id)
    throw failure
  })
  expect((await send(`${fixture.url}/api/cluster`, revoked.token)).status).toBe(401)
})

test('a request that is shed gets 429 or 503 with Retry-After, unless part of it has committed', async () => {
  const writer = await fixture.tokenFor('write', 'main')
  await fixture.ql.db.execute('create table shed(v)')
  const post = async (path, body) => {
    const response = await send(`${fixture.url}${path}`, writer, body)
    await response.text()
    return `${response.status} ${response.headers.get('retry-after')}`
  }
  const requestsOf = (...texts) => [
    ['/db/request', texts],
    ['/v2/pipeline', { requests: texts.map((sql) => ({ type: 'execute', stmt: { sql } })) }],
    ['/v1/batch', { batch: { steps: texts.map((sql) => ({ stmt: { sql } })) } }],
  ]
  const insert = 'insert into shed values (1)'
  const enter = Reflect.get(Admission.prototype, 'enter')
  let refused = /^(query|write) /
  vi.spyOn(Admission.prototype, 'enter').mockImplementation(function (key, ...rest) {
    return refused.test(key) ? undefined : enter.call(this, key, ...rest)
  })
  for (const request of requestsOf('select * from shed'))
    expect(await post(...request)).toBe('429 1')
  for (const request of requestsOf(insert)) expect(await post(...request)).toBe('503 1')
  refused = /^query /
  for (const request of requestsOf('select * from shed', insert))
    expect(await post(...request)).toBe('200 null')
})
