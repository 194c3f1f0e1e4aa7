// The commands that only pass their arguments on to the API, and that no other test runs.

import { join } from 'node:path'
import { changes, enableChanges } from 'quorumlite/changes'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type CommandOutcome, quorumlite } from '../../support/command-line.ts'
import { type GatewayFixture, startGateway } from '../http/gateway-fixture.ts'

let fixture: GatewayFixture
beforeAll(async () => {
  fixture = await startGateway()
})
afterAll(() => fixture.close())

function run(...args: string[]): Promise<CommandOutcome> {
  const secret = join(fixture.directory, 'node/cluster.secret')
  return quorumlite(...args, '--connect', fixture.ql.node.addresses[0]!, '--secret', secret)
}

test('databases limit sets the limit that the list shows', async () => {
  expect(await run('databases', 'limit', '8MiB', 'main')).toMatchObject({ code: 0 })
  const { out } = await run('databases', '--json')
  expect(JSON.parse(out)).toMatchObject({
    databases: [{ name: 'main', pagesMax: 2048, hasOwnLimit: true }],
  })
})

test('changes trim deletes the changes after a cursor', async () => {
  const { db } = fixture.ql
  await db.execute('create table t (n)')
  await enableChanges(db)
  let after = ''
  for await (const { cursor } of changes(db, { after: 'snapshot', follow: false })) after = cursor
  for (const n of [1, 2]) await db.execute('insert into t values (?)', [n])
  expect(await run('changes', 'trim')).toMatchObject({ code: 0 })
  await using stream = changes(db, { after, follow: false })
  await expect(stream[Symbol.asyncIterator]().next()).rejects.toMatchObject({
    code: 'CURSOR_TOO_OLD',
  })
})

test('transfer to the leader itself succeeds, and names it', async () => {
  expect(await run('transfer', '1')).toEqual({ code: 0, out: 'node 1 leads', err: '' })
})
