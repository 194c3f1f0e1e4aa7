// What a table keeps when a migration rebuilds it.
import { migrate } from '@quorumlite/migrations'
import { beforeEach, describe, expect, test } from 'vitest'
import { useCluster } from '../semantics/support.ts'

const on = useCluster({ seed: 44, nodes: 1 })

const DECIMAL = 'text collate decimal'
const LONG = '123456.123456789012345'
const columns = (type) => `(id integer primary key autoincrement, price ${type}, note text)`
const REBUILDS = {
  'renames its copy': (type) => `create table new_t ${columns(type)};
    insert into new_t select * from T; drop table T; alter table new_t rename to T`,
  'renames the original': (type) => `alter table T rename to old_t; create table T ${columns(type)};
    insert into T select * from old_t; drop table old_t`,
  'copies the rows back': (type) => `create table saved as select * from T; drop table T;
    create table T ${columns(type)}; insert into T select * from saved; drop table saved`,
  'is an ALTER COLUMN': (type) => `alter table T alter column price to price ${type}`,
}
const run = (...scripts) =>
  on.run(
    migrate(
      on.db,
      scripts.map((sql, i) => ({ name: String(i + 1), sql })),
      { baseline: 'none' },
    ),
  )
const runAllowingLoss = (sql) =>
  on.run(
    migrate(on.db, [{ name: '1', sql }], { baseline: 'none', overrides: { 1: ['allow-loss'] } }),
  )
const prices = async () => (await on.rows('select price from T')).flat()
const nextId = async () =>
  (await on.execute('insert into T default values returning id')).rows[0].id

beforeEach(() =>
  on.execute(`create table T ${columns(DECIMAL)};
    insert into T (price, note) values ('${LONG}', '1.10'), ('12.50', null), ('1', null);
    delete from T where id = 3`),
)

describe.each(Object.entries(REBUILDS))('a rebuild that %s', (_, rebuild) => {
  test('keeps decimals and the counter', async () => {
    await run(rebuild(DECIMAL), rebuild(DECIMAL))
    expect(await prices()).toEqual([LONG, '12.50'])
    expect(await nextId()).toBe(4)
  })

  test.each(['numeric', 'real'])('cannot round decimals to %s, except on purpose', async (type) => {
    // A later migration cannot bring the digits back.
    const error = await run(rebuild(type), rebuild(DECIMAL)).catch((it) => it)
    expect(error).toMatchObject({
      code: 'STATEMENT_REFUSED',
      message: expect.stringMatching(/^migration 1 failed.*column price/),
    })
    expect(await prices()).toEqual([LONG, '12.50'])
    await runAllowingLoss(rebuild(type))
    expect(await prices()).toEqual([Number(LONG), 12.5])
  })

  test.each([
    ['real', 'decimal(12,2)'],
    ['text', 'timestamptz'],
    ['integer', 'date epoch-ms'],
  ])('cannot drop the type of a %s %s, even without rows', async (storage, type) => {
    const declared = `${storage.toUpperCase()} CONSTRAINT "type ${type}"`
    await on.execute(`drop table T; create table T ${columns(declared)}`)
    await expect(run(rebuild(storage))).rejects.toMatchObject({
      message: expect.stringContaining(`the type ${type} of column price`),
      hint: expect.stringContaining(`Declare price as ${declared}.`),
    })
    await run(rebuild(declared))
  })
})

test('a decimal can get another type, but cannot pass through a numeric column', async () => {
  const through = REBUILDS['copies the rows back'](DECIMAL).replace(
    'saved as select * from T',
    `saved ${columns('numeric')}; insert into saved select * from T`,
  )
  await expect(run(through)).rejects.toThrow('digits of the decimals in column price')
  await run(REBUILDS['renames its copy']('real constraint "type decimal(12,2)"'))
})

test('an empty table keeps its counter', async () => {
  await run(`delete from T; ${REBUILDS['renames its copy'](DECIMAL)}`)
  expect(await nextId()).toBe(4)
})

test('a table that is replaced without its rows starts anew', async () => {
  await run(`drop table T; create table T ${columns('numeric')}`)
  expect(await nextId()).toBe(1)
})

test('a column without the collation can become numeric', async () => {
  await run('alter table T alter column note to note numeric')
  expect(await on.rows('select note from T')).toEqual([[1.1], [null]])
})

test('an expression may compute other numbers from decimals, under a new name', async () => {
  await run(`create table new_t ${columns('integer').replace('price', 'cents')};
    insert into new_t select id, round(price * 100), note from T; drop table T; alter table new_t rename to T`)
  expect(await on.rows('select cents from T')).toEqual([[12345612], [1250]])
})

test('the counter is carried over before the next statement inserts a row', async () => {
  await on.execute(`${REBUILDS['copies the rows back'](DECIMAL)}; insert into T default values`)
  expect(await on.rows('select max(id) from T')).toEqual([[4]])
})

describe('a table with a trigger and a unique index', () => {
  const rebuild = REBUILDS['renames its copy'](DECIMAL)
  const REFUSED = { code: 'STATEMENT_REFUSED' }
  const dependents = `create unique index one on T (lower(note)) where id > 0;
    create trigger noted after insert on T begin select 1; end`
  beforeEach(() => on.execute(dependents))

  test('can be dropped beside similar tables', async () => {
    await on.execute(
      `create table T_new ${columns(DECIMAL)}; insert into T_new (id) values (1), (2)`,
    )
    await on.execute('drop table T')
  })

  test('can be dropped by a migration after its rows were moved', async () => {
    await run('create table archive as select * from T', 'drop table T')
  })

  test('can be dropped after it has seeded its child, or given a column to another table', async () => {
    await on.execute('create table child (t references T); insert into child select id from T')
    await on.run(on.db.execute('drop table T', [], { foreignKeysOff: true }))
    await on.execute(
      'create table a (id primary key, x); create table b (id); insert into b select id from a',
    )
    await on.execute('drop table a')
  })

  test('can be dropped after its rows went into an older table', async () => {
    await on.execute('create table staging (note unique); create index i on staging (note)')
    await on.execute('insert into T (note) select note from staging')
    await on.execute('drop table staging')
  })

  test('is compared with its copy when a later transaction gives that its name', async () => {
    const steps = rebuild.split(';')
    await on.execute(steps.slice(0, 3).join(';'))
    await expect(on.execute(steps[3]!)).rejects.toMatchObject({
      message: 'rebuilding table T would drop trigger noted',
    })
    await on.execute(`${steps[3]}; ${dependents}`)
    expect(await nextId()).toBe(4)
  })

  test('is known to be copied by a write that arrives with others, or runs in a write thread', async () => {
    const { db } = on
    for (const copy of [
      () =>
        Promise.all(
          ['delete from T where 0', 'insert into c select * from T', 'delete from T where 0'].map(
            (it) => db.execute(it),
          ),
        ),
      () => db.transaction((tx) => tx.execute('insert into c select * from T'), { long: true }),
      () =>
        db.transaction((tx) => tx.execute('insert into c select * from T'), { concurrent: true }),
    ]) {
      await on.execute(`create table c ${columns(DECIMAL)}`)
      await on.run<unknown>(copy())
      await expect(on.execute('drop table T')).rejects.toMatchObject(REFUSED)
      const drop = db.transaction((tx) => tx.execute('drop table T'), { long: true })
      await expect(on.run(drop)).rejects.toMatchObject(REFUSED)
      await on.execute('drop table c')
    }
    await on.execute('drop table T')
  })

  test('keeps the index through a rebuild in single statements, until one names it', async () => {
    const indexes = async () => (await on.rows("select name from pragma_index_list('T')")).flat()
    await on.execute('drop trigger noted')
    for (const last of [dependents.split(';')[0]!, 'drop index if exists ONE']) {
      for (const sql of rebuild.split(';')) await on.execute(sql)
      expect(await indexes()).toEqual(['quorumlite_kept_one'])
      await expect(on.execute("insert into T (note) values ('A'), ('a')")).rejects.toThrow('UNIQUE')
      await on.execute(last)
      expect(await indexes()).toEqual(last.startsWith('create') ? ['one'] : [])
    }
  })

  test('is not copied by a statement that was rolled back', async () => {
    await on.execute(`create table c (id, price, note); begin; savepoint a;
      insert into c select * from T; savepoint b; rollback to A; commit`)
    await on.execute('drop table T; alter table c rename to T')
  })

  test('is followed through a view, a renamed column and a table that already existed', async () => {
    await on.execute(
      'create table c (id integer primary key, a); insert into c select 9, null from T limit 1',
    )
    const sql = `drop trigger noted; create view v as select id, note as n from T; insert into c select * from v;
      drop view v; alter table c rename a to b; drop table T; alter table c rename to T`
    await on.execute(sql)
    await expect(on.execute("insert into T (b) values ('A'), ('a')")).rejects.toThrow('UNIQUE')
  })

  test('has an override that holds for one migration, and that its error shows', async () => {
    const list = [rebuild, dependents, rebuild].map((sql, i) => ({ name: `${i}.sql`, sql }))
    const options = { baseline: 'none', overrides: { '0.sql': ['allow-loss'] } } as const
    await expect(on.run(migrate(on.db, list, options))).rejects.toMatchObject({
      message: expect.stringMatching(/^migration 2.sql failed/),
      hint: expect.stringContaining('(--override 2.sql=allow-loss)'),
    })
  })

  test('has an override that holds only for the SQL string that it begins', async () => {
    const pragma = "PRAGMA quorumlite_overrides = 'allow-loss'"
    await expect(on.run(on.db.batch([`${pragma}; select 1`, rebuild]))).rejects.toMatchObject(
      REFUSED,
    )
    await expect(on.execute(pragma)).rejects.toMatchObject(REFUSED)
    await expect(on.execute("pragma quorumlite_overrides = 'all'; select 1")).rejects.toMatchObject(
      {
        code: 'INVALID_ARGUMENT',
      },
    )
    await on.shell(`begin; ${pragma}; ${rebuild}; commit;`)
  })
})

test('what one rebuild has kept can be removed by name later in its transaction', async () => {
  const rebuild = (
    definition: string,
  ) => `create table c (${definition}); insert into c select * from u;
    drop table u; alter table c rename to u`
  await on.execute('create table u (a unique, b unique)')
  await on.run(
    on.db.batch([
      `${rebuild('a, b unique')}; create unique index i on u (a); drop index i`,
      `pragma quorumlite_overrides = 'allow-loss'; ${rebuild('a, b')}`,
    ]),
  )
  expect(await on.rows("select name from pragma_index_list('u')")).toEqual([])
})

test('rowids stay for a contentless index that triggers fill', async () => {
  const trigger = `create trigger feeds after insert on doc
    begin insert into f (rowid, body) values (new.rowid, new.body); end`
  await on.execute(`create table doc (body); create virtual table f using fts5 (body, content = ''); ${trigger};
    insert into doc values ('a'), ('b'); delete from doc where body = 'a'`)
  const rebuild = (
    list: string,
  ) => `create table c (body not null); insert into c (${list}) select ${list} from doc;
    drop table doc; alter table c rename to doc; ${trigger}`
  await expect(on.execute(rebuild('body'))).rejects.toThrow(
    'rowids that full-text index f refers to',
  )
  await on.execute(rebuild('rowid, body'))
})

test('a rebuild that forgets STRICT is told what else it would lose', async () => {
  await on.execute(
    `create table s (a text collate nocase default 'x' check (a <> ''), b int check (b > 0)) strict`,
  )
  const rebuild = `create table c (a text, b int, check ("b" > 0)); insert into c select * from s;
    drop table s; alter table c rename to s`
  await expect(run(rebuild)).rejects.toThrow(
    "would drop STRICT, the default of a, the collation of a, CHECK (a <> '')",
  )
})

describe('uniqueness', () => {
  const table = (name, email) => `create table ${name} (id integer primary key, ${email});`
  const index = (keys) => `create unique index i${keys.length} on u ${keys};`
  const COPY = 'insert into n select * from u;'
  const SWAP = 'drop table u; alter table n rename to u;'
  const PLAIN = table('n', 'email') + COPY + SWAP
  const UNIQUE = table('u', 'email unique')

  test.each([
    [table('u', 'email collate nocase unique'), table('n', 'email unique') + COPY + SWAP],
    [table('u', 'email') + index('(lower(email))'), PLAIN + index('(email)')],
    [UNIQUE, `${PLAIN} alter table u rename to people`],
    [UNIQUE, PLAIN + index('(email) where id is not null and id > 1')],
    [
      UNIQUE,
      `${table('n', 'email')} insert into n (id) select id from u;
       update n set email = (select email from u where u.id = n.id); ${SWAP}`,
    ],
  ])('of %s is lost by %s', async (setup, rebuild) => {
    await expect(run(`${setup} insert into u values (1, 'a')`, rebuild)).rejects.toThrow('(email)')
  })

  test.each([
    [table('u', 'email collate nocase unique'), PLAIN + index('(lower(email))')],
    [UNIQUE, table('n', 'email collate nocase unique') + COPY + SWAP],
    [UNIQUE, PLAIN + index('(email) where ("email" is not null)')],
    [UNIQUE, `${PLAIN + index('(email)')} alter table u rename to p; alter table p rename to u`],
  ])('of %s is kept by %s', async (setup, rebuild) => {
    await run(`${setup} insert into u values (1, 'a')`, rebuild)
    await expect(on.execute("insert into u values (2, 'a')")).rejects.toThrow('UNIQUE')
  })

  test('is restored by the words of the hint after a column is renamed', async () => {
    const rebuild = (columns) => table('n', columns) + COPY + SWAP
    const { hint } = await run(UNIQUE, rebuild('mail')).catch((it) => it)
    await run(UNIQUE, rebuild(`mail, ${/UNIQUE \(.*?\)/.exec(hint)[0]}`))
    await expect(on.execute("insert into u values (1, 'a'), (2, 'a')")).rejects.toThrow('UNIQUE')
  })

  test('passes from a stand-in to an equivalent index', async () => {
    const steps = `${table('u', 'email')} create unique index old on u (email); ${PLAIN}`
    for (const sql of steps.split(';').filter(Boolean)) await on.execute(sql)
    const indexes = () => on.rows("select name from pragma_index_list('u')")
    expect(await indexes()).toEqual([['quorumlite_kept_old']])
    await on.execute('create unique index new on u (email)')
    expect(await indexes()).toEqual([['new']])
  })
})
