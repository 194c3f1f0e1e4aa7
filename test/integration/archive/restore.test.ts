import * as fs from 'node:fs'
import { join } from 'node:path'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { verifyDirectory } from '@quorumlite/node'
import {
  connect,
  type Database,
  freeAddresses,
  open,
  type Client,
  type OpenOptions,
  type Quorumlite,
  generateSecret,
} from 'quorumlite'
import { backup, openArchive, runArchiver, type RestoreClusterOptions } from 'quorumlite/archive'
import { changes, enableChanges } from 'quorumlite/changes'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { scaled } from '../../support/scale.mjs'
import { BIN, quorumlite, valuesOf } from '../recovery/support.ts'

const root = makeDirectory('backup')
const at = (...names: string[]): string => join(root, ...names)
const secret = generateSecret()
const MANY = scaled(20, { nightly: 3000 })
const POLL = { timeout: 120_000 }

function start(
  name: string,
  options: Partial<OpenOptions> = { bootstrap: true },
): Promise<Quorumlite> {
  const client = { timeoutMs: 120_000, waitForMajority: true }
  return open({ dataDir: at(name), secret, threads: 'inline', client, ...options })
}

async function restoreCluster(url: string, options: RestoreClusterOptions): Promise<void> {
  await (await openArchive(url)).restoreCluster(options)
}

async function catalogOf(client: Client): Promise<unknown[]> {
  return (await client.databases()).map((each) => [each.name, each.checksum, each.pagesMax])
}

/** A cluster with a database `shop`, and its backup `first`. */
let source: Quorumlite
let token: string

beforeAll(async () => {
  source = await start('source')
  await source.client.createDatabase('shop')
  await source.database('shop').execute('create table t as select 1 as a')
  await source.client.setSizeLimit(1 << 20, { database: 'shop' })
  await source.cluster.access.grant('api', 'admin', 'shop')
  await source.cluster.access.grant('bi', 'read', 'shop', { table: 't', columns: ['a'] })
  token = (await source.cluster.access.createToken('api')).token
  await backup(source.client, at('first'))
})

afterAll(async () => {
  await source.close()
  removeDirectory(root)
})

test('a cursor of the change feed goes on only in a restored cluster that has all its changes', async () => {
  const read = async (db: Database, after = 'now'): Promise<string[]> => {
    const cursors = []
    for await (const { cursor } of changes(db, { after, follow: false })) cursors.push(cursor)
    return cursors
  }
  await using ql = await start('followed')
  await enableChanges(ql.db)
  const [early] = await read(ql.db)
  await ql.db.execute('create table t (a)')
  await backup(ql.client, at('feed'))
  await ql.db.execute('insert into t values (1)')
  const [kept, lost] = await read(ql.db, early)
  const archive = await openArchive(at('feed'))
  await archive.restoreInto(ql.client, 'main', { replace: true })
  await expect(read(ql.db, early)).rejects.toMatchObject({ code: 'CURSOR_INVALID' })
  await archive.restoreInto(ql.client, 'main', { as: 'other' })
  await expect(read(ql.database('other'), early)).rejects.toMatchObject({
    code: 'CHANGES_NOT_ENABLED',
  })
  await archive.restoreCluster({ dataDir: at('refollowed') })
  await using restored = await start('refollowed')
  await restored.db.execute('insert into t values (2)')
  expect(await read(restored.db, early)).toEqual([kept, ...(await read(restored.db))])
  await expect(read(restored.db, lost)).rejects.toMatchObject({ code: 'CURSOR_INVALID' })
})

test('clones share their pages again after a restore', async () => {
  await using ql = await start('cloned')
  await ql.db.execute(`create table t as with recursive n(a) as
    (select 1 union all select a + 1 from n where a < 400) select a, randomblob(3000) from n`)
  for (let i = 1; i <= 4; i++) {
    await ql.client.copyDatabase('main', `clone-${i}`)
    await ql.database(`clone-${i}`).execute('delete from t where a = ?', [i * 90])
  }
  await backup(ql.client, at('clones'))
  await restoreCluster(at('clones'), { dataDir: at('shared') })
  const blocks = at('shared', 'storage', 'blocks')
  const sizes = fs.readdirSync(blocks).map((name) => fs.statSync(join(blocks, name)).size)
  expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(1.3 * 400 * 4096)
  const reached: number[] = []
  const verified = await verifyDirectory(at('shared'), {
    onProgress: ({ phase, done }) => phase === 'databases' && reached.push(done),
  })
  expect(verified.sound).toBe(true)
  expect(verified.pages).toBeGreaterThan(5 * 400)
  expect(reached).toEqual(reached.toSorted((a, b) => a - b))
  await using restored = await start('shared')
  expect(await catalogOf(restored.client)).toEqual(await catalogOf(ql.client))
  expect(await valuesOf(restored.database('clone-3'))).toEqual(
    await valuesOf(ql.database('clone-3')),
  )
})

test('ten databases under 64 writers are restored to a new cluster as of the position of the backup', async () => {
  await using ql = await start('busy')
  const names = Array.from({ length: 10 }, (_, i) => `tenant-${i}`)
  await ql.db.execute('create table t (a integer primary key)')
  await ql.db.execute('create table large as select randomblob(400000)')
  for (const name of [...names, 'dropped']) await ql.client.copyDatabase('main', name)
  /** The log index of each row. */
  const indexes: number[] = []
  const done = new AbortController()
  const write = async (): Promise<void> => {
    const a = indexes.push(Infinity) - 1
    const written = await ql.database(names[a % 10]!).execute('insert into t values (?)', [a])
    indexes[a] = written.position.index
  }
  const writers = Array.from({ length: 64 }, async () => {
    while (!done.signal.aborted) await write()
  })
  await write()
  const acknowledged = ql.client.position!.index
  let changes: Promise<unknown> | undefined
  const onProgress = (): void => {
    changes ??= Promise.all([ql.client.dropDatabase('dropped'), ql.client.createDatabase('late')])
  }
  const { index, databases } = await backup(ql.client, at('loaded'), { onProgress })
  done.abort()
  await Promise.all([...writers, changes])
  expect(index).toBeGreaterThanOrEqual(acknowledged)
  expect(index).toBeLessThan(indexes.at(-1)!)
  expect(databases.map(({ name }) => name)).toEqual(['main', ...names, 'dropped'])

  await restoreCluster(at('loaded'), { dataDir: at('new-0'), at: `#${index}` })
  const peers = await freeAddresses(3)
  const nodes = await Promise.all(
    peers.map((own, i) => start(`new-${i}`, { peers, listen: [own] })),
  )
  const joined = nodes[2]!
  expect(joined.node.clusterId).not.toBe(ql.node.clusterId)
  const included = [...indexes.keys()].filter((a) => indexes[a]! <= index)
  for (const [i, name] of names.entries())
    expect(await valuesOf(joined.database(name))).toEqual(included.filter((a) => a % 10 === i))
  await joined.db.execute('insert into t values (1)')
  const voters = async () => (await joined.cluster.nodes()).filter(({ voter }) => voter)
  await expect.poll(voters, POLL).toHaveLength(3)
  await Promise.all(nodes.map((node) => node.close()))
})

test('many databases keep their checksums and limits, in the same files as exports', async () => {
  await using ql = await start('many')
  await ql.db.execute('create table t (a)')
  const names = ['Main', ...Array.from({ length: MANY }, (_, i) => `copy-${i}`)]
  await Promise.all(names.map((name) => ql.client.copyDatabase('main', name)))
  await ql.db.execute('insert into t values (zeroblob(50000))')
  await ql.client.setSizeLimit(2 << 20)
  await ql.client.setSizeLimit(1 << 20, { database: 'Main' })
  await backup(ql.client, at('of-many'))
  await (await openArchive(at('of-many'))).restoreFile('main', at('main.sqlite'))
  const exported: Uint8Array[] = []
  for await (const chunk of ql.db.export()) exported.push(chunk)
  expect(fs.readFileSync(at('main.sqlite')).equals(Buffer.concat(exported))).toBe(true)
  await restoreCluster(at('of-many'), { dataDir: at('many-restored') })
  await using restored = await start('many-restored')
  expect(await catalogOf(restored.client)).toEqual(await catalogOf(ql.client))
})

test('tokens keep their roles in a restored cluster if they are kept, and otherwise end', async () => {
  await restoreCluster(at('first'), { dataDir: at('with'), keepTokens: true })
  await using restored = await start('with')
  await using client = await connect({
    addresses: restored.node.addresses,
    token,
    timeoutMs: 120_000,
  })
  expect(await valuesOf(client.database('shop'))).toEqual([1])
  await expect(backup(client, at('denied'))).rejects.toMatchObject({ code: 'PERMISSION_DENIED' })
  await restoreCluster(at('first'), { dataDir: at('without') })
  await using bare = await start('without')
  expect(await bare.cluster.access.principals()).toMatchObject([
    { name: 'api' },
    { name: 'bi', grants: [], tableGrants: [{ table: 't', columns: ['a'] }] },
  ])
  await expect(
    connect({ addresses: bare.node.addresses, token, timeoutMs: 120_000 }),
  ).rejects.toMatchObject({ code: 'AUTHENTICATION_FAILED' })
})

test('a restored cluster has the policy for roles, and ends an archiver and top of the original one', async () => {
  const peers = await freeAddresses(2)
  const originals = await Promise.all(
    peers.map((own, i) => start(`original-${i}`, { peers, listen: [own] })),
  )
  const policy = { voters: 7, standbys: 2, replaceAfterMs: 77_000 }
  await originals[0]!.cluster.setPolicy(policy)
  await using client = await connect({ addresses: peers, secret, timeoutMs: 120_000 })
  await backup(client, at('with-policy'))
  fs.writeFileSync(at('secret'), secret, { mode: 0o600 })
  const connection = ['-c', peers[0]!, '-s', at('secret')]
  await using top = Subprocess.node([BIN, 'top', ...connection, '-n', '0', '-i', '200ms'])
  await top.nextLine()
  await Promise.all(originals.map((node) => node.close()))
  await restoreCluster(at('with-policy'), { dataDir: at('successor'), withoutPrincipals: true })
  await using restored = await start('successor', { peers, listen: [peers[0]!] })
  expect((await restored.cluster.status()).policy).toEqual(policy)
  const archiver = runArchiver(client, { url: at('ended'), signal: new AbortController().signal })
  await expect(archiver).rejects.toMatchObject({
    code: 'WRONG_CLUSTER',
  })
  await top.closed
  expect(top.stderr).toContain('WRONG_CLUSTER')
})

test('of two machines that have restored a backup, the second does not start', async () => {
  const peers = await freeAddresses(2)
  for (const i of [0, 1]) await restoreCluster(at('first'), { dataDir: at(`twice-${i}`) })
  await using _first = await start('twice-0', { peers, listen: [peers[0]!] })
  const second = start('twice-1', { peers, listen: [peers[1]!] })
  await expect(second.then((ql) => ql.close())).rejects.toMatchObject({ code: 'WRONG_CLUSTER' })
})

test('an interrupted restore starts no node and can be repeated; a complete one is not overwritten', async () => {
  const dataDir = at('interrupted')
  const onProgress = (): never => {
    throw new Error('crash')
  }
  await expect(restoreCluster(at('first'), { dataDir, onProgress })).rejects.toThrow('crash')
  await expect(start('interrupted')).rejects.toThrow('has not finished')
  // As if the next attempt was killed while it deleted these files.
  fs.rmSync(join(dataDir, 'restoring', 'CURRENT'))
  await restoreCluster(at('first'), { dataDir })
  await expect(restoreCluster(at('first'), { dataDir })).rejects.toThrow(
    'already contains node data',
  )
  await using restored = await start('interrupted')
  expect(await valuesOf(restored.database('shop'))).toEqual([1])
})

test('a past database names a scratch directory that does not exist', async () => {
  const scratchDirectory = at('missing')
  const archive = await openArchive(at('first'))
  await expect(archive.open('shop', { scratchDirectory })).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
    message: expect.stringContaining(scratchDirectory),
  })
})

test('time travel reads a database that is larger than its memory', async () => {
  await using ql = await start('large')
  const numbers = 'with recursive n(a) as (select 1 union all select a + 1 from n where a < 120)'
  await ql.db.execute(`create table t as ${numbers} select a, zeroblob(500000) as b from n`, [], {
    timeoutMs: 120_000,
  })
  await backup(ql.client, at('of-large'))
  const scratchDirectory = makeDirectory('scratch', root)
  using past = await (await openArchive(at('of-large'))).open('main', { scratchDirectory })
  expect(fs.readdirSync(scratchDirectory)).toEqual([])
  const { external } = process.memoryUsage()
  expect(past.get('pragma integrity_check')).toEqual({ integrity_check: 'ok' })
  // It counts the memory of WebAssembly. The database has 60 MB.
  expect(process.memoryUsage().external - external).toBeLessThan(40e6)
})

test(
  'the commands archive, list, verify, query, restore and prune',
  { tags: ['nightly'] },
  async () => {
    await using ql = await start('commands')
    await ql.cluster.access.grant('api', 'read', 'main')
    await ql.cluster.access.createToken('api')
    fs.writeFileSync(at('secret'), secret, { mode: 0o600 })
    const connection = ['-c', ql.node.addresses[0]!, '-s', at('secret'), '--timeout', '120s']
    const url = at('by-command')
    const run = async (...args: string[]): Promise<string> => {
      const { code, out, err } = await quorumlite(...args)
      expect(code, err).toBe(0)
      return out
    }
    expect(await run('backup', url, ...connection)).toContain('1 database as of')
    const args = ['archive', 'run', url, '--every', '50ms', ...connection]
    await using archiver = Subprocess.node([BIN, ...args])
    await expect
      .poll(async () => (await ql.cluster.status()).archive?.state, POLL)
      .toBe('following')
    expect(await run('status', ...connection)).toMatch(
      /archive: following, .* behind; .*\n.* timeline range: \d/,
    )
    await ql.client.createDatabase('shop')
    const { position } = await ql.database('shop').execute('create table t as select 4711 as a')
    await ql.database('shop').execute('delete from t')
    await ql.client.dropDatabase('shop')
    expect(await archiver.stop()).toBe(0)

    const before = ['--db', 'shop', '--at', `#${position.index}`]
    expect(await run('archive', 'list', url)).toMatch(/shop .* dropped/)
    expect((await quorumlite('archive', 'list', `${url}-typo`)).err).toContain('no archive')
    expect(await run('archive', 'verify', url)).toContain('No corruption')
    expect(await run('archive', 'prune', url, '--keep', '1d')).toContain('deleted 0 objects')
    expect(await run('sql', '--archive', url, ...before, 'select a from t')).toContain('4711')
    expect((await quorumlite('sql', '--archive', url, ...before, 'drop table t')).err).toContain(
      'opened with --archive is read-only',
    )
    await run('restore', url, ...before, '-o', at('shop.db'))
    await ql.client.importDatabase('from-file', fs.readFileSync(at('shop.db')))
    await run('restore', url, ...before, ...connection, '--as', 'added')
    await run('backup', url, ...connection)
    expect(await run('archive', 'list', url)).toSatisfy(
      (it) => /added/.test(it) && !/restoring/.test(it),
    )
    for (const name of ['from-file', 'added'])
      expect(await valuesOf(ql.database(name))).toEqual([4711])
    expect(await run('restore', url, '--data', at('bootstrapped'))).toMatch(
      /tokens will no longer be valid[^]*api[^]*first node of a new cluster/,
    )
    const tooEarly = await quorumlite('restore', url, '--at', '1 day ago', '-o', at('never.db'))
    expect(tooEarly).toMatchObject({ code: 1, err: expect.stringContaining('NOT_IN_ARCHIVE') })
  },
)
