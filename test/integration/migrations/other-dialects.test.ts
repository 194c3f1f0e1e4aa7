import { migrate } from '@quorumlite/migrations'
import { expect, test, vi } from 'vitest'
import { useCluster } from '../semantics/support.ts'

const on = useCluster({ seed: 47, nodes: 1 })

const all = async (sql) => [...(await on.run(on.db.query(sql, [], { values: true })))]
const apply = (scripts, options) =>
  on.run(
    migrate(
      on.db,
      scripts.map((sql, i) => ({ name: `${i + 1}-step`, sql })),
      options,
    ),
  )

const START = `create table ship (id integer primary key autoincrement, flag text);
  create table cargo (ship_id references ship on delete cascade);
  create index ship_flag on ship (flag);
  create trigger loading after insert on ship begin insert into cargo values (new.id); end;
  insert into ship values (1, null), (9, 'x'); delete from cargo where ship_id = 9; delete from ship where id = 9`
const ALTER = `ALTER TABLE ship ALTER COLUMN "flag" TO "flag" text NOT NULL DEFAULT 'none';`

test('ALTER COLUMN keeps rows, children, indexes, triggers and the counter', async () => {
  const second = `PRAGMA foreign_keys = ON; begin; alter table ship add size; update ship set flag = 'no';
    ${ALTER} ALTER TABLE ship ALTER COLUMN size TO size integer DEFAULT 7; commit;`
  await expect(apply([START, `\n${ALTER}`])).rejects.toThrow(/2-step failed at line 2: NOT NULL/)
  await apply([START, second])
  await on.run(on.db.execute('insert into ship default values'))
  expect(await all('select * from ship indexed by ship_flag order by id')).toEqual([
    [1, 'no', null],
    [10, 'none', 7],
  ])
  expect(await all('select * from cargo')).toEqual([[1], [10]])
})

test('ALTER COLUMN does not drop a column that another client adds meanwhile', async () => {
  const start = `${START}; update ship set flag = 'no'`
  await apply([start])
  const batch = on.db.batch.bind(on.db)
  vi.spyOn(on.db, 'batch').mockImplementationOnce(async (...args) => {
    await on.db.execute('alter table ship add late')
    return batch(...args)
  })
  await expect(apply([start, ALTER])).rejects.toThrow('changed by another client')
  await apply([start, ALTER])
  expect(await all('select late from ship')).toEqual([[null]])
})

test('double-quoted strings need the option that their error names', async () => {
  const scripts = ['create table t (v); insert into t values ("a")']
  const hint = expect.stringContaining('doubleQuotedStrings')
  await expect(apply(scripts)).rejects.toMatchObject({ hint })
  await apply(scripts, { doubleQuotedStrings: true })
  expect(await all('select v from t')).toEqual([['a']])
})
