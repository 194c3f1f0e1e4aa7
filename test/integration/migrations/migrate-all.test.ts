import { type Client, type Migration, migrate, migrateAll } from 'quorumlite'
import { expect, onTestFinished, test, vi } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { useSharedCluster } from '../../support/shared-cluster.ts'

const run = useSharedCluster(73)

// None of them can run twice unnoticed.
const MIGRATIONS: Migration[] = [
  { name: '1-create', sql: 'create table t (n); insert into t values (0)' },
  { name: '2-count', sql: 'update t set n = n + 1' },
  { name: '3-unique', sql: 'create unique index t_n on t (n)' },
]

/** Creates databases that have the first migration. */
async function createTenants(client: Client, prefix: string, count: number) {
  const names = Array.from({ length: count }, (_, i) => `${prefix}-${String(i).padStart(2, '0')}`)
  await client.createDatabase(names[0]!)
  await migrate(client.database(names[0]!), MIGRATIONS.slice(0, 1))
  for (const name of names.slice(1)) await client.copyDatabase(names[0]!, name)
  return { names, databases: (name: string) => name.startsWith(`${prefix}-`) }
}

const valuesOf = (client: Client, names: string[]) =>
  Promise.all(names.map(async (name) => (await client.database(name).query('select n from t'))[0]))

test('a database that fails stops no other, and the next call continues', () =>
  run(async ({ client, db }) => {
    const { names, databases } = await createTenants(client, 'fail', 10)
    const broken = client.database(names[3]!)
    await broken.execute('insert into t values (0)')

    const trial = await migrateAll(client, MIGRATIONS, { databases, dryRun: true })
    expect(trial.failed).toMatchObject([{ database: broken.name }])
    expect(trial.migrated[0]!.tables).toEqual([{ name: 't', rowsBefore: 1, rowsAfter: 1 }])
    expect(await valuesOf(client, names)).toEqual(names.map(() => ({ n: 0 })))

    const counts: number[][] = []
    const first = await migrateAll(client, MIGRATIONS, {
      databases,
      onProgress: ({ done, total }) => counts.push([done, total]),
    })
    expect(counts).toEqual(names.map((_, i) => [i + 1, 10]))
    expect(first.migrated.map(({ database }) => database)).toEqual(names.toSpliced(3, 1))
    expect(first.failed).toMatchObject([
      { database: broken.name, applied: ['2-count'], error: { code: 'CONSTRAINT_UNIQUE' } },
    ])

    await broken.execute('delete from t where rowid = 2')
    const second = await migrateAll(client, MIGRATIONS, { databases })
    expect(second.migrated.filter(({ applied }) => applied.length > 0)).toEqual([
      { database: broken.name, applied: ['3-unique'], version: 3 },
    ])
    expect(await valuesOf(client, names)).toEqual(names.map(() => ({ n: 1 })))
    expect(await db.query('select * from sqlite_schema')).toEqual([])
  }))

test('each migration runs once with three callers, an aborted one, and a killed leader', () =>
  run(async ({ cluster, client }) => {
    const { names, databases } = await createTenants(client, 'race', 30)
    const stop = new AbortController()
    const onProgress = ({ done }: { done: number }) => done === 5 && stop.abort()
    await expect(
      migrateAll(client, MIGRATIONS, { databases, signal: stop.signal, onProgress }),
    ).rejects.toMatchObject({ code: expect.stringMatching(/ABORTED|OUTCOME_UNKNOWN/) })
    expect(await valuesOf(client, names)).toContainEqual({ n: 0 })

    const results = await Promise.all(
      [0, 1, 2].map(async (i) => {
        const own = await cluster.connecting({})
        const result = await migrateAll(own, MIGRATIONS, {
          databases,
          onProgress: ({ done }) => i === 0 && done === 15 && cluster.crash(cluster.leader()!),
        })
        await own.close()
        return result
      }),
    )
    for (const { migrated } of results) expect(migrated).toHaveLength(30)
    expect(await valuesOf(client, names)).toEqual(names.map(() => ({ n: 1 })))
  }))

test('migrates a copy that is made meanwhile, and passes over a dropped database', () =>
  run(async ({ client }) => {
    const { names, databases } = await createTenants(client, 'move', 8)
    let meanwhile: Promise<unknown> | undefined
    const result = await migrateAll(client, MIGRATIONS, {
      databases,
      concurrency: 1,
      onProgress() {
        meanwhile ??= Promise.all([
          client.copyDatabase(names[7]!, 'move-new'),
          client.dropDatabase(names[6]!),
        ])
      },
    })
    await meanwhile
    expect(result.failed).toEqual([])
    expect(result.migrated.at(-1)).toEqual({
      database: 'move-new',
      applied: ['2-count', '3-unique'],
      version: 3,
    })
    const named = await migrateAll(client, MIGRATIONS, { databases: [names[6]!] })
    expect(named.failed).toMatchObject([{ error: { code: 'DATABASE_NOT_FOUND' } }])
  }))

test('finds a copy with the old schema, although another process has migrated all others', () =>
  run(async ({ client }) => {
    const { names, databases } = await createTenants(client, 'late', 1)
    const list = client.databases.bind(client)
    vi.spyOn(client, 'databases').mockImplementationOnce(async () => {
      const listed = await list()
      await client.copyDatabase(names[0]!, 'late-new')
      await migrate(client.database(names[0]!), MIGRATIONS)
      return listed
    })
    const { migrated } = await migrateAll(client, MIGRATIONS, { databases })
    expect(migrated.map(({ database }) => database)).toEqual([names[0], 'late-new'])
  }))

test('begins no more databases at a time than it may, and none after enough failures', () =>
  run(async ({ client }) => {
    const { names, databases } = await createTenants(client, 'stop', 10)
    const wrong = [...MIGRATIONS, { name: '4-wrong', sql: 'drop table missing' }]
    const options = { databases, concurrency: 3, stopAfterFailures: 1 }
    const { failed, skipped } = await migrateAll(client, wrong, options)
    expect(failed.map(({ database }) => database)).toEqual(names.slice(0, 3))
    expect(skipped).toEqual(names.slice(3))
    expect(await valuesOf(client, skipped as string[])).toEqual(skipped.map(() => ({ n: 0 })))
  }))

test('ends if the cluster is down, instead of waiting once for each database', async () => {
  const cluster = await InlineCluster.start({ seed: 3, nodes: 1 })
  onTestFinished(() => cluster.close())
  const client = await cluster.connect()
  const { databases } = await cluster.run(createTenants(client, 'down', 10))
  const onProgress = vi.fn<() => void>().mockImplementationOnce(() => cluster.crash(0))
  const options = { databases, concurrency: 1, timeoutMs: 1_000, onProgress }
  await expect(cluster.run(migrateAll(client, MIGRATIONS, options))).rejects.toMatchObject({
    retryable: true,
  })
  expect(onProgress).toHaveBeenCalledTimes(2)
})

test('a baseline is not recorded in an empty database', () =>
  run(async ({ client, db }) => {
    await client.createDatabase('by-hand')
    await client.database('by-hand').batch([MIGRATIONS[0]!.sql])
    const databases = ['by-hand', db.name]
    await migrateAll(client, MIGRATIONS, { databases, baseline: '1-create' })
    expect(await valuesOf(client, databases)).toEqual([{ n: 1 }, { n: 1 }])
  }))

test.each([
  { databases: 'tenant-*' },
  { databases: [1] },
  { databases: async () => false },
  { databases: [], concurrency: 0 },
  { databases: [], prefix: 'a' },
])('refuses %o', (options) =>
  run(async ({ client }) => {
    await expect(migrateAll(client, MIGRATIONS, options as never)).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
    })
  }),
)

test.each([undefined, {}, { dryRun: false }])('with %o, no database is migrated', (options) =>
  run(async ({ client, db }) => {
    await expect(migrateAll(client, MIGRATIONS, options as never)).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.stringContaining('`databases`'),
    })
    expect(await db.query('select name from sqlite_schema')).toEqual([])
  }),
)
