import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { backup } from '@quorumlite/archive'
import { enableChanges } from '@quorumlite/feed'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { Validator } from '@seriousme/openapi-schema-validator'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Resources } from '../../../packages/extensions/console/src/api/types.ts'
import { ServedFleet } from '../../support/served-fleet.ts'
import { type ServedNode, serveNode } from './served-node.ts'

interface Operation {
  readonly operationId: string
  readonly responses: { 200: { content: Record<string, { schema?: object }> } }
}

const directory = makeDirectory('api')
const archiveUrl = pathToFileURL(directory).href
const ajv = new Ajv2020({ validateFormats: false })
const succeeded = new Set<string>()
let node: ServedNode
let description: { paths: Record<string, Record<string, Operation>> }
let admin: string

beforeAll(async () => {
  node = await serveNode({ archive: { url: archiveUrl } })
  admin = await node.tokenOf('ada', 'admin', '*')
  description = (await (await fetch(`${node.url}/api/openapi.json`)).json()) as typeof description
})

afterAll(async () => {
  await node[Symbol.asyncDispose]()
  removeDirectory(directory)
})

/** Returns the body, which has to fit the description; or the status and code of an error. */
async function call<T = unknown>(
  token: string,
  request: string,
  body?: object,
  url = node.url,
): Promise<T> {
  const [method = '', path = ''] = request.split(' ')
  const response = await fetch(`${url}/api${path}`, {
    method,
    headers: { authorization: `Bearer ${token}` },
    body: body instanceof Uint8Array ? body : body ? JSON.stringify(body) : null,
  })
  if (!response.ok)
    return `${response.status} ${((await response.json()) as { code: string }).code}` as T
  const [, operations] = Object.entries(description.paths).find(([template]) =>
    new RegExp(`^${template.replace(/{\w+}/g, '[^/]+')}(\\?|$)`).test(path),
  )!
  const { operationId, responses } = operations[method.toLowerCase()]!
  succeeded.add(operationId)
  const { schema } = responses[200].content[response.headers.get('content-type')!]!
  if (!schema) return new Uint8Array(await response.arrayBuffer()) as T
  const isStream = response.headers.get('content-type') === 'text/event-stream'
  const json = await (isStream ? firstEvent(response) : response.json())
  expect(ajv.validate(schema, json) || ajv.errorsText()).toBe(true)
  return json as T
}

async function firstEvent({ body }: Response): Promise<unknown> {
  let text = ''
  for await (const chunk of body!.pipeThrough(new TextDecoderStream())) {
    const [, data] = /^data: (.*)\n/m.exec((text += chunk)) ?? []
    if (data) return JSON.parse(data)
  }
  throw new Error(`no event in ${text}`)
}

const DENIED = '403 PERMISSION_DENIED'
const notesOf = (name: string) => node.ql.client.database(name).query('select * from note')

async function createWithNote({ ql }: ServedNode, name: string, text: string): Promise<void> {
  await ql.client.createDatabase(name)
  await ql.client.database(name).execute(`create table note as select '${text}' as text`)
}

test('the description is valid OpenAPI', async () => {
  expect(await new Validator().validate(description)).toEqual({ valid: true })
})

test('databases are created, copied, exported, imported and dropped', async () => {
  await createWithNote(node, 'first', 'kept')
  await call(admin, 'POST /databases', { name: 'copy', copyOf: 'first' })
  const file = await call<Uint8Array>(admin, 'GET /databases/copy/file')
  await call(admin, 'PUT /databases/imported/file', file)
  expect(await notesOf('imported')).toEqual([{ text: 'kept' }])

  await node.ql.client.database('imported').execute("update note set text = 'newer'")
  const replace = 'PUT /databases/imported/file?replace=true'
  expect(await call(admin, 'PUT /databases/imported/file', file)).toBe('409 DATABASE_EXISTS')
  expect(await call(admin, replace, file.slice(0, 4096))).toBe('400 UNSUPPORTED_DATABASE_FILE')
  expect(await call(admin, replace, new Uint8Array())).toBe('400 UNSUPPORTED_DATABASE_FILE')
  expect(await notesOf('imported')).toEqual([{ text: 'newer' }])
  await call(admin, replace, file)
  expect(await notesOf('imported')).toEqual([{ text: 'kept' }])

  await call(admin, 'DELETE /databases/copy')
  const { databases } = await call<Resources['databases']>(admin, 'GET /databases')
  expect(databases.map(({ name }) => name)).toEqual(['first', 'imported', 'main'])
})

test('a token lists its own table grants by their current names', async () => {
  await node.ql.db.execute('create table granted (a, b); create table other (c)')
  const { access } = node.ql.cluster
  await access.grant('own', 'write', 'main', { table: 'granted', columns: ['a'] })
  await access.grant('else', 'read', 'main', { table: 'other' })
  await node.ql.db.execute('alter table granted rename a to renamed')
  const { token } = await access.createToken('own')
  expect(await call(token, 'GET /databases/main/grants')).toEqual({
    role: null,
    revocations: [],
    tableGrants: [{ table: 'granted', role: 'write', columns: ['renamed'], wholeTable: false }],
  })
  await access.grant('own', 'write-data', 'main')
  await access.revokeGrant('own', 'main', { table: 'other', columns: ['c'] })
  await node.ql.db.execute('create view derived as select c from other')
  expect(await call(token, 'GET /databases/main/grants')).toMatchObject({
    role: 'write-data',
    revocations: [{ table: 'other', role: 'read', columns: ['c'] }, { table: 'derived' }],
  })
  expect(await call(token, 'GET /databases/first/grants')).toBe(DENIED)
  for (const name of ['own', 'else']) await access.removePrincipal(name)
  await node.ql.db.execute('drop table granted; drop view derived; drop table other')
})

test('a token is created, sees only its own, and gets 401 everywhere after its revocation', async () => {
  await call(admin, 'PUT /principals/bob/grants/main', { role: 'write' })
  const expiresAt = '2999-01-01T00:00:00Z'
  const created = await call(admin, 'POST /tokens', { principal: 'bob', expiresAt })
  const { id, token } = created as { id: string; token: string }
  const grants = [{ database: 'main', role: 'write' }]
  expect(await call(token, 'GET /me')).toEqual({
    name: 'bob',
    grants,
    tableRoles: [],
    fleet: null,
    hasArchive: true,
  })
  expect(await call(token, 'GET /databases')).toMatchObject({ databases: [{ name: 'main' }] })
  const hidden = ['/cluster/figures', '/slow-statements', '/principals', '/tokens', '/archive']
  for (const path of hidden) expect(await call(token, `GET ${path}`)).toBe(DENIED)
  expect(JSON.stringify(await call(admin, 'GET /tokens'))).toContain(id)
  await call(admin, `DELETE /tokens/${id}`)

  for (const path of ['/me', '/cluster', '/activity', '/databases', ...hidden]) {
    const { id, token } = await node.ql.cluster.access.createToken('bob')
    await call(token, 'GET /me')
    await node.ql.cluster.access.revokeToken(id)
    expect(await call(token, `GET ${path}`), path).toBe('401 AUTHENTICATION_FAILED')
  }
  await call(admin, 'DELETE /principals/bob/grants/main')
  const scope = { database: 'first', table: 'note', columns: ['text'] }
  await call(admin, 'POST /principals/bob/grant-table', { ...scope, role: 'read' })
  await call(admin, 'PUT /principals/bob/audit', { audit: true })
  expect(await call(admin, 'GET /principals')).toMatchObject({
    principals: [{ name: 'ada' }, { audit: true, tableGrants: [{ ...scope, wholeTable: false }] }],
  })
  await call(admin, 'POST /principals/bob/revoke-table', scope)
  await call(admin, 'POST /principals/bob/grant-all-tables', { database: 'first', role: 'read' })
  expect(await call(admin, 'GET /principals/bob')).toMatchObject({
    tableGrants: [{ table: 'note', wholeTable: false, futureColumns: true }],
    revocations: [{ ...scope, role: 'read' }],
  })
  await call(admin, 'DELETE /principals/bob')
  expect(await call(admin, 'GET /principals')).toMatchObject({ principals: [{ name: 'ada' }] })
})

test('the cluster is described and measured, and a transaction is cancelled', async () => {
  const cluster = await call<Resources['cluster']>(admin, 'GET /cluster')
  expect(cluster).toMatchObject({ healthy: true, members: [{ state: 'leader', role: 'voter' }] })
  await call(admin, 'PUT /cluster/leader', { nodeId: cluster.leaderId })
  expect(await call(admin, 'GET /cluster/figures')).toMatchObject({
    nodes: [{ writesPerSecond: 0 }],
  })
  await call(admin, 'GET /slow-statements')

  const transaction = await node.ql.db.begin()
  await transaction.execute('create table never (a)')
  const { activities } = await call<Resources['activity']>(admin, 'GET /activity')
  const { id } = activities.find(({ kind }) => kind === 'transaction')!
  expect(await call(admin, `DELETE /activity/${id}`)).toEqual({ outcome: 'cancelled' })
  await expect(transaction.commit()).rejects.toMatchObject({ code: 'CANCELLED' })
})

test('a CSV file is loaded, and statements are listed and reset', async () => {
  const file = new TextEncoder().encode('text\nloaded\n')
  expect(await call(admin, 'POST /databases/main/csv?table=note', file)).toMatchObject({ rows: 1 })
  expect(await notesOf('main')).toEqual([{ text: 'loaded' }])
  const listed = async () => JSON.stringify(await call(admin, 'GET /statements?database=main'))
  await expect.poll(listed).toContain('select * from note')
  expect(await call(admin, 'DELETE /statements')).toEqual({ unanswered: [] })
  expect(await listed()).not.toContain('select * from note')
})

test('only an administrator of all databases reaches the archive, and only that of its cluster', async () => {
  await using foreignNode = await serveNode()
  await createWithNote(foreignNode, 'foreign', 'of another cluster')
  const foreign = await backup(foreignNode.ql.client, archiveUrl)
  await createWithNote(node, 'shop', 'of the first tenant')
  await backup(node.ql.client, archiveUrl)
  await node.ql.client.dropDatabase('shop')
  await createWithNote(node, 'shop', 'of the second tenant')
  await backup(node.ql.client, archiveUrl)

  const { databases } = await call<Resources['archive']>(admin, 'GET /archive')
  expect(databases.map(({ name }) => name)).not.toContain('foreign')
  const [dropped, current] = databases.filter(({ name }) => name === 'shop')
  expect([dropped?.state, current?.state]).toEqual(['dropped', 'current'])

  const restore = (token: string, id: string, as: string, at?: string) =>
    call(token, 'POST /archive/restores', { id, as, at })
  const tenant = await node.tokenOf('second', 'admin', 'shop')
  for (const token of [tenant, await node.tokenOf('writer', 'write', '*')]) {
    expect(await call(token, 'GET /archive')).toBe(DENIED)
    for (const id of [dropped!.id, current!.id, 'none'])
      for (const name of ['shop', 'new']) expect(await restore(token, id, name)).toBe(DENIED)
  }
  const foreignId = `${foreign.timelineId}-${foreign.databases.at(-1)!.id}`
  expect(await restore(admin, foreignId, 'new')).toBe('404 NOT_IN_ARCHIVE')
  expect(await restore(admin, dropped!.id, 'shop')).toBe('409 DATABASE_EXISTS')
  expect(await notesOf('shop')).toEqual([{ text: 'of the second tenant' }])

  await restore(admin, dropped!.id, 'old-shop', dropped!.ranges.at(-1)!.to)
  expect(await notesOf('old-shop')).toEqual([{ text: 'of the first tenant' }])
  expect(await call(tenant, 'GET /databases/old-shop/file')).toBe(DENIED)
})

test('streams of events fit their description', async () => {
  await createWithNote(node, 'followed', 'first')
  await enableChanges(node.ql.database('followed'))
  expect(await call(admin, 'GET /databases/followed/changes?after=snapshot')).toMatchObject({
    changes: [{ op: 'reset' }],
  })
  expect(
    await call(admin, 'POST /databases/followed/live', { sql: 'select * from note' }),
  ).toMatchObject({ rows: [['first']] })
})

test(
  'a fleet is described and changed, and its archive has the databases of all clusters',
  { tags: ['nightly'] },
  async () => {
    await using world = await ServedFleet.prepare()
    const archive = { url: join(world.directory, 'archive'), everyMs: 100 }
    for (const cluster of ['c1', 'c2']) await world.open(cluster, { archive })
    await world.untilServing(2)
    const token = await world.tokenFor('admin', '*')
    const ask = <T>(request: string, body?: object) =>
      call<T>(token, request, body, world.urlOf('c2'))
    const entries = async () =>
      (await ask<Resources['archive']>('GET /archive')).databases.filter(
        ({ name }) => name === 'shop',
      )
    const states = async () => (await entries()).map(({ state }) => state).toSorted()
    await world.create('shop', 'c1')
    await expect.poll(states).toEqual(['current'])
    expect(await ask('POST /fleet/moves', { database: 'shop', to: 'c2' })).toEqual({})
    await expect.poll(states).toEqual(['current', 'moved'])
    const { id } = (await entries()).find(({ state }) => state === 'moved')!
    expect(await ask('POST /archive/restores', { id, as: 'earlier' })).toHaveProperty('at')
    expect(await world.fleet.database('earlier').query('select * from t')).toEqual([])

    expect(await ask('PUT /fleet/policy', { balance: 'off' })).toEqual({})
    expect(await ask('PUT /fleet/clusters/c2', { state: 'serving' })).toEqual({})
    expect(await ask('GET /fleet')).toMatchObject({ balance: 'off', moves: [{ database: 'shop' }] })
    expect(await ask('GET /fleet/plan')).toEqual({ moves: [], obstacles: [] })
  },
)

test('the tests above have called every operation', { tags: ['nightly'] }, () => {
  const all = Object.values(description.paths).flatMap((operations) => Object.values(operations))
  expect([...succeeded].toSorted()).toEqual(all.map(({ operationId }) => operationId).toSorted())
})
