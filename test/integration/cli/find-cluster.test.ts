// How a command finds its cluster and its credential without --connect and --secret.

import * as fs from 'node:fs'
import { join } from 'node:path'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { listenInDirectory } from '@quorumlite/runtime'
import { open, type Quorumlite } from 'quorumlite'
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { connectOptions } from '../../../packages/cli/src/connection-flags.ts'
import { Ownership } from '../../../packages/quorumlite/src/process/directory-owner.ts'
import { quorumlite, quorumliteWith } from '../../support/command-line.ts'
import { AS_OTHER_USER } from '../../support/other-user.ts'

const NO_NODE = '127.0.0.1:1'
const root = makeDirectory('find')
const path = (name: string): string => join(root, name)

afterEach(() => void vi.unstubAllEnvs())
afterAll(() => removeDirectory(root))

function setVariables(variables: Record<string, string>): void {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(`QUORUMLITE_${name}`, value)
}

async function expectFound(...flags: string[]): Promise<void> {
  const outcome = await quorumlite('status', ...flags)
  expect(outcome).toMatchObject({ err: '', out: expect.stringContaining('the-node') })
}

describe('with a node that runs', () => {
  const dataDir = path('node')
  let ql: Quorumlite
  let address: string
  beforeAll(async () => {
    ql = await open({ dataDir, bootstrap: true, name: 'the-node' })
    address = ql.node.addresses.join()
  })
  afterAll(() => ql.close())

  test('--data is enough, also for an action of a command', async () => {
    await expectFound('--data', dataDir)
    expect(await quorumlite('databases', 'create', 'a', '-d', dataDir)).toMatchObject({ code: 0 })
    expect((await quorumlite('sql', '-d', dataDir, '--db', 'a', 'select 6 * 7')).out).toContain(
      '42',
    )
  })

  test('QUORUMLITE_DATA is enough, and an empty variable counts as absent', async () => {
    setVariables({ DATA: dataDir, PEERS: '', SECRET_FILE: '' })
    await expectFound()
  })

  test('QUORUMLITE_PEERS leads to the others while the node of this machine is stopped', async () => {
    fs.cpSync(join(dataDir, 'cluster.secret'), path('other/cluster.secret'))
    setVariables({ DATA: path('other'), PEERS: `${NO_NODE}, ${address}` })
    await expectFound()
  })

  test('flags have priority over variables', async () => {
    setVariables({ DATA: path('missing'), PEERS: NO_NODE })
    await expectFound('--data', dataDir)
    await expectFound('--connect', address, '--secret', join(dataDir, 'cluster.secret'))
  })

  test('a token has priority over the secret in the directory', async () => {
    await ql.cluster.access.grant('reader', 'read', 'main')
    setVariables({ TOKEN: (await ql.cluster.access.createToken('reader')).token })
    const { err } = await quorumlite('sql', '--data', dataDir, 'create table t (n)')
    expect(err).toContain('(PERMISSION_DENIED)')
  })

  test('restore uses the variables only with --as', async () => {
    setVariables({ DATA: dataDir })
    await ql.db.execute('create table kept (n)')
    expect((await quorumlite('backup', path('archive'))).out).toMatch(/\d (Ki)?B written$/)
    expect((await quorumlite('restore', path('archive'), '--replace')).err).toContain(
      'specify exactly one destination',
    )
    expect(await quorumlite('restore', path('archive'), '--as', 'past')).toMatchObject({ code: 0 })
    expect(await ql.database('past').query('select * from kept')).toHaveLength(0)
  })

  test("--data may be the directory of 'quorumlite dev'", async () => {
    fs.writeFileSync(path('dev.token'), '')
    await expectFound('--data', root)
  })
})

describe('without a node that runs', () => {
  test.each([
    ['missing', 'does not exist (INVALID_ARGUMENT)'],
    ['file', 'is not a directory (INVALID_ARGUMENT)'],
    ['empty', 'does not contain any node data (INVALID_ARGUMENT)'],
    ['stopped', 'no node is running in'],
  ])('the directory %s is refused, and not changed', async (name, problem) => {
    for (const each of ['empty', 'stopped/storage']) fs.mkdirSync(path(each), { recursive: true })
    fs.writeFileSync(path('file'), '')
    const before = fs.readdirSync(root, { recursive: true })
    expect((await quorumlite('status', '--data', path(name))).err).toContain(problem)
    expect(fs.readdirSync(root, { recursive: true })).toEqual(before)
  })

  test('a directory without the secret is named', async () => {
    const directory = makeDirectory('no-secret', root)
    setVariables({ DATA: directory, PEERS: NO_NODE })
    expect((await quorumlite('status')).err).toContain(`the secret is not in ${directory}`)
  })

  test('the directory of another user is refused', { tags: ['posix'] }, async () => {
    fs.mkdirSync(path('foreign'), { mode: 0 })
    // Root may read every directory.
    if (AS_OTHER_USER.uid) process.seteuid?.(AS_OTHER_USER.uid)
    onTestFinished(() => {
      if (AS_OTHER_USER.uid) process.seteuid?.(0)
      fs.rmdirSync(path('foreign'))
    })
    await expect(connectOptions({ data: path('foreign') })).rejects.toMatchObject({
      code: 'PERMISSION_DENIED',
      hint: expect.stringContaining('as the same user as the node'),
    })
  })

  test('a command waits for a node that starts, and does not offer to take it over', async () => {
    const dataDir = path('starting')
    const ownership = await Ownership.claim({ dataDir })
    expect.assert(ownership)
    onTestFinished(() => ownership.release())
    const onWanted = vi.fn()
    void ownership.whenWanted.then(onWanted)
    const starting = ownership.describe()
    const info = { nodeId: 1, peerId: '', clusterId: '', addresses: ['a:1'], members: [] }
    ownership.describe = vi
      .fn()
      .mockReturnValueOnce(starting)
      .mockReturnValue({ ...starting, info })
    expect(await connectOptions({ data: dataDir, token: 't' })).toMatchObject({
      addresses: ['a:1'],
    })
    expect(onWanted).not.toHaveBeenCalled()
  })

  test('the wait for a frozen process ends with its time, or with a signal', async () => {
    const directory = makeDirectory('frozen', root)
    const socket = await listenInDirectory(directory, 'owner', (guest) => guest.resume())
    expect.assert(typeof socket === 'object')
    onTestFinished(() => socket.close())
    const line = ['sql', '--data', directory, 'select 1']
    expect((await quorumlite(...line, '--timeout', '1ms')).err).toContain('is not responding')
    expect((await quorumliteWith({ signal: AbortSignal.abort() }, ...line)).err).toContain(
      'ABORTED',
    )
  })
})
