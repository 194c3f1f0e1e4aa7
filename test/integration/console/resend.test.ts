// A browser resends a request when its connection closes, and a load balancer may pass the copy to
// another gateway.

import { type GatewayServer, serveGateway } from '@quorumlite/http'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ServedFleet } from '../../support/served-fleet.ts'
import { serveNode } from './served-node.ts'

let world: ServedFleet
let standalone: GatewayServer
/** Two gateways of the fleet's home cluster, and one of the cluster that has the database. */
let urls: string[]
let token: string

beforeAll(async () => {
  world = await ServedFleet.start(2)
  await world.create('shop', 'c2', 'create table sale (id)')
  token = await world.tokenFor('admin', '*')
  standalone = await serveGateway({ addresses: [world.addressOf('c1')], listen: '127.0.0.1:0' })
  urls = [world.urlOf('c1'), standalone.url, world.urlOf('c2')]
})

afterAll(async () => {
  await standalone?.close({ drainMs: 0 })
  await world?.[Symbol.asyncDispose]()
})

async function post(url: string, id: string, body: string, bearer = token): Promise<string> {
  const headers = { authorization: `Bearer ${bearer}`, 'quorumlite-once': id }
  const response = await fetch(url, { method: 'POST', headers, body })
  const { code = '' } = (await response.json()) as { code?: string }
  return `${response.status} ${code}`.trim()
}

const REFUSED = '409 OUTCOME_UNKNOWN'
const insertOf = (id: string): string => `insert into sale values ('${id}')`
const pipelineOf = (sql: string): string =>
  JSON.stringify({ requests: [{ type: 'execute', stmt: { sql } }, { type: 'close' }] })
const countOf = async (id: string): Promise<number> =>
  (await world.fleet.database('shop').query('select 1 from sale where id = ?', [id])).length

test.each([
  ['libsql', '/d/shop/v3/pipeline', pipelineOf(insertOf('libsql'))],
  ['rqlite', '/d/shop/db/execute', JSON.stringify([insertOf('rqlite')])],
  ['csv', '/api/databases/shop/csv?table=sale', 'id\ncsv\n'],
])('a %s write that reaches all gateways at once runs once', async (id, path, body) => {
  const outcomes = await Promise.all(urls.map((url) => post(url + path, id, body)))
  expect([outcomes.toSorted(), await countOf(id)]).toEqual([['200', REFUSED, REFUSED], 1])
})

test('a resent request creates one token', async () => {
  await world.fleet.access.grant('app', 'read', 'shop')
  const outcomes = []
  for (const url of urls.toReversed())
    outcomes.push(await post(`${url}/api/tokens`, 'token', '{"principal":"app"}'))
  expect(outcomes).toEqual(['200', REFUSED, REFUSED])
  const tokens = await world.fleet.access.tokens()
  expect(tokens.filter(({ principal }) => principal === 'app')).toHaveLength(1)
})

test('each token has its own IDs, which outlast a restart of the cluster', async () => {
  const other = await world.tokenFor('write', 'shop')
  const send = (url: string, bearer: string) =>
    post(`${url}/d/shop/v3/pipeline`, 'kept', pipelineOf(insertOf('kept')), bearer)
  expect([await send(urls[0]!, token), await send(urls[0]!, other)]).toEqual(['200', '200'])
  await world.nodes.get('c2')!.close({ drainMs: 0 })
  await world.open('c2')
  expect(await countOf('kept')).toBe(2)
  expect([await send(world.urlOf('c2'), token), await countOf('kept')]).toEqual([REFUSED, 2])
})

test('a gateway that does not know of a move claims the ID in the new cluster', async () => {
  await world.create('moved', 'c2', 'create table sale (id)')
  const send = (url: string, id: string) =>
    post(`${url}/d/moved/v3/pipeline`, id, pipelineOf(insertOf(id)))
  expect(await send(standalone.url, 'before')).toBe('200')
  await world.fleet.move('moved', 'c1')
  expect([await send(urls[0]!, 'after'), await send(standalone.url, 'after')]).toEqual([
    '200',
    REFUSED,
  ])
})

test('the IDs of a reader, who can change nothing, are not kept in the cluster', async () => {
  const reader = await world.tokenFor('read', 'shop')
  const read = (id: string) =>
    post(`${urls[0]}/d/shop/v3/pipeline`, id, pipelineOf('select 1'), reader)
  const other = await post(`${urls[1]}/d/shop/v3/pipeline`, 'read', pipelineOf('select 1'), reader)
  expect([other, await read('read')]).toEqual(['200', '200'])
})

test('during an upgrade, a gateway runs a write and refuses its own repeat', async () => {
  await using node = await serveNode({ limits: { clusterVersionMax: 7 } })
  const bearer = await node.tokenOf('app', 'write', 'main')
  const send = () =>
    post(`${node.url}/v3/pipeline`, 'old', pipelineOf('create table t (a)'), bearer)
  expect([await send(), await send()]).toEqual(['200', REFUSED])
  expect(await node.ql.db.query('select * from t')).toEqual([])
})
