// A flag or dot command that would have no effect is an error.

import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { quorumlite, quorumliteWith } from '../../support/command-line.ts'
import { FakeTerminal } from '../../support/fake-terminal.ts'
import { type GatewayFixture, startGateway } from '../http/gateway-fixture.ts'

let fixture: GatewayFixture
beforeAll(async () => {
  fixture = await startGateway()
})
afterAll(() => fixture.close())

async function script(text: string, ...flags: string[]) {
  const terminal = new FakeTerminal({ isTTY: false })
  terminal.input.end(text)
  const secret = join(fixture.directory, 'node/cluster.secret')
  const connection = ['-c', fixture.ql.node.addresses[0]!, '-s', secret]
  const outcome = await quorumliteWith({ streams: terminal }, 'sql', ...connection, ...flags)
  return { ...outcome, out: terminal.text }
}

test.each([
  ['changes trim --after now', "--after cannot be used with 'trim'"],
  ['changes --follow status', "--follow cannot be used with 'status'"],
  ['changes enable --no-reload-rows', "--no-reload-rows cannot be used with 'enable'"],
  ['changes webhook a http://127.0.0.1:1 --changesets', '--changesets cannot be used'],
  ['migrate missing --all', '--all requires --prefix'],
  ['secret --json', '--json requires'],
  ['demo --load missing.db --seed 1', 'cannot be used with'],
  ['sql --archive missing --token file', '--token and --secret cannot be used with --archive'],
])('%s is a usage error', async (line, message) => {
  const { code, out, err } = await quorumlite(...line.split(' '))
  expect([code, out + err]).toEqual([2, expect.stringContaining(message)])
})

test('a dot command that ROLLBACK could not undo fails in a transaction', async () => {
  const { code, err } = await script('.create kept\nbegin;\n.drop kept\nrollback;\n')
  expect([code, err]).toEqual([1, expect.stringContaining('cannot be part of a transaction')])
  expect(await fixture.ql.client.databases()).toContainEqual(
    expect.objectContaining({ name: 'kept' }),
  )
})

test('.tables follows the output mode, and .schema fails for a missing table', async () => {
  const { out, err } = await script('create table t (n);\n.tables\n.schema u\n', '--mode', 'json')
  expect([out, err]).toEqual(['[{"name":"t"}]\n', expect.stringContaining('no such table: u')])
})
