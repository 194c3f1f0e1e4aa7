// Several clusters get new addresses at once, so none of them knows where the others are.

import { join } from 'node:path'
import { connectFleet, type Fleet } from 'quorumlite/fleet'
import { expect, test } from 'vitest'
import { ServedFleet } from '../../support/served-fleet.ts'

test('each moved cluster is replaced through its own address, and then accepts all commands', async () => {
  const names = ['c1', 'c2', 'c3']
  await using before = await ServedFleet.start(names.length)
  await before.create('a', 'c3')
  await using after = await ServedFleet.prepare()
  const secret = { file: before.secretFile }
  const logger = { debug() {}, info() {}, warn() {}, error() {} }
  for (const ql of before.nodes.values()) await ql.close()
  for (const name of names)
    await after.open(name, { dataDir: join(before.directory, name), secret, logger })
  // Like the command line, each call has a new client that knows a single address.
  const through = async <T>(name: string, call: (fleet: Fleet) => Promise<T>): Promise<T> => {
    await using fleet = await connectFleet({ addresses: [after.addressOf(name)], secret })
    return await call(fleet)
  }

  for (const name of names) await through(name, (fleet) => fleet.replace(name))
  for (const name of ['c2', 'c3', 'c1']) {
    await through(name, (fleet) => fleet.database('a').execute('insert into t values (1)'))
    await through(name, (fleet) => fleet.move('a', name))
    await through(name, (fleet) => fleet.setPolicy({ balance: 'off' }))
    await through(name, (fleet) => fleet.plan())
    expect((await through(name, (fleet) => fleet.overview())).problems).toEqual([])
  }
})
