import { buffer } from 'node:stream/consumers'
import type { Client, ConsistencyLevel } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { runCommand } from '@quorumlite/harness/command-line'
import { rejectionOf } from '@quorumlite/harness/errors'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { encodeParameters, encodeStatement, QuorumliteError } from '@quorumlite/wire'
import { createTestDatabase } from 'quorumlite/testing'
import { describe, expect, test } from 'vitest'
import { SeededRandom } from '../../sim/random.ts'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { RawClient } from '../../support/raw-client.ts'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'

const KILLS = scaled(2, { nightly: 30 })
const attach = { other: 'tenant-7' }
const BOTH = 'select (select n from t) as a, (select n from other.t) as b'

async function fill(client: Client): Promise<void> {
  await client.execute('create table t (n, filler); insert into t values (0, null)')
  await client.copyDatabase('main', 'tenant-7')
}

async function setUp(nodes = 1, limits = {}) {
  const cluster = await InlineCluster.start({ seed: 3, nodes, node: { limits } })
  const client = await cluster.connect()
  await cluster.run(fill(client))
  const other = client.database('tenant-7')
  await cluster.run(other.execute('update t set n = 7'))
  const errorOf = (call: Promise<unknown>) => rejectionOf(cluster.run(call))
  return { cluster, client, other, errorOf }
}

describe('a read with attach', () => {
  test('works as a query, a stream, a description and a transaction, on any node', async () => {
    const { cluster, client, other, errorOf } = await setUp(3)
    const read = async (): Promise<void> => {
      for (const [b, consistency] of (['linearizable', 'session'] as const).entries()) {
        await other.execute('update t set n = ?', [b])
        const options = { attach, consistency, readFrom: 3 }
        expect(await client.query(BOTH, [], options)).toEqual([{ a: 0, b }])
        for await (const row of client.stream(BOTH, [], options)) expect(row).toEqual({ a: 0, b })
      }
      const { columns } = await client.describe('select n from OTHER.t', { attach })
      expect(columns).toMatchObject([{ table: 't', column: 'n' }])
      await using tx = await client.begin({ attach, readOnly: true })
      await other.execute('update t set n = 8')
      await client.importDatabase('tenant-7', await buffer(client.export()), { replace: true })
      await tx.execute('create temp table copied as select n from other.t')
      expect(await tx.query('select * from copied')).toEqual([{ n: 1 }])
    }
    await cluster.run(read())
    expect(await errorOf(client.query(BOTH))).toMatchObject({ message: 'no such table: other.t' })
    for (const i of [0, 1, 2]) expect(cluster.pins(i)).toBe(0)
  })

  test('has up to ten databases, whose pages may be on disk', async () => {
    const { cluster, client, other, errorOf } = await setUp(1, { pageMemoryBytes: 256 << 10 })
    const names = Array.from({ length: 10 }, (_, i) => `d${i}`)
    for (const name of names) {
      await cluster.run(other.execute('insert into t values (1, randomblob(20000))'))
      await cluster.run(client.copyDatabase('tenant-7', name))
    }
    await cluster.stopNode(0)
    await cluster.startNode(0)
    const all = Object.fromEntries(names.map((name) => [name, name]))
    const sum = names.map((name) => `(select sum(length(hex(filler))) from ${name}.t)`).join('+')
    const rows = await cluster.run(client.query(`select ${sum} as n`, [], { attach: all }))
    expect(rows).toEqual([{ n: 55 * 40_000 }])
    expect(cluster.machines[0]!.engine!.memoryUsage().misses).toBeGreaterThan(50)
    const error = await errorOf(client.query('select 1', [], { attach: { ...all, ...attach } }))
    expect(error.message).toContain('attachedDatabasesMax')
  })

  test('refuses bad aliases, and whatever may write', async () => {
    const { cluster, client, errorOf } = await setUp()
    const query = (given: unknown, text = 'select 1') =>
      errorOf(client.query(text, [], { attach: given as typeof attach }))
    for (const bad of [
      { Main: 'a' },
      { temp: 'a' },
      { 'a"b': 'a' },
      { a: 'a', A: 'b' },
      ['a'],
      'a',
    ])
      expect(await query(bad)).toMatchObject({ code: 'INVALID_ARGUMENT' })
    expect(await query({ a: 7 })).toMatchObject({ code: 'INVALID_ARGUMENT' })
    expect(await query({ a: 'missing' })).toMatchObject({ code: 'DATABASE_NOT_FOUND' })
    for (const text of ['delete from other.t', 'detach other', "attach '1.1' as b", 'vacuum other'])
      expect(await query(attach, text)).toMatchObject({ code: 'STATEMENT_REFUSED' })
    const options = { attach } as object
    const inTransaction = (text: string, given?: object) =>
      client.transaction((tx) => tx.execute(text, [], given), { attach, readOnly: true })
    for (const call of [
      () => client.execute('delete from t', [], options),
      () => client.batch(['delete from t'], options),
      () => client.executeMany('insert into t values (?, 0)', [[1]], options),
      () => client.begin(options),
      () => inTransaction('select 1', { attach: { other: 'main' } }),
    ])
      expect(await errorOf(call())).toMatchObject({
        code: 'INVALID_ARGUMENT',
        hint: expect.stringContaining('readOnly'),
      })
    expect(await errorOf(inTransaction('delete from other.t'))).toMatchObject({
      code: 'STATEMENT_REFUSED',
    })

    const raw = await RawClient.open(cluster, 0, 'raw')
    const read = {
      database: 'main',
      consistency: 'stale',
      minimum: undefined,
      stalenessMaxMs: 0,
    } as const
    const as = (alias: string) => [{ alias, database: 'tenant-7' }]
    const statement = encodeStatement({ sql: 'select 1', parameters: encodeParameters([]) })
    const bodies = [
      { kind: 'query', value: { ...read, statement, window: 0, attach: as('a\0b') } },
      { kind: 'begin', value: { ...read, readOnly: false, attach: as('a') } },
    ] as const
    for (const body of bodies) expect(await raw.codeOf(body)).toBe('INVALID_ARGUMENT')
  })

  test('needs the right to read each database, until its end', async () => {
    const { cluster, client, errorOf } = await setUp()
    const { access } = clusterOf(client)
    await cluster.run(access.grant('report', 'read', 'main'))
    const { token } = await cluster.run(access.createToken('report'))
    const reader = await cluster.connect({ secret: undefined, token })
    for (const name of ['tenant-7', 'missing']) {
      const options = { attach: { other: name }, readOnly: true }
      const message = `principal 'report' does not have the role 'read' for database '${name}'`
      expect(await errorOf(reader.query('select 1', [], options))).toMatchObject({ message })
      expect(await errorOf(reader.begin(options))).toMatchObject({ message })
    }
    await cluster.run(access.grant('report', 'read', 'tenant-7'))
    const tx = await cluster.run(reader.begin({ attach, readOnly: true }))
    expect(await cluster.run(tx.query(BOTH))).toEqual([{ a: 0, b: 7 }])
    await cluster.run(access.revokeGrant('report', 'tenant-7'))
    expect(await errorOf(tx.query(BOTH))).toMatchObject({ code: 'TRANSACTION_LOST' })
    await cluster.clock.advance(10)
    expect(cluster.pins(0)).toBe(0)
  })

  test('is never answered as a point read of the main database', async () => {
    await using db = await createTestDatabase()
    const options = { consistency: 'stale', attach: { other: 'missing' } } as const
    for (let i = 0; i < 3; i++) await db.query('select 1', [], { consistency: 'stale' })
    await expect(db.query('select 1', [], options)).rejects.toMatchObject({
      code: 'DATABASE_NOT_FOUND',
    })
  })
})

test(
  `two databases that are updated in turn show only states of the log, with ${KILLS} killed leaders`,
  { tags: ['nightly'] },
  async () => {
    await using cluster = await ProcessCluster.start()
    const [writer, reader] = [
      await cluster.connect({ timeoutMs: 60_000 }),
      await cluster.connect({ timeoutMs: 60_000 }),
    ]
    await fill(writer)
    const nodeIds = writer.members.map(({ nodeId }) => nodeId)
    const random = new SeededRandom(SEED)
    let [isRunning, acknowledged, reads] = [true, 0, 0]
    const write = async (): Promise<void> => {
      for (let n = 1; isRunning; acknowledged = n++)
        for (const name of ['main', 'tenant-7'])
          await writer
            .database(name)
            .execute('update t set n = ?, filler = randomblob(?)', [
              n,
              random.pick([10, 10, 50_000]),
            ])
    }
    // Commits may be published between the reads of both databases.
    const pause =
      '(with recursive c(i) as (select 1 union all select i + 1 from c limit 2000) select max(i) from c)'
    const text = `select (select n from t) as a, ${pause}, (select n from other.t) as b`
    const readOnce = async (consistency: ConsistencyLevel): Promise<void> => {
      const floor = consistency === 'stale' ? 0 : acknowledged
      const options = {
        attach,
        consistency,
        ...(consistency === 'session' && { position: writer.position! }),
        readFrom: random.pick(nodeIds),
        timeoutMs: 1_000,
      }
      type Pair = { a: number; b: number }
      const [{ a, b }] = random.chance(0.7)
        ? ((await reader.query<Pair>(text, [], options)) as unknown as [Pair])
        : await reader.transaction(
            async (tx) =>
              [
                {
                  ...(await tx.query<Pair>('select n as a from t'))[0]!,
                  ...(await tx.query<Pair>('select n as b from other.t'))[0]!,
                },
              ] as const,
            { ...options, readOnly: true },
          )
      expect([0, 1]).toContain(a - b)
      expect(b).toBeGreaterThanOrEqual(floor)
      reads++
    }
    const read = async (consistency: ConsistencyLevel): Promise<void> => {
      while (isRunning)
        await readOnce(consistency).catch((error: unknown) => {
          // The node that it names may be down.
          if (!(error instanceof QuorumliteError && error.retryable)) throw error
        })
    }
    for (const nodeId of nodeIds) await writer.query('select 1', [], { readFrom: nodeId })
    const levels = ['linearizable', 'session', 'stale', 'stale', 'stale', 'stale'] as const
    const running = Promise.all([write(), ...levels.map(read)])
    const work = async (readCount: number): Promise<void> => {
      const [writesDue, readsDue] = [acknowledged + 50, reads + readCount]
      const done = async (): Promise<void> => {
        await expect.poll(() => acknowledged >= writesDue && reads >= readsDue).toBe(true)
      }
      await Promise.race([running, done()])
    }
    try {
      for (let round = 0; round < KILLS; round++) {
        await work(300)
        const leader = await cluster.leader(writer)
        await cluster.nodes[leader]!.kill()
        await work(0)
        await cluster.startNode(leader)
      }
      await work(300)
    } finally {
      isRunning = false
    }
    await running
    console.log(`${reads} reads of ${2 * acknowledged} commits`)

    const connection = ['--connect', cluster.addresses[0]!, '--secret', cluster.secretFile]
    const output = await runCommand(
      'sql',
      ...connection,
      '--json',
      '--attach',
      'other=tenant-7',
      BOTH,
    )
    expect(JSON.parse(output)).toMatchObject({ rows: [[acknowledged, acknowledged]] })
  },
)
