import { createSeededRandom } from '@quorumlite/runtime'
import { afterEach, expect, test, vi } from 'vitest'
import { CapturedSchema } from '../../../../packages/core/sql/src/capture/captured-schema.ts'
import { OwnStatements } from '../../../../packages/core/sql/src/capture/own-statements.ts'
import { scaled } from '../../../support/scale.mjs'
import { SEED } from '../../../support/seed.ts'
import { CapturedWorker } from '../support/captured-worker.ts'

afterEach(() => void vi.restoreAllMocks())

test('a CREATE statement does not read the rest of the schema again', async () => {
  using db = await CapturedWorker.open()
  await db.enable()
  const script = Array.from(
    { length: 50 },
    (_, i) => `create table t${i} (a); create index i${i} on t${i} (a);
      create view v${i} as select * from t${i};
      create trigger g${i} after delete on t${i} begin select 1; end;`,
  )
  const queries = vi.spyOn(OwnStatements.prototype, 'once')
  await db.run(script.join('\n'))
  const rowsRead = queries.mock.results.flatMap(({ value }) => value).length
  expect(rowsRead).toBeLessThan(200 * 5)
  expect(await db.follow()).toHaveLength(200)
})

test.each([[[]], [['t0', 't1']]])(
  'following a CREATE gives the same feed as comparing whole schemas, for the tables %j',
  async (tables) => {
    const random = createSeededRandom(SEED)
    const below = (limit: number) => Math.floor(random.next() * limit)
    const statement = (): string => {
      const [t, n] = [`t${below(4)}`, below(3)]
      const all = [
        `create table if not exists ${t} (id integer primary key autoincrement, a unique)`,
        `create table ${t} (id, a, primary key (a, id)) without rowid`,
        `create table ${t} as select 1 as id, 2 as a`,
        `create unique index i${n} on ${t.toUpperCase()} (a)`,
        `create trigger g${n} after insert on ${t.toUpperCase()} begin select 1; end`,
        `create view v${n} as select 1 as a`,
        `create trigger w${n} instead of insert on v${n} begin select 1; end`,
        `create virtual table f${n} using fts5 (a, content = '')`,
        `create table f${n}_content (a)`,
        `create temp table x${n} (a)`,
        `insert into ${t} (id, a) values (${below(1e6)}, ${below(1e6)})`,
        `alter table ${t} rename to t${below(4)}`,
        `drop table ${t}`,
        'analyze',
        'savepoint s',
        'rollback to s',
      ]
      return all[below(all.length)]
    }
    const transactions = Array.from({ length: scaled(5, { nightly: 100 }) }, () =>
      Array.from({ length: 20 }, statement),
    )
    const feedOf = async (): Promise<unknown[]> => {
      using db = await CapturedWorker.open()
      await db.run('create table t0 (id, a)', 'create table t1 (id, a)')
      await db.enable({ tables })
      const feed: unknown[] = []
      for (const statements of transactions) {
        feed.push(await db.send({ kind: 'transaction', statements }))
        // Tables that have to be read again are reported in any order.
        const changes = await db.follow()
        feed.push(changes.filter(({ op }) => op !== 'reload'))
        feed.push(new Set(changes.filter(({ op }) => op === 'reload')))
      }
      return feed
    }
    const followed = await feedOf()
    vi.spyOn(CapturedSchema.prototype, 'followCreate').mockReturnValue(undefined)
    expect(followed).toEqual(await feedOf())
  },
)
