import { spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { verifyDirectory } from '@quorumlite/node'
import { systemClock } from '@quorumlite/runtime'
import {
  backup,
  connect,
  freeAddresses,
  generateSecret,
  open,
  restoreCluster,
  restoreDatabase,
  runBackupSchedule,
  verifyBackup,
  type BackupManifest,
  type Client,
  type OpenOptions,
  type Quorumlite,
} from 'quorumlite'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { writeManifest } from '../../../packages/quorumlite/src/backup/manifest.ts'
import { BIN, quorumlite, valuesOf } from './support.ts'

const root = fs.mkdtempSync(join(tmpdir(), 'quorumlite-backup-'))
const at = (...names: string[]): string => join(root, ...names)
const secret = generateSecret()
const MANY = Number(process.env['QUORUMLITE_BACKUP_DATABASES'] ?? 20)
const POLL = { timeout: 120_000 }

function start(
  name: string,
  options: Partial<OpenOptions> = { bootstrap: true },
): Promise<Quorumlite> {
  const client = { timeoutMs: 120_000, waitForMajority: true }
  return open({ dataDir: at(name), secret, threads: 'inline', client, ...options })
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
  token = (await source.cluster.access.createToken('api')).token
  await backup(source.client, at('first'))
})

afterAll(async () => {
  await source.close()
  fs.rmSync(root, { recursive: true, force: true })
})

test('forks share their pages again after a restore', async () => {
  await using ql = await start('forked')
  await ql.db.execute(`create table t as with recursive n(a) as
    (select 1 union all select a + 1 from n where a < 400) select a, randomblob(3000) from n`)
  for (let i = 1; i <= 4; i++) {
    await ql.client.copyDatabase('main', `fork-${i}`)
    await ql.database(`fork-${i}`).execute('delete from t where a = ?', [i * 90])
  }
  await backup(ql.client, at('forks'))
  await restoreCluster(at('forks'), { dataDir: at('shared') })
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
  expect(await valuesOf(restored.database('fork-3'))).toEqual(await valuesOf(ql.database('fork-3')))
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
  const { position, databases } = await backup(ql.client, at('loaded'), { onProgress })
  done.abort()
  await Promise.all([...writers, changes])
  expect(position.index).toBeGreaterThanOrEqual(acknowledged)
  expect(position.index).toBeLessThan(indexes.at(-1)!)
  expect(databases.map(({ name }) => name)).toEqual(['main', ...names, 'dropped'])

  await restoreCluster(at('loaded'), { dataDir: at('new-0') })
  const peers = await freeAddresses(3)
  const nodes = await Promise.all(
    peers.map((own, i) => start(`new-${i}`, { peers, listen: [own] })),
  )
  const joined = nodes[2]!
  expect(joined.node.clusterId).not.toBe(ql.node.clusterId)
  const included = [...indexes.keys()].filter((a) => indexes[a]! <= position.index)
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
  const { databases } = await backup(ql.client, at('of-many'))
  expect(databases[1]!.file).toBe('Main~2.sqlite')
  const exported: Uint8Array[] = []
  for await (const chunk of ql.db.export()) exported.push(chunk)
  expect(fs.readFileSync(at('of-many', 'main.sqlite')).equals(Buffer.concat(exported))).toBe(true)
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
  expect(await bare.cluster.access.principals()).toMatchObject([{ name: 'api' }])
  await expect(
    connect({ addresses: bare.node.addresses, token, timeoutMs: 120_000 }),
  ).rejects.toMatchObject({ code: 'AUTHENTICATION_FAILED' })
})

test('a restored cluster has the policy for roles, and ends a schedule and top of the original one', async () => {
  const peers = await freeAddresses(2)
  const originals = await Promise.all(
    peers.map((own, i) => start(`original-${i}`, { peers, listen: [own] })),
  )
  const policy = { voters: 7, standbys: 2, replaceAfterMs: 77_000 }
  await originals[0]!.cluster.setPolicy(policy)
  await using client = await connect({ addresses: peers, secret, timeoutMs: 120_000 })
  await backup(client, at('with-policy'))
  fs.writeFileSync(at('secret'), secret, { mode: 0o600 })
  const top = spawn(process.execPath, [
    BIN,
    'top',
    '-c',
    peers[0]!,
    '-s',
    at('secret'),
    '-n',
    '0',
    '-i',
    '200',
  ])
  onTestFinished(() => void top.kill())
  const topError = top.stderr.toArray()
  await once(top.stdout.resume(), 'data')
  await Promise.all(originals.map((node) => node.close()))
  await restoreCluster(at('with-policy'), { dataDir: at('successor'), withoutPrincipals: true })
  await using restored = await start('successor', { peers, listen: [peers[0]!] })
  expect((await restored.cluster.status()).policy).toEqual(policy)
  const end = new AbortController()
  const schedule = { everyMs: 1_000, onError: () => end.abort(), signal: end.signal }
  await expect(runBackupSchedule(client, at('ended'), schedule)).rejects.toMatchObject({
    code: 'WRONG_CLUSTER',
  })
  expect((await topError).join('')).toContain('WRONG_CLUSTER')
})

test('a backup is private, replaces no directory, and leaves nothing if it fails', async () => {
  for (const name of ['.', ...fs.readdirSync(at('first'))])
    expect(fs.statSync(at('first', name)).mode & 0o077, name).toBe(0)
  await expect(backup(source.client, at('first'))).rejects.toThrow('exists')
  const abort = new AbortController()
  const options = { signal: abort.signal, onProgress: () => abort.abort() }
  await expect(backup(source.client, at('failed', 'a'), options)).rejects.toMatchObject({
    code: 'ABORTED',
  })
  expect(fs.readdirSync(at('failed'))).toEqual([])
})

const replaceText = (from: string, to: string) => (path: string) =>
  fs.writeFileSync(path, fs.readFileSync(path, 'latin1').replace(from, to), 'latin1')

test.each<[string, string, (path: string) => void]>([
  ['changed', 'shop.sqlite', replaceText('TABLE t', 'TABLE u')],
  ['truncated', 'shop.sqlite', (path) => fs.truncateSync(path, 4096)],
  ['missing', 'shop.sqlite', fs.rmSync],
  ['changed', 'manifest.json', replaceText('"pagesMax": 256', '"pagesMax": 257')],
  ['missing', 'manifest.json', fs.rmSync],
])('a backup with a %s %s is refused before anything changes', async (kind, file, damage) => {
  const copy = at(`${kind}-${file}`)
  fs.cpSync(at('first'), copy, { recursive: true })
  damage(join(copy, file))
  const error = { code: 'BACKUP_DAMAGED', message: expect.stringContaining(file) }
  await expect(restoreCluster(copy, { dataDir: at('never') })).rejects.toMatchObject(error)
  expect(fs.existsSync(at('never'))).toBe(false)
  const { position } = source.client
  const restoring = restoreDatabase(source.client, copy, { database: 'shop', as: 'never' })
  await expect(restoring).rejects.toMatchObject(error)
  expect(source.client.position).toBe(position)
})

/** Copies the backup `first`, with another manifest and the SHA-256 of that. */
async function copyWith(copy: string, change: (manifest: BackupManifest) => object): Promise<void> {
  const manifest = await verifyBackup(at('first'))
  fs.cpSync(at('first'), copy, { recursive: true })
  for (const file of ['manifest.json', 'SHA256SUMS']) fs.rmSync(join(copy, file))
  await writeManifest(copy, { ...manifest, ...change(manifest) })
}

test.each([{ id: 1 }, { name: 'main' }, { pageCount: 3 }, { file: '../first/shop.sqlite' }])(
  'a manifest whose second database has %o does not pass the check',
  async (change) => {
    const copy = at(`edited-${Object.keys(change).join()}`)
    await copyWith(copy, ({ databases: [main, shop] }) => ({
      databases: [main, { ...shop, ...change }],
    }))
    await expect(verifyBackup(copy)).rejects.toMatchObject({ code: 'BACKUP_DAMAGED' })
  },
)

test('of two machines that have restored a backup, the second does not start', async () => {
  const peers = await freeAddresses(2)
  for (const i of [0, 1]) await restoreCluster(at('first'), { dataDir: at(`twice-${i}`) })
  await using _first = await start('twice-0', { peers, listen: [peers[0]!] })
  const second = start('twice-1', { peers, listen: [peers[1]!] })
  await expect(second.then((ql) => ql.close())).rejects.toMatchObject({ code: 'WRONG_CLUSTER' })
})

test('an interrupted restore starts no node and can be repeated; a complete one is not overwritten', async () => {
  const dataDir = at('interrupted')
  const onProgress = ({ phase }: { phase: string }): void => {
    if (phase === 'restoring') throw new Error('crash')
  }
  await expect(restoreCluster(at('first'), { dataDir, onProgress })).rejects.toThrow('crash')
  await expect(start('interrupted')).rejects.toThrow('has not finished')
  // As if the next attempt was killed while it deleted these files.
  fs.rmSync(join(dataDir, 'restoring', 'CURRENT'))
  await restoreCluster(at('first'), { dataDir })
  await expect(restoreCluster(at('first'), { dataDir })).rejects.toThrow('has the data of a node')
  await using restored = await start('interrupted')
  expect(await valuesOf(restored.database('shop'))).toEqual([1])
})

test('one database is added to a running cluster, and replaces another only on request', async () => {
  const { client } = source
  const options = { database: 'shop', as: 'old-shop' }
  await restoreDatabase(client, at('first'), options)
  expect(await client.databases()).toMatchObject([{}, {}, { name: 'old-shop', pagesMax: 256 }])
  await client.database('old-shop').execute('insert into t values (2)')
  await expect(restoreDatabase(client, at('first'), options)).rejects.toMatchObject({
    code: 'DATABASE_EXISTS',
  })
  await restoreDatabase(client, at('first'), { ...options, replace: true })
  expect(await valuesOf(client.database('old-shop'))).toEqual([1])
})

test('a schedule keeps the newest backups through failed runs and restarts', async () => {
  const [parent, everyMs] = [at('scheduled'), 3_600_000]
  // Each wait ends at once, at its time.
  let nowMs = 0
  const clock = {
    ...systemClock,
    nowMs: () => nowMs,
    wallMs: () => nowMs,
    setTimer: (delayMs: number, callback: () => void) =>
      systemClock.setImmediate(() => {
        nowMs += delayMs
        callback()
      }),
  }
  /** Returns the minute of each run. */
  const run = async (client: Client, fails: boolean[]): Promise<number[]> => {
    const minutes: number[] = []
    const end = new AbortController()
    const onEnd = (): void => {
      if (minutes.push(nowMs / 60_000) === fails.length) end.abort()
    }
    const onProgress = (): void => {
      if (fails[minutes.length]) throw new Error('the disk has failed')
    }
    const listeners = { onProgress, onBackup: onEnd, onError: onEnd }
    await runBackupSchedule(client, parent, {
      everyMs,
      keep: 2,
      clock,
      signal: end.signal,
      ...listeners,
    })
    return minutes
  }
  const listing = (): string[] =>
    fs
      .readdirSync(parent)
      .map((name) => name.replace('1970-01-01T', ''))
      .toSorted()
  for (const name of ['.quorumlite-partial-1969-12-31T230000Z-killed', 'notes'])
    fs.mkdirSync(join(parent, name), { recursive: true })
  expect(await run(source.client, [false, false, true, true, true])).toEqual([0, 60, 120, 121, 122])
  expect(listing()).toEqual(['000000Z', '010000Z', 'notes'])
  expect(await run(source.client, [false])).toEqual([122])
  expect(await run(source.client, [false])).toEqual([182])
  await using other = await start('other')
  await run(other.client, [false])
  expect(listing()).toEqual(['020200Z', '030200Z', '040200Z', 'notes'])
})

test('a schedule deletes no backup with writes that the new one lacks, nor one that is made by hand', async () => {
  const parent = at('mixed')
  const changes = [{}, { timelineId: 'before a recovery' }, { index: 1e9 }]
  const paths = changes.map((_, i) => join(parent, `2000-01-01T00000${i}Z`))
  for (const [i, change] of changes.entries())
    await copyWith(paths[i]!, ({ position }) => ({ position: { ...position, ...change } }))
  paths.push(fs.mkdtempSync(join(parent, '.quorumlite-partial-monday-')))
  const end = new AbortController()
  const listeners = { onBackup: () => end.abort(), onError: () => end.abort() }
  await runBackupSchedule(source.client, parent, {
    everyMs: 1_000,
    keep: 1,
    signal: end.signal,
    ...listeners,
  })
  expect(paths.map((path) => fs.existsSync(path))).toEqual([false, true, true, true])
})

test('the commands make, check and restore a backup', async () => {
  fs.writeFileSync(at('secret'), secret, { mode: 0o600 })
  const connection = ['-c', source.node.addresses[0]!, '-s', at('secret'), '--timeout-ms', '120000']
  const made = await quorumlite('backup', ...connection, '--json', at('by-command'))
  expect(JSON.parse(made.out)).toMatchObject({
    position: (await verifyBackup(at('by-command'))).position,
  })
  const restore = (...args: string[]) => quorumlite('restore', ...args, at('by-command'))
  expect((await restore('--check')).out).toContain('No damage')
  expect((await restore('--data', at('founded'))).out).toMatch(
    /tokens are not valid[^]*api[^]*first node of a new cluster/,
  )
  await restore(...connection, '--db', 'shop', '--as', 'added')
  expect(await valuesOf(source.database('added'))).toEqual([1])
})
