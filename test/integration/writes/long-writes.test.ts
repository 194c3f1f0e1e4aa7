// Writes that take longer than the SQL worker gives them. test/unit/sql/writer/write-threads.test.ts tests the single parts.

import { readdirSync } from 'node:fs'
import { parseSql, SqlSession } from '@quorumlite/client/internal'
import type { Activity } from '@quorumlite/cluster'
import { codeOf } from '@quorumlite/harness/errors'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { connect, migrate, open, type Database, type Quorumlite } from 'quorumlite'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { directoryScratchDisk } from '../../../packages/core/sql/src/writer/threads/directory-scratch-disk.ts'
import { FakeTerminal, startShell } from '../../support/fake-terminal.ts'
import { InlineCluster } from '../../support/inline-cluster.ts'

const series = (count: number): string =>
  `with recursive n(i) as (select 1 union all select i + 1 from n where i < ${count})`
const ENDLESS = `insert into t ${series(1e15)} select max(i) from n`
const LONG = `insert into t ${series(5_000)} select i from n`
const PATIENT = { timeoutMs: 120_000 }

describe('in real threads', () => {
  const dataDir = makeDirectory('long-writes')
  let ql: Quorumlite
  let databases = 0

  beforeAll(async () => {
    const functions = new URL('../../support/sql-functions.js', import.meta.url)
    const limits = { statementTimeLimitMs: 20, writeThreads: 2 }
    ql = await open({ dataDir, bootstrap: true, functions, limits })
    await ql.db.execute('create table t (v)')
  })
  afterAll(async () => {
    await ql.close()
    removeDirectory(dataDir)
  })

  async function createDatabase(): Promise<Database> {
    const name = `tenant${++databases}`
    await ql.client.createDatabase(name)
    await ql.client.database(name).execute('create table t (v)')
    return ql.client.database(name)
  }

  async function find({ name }: Database, wanted: Partial<Activity>): Promise<Activity> {
    let found: Activity | undefined
    const pattern = expect.objectContaining({ database: name, ...wanted })
    const look = async (): Promise<unknown> =>
      (found = (await ql.cluster.activity()).activities.find((it) => pattern.asymmetricMatch(it)))
    await expect.poll(look, { timeout: 60_000, interval: 10 }).toBeDefined()
    return found!
  }

  /** Resolves when the endless write of this database runs in a write thread. */
  async function running(db: Database): Promise<Activity> {
    await find(db, { kind: 'write', state: 'running' })
    // The SQL worker answers this only when it has left the write.
    await db.query(`select ${Math.random()}`)
    return find(db, { kind: 'write', state: 'running', phase: 'executing' })
  }

  test('housekeeping gets the time that its caller gives it', async () => {
    const db = await createDatabase()
    await db.execute(
      `insert into t ${series(30_000)} select hex(randomblob(8)) from n`,
      [],
      PATIENT,
    )
    await db.execute('create virtual table search using fts5(v, content = t)')
    await db.execute("insert into search (search) values ('rebuild')", [], PATIENT)
    await db.execute('delete from t where rowid > 10 and twice(rowid) > 0', [], PATIENT)
    await db.execute('vacuum', [], PATIENT)
    expect(await db.query('select count(*) as n from t')).toEqual([{ n: 10 }])
    expect(readdirSync(dataDir).filter((name) => name.startsWith('scratch'))).toEqual([])
  })

  test('a failure undoes all of a write, and a ROLLBACK its block', async () => {
    const db = await createDatabase()
    await db.execute('create unique index v on t (v)')
    const rows = (last: string) => `insert into t ${series(100_000)} select ${last} from n`
    const failed = db.execute(rows('i % 99999'), [], PATIENT)
    await expect(failed).rejects.toMatchObject({ code: 'CONSTRAINT_UNIQUE' })
    await db.execute(`${rows('i')}; begin; delete from t where v % 2; rollback`, [], PATIENT)
    expect(await db.query('select count(*) as n from t')).toEqual([{ n: 100_000 }])
  })

  test('a migration stops only the writes to its table, until its signal', async () => {
    const db = await createDatabase()
    const abort = new AbortController()
    const { signal } = abort
    const migration = codeOf(
      migrate(db, [{ name: '1', sql: ENDLESS }], { signal, baseline: 'none' }),
    )
    const { id } = await running(db)
    const behind = db.execute('insert into t values (1)', [], PATIENT)
    await find(db, { waitsFor: 'writer', blockedBy: id })
    await ql.db.execute('insert into t values (1)')
    expect(await db.query('select count(*) as n from t')).toEqual([{ n: 0 }])
    abort.abort()
    expect(await migration).toBe('ABORTED')
    await behind
  })

  test('a revocation ends the write of a token, whose next one has waited for a thread', async () => {
    const [first, second] = [await createDatabase(), await createDatabase()]
    await ql.cluster.access.grant('tenant', 'write', '*')
    const { id, token } = await ql.cluster.access.createToken('tenant')
    await using tenant = await connect({ addresses: ql.node.addresses, token, outcomeGraceMs: 0 })
    const write = ({ name }: Database) =>
      codeOf(tenant.database(name).execute(ENDLESS, [], { ...PATIENT, migration: true }))
    const writes = [write(first)]
    await running(first)
    writes.push(write(second))
    await find(second, { waitsFor: 'thread' })
    await ql.cluster.access.revokeToken(id)
    expect(await Promise.all(writes)).not.toContain('ok')
    for (const db of [first, second]) await db.execute('insert into t values (1)')
  })

  test('cancel, a drop and a timeout each end a write, and free its thread', async () => {
    const [a, b] = [await createDatabase(), await createDatabase()]
    const writes = [a, b].map((db) => codeOf(db.execute(ENDLESS, [], PATIENT)))
    await ql.cluster.cancel((await running(a)).id)
    await running(b)
    await ql.client.dropDatabase(b.name)
    expect(await Promise.all(writes)).toEqual(['CANCELLED', 'DATABASE_NOT_FOUND'])
    expect(await codeOf(a.execute(ENDLESS, [], { timeoutMs: 200 }))).toBe('NOT_EXECUTED')
    await a.transaction((tx) => tx.execute(LONG), { long: true })
  })

  test('a transaction is in a write thread with `long`, and not for its time limits', async () => {
    const threadOf = async (options: object): Promise<unknown> =>
      (await ql.db.transaction((tx) => tx.query('select thread() as id'), options))[0]!['id']
    const sqlWorker = await threadOf({})
    expect(await threadOf({ long: true })).not.toBe(sqlWorker)
    for (const options of [PATIENT, { durationMs: Infinity }])
      expect(await threadOf(options)).toBe(sqlWorker)
  })

  test('a scratch file has offsets beyond 2^32', () => {
    const file = directoryScratchDisk(dataDir, 99).create()
    const offsets = [0, 2 ** 32]
    for (const [i, offset] of offsets.entries()) file.write(Uint8Array.of(i + 1), offset)
    const read = new Uint8Array(2)
    for (const [i, offset] of offsets.entries()) file.read(read.subarray(i, i + 1), offset)
    file.close()
    expect([...read]).toEqual([1, 2])
  })
})

describe('in virtual time', () => {
  async function start(seed: number) {
    const cluster = await InlineCluster.start({
      seed,
      node: { limits: { shortWriteSteps: 10_000 } },
    })
    const client = await cluster.connect()
    await cluster.run(client.execute('create table t (v)'))
    return { cluster, client }
  }

  test('a transaction of the shell is in a write thread, unless it is concurrent', async () => {
    const { cluster } = await start(1)
    const scratch = cluster.machines[await cluster.awaitLeader()]!.scratch!
    for (const begin of ['begin', 'begin immediate', 'savepoint s', 'begin concurrent']) {
      let usesScratch = false
      scratch.onOperation = () => void (usesScratch = true)
      const terminal = new FakeTerminal({ isTTY: false })
      const { exit } = startShell(cluster, terminal)
      terminal.input.end(`${begin}; insert into t values (1); commit;`)
      expect(await cluster.run(exit)).toBe(0)
      expect(usesScratch, begin).toBe(begin !== 'begin concurrent')
    }
    await cluster.close()
  })

  test('a plain BEGIN that may give up the write lock also does so if it is long', async () => {
    const { cluster, client } = await start(1)
    await cluster.run(client.execute('create table other (v)'))
    const session = new SqlSession({
      database: () => client,
      beginOptions: { long: true },
      yieldsWhileReading: true,
    })
    const send = (sql: string) => cluster.run(session.run({ parsed: parseSql(sql) }))
    await send('begin')
    await send('select * from t')
    await cluster.run(client.execute('insert into other values (1)'))
    await send(LONG)
    await send('commit')
    expect(await cluster.run(client.query('select count(*) as n from t'))).toEqual([{ n: 5_000 }])
    await cluster.close()
  })

  test.each(['create', 'read'] as const)(
    'a write takes effect once if the leader is killed at the first %s of a scratch file',
    async (moment) => {
      const { cluster, client } = await start(1)
      const leader = await cluster.awaitLeader()
      let isDue = false
      cluster.machines[leader]!.scratch!.onOperation = (it) => void (isDue ||= it === moment)
      const write = client.execute(LONG)
      await cluster.until(() => isDue, 'scratch file')
      cluster.crash(leader)
      expect((await cluster.run(write)).changes).toBe(5_000)
      expect(await cluster.run(client.query('select count(*) as n from t'))).toEqual([{ n: 5_000 }])
      await cluster.close()
    },
  )

  test('the writes that wait for a held database leave room for those of others', async () => {
    const { cluster, client } = await start(2)
    await cluster.run(client.createDatabase('other'))
    const held = await cluster.run((await cluster.connect()).begin({ long: true }))
    const waiting = Array.from({ length: 600 }, () => client.execute('insert into t values (1)'))
    await cluster.run(
      client.database('other').execute('create table t (v)', [], { timeoutMs: 500 }),
    )
    await cluster.run(Promise.all([held.commit(), ...waiting]))
    await cluster.close()
  })

  test('a long transaction may ask for more than `transactionTotalMs`, and a write behind it times out', async () => {
    const { cluster, client } = await start(3)
    const holder = await cluster.connect()
    const held = await cluster.run(holder.begin({ long: true, durationMs: 3_600_000 }))
    const write = client.execute('insert into t values (1)', [], { timeoutMs: 100 })
    expect(await cluster.run(codeOf(write))).toBe('NOT_EXECUTED')
    await cluster.run(held.commit())
    await cluster.close()
  })
})
