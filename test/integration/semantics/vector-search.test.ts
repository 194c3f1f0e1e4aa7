import { createSeededRandom } from '@quorumlite/runtime'
import { changes, enableChanges, liveQuery } from 'quorumlite/changes'
import { describe, expect, test } from 'vitest'
import { scriptToFile } from '../../../packages/cli/src/load/script-to-file.ts'
import { SEED } from '../../support/seed.ts'
import { distanceOf, toBlob } from '../../support/vectors.ts'
import { useCluster } from './support.ts'

const on = useCluster({ seed: 50, nodes: 3 })

const DOC = `
  create table doc (id integer primary key, e F32_BLOB(2));
  insert into doc values (1, vector32('[1,0]')), (2, vector32('[0,1]')), (3, null), (4, '[5,4]');`
const INDEX = 'create index doc_idx on doc (libsql_vector_idx(e))'

const nearest = async (k = 9, index = 'doc_idx'): Promise<unknown[]> =>
  (await on.rows(`select id from vector_top_k('${index}', '[1,1]', ${k})`)).flat()
const failure = (reason: string, code = 'SQL_ERROR'): object => ({
  code,
  message: expect.stringContaining(reason),
})

describe('vector_top_k', () => {
  test.each(['cos', 'l2'] as const)(
    'finds the nearest rows by %s, on every node',
    async (metric) => {
      const random = createSeededRandom(SEED)
      const draw = (): number[] =>
        Array.from({ length: 19 }, () => Math.fround(random.next() - 0.5))
      const vectors = Array.from({ length: 200 }, draw)
      await on.execute(`create table doc (e F32_BLOB(19));
      create index doc_idx on doc (libsql_vector_idx(e, 'metric=${metric}', 'max_neighbors=8'))`)
      const inserted = vectors.map((vector) => [new Float32Array([0, ...vector]).subarray(1)])
      await on.run(on.db.executeMany('insert into doc values (?)', inserted))
      for (const node of on.nodeIds) {
        const query = draw()
        const search = "select id from vector_top_k('doc_idx', ?, 10)"
        const found = await on.run(on.db.query(search, [toBlob(query)], { readFrom: node }))
        const distances = vectors.map((vector) => distanceOf(metric, vector, query))
        // Distances are compared instead of ids, because rounding may swap two that are nearly equal.
        expect(found.map(({ id }) => distances[Number(id) - 1])).toEqual(
          distances
            .toSorted((a, b) => a - b)
            .slice(0, 10)
            .map((it) => expect.closeTo(it, 5)),
        )
      }
    },
  )

  test('leaves out NULL, orders equal distances by key, and puts a vector of zeros last', async () => {
    await on.execute(`${DOC} ${INDEX}; insert into doc values (0, '[0,0]')`)
    expect([await nearest(), await nearest(2), await nearest(0)]).toEqual([
      [4, 1, 2, 0],
      [4, 1],
      [],
    ])
  })

  test.each([
    ['create index doc_idx on doc (libsql_vector_idx(e)) where id > 1 or id < 0 -- )', [4, 2]],
    [
      `create index "doc_idx" /* ( */ on [doc] (("LIBSQL_vector_idx"(\`e\` /* , */, 'Metric=L2')) desc)`,
      [1, 2, 4],
    ],
    [
      "create unique index if not exists main.doc_idx on doc (libsql_vector_idx(e, 'dimensions=7'));",
      [4, 1, 2],
    ],
    [
      `${INDEX}; alter table doc rename e to "a "")'b"; alter table doc rename to "where ("`,
      [4, 1, 2],
    ],
    [`${INDEX}; delete from doc where id = 4; update doc set e = '[2,2]' where id = 3`, [3, 1, 2]],
  ])('follows %s', async (sql, expected) => {
    await on.execute(DOC)
    await on.execute(sql)
    expect(await nearest()).toEqual(expected)
    await on.execute('vacuum')
    expect([await nearest(), await on.rows('pragma integrity_check')]).toEqual([expected, [['ok']]])
  })

  test('returns the primary key of a table without rowid', async () => {
    await on.execute(`create table doc (e FLOAT32(2), name primary key) without rowid; ${INDEX};
      insert into doc values ('[1,0]', 'far'), ('[1,1]', 'near')`)
    expect(await nearest()).toEqual(['near', 'far'])
  })

  test('works in a join, a view, a write, and for each row of another table', async () => {
    await on.execute(`${DOC} ${INDEX};
      create view best as select doc.* from doc join vector_top_k('doc_idx', '[1,1]', 1) as top on top.rowid = doc.id`)
    expect(await on.rows('select id from best')).toEqual([[4]])
    const pairs =
      "select doc.id, top.id from doc, vector_top_k('doc_idx', e, 2) as top where e notnull and top.id <> doc.id"
    expect(await on.rows(pairs)).toEqual([
      [1, 4],
      [2, 4],
      [4, 1],
    ])
    await on.execute(
      "delete from doc where id in (select id from vector_top_k('doc_idx', '[1,1]', 2))",
    )
    expect(await nearest()).toEqual([2])
  })

  test('searches an attached database', async () => {
    await on.execute(`${DOC} ${INDEX}`)
    const search = "select id from vector_top_k('other.doc_idx', '[1,1]', 1)"
    const found = await on.run(on.client.query(search, [], { attach: { other: on.db.name } }))
    expect([...found]).toEqual([{ id: 4 }])
  })

  test.each([
    ["'nothing', '[1,1]', 1", 'index not found: nothing'],
    ["'plain', '[1,1]', 1", 'plain is not a vector index'],
    ["'doc_idx', '[1,1,1]', 1", 'dimensions are different: 3 != 2'],
    ["'doc_idx', 'x', 1", "must start with '['"],
    ["'doc_idx', '[1,1]', -1", 'non-negative integer'],
    ["'doc_idx', '[1,1]', 1.5", 'non-negative integer'],
    ["'doc_idx', '[1,1]'", 'takes an index, a vector and k'],
  ])('refuses the arguments %s', async (list, reason) => {
    await on.execute(`${DOC} ${INDEX}; create index plain on doc (e)`)
    await expect(on.rows(`select * from vector_top_k(${list})`)).rejects.toMatchObject(
      failure(reason),
    )
  })

  test('keeps a live query current, and the feed has only the rows', async () => {
    await on.execute(DOC)
    await on.run(enableChanges(on.db))
    await on.execute(INDEX)
    const feed = changes(on.db)
    await on.run(feed.ready())
    const live = liveQuery(on.db, "select id from vector_top_k('doc_idx', '[1,1]', 1)")
    const results = live[Symbol.asyncIterator]()
    expect([...(await on.run(results.next())).value!]).toEqual([{ id: 4 }])
    await on.execute("insert into doc values (5, vector32('[3,3]'))")
    expect([...(await on.run(results.next())).value!]).toEqual([{ id: 5 }])
    const firstChanges = async (): Promise<unknown> => {
      for await (const batch of feed) if (batch.changes.length > 0) return batch.changes
      return []
    }
    expect(await on.run(firstChanges())).toMatchObject([
      { op: 'insert', table: 'doc', after: { id: 5, e: new Uint8Array(toBlob([3, 3])) } },
    ])
    await on.run(Promise.all([live.close(), feed.close()]))
  })
})

describe('a vector index', () => {
  test('refuses a vector of another length, also if another index has that length', async () => {
    await on.execute(`create table doc (a F32_BLOB(2), b F32_BLOB(3));
      create index a on doc (libsql_vector_idx(a))`)
    await on.run(
      on.db.transaction(async (tx) => {
        await tx.execute('create index b on doc (libsql_vector_idx(b))')
        await tx.execute("insert into doc values ('[1,2]', '[1,2,3]')")
        for (const [change, reason] of [
          ['a = b', 'dimensions are different: 3 != 2'],
          ['b = a', 'dimensions are different: 2 != 3'],
          ["a = x'0000c07f00000000'", 'NaN'],
          ['a = 1', 'got INTEGER'],
        ])
          await expect(tx.execute(`update doc set ${change}`)).rejects.toMatchObject(
            failure(reason!),
          )
      }),
    )
    expect(await on.rows('select * from doc')).toEqual([['[1,2]', '[1,2,3]']])
  })

  test.each([
    ['libsql_vector_idx(three)', 'dimensions are different: 2 != 3'],
    ['libsql_vector_idx(plain)', "has type 'BLOB', expected F32_BLOB(n)"],
    ['libsql_vector_idx(wide)', "has type 'F64_BLOB(2)'"],
    ['libsql_vector_idx(huge)', 'between 1 and 65536'],
    ["libsql_vector_idx(two, 'metric=dot')", "invalid vector index parameter 'metric=dot'"],
    ['libsql_vector_idx(two), plain', 'a single call to libsql_vector_idx'],
    ['plain, libsql_vector_idx(two)', 'a single call to libsql_vector_idx'],
    ['libsql_vector_idx(vector32(two))', 'a single call to libsql_vector_idx'],
    ['libsql_vector_idx()', 'a single call to libsql_vector_idx'],
  ])('is not created on (%s)', async (list, reason) => {
    await on.execute(`create table t (two F32_BLOB(2), three F32_BLOB(3), plain BLOB, wide F64_BLOB(2), huge F32_BLOB(65537));
      insert into t (three) values ('[1,2]')`)
    await expect(on.execute(`create index i on t (${list})`)).rejects.toMatchObject(failure(reason))
    expect(await on.rows("select * from sqlite_schema where type = 'index'")).toEqual([])
  })
})

describe('a load', () => {
  /**
   * Imitates libSQL, whose index has no entries, and has its graph in a table.
   * test/http-clients/project/vectors.test.js loads files of libSQL itself.
   */
  const libsqlFile = (schema: string, index = INDEX) =>
    scriptToFile(`${schema}
      create table libsql_vector_meta_shadow (name TEXT PRIMARY KEY, metadata BLOB) WITHOUT ROWID;
      create table doc_idx_shadow (index_key INTEGER, data BLOB, PRIMARY KEY (index_key));
      create index doc_idx on doc (id) where 0;
      pragma writable_schema = on;
      update sqlite_schema set sql = '${index}' where name = 'doc_idx';`)

  test("converts libSQL's index, and its export can be loaded again", async () => {
    await on.run(on.client.importDatabase(on.db.name, await libsqlFile(DOC), { replace: true }))
    const copy = `${on.db.name}-copy`
    await on.run(on.client.importDatabase(copy, () => on.db.export()))
    for (const db of [on.db, on.client.database(copy)]) {
      const valuesOf = async (sql: string): Promise<unknown[]> =>
        (await on.run(db.query(sql, [], { values: true }))).flat()
      expect(await valuesOf('select name from sqlite_schema')).toEqual(['doc', 'doc_idx'])
      expect(await valuesOf('pragma integrity_check')).toEqual(['ok'])
      expect(await valuesOf("select id from vector_top_k('doc_idx', '[1,1]', 9)")).toEqual([
        4, 1, 2,
      ])
      await expect(on.run(db.execute("insert into doc (e) values ('[1]')"))).rejects.toThrow(
        '1 != 2',
      )
    }
  })

  test.each([
    [DOC.replace('F32_BLOB', 'F8_BLOB'), INDEX, "has type 'F8_BLOB(2)'"],
    [DOC.replace('[5,4]', '[5]'), INDEX, 'dimensions are different'],
    [DOC, INDEX.replace('(e)', "(e, ''dimensions=2'')"), 'corrupt (wrong # of entries'],
  ])(
    'refuses an index that cannot work, and changes nothing (%#)',
    async (schema, index, reason) => {
      await on.execute('create table kept (v)')
      const load = on.client.importDatabase(on.db.name, await libsqlFile(schema, index), {
        replace: true,
      })
      await expect(on.run(load)).rejects.toMatchObject(failure(reason, 'UNSUPPORTED_DATABASE_FILE'))
      expect(await on.rows('select name from sqlite_schema')).toEqual([['kept']])
    },
  )
})
