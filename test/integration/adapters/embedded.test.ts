import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { MAIN } from '@quorumlite/harness/command-line'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { drizzle } from '@quorumlite/orms/drizzle'
import { QuorumliteDialect } from '@quorumlite/orms/kysely'
import { createSecretFile } from '@quorumlite/transport'
import { Kysely, sql } from 'kysely'
import { freeAddresses, migrate, open, type Quorumlite, real } from 'quorumlite'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'

// The tools on three nodes of open(), with real files and sockets.

const directory = makeDirectory('tools')
const secret = { file: join(directory, 'cluster.secret') }
let nodes: Quorumlite[] = []

beforeAll(async () => {
  await createSecretFile(secret.file)
  const peers = await freeAddresses(3)
  const shared = { peers, secret, client: { timeoutMs: 120_000, waitForMajority: true } }
  nodes = await Promise.all(
    peers.map((address, i) =>
      open({
        ...shared,
        threads: 'inline',
        dataDir: join(directory, `node-${i}`),
        listen: [address],
      }),
    ),
  )
})

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.close()))
  removeDirectory(directory)
})

function directoryWith(files: Record<string, string | Uint8Array>): string {
  const migrationsDir = makeDirectory('migrations', directory)
  for (const [name, content] of Object.entries(files))
    writeFileSync(join(migrationsDir, name), content)
  return migrationsDir
}

test('stale reads of the adapters are answered by the node of their process', async () => {
  const scan = 'select count(*) from sqlite_schema'
  for (const { db, node } of nodes) {
    using query = vi.spyOn(db, 'query')
    const dialect = new QuorumliteDialect({ database: db, consistency: 'stale' })
    await sql.raw(scan).execute(new Kysely({ dialect }))
    await drizzle(db, { consistency: 'stale' }).all(scan)
    expect(query.mock.settledResults.map(({ value }) => value.nodeId)).toEqual([
      node.nodeId,
      node.nodeId,
    ])
  }
})

test('real(), declared types and describe() work on worker threads, in repeated and in local reads', async () => {
  await using node = await open({ dataDir: join(directory, 'threads'), bootstrap: true })
  const { db } = node
  await db.execute(
    'create table jar (id integer primary key, price decimal); insert into jar values (1, 7)',
  )
  const select = 'select price, price / ? as half from jar where id = 1'
  // A node answers a repeated read by key without its SQL worker.
  for (const consistency of ['linearizable', 'stale'] as const) {
    for (let i = 0; i < 20; i++) {
      const rows = await db.query(select, [real(2)], { consistency, columnTypes: true })
      expect([rows, rows.columnTypes]).toEqual([[{ price: 7, half: 3.5 }], ['decimal', null]])
    }
  }
  expect(db.local.get(select, [real(2)])).toEqual({ price: 7, half: 3.5 })
  expect((await db.describe(select)).parameters).toEqual([null])
  expect((await db.describe('select price from jar')).columns).toMatchObject([{ type: 'decimal' }])
})

test('a node instead of its database is refused', () => {
  expect(() => drizzle(nodes[0] as never)).toThrow('expected a quorumlite database')
})

test('the migrate command applies a directory, after a dry run that does not', async () => {
  const migrationsDir = directoryWith({
    '1-a.sql': '\uFEFFcreate table a (n)',
    'README.md': 'not SQL',
  })
  const connection = ['-c', nodes[0]!.node.addresses[0]!, '-s', secret.file, '--timeout', '120s']
  const run = async (option: string) =>
    (
      await promisify(execFile)(process.execPath, [
        MAIN,
        'migrate',
        ...connection,
        '--baseline=none',
        option,
        migrationsDir,
      ])
    ).stdout
  expect(await run('--dry-run')).toBe(
    'would apply 1-a.sql\nrows in a: no table -> 0\nmain would be at version 1\n',
  )
  expect(JSON.parse(await run('--json'))).toEqual({
    applied: ['1-a.sql'],
    version: 1,
    dryRun: false,
  })
  expect(await nodes[1]!.db.query('select * from a')).toEqual([])
})

test(
  'migrate --all reports the databases that failed, by their error',
  { tags: ['nightly'] },
  async () => {
    const { client, node } = nodes[0]!
    for (const name of ['shop-a', 'shop-b', 'shop-c']) await client.createDatabase(name)
    for (const name of ['shop-a', 'shop-c'])
      await client.database(name).execute('create table b (n)')
    const migrationsDir = directoryWith({ '1-b.sql': 'create table b (n)' })
    const connection = ['-c', node.addresses[0]!, '-s', secret.file, '--timeout', '120s']
    const run = (...args: string[]) =>
      promisify(execFile)(process.execPath, [
        MAIN,
        'migrate',
        migrationsDir,
        ...connection,
        ...args,
      ])

    await expect(
      run('--all', '--prefix', 'shop-', '--concurrency', '1', '--baseline', 'none'),
    ).rejects.toMatchObject({
      code: 1,
      stdout: `shop-a: failed
shop-b: applied 1-b.sql
shop-c: failed
3 databases: 1 migrated, 0 up to date, 2 failed\n`,
      stderr: expect.stringMatching(
        /1-b.sql failed at line 1: .*exists.*\n {2}in shop-a, shop-c\n$/s,
      ),
    })
    expect(JSON.parse((await run('--all', '--prefix', 'shop-b', '--json')).stdout)).toEqual({
      migrated: [{ database: 'shop-b', applied: [], version: 1 }],
      failed: [],
      skipped: [],
      dryRun: false,
    })
    await expect(run('--all', '--prefix', 'shpo-')).rejects.toThrow(
      'no database name starts with shpo-',
    )
    await expect(run('--all', '--prefix', '')).rejects.toThrow('--prefix must not be empty')
    await expect(run('--prefix', 'shop-')).rejects.toThrow('require --all')
  },
)

test('a directory that is missing, empty or not in UTF-8 is refused', async () => {
  const { db } = nodes[0]!
  await expect(migrate(db, join(directory, 'missing'))).rejects.toThrow('missing cannot be read')
  await expect(migrate(db, directoryWith({}))).rejects.toThrow('contains no .sql files')
  await expect(migrate(db, directoryWith({ '1.sql': Uint8Array.of(0xe4) }))).rejects.toThrow(
    '1.sql cannot be read',
  )
})
