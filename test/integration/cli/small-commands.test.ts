// The commands, prompts and forms of output that no test of a larger subject runs.

import { EventEmitter } from 'node:events'
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ReadStream } from 'node:tty'
import { pathToFileURL } from 'node:url'
import { QuorumliteError } from '@quorumlite/wire'
import { open } from 'quorumlite'
import { backup } from 'quorumlite/archive'
import { changes, enableChanges } from 'quorumlite/changes'
import { afterAll, beforeAll, expect, test, vi, onTestFinished } from 'vitest'
import { type CommandOutcome, quorumlite, quorumliteWith } from '../../support/command-line.ts'
import { FakeTerminal } from '../../support/fake-terminal.ts'
import { type GatewayFixture, startGateway } from '../http/gateway-fixture.ts'

let fixture: GatewayFixture
beforeAll(async () => {
  fixture = await startGateway()
})
afterAll(() => fixture.close())

const path = (name: string): string => join(fixture.directory, name)

function connection(): string[] {
  return ['--connect', fixture.ql.node.addresses[0]!, '--secret', path('node/cluster.secret')]
}

function run(...args: string[]): Promise<CommandOutcome> {
  return quorumlite(...args, ...connection())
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
    code: 'CURSOR_INVALID',
  })
})

test('transfer to the leader itself succeeds, and names it', async () => {
  expect(await run('transfer', '1')).toEqual({ code: 0, out: 'node 1 is the leader', err: '' })
})

test('activity --json lists the client of the command', async () => {
  expect(JSON.parse((await run('activity', '--json')).out)).toMatchObject({
    activities: expect.arrayContaining([expect.objectContaining({ kind: 'client' })]),
    unanswered: [],
  })
})

test('top fills a terminal, follows its size, and gives it back', async () => {
  const streams = new FakeTerminal({ isTTY: true, columns: 100 })
  const written = vi.spyOn(streams.output, 'write')
  const exit = quorumliteWith({ streams }, 'top', '-i', '100ms', ...connection())
  await expect.poll(() => streams.text).toContain('node')
  streams.takeText()
  streams.output.columns = 30
  streams.output.emit('resize')
  expect(streams.takeText()).toHaveLength(24 * 30)
  streams.output.emit('error', new Error('the terminal is gone'))
  const err = 'quorumlite: cannot write to standard output: the terminal is gone'
  expect(await exit).toEqual({ code: 1, out: '', err })
  expect(written.mock.calls[0]![0]).toContain('\x1b[?1049h')
  expect(written.mock.lastCall![0]).toContain('\x1b[?1049l')
})

test("recover changes a directory only after the answer 'yes'", async () => {
  const dataDir = path('survivor')
  await (await open({ dataDir, bootstrap: true, threads: 'inline' })).close()
  const answer = (keys: string): Promise<CommandOutcome> => {
    const streams = new FakeTerminal({ isTTY: true })
    streams.input.end(keys)
    return quorumliteWith({ streams }, 'recover', '--rejoin', dataDir)
  }
  for (const keys of ['y\n', '\n', '']) expect((await answer(keys)).err).toContain('not confirmed')
  expect(existsSync(join(dataDir, 'set-aside-1'))).toBe(false)
  expect(await answer('yes\n')).toMatchObject({ code: 0 })
  expect(existsSync(join(dataDir, 'set-aside-1'))).toBe(true)
})

test('recover names a directory that does not exist', async () => {
  const { err } = await quorumlite('recover', '--rejoin', '--yes', path('nowhere'))
  expect(err).toContain(`cannot read ${path('nowhere')}`)
})

test('dev names its own options if a port is in use', async () => {
  const { port } = new URL(fixture.url)
  const { err } = await quorumlite('dev', '-d', path('dev'), '--port', '0', '--http-port', port)
  expect(err).toContain('choose different ports with --port and --http-port')
})

test('dev prints the link to the console, and ends with its signal', async () => {
  const stop = new AbortController()
  let printed = ''
  const out = (text: string): void => {
    printed += text
    stop.abort()
  }
  const args = ['dev', '-d', path('dev'), '--port', '0', '--http-port', '0']
  expect(await quorumliteWith({ out, signal: stop.signal }, ...args)).toMatchObject({ code: 0 })
  expect(printed).toMatch(/http:\/\/127\.0\.0\.1:\d+\/console\/#token=\S+/)
})

test('load reports the progress of its upload', async () => {
  writeFileSync(path('script.sql'), 'create table t (v); insert into t values (randomblob(3e6));')
  const progress = vi.fn<(text: string) => void>()
  const args = ['load', path('script.sql'), '--db', 'loaded', ...connection()]
  expect(await quorumliteWith({ progress }, ...args)).toMatchObject({ code: 0 })
  expect(progress.mock.lastCall![0]).toMatch(/MiB/)
})

test('migrate takes the baseline and the overrides that its errors name', async () => {
  mkdirSync(path('unclear'))
  writeFileSync(path('unclear/1_a=b.sql'), 'create table u (v);\n-- rollback\ndrop table u;')
  writeFileSync(path('tables.sql'), 'create table t (v)')
  await run('load', path('tables.sql'), '--db', 'unclear')
  const migrate = (...args: string[]) => run('migrate', path('unclear'), '--db', 'unclear', ...args)
  expect((await migrate()).err).toContain('--baseline')
  const [, override] = /--override (\S+)\)/.exec((await migrate('--baseline', 'none')).err)!
  expect((await migrate('--baseline', 'none', '--override', override!)).out).toContain('version 1')
  expect((await migrate('--override', '1_a=b.sql')).err).toContain('one of allow-drop')
})

test('migrate --all --json has the error of each database that has failed', async () => {
  mkdirSync(path('migrations'))
  writeFileSync(path('migrations/0001_wrong.sql'), 'insert into missing values (1)')
  const { code, out } = await run(
    'migrate',
    path('migrations'),
    '--all',
    '--include-copies',
    '--baseline=none',
    '--json',
  )
  expect(code).not.toBe(0)
  expect(JSON.parse(out).failed[0].error).toMatchObject({
    message: expect.stringContaining('no such table: missing'),
    retryable: false,
  })
})

test('archive list --db has the URL for Litestream', async () => {
  const url = pathToFileURL(path('archive')).href
  await backup(fixture.ql.client, url)
  const { out } = await quorumlite('archive', 'list', url, '--db', 'main')
  expect(out).toContain(`Litestream URL: ${url}`)
})

test('verify says what to do about a damaged directory', async () => {
  const dataDir = path('damaged')
  await (await open({ dataDir, bootstrap: true, threads: 'inline' })).close()
  for (const name of readdirSync(dataDir, { recursive: true, encoding: 'utf8' }))
    if (name.includes('MANIFEST')) writeFileSync(join(dataDir, name), 'garbage'.repeat(100))
  const { findings } = JSON.parse((await quorumlite('verify', '-d', dataDir, '--json')).out)
  const { code, out } = await quorumlite('verify', '-d', dataDir)
  expect(code).toBe(1)
  expect(out).toContain(findings[0].hint)
})

test('changes webhook names a file of signing secrets that it cannot read', async () => {
  const args = ['hook', 'http://127.0.0.1:1/', '--signing-secret', path('nowhere')]
  expect((await run('changes', 'webhook', ...args)).err).toContain('cannot read --signing-secret')
})

test('activity names a node that has not answered', async () => {
  const { cluster } = fixture.ql
  const unanswered = [{ nodeId: 2, error: new QuorumliteError('TIMEOUT', 'it is\x1b silent') }]
  const activity = vi.spyOn(Object.getPrototypeOf(cluster) as typeof cluster, 'activity')
  onTestFinished(() => activity.mockRestore())
  activity.mockResolvedValue({ activities: [], omitted: 0, unanswered } as never)
  const { out } = await run('activity')
  expect(out).toMatch(/^! could not query node 2: it is.* silent$/m)
  expect(out).not.toContain('\x1b')
  expect(JSON.parse((await run('activity', '--json')).out).unanswered).toEqual([
    { nodeId: 2, error: { code: 'TIMEOUT', message: 'it is\x1b silent' } },
  ])
})

test('top ends at the key q, and takes the keyboard out of raw mode', async () => {
  const terminal = new FakeTerminal({ isTTY: true })
  const keys = new EventEmitter()
  const rawModes: boolean[] = []
  const input = Object.assign(Object.create(ReadStream.prototype) as ReadStream, {
    on: keys.on.bind(keys),
    setRawMode: (isRaw: boolean) => (rawModes.push(isRaw), input),
    pause: () => input,
  }) as ReadStream
  const exit = quorumliteWith(
    { streams: { input, output: terminal.output } },
    'top',
    ...connection(),
  )
  await expect.poll(() => terminal.text).toContain('node')
  keys.emit('data', Buffer.from('q'))
  expect(await exit).toEqual({ code: 0, out: '', err: '' })
  expect(rawModes).toEqual([true, false])
})

test('start ends without an error if it is stopped while it waits for other nodes', async () => {
  const args = [
    'start',
    '--peers',
    '127.0.0.1:1',
    '--listen',
    '127.0.0.1:0',
    '--secret',
    path('node/cluster.secret'),
    '--data',
  ]
  const stopped = await quorumliteWith({ signal: AbortSignal.abort() }, ...args, path('stopped'))
  expect(stopped).toMatchObject({ code: 0, out: '' })
  writeFileSync(path('no-directory'), '')
  expect(await quorumlite(...args, path('no-directory'))).toMatchObject({
    err: expect.stringContaining('INVALID_ARGUMENT'),
  })
})

test('archive run exits if the store refuses it', async () => {
  writeFileSync(path('no-archive'), '')
  const { code, err } = await run('archive', 'run', path('no-archive/below'))
  expect(err).toContain('ARCHIVE_REFUSED')
  expect(code).not.toBe(0)
})

test.each(['copy.db', 'copy.sqlite', 'COPY.SQLITE3'])('backup %s leads to export', async (name) => {
  for (const url of [path(name), pathToFileURL(path(name)).href]) {
    const { code, err } = await run('backup', url)
    expect(code).toBe(2)
    expect(err).toContain(`'quorumlite export ${path(name)}'`)
    expect(existsSync(path(name))).toBe(false)
  }
})

test('backup accepts the name of a database file with a slash, or if it is a directory', async () => {
  expect(await run('backup', `${path('kept.db')}/`)).toMatchObject({ code: 0 })
  expect(await run('backup', path('kept.db'))).toMatchObject({ code: 0 })
})
