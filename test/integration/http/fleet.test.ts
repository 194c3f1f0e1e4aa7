// The gateway in a fleet of real nodes.

import { generateToken } from '@quorumlite/transport'
import { enableChanges } from 'quorumlite/changes'
import { createGateway, serveGateway } from 'quorumlite/http'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { ServedFleet } from '../../support/served-fleet.ts'
import { HranaStream, send } from './gateway-fixture.ts'

let world: ServedFleet
let root: string

beforeAll(async () => {
  world = await ServedFleet.start(2)
  root = await world.tokenFor('admin', '*')
})

afterAll(() => world[Symbol.asyncDispose]())

/** `route` is like `GET /api/fleet`. */
async function call(url: string, token: string, route: string, body?: unknown) {
  const [method, path] = route.split(' ') as [string, string]
  const response = await fetch(url + path, {
    method,
    headers: { authorization: `Bearer ${token}` },
    body: body === undefined ? null : JSON.stringify(body),
  })
  return { status: response.status, body: (await response.json()) as Record<string, unknown> }
}

const asRoot = (route: string, body?: unknown) => call(world.urlOf('c1'), root, route, body)

/** Opens a stream of events, and returns a function that reads all that has arrived up to a text. */
async function follow(url: string, token: string, body?: unknown) {
  const response = await send(url, token, body)
  expect(response.status).toBe(200)
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader()
  onTestFinished(() => reader.cancel())
  let text = ''
  return async (wanted: string): Promise<string> => {
    while (!text.includes(wanted)) {
      const { value, done } = await reader.read()
      if (done) throw new Error(`the stream has ended after: ${text}`)
      text += value
    }
    return text
  }
}

test('each gateway serves a database under the same URL, wherever it is', async () => {
  await world.create('shop', 'c2')
  const token = await world.tokenFor('write', 'shop')
  await using alone = await serveGateway({
    addresses: [world.addressOf('c2')],
    listen: '127.0.0.1:0',
  })
  const urls = [world.urlOf('c1'), world.urlOf('c2'), alone.url].map((url) => `${url}/d/shop`)
  // One stream goes from gateway to gateway, and keeps its setting and its counters.
  const stream = new HranaStream(urls[0]!, token)
  await stream.run('pragma foreign_keys = off', 'insert into t values (0)')
  let rows = 1
  for (const cluster of ['c1', 'c2']) {
    for (const url of urls) {
      stream.url = url
      expect(
        await stream.run(
          'select last_insert_rowid()',
          'pragma foreign_keys',
          'begin',
          'insert into t values (1)',
        ),
      ).toEqual([`${rows++}`, '0', 'ok', 'ok'])
      expect(await stream.run('commit')).toEqual(['ok'])
      expect(
        (await call(url, token, 'POST /db/query', ['select count(*) from t'])).body,
      ).toMatchObject({
        results: [{ values: [[rows]] }],
      })
    }
    await world.fleet.move('shop', cluster)
  }
})

test('a change feed and a live query go on across moves, with each change once', async () => {
  await world.create('news', 'c1')
  const db = world.fleet.database('news')
  await enableChanges(db)
  const token = await world.tokenFor('read', 'news')
  const url = `${world.urlOf('c1')}/api/databases/news`
  const changesUpTo = await follow(`${url}/changes`, token)
  const rowsUpTo = await follow(`${url}/live`, token, { sql: 'select max(v) from t' })
  for (const [i, cluster] of ['c2', 'c1', 'c2'].entries()) {
    await world.fleet.move('news', cluster)
    await db.execute('insert into t values (?)', [`item-${i}`])
    await rowsUpTo(`item-${i}`)
  }
  expect((await changesUpTo('item-2')).match(/item-\d/g)).toEqual(['item-0', 'item-1', 'item-2'])
})

test('the endpoints describe the fleet, and move, drain and set the policy', async () => {
  expect((await call(world.urlOf('c2'), root, 'GET /api/me')).body).toMatchObject({
    fleet: { cluster: 'c2', clusters: ['c1', 'c2'] },
  })
  expect((await asRoot('GET /api/cluster?cluster=c2')).body).toMatchObject({
    members: [{ name: 'c2-node' }],
  })
  expect(await asRoot('GET /api/activity?cluster=c9')).toMatchObject({ status: 400 })
  expect(await asRoot('PUT /api/fleet/policy', { balance: 'off' })).toMatchObject({ status: 200 })

  await world.create('big', 'c1')
  expect(await asRoot('POST /api/fleet/moves', { database: 'big', to: 'c9' })).toMatchObject({
    status: 400,
  })
  expect(await asRoot('POST /api/fleet/moves', { database: 'big', to: 'c2' })).toMatchObject({
    status: 200,
  })
  const done = { database: 'big', from: 'c1', to: 'c2', phase: 'done', reason: 'it was requested' }
  await expect
    .poll(async () => (await asRoot('GET /api/fleet')).body)
    .toMatchObject({
      balance: 'off',
      clusters: [
        { name: 'c1', state: 'serving' },
        { name: 'c2', usage: { fill: expect.any(Number) } },
      ],
      moves: expect.arrayContaining([expect.objectContaining(done)]),
    })
  const clusterOfBig = async (): Promise<unknown> => {
    const { databases } = (await asRoot('GET /api/databases')).body as {
      databases: Record<string, unknown>[]
    }
    return databases.find(({ name }) => name === 'big')!['cluster']
  }
  expect(await clusterOfBig()).toBe('c2')

  expect(await asRoot('PUT /api/fleet/clusters/c2', { state: 'draining' })).toMatchObject({
    status: 200,
  })
  await expect.poll(clusterOfBig).toBe('c1')
  expect(await asRoot('PUT /api/fleet/clusters/c2', { state: 'serving' })).toMatchObject({
    status: 200,
  })
  expect((await asRoot('GET /api/fleet/plan')).body).toEqual({ moves: [], obstacles: [] })
  const isUnderway = ({ phase }: { phase: string }): boolean =>
    phase !== 'done' && phase !== 'failed'
  await expect.poll(async () => (await world.fleet.overview()).moves.filter(isUnderway)).toEqual([])
})

test("a tenant's token gains nothing on any route of the fleet, in any cluster", async () => {
  await world.create('mine', 'c1')
  await world.create('confidential', 'c2')
  await world.fleet.setGlobal('confidential', true)
  const [tenant, reader] = [
    await world.tokenFor('admin', 'mine'),
    await world.tokenFor('read', '*'),
  ]
  const bodies: Record<string, unknown> = {
    'GET /api/fleet': undefined,
    'GET /api/fleet/plan': undefined,
    'POST /api/fleet/moves': { database: 'mine', to: 'c2' },
    'PUT /api/fleet/clusters/:cluster': { state: 'draining' },
    'PUT /api/fleet/policy': { balance: 'suggest' },
  }
  await using gateway = createGateway({ addresses: [world.addressOf('c1')] })
  const routes = gateway.routes.map(({ method, path }) => `${method} ${path}`)
  expect(routes.filter((route) => route.includes('fleet'))).toEqual(Object.keys(bodies))
  const state = async (): Promise<unknown> => {
    const { clusters, balance } = await world.fleet.overview()
    const names = (await world.fleet.databases()).map(({ name }) => name).toSorted()
    return [clusters.map((it) => it.state), balance, names, await world.fleet.locate('mine')]
  }
  const before = await state()
  const refused: Record<string, unknown> = {
    ...bodies,
    'GET /api/cluster/figures?cluster=c2': undefined,
    'GET /api/slow-statements?cluster=c2': undefined,
    'PUT /api/cluster/leader?cluster=c2': {},
    'POST /api/databases': { name: 'stolen', copyOf: 'confidential' },
    'DELETE /api/databases/confidential': undefined,
    'GET /api/databases/confidential/file': undefined,
    'GET /api/databases/confidential/changes': undefined,
    'POST /api/databases/mine/live': { sql: 'select * from it.t', attach: { it: 'confidential' } },
    'GET /d/confidential/dump': undefined,
    'GET /d/quorumlite.fleet/dump': undefined,
    'GET /d/absent/dump': undefined,
  }
  for (const url of [world.urlOf('c1'), world.urlOf('c2')]) {
    for (const [route, body] of Object.entries(refused)) {
      const filled = route.replace(':cluster', 'c2')
      expect((await call(url, tenant, filled, body)).status, route).toBe(403)
      if (route in bodies)
        expect((await call(url, reader, filled, body)).status, route).toBe(body ? 403 : 200)
    }
    for (const path of ['me', 'databases', 'cluster?cluster=c2', 'activity?cluster=c2']) {
      const { status, body } = await call(url, tenant, `GET /api/${path}`)
      expect([status, JSON.stringify(body).includes('confidential')], path).toEqual([200, false])
    }
  }
  expect(await state()).toEqual(before)
})

test('a revocation ends the stream of a database in another cluster', async () => {
  await world.create('far', 'c2')
  const token = await world.tokenFor('read', 'far')
  const upTo = await follow(`${world.urlOf('c1')}/api/databases/far/live`, token, {
    sql: 'select 1',
  })
  await world.fleet.access.revokeToken(token)
  await upTo('AUTHENTICATION_FAILED')
})

test('a gateway follows its cluster into a fleet, and that of a new cluster serves before it has joined', async () => {
  await using own = await ServedFleet.prepare()
  const plain = await own.open('c1', { fleet: false })
  const token = await own.tokenFor('admin', '*')
  await using alone = await serveGateway({
    addresses: [own.addressOf('c1')],
    listen: '127.0.0.1:0',
  })
  expect(await call(alone.url, token, 'GET /api/fleet')).toMatchObject({
    status: 404,
    body: { code: 'NO_FLEET' },
  })

  // c2 cannot join, and so has no tokens, while the home lacks the option.
  await own.open('c2', { threads: 'workers' })
  expect(await call(own.urlOf('c2'), token, 'GET /api/me')).toMatchObject({ status: 200 })
  expect(await call(own.urlOf('c2'), generateToken(), 'GET /api/me')).toMatchObject({ status: 401 })

  await plain.close()
  await own.open('c1')
  await own.untilServing(2)
  await own.create('later', 'c2')
  for (const url of [alone.url, own.urlOf('c2')]) {
    const stream = new HranaStream(`${url}/d/later`, token)
    await expect.poll(() => stream.run('select count(*) from t')).toEqual(['0'])
  }
})
