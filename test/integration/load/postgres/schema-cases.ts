import { loadFromPostgres } from 'quorumlite/load'
import { expect, test } from 'vitest'
import type { Servers } from './servers.ts'

/** The columns of a table, and rows in SQL that both databases understand. */
const CONSTRAINED: [definition: string, ...rows: string[]][] = [
  [
    'a numeric check (a > 9.5)',
    "'10'",
    "'9.50'",
    "'9.50000000000000000001'",
    '100',
    "'-20'",
    'null',
  ],
  [
    'a numeric check (a >= 0)',
    "'abc'",
    "''",
    "'1,5'",
    "'1e5'",
    '0.5',
    "'NaN'",
    "'Infinity'",
    'null',
  ],
  [
    'a numeric(30,2), b numeric(4), check (a / b * 3 < 1.5 and -a % 0.25 = 0)',
    '1, 3',
    '1.5, 3',
    '1.1, 3',
  ],
  [
    'a timestamptz, b date, check (a::date <= b and a >= b)',
    "'2027-01-31 12:00', '2027-01-31'",
    "'2027-02-01', '2027-01-31'",
    "'infinity', 'infinity'",
  ],
  ['a numeric unique', "'1.0'", "'1.00'", '1', "'10'"],
  ['a numeric(30,2), b int, check (a >= b)', "'10.00', 9", "'9.00', 10", "'-1', -2"],
  ['a numeric(30,2) check (abs(coalesce(a, 0)) between 1 and 20)', "'-3'", "'100'", 'null'],
  [
    'a numeric(8,2), b numeric(8,2), c numeric(8,2), check (a + b = c)',
    '0.1, 0.2, 0.3',
    '0.1, 0.2, 0.31',
  ],
  ['a numeric(8,3) check (round(a, 2) = 1.01)', '1.005', '1.004'],
  ['a int check (a / 2 = 1 and a % 2 = 1 and -a < 0)', '3', '2', '5'],
  ['a float8, b int, check (a / b > 0.4)', '1, 2', '1, 3'],
  ['a int8 check (a <> 9007199254740993)', '9007199254740993', '9007199254740992'],
  ["a varchar(3) check (a in ('a', 'b''', 'long'))", "'a'", "'A'", "'b'''", "'long'"],
  ["a text check (a <> all ('{x,y}'))", "'x'", "'z'"],
  [
    "a text check (a like 'a\\_%[*]_' and a not like '%!')",
    "'a_b[*]c'",
    "'A_b[*]c'",
    "'ab[*]c'",
    "'a_b*c'",
    "'a_[*]!'",
  ],
  ["a text check (a ilike 'école%')", "'ÉCOLE x'", "'ecole'"],
  ["a text check (a ~* '^[^@\\s]+@[a-z.]{2,}$')", "'É@B.c'", "'a b@cc'", "'a\u2003b@cc'", "'a@b'"],
  ["a text check (a ~ '^[]a[:digit:]]+.$' and a !~ '(?:11)')", "']a1\n'", "'b1'", "'11x'"],
  ['a text check (a = lower(a) and length(trim(a)) > 1)', "'straße'", "'É '", "'Éé'", "' a '"],
  ["a char(3) unique check (a <> 'b')", "'a'", "'a  '", "'b '", "'abcd'"],
  ['a citext unique', "'École'", "'éCOLE'", "'x'"],
  [
    'a uuid primary key',
    `'${'a'.repeat(8)}-aaaa-aaaa-aaaa-${'a'.repeat(12)}'`,
    `'${'A'.repeat(8)}-aaaa-aaaa-aaaa-${'a'.repeat(12)}'`,
    'null',
  ],
  ['a int primary key', '1', '1', 'null', "'x'"],
  [
    'a int, b text, unique nulls not distinct (a, b)',
    'null, null',
    'null, null',
    '0, null',
    "0, '0'",
    '0, null',
  ],
  ["a mood check (a > 'sad')", "'happy'", "'sad'", "'other'"],
  ['a mood', "'ok'", "'OK'"],
  ['a small', '5', '0', '50', 'null'],
  [
    "a date check (a >= '2020-01-01' and a <= current_date)",
    "'2020-01-01'",
    "'2019-12-31'",
    "'9000-01-01'",
  ],
  [
    'a date, b timestamp, check (a < b)',
    "'2020-01-01', '2020-01-01T00:00:00.000000'",
    "'2020-01-01', '2020-01-01T00:00:00.000001'",
  ],
  [
    "a timestamptz check (a > '2020-01-01 01:00+01')",
    "'2020-01-01T00:00:00.000000Z'",
    "'2020-01-01T00:00:00.000001Z'",
  ],
  [
    "a jsonb check (jsonb_typeof(a) = 'object' and a ->> 'k' in ('1', 'true'))",
    `'{"k":1}'`,
    `'{"k":true}'`,
    `'{"k":"2"}'`,
    "'[]'",
    "'{'",
  ],
  [
    'a bool, b int, check (case when a then b is not null else num_nulls(a, b) = 1 end)',
    'true, 1',
    'true, null',
    'false, null',
    'false, 1',
  ],
  [
    'a int, b int, check (a is distinct from b and (a > 0) is not false)',
    'null, null',
    'null, 1',
    '0, 1',
  ],
  [
    'a text, b bool); create unique index on $ (lower(a)) where (not b',
    "'É', false",
    "'é', false",
    "'é', true",
  ],
  [
    'a int, b numeric); create unique index on $ (a) where (b > 50 and coalesce(b, 0) <> 70',
    '1, 100',
    '1, 200',
    '1, 9',
    "1, '70.0'",
  ],
  [
    'a numeric(6,2), b numeric(6,2)); create unique index on $ ((a + b)) where (a in (0.1, 0.3)',
    '0.1, 0.2',
    '0.3, 0',
    '0.2, 0.1',
  ],
  [
    "a timestamp, b date); create unique index on $ (coalesce(b, 'infinity')) where (a >= '2027-01-31 12:00' and a > b or b is null",
    "'2027-01-31 08:00', '2027-01-01'",
    "'2027-01-31 12:00', '2027-01-01'",
    "'2027-01-31 13:00', '2027-01-01'",
    'null, null',
    "'2027-01-31 09:00', null",
  ],
  [
    'a numeric, b timestamptz, c numeric(4,1), unique nulls not distinct (a, b, c)',
    "'1.0', null, null",
    "'1.00', null, null",
    "null, '2027-01-31 12:00Z', 0",
    "null, '2027-01-31 13:00+01', 0",
  ],
  ['a int unique, b int references $ (a)', '1, 1', '2, 3', '2, null'],
  ['a numeric references prices', "'1.5'", "'1.51'"],
  [
    'a int, b int, unique (a, b), c int, d int, foreign key (c, d) references $ (a, b) match full',
    '1, 1, 1, 1',
    '2, 2, 1, null',
    '3, 3, null, null',
  ],
]

export function schemaCases(servers: Servers): void {
  test('constraints accept and reject the same rows as in PostgreSQL', async () => {
    const { name, db, objects } = await servers.load(`
      create extension citext;
      create type mood as enum ('sad', 'ok', 'happy');
      create domain positive as int not null check (value > 0);
      create domain small as positive check (value < 10);
      create table prices (a numeric primary key); insert into prices values (1.50);
      create table moods (a mood[]);
      ${CONSTRAINED.map(([definition], i) => `create table t${i} (${definition.replace(/\$(?= )/, `t${i}`)});`).join('\n')}`)
    expect(objects('not-translated')).toEqual(['extension citext'])
    const inserts = CONSTRAINED.flatMap(([definition, ...rows], i) =>
      rows.map((row) => ({ definition, sql: `insert into t${i} values (${row})` })),
    )
    const script = inserts.map(({ sql }) => `${sql};\n\\echo :ERROR`).join('\n')
    const expected = servers.postgres.psql(name, `\\set ON_ERROR_STOP 0\n${script}`).split('\n')
    const differing = []
    for (const [i, insert] of inserts.entries()) {
      const error = await db.execute(insert.sql).then(
        () => undefined,
        (it) => it,
      )
      if (
        String(error !== undefined) !== expected[i] ||
        (error && !error.code.startsWith('CONSTRAINT'))
      )
        differing.push({ ...insert, error })
    }
    expect(differing).toEqual([])
    await db.execute(`insert into moods values ('[ "ok", null ]')`)
    await expect(db.execute(`insert into moods values ('["okay"]')`)).rejects.toThrow('CHECK')
  })

  test('defaults and generated columns give new rows the format of imported rows', async () => {
    const script = `
      create domain code as text default 'none';
      create table t (
        a numeric(6,2) default 1.005, b numeric(30,3) default 2, c bool default true, d text[] default array['a', 'b c'],
        e jsonb default '{"a":1}', f interval default '1 day', g timestamptz default '2020-01-01 01:00+01', h char(3) default 'x',
        i bytea default '\\x00ff', j code, k float8 default 'Infinity', l int default -1, m varchar(5) default 'it''s', n int[] default array[1, 2],
        o int8 default 60 * 60, p date default 'infinity', q int[] default '{}', r text default null, s numeric default 0.10,
        total numeric(12,2) generated always as (a * l) stored, shout text generated always as (upper(m) || l::text) stored,
        third numeric generated always as (a / 3) stored);
      insert into t default values;
      create table clock (
        a timestamptz default now(), b timestamp(3) default current_timestamp, c date default current_date + 1,
        d timestamptz default now() + interval '1 month 1 hour', e timestamp default (now() at time zone 'utc'),
        f uuid default gen_random_uuid(), g text default gen_random_uuid(), h date default now(), i timestamptz(0) default now());
      insert into clock default values`
    const { db, rows, objects } = await servers.load(script, { allowLostConstraints: true })
    expect(objects('lost-constraint')).toEqual([])
    await db.execute('insert into t default values; insert into clock default values')
    const [imported, inserted] = await rows('select * from t')
    expect(inserted).toEqual(imported)
    const [before, after] = (await rows('select * from clock')) as string[][]
    const shapeOf = (row: string[]): string[] => row.map((it) => it.replaceAll(/[\da-f]/g, '0'))
    expect(shapeOf(after!)).toEqual(shapeOf(before!))
    const days = (Date.parse(after![3]!) - Date.parse(after![0]!) - 3_600_000) / 86_400_000
    expect(days).toBeOneOf([28, 29, 30, 31])
  })

  test('sequences continue where they were', async () => {
    const { db, rows, objects } = await servers.load(`
      create table jobs (id bigserial primary key); insert into jobs select from generate_series(1, 500); delete from jobs where id > 10;
      create table fresh (id int generated always as identity (start 70) primary key);
      create sequence "Lo'ose" start 5; create table loose (id int primary key default nextval('"Lo''ose"'));
      create table numbered (id text primary key default 'a', n serial, other serial); select setval('numbered_n_seq', 41);
      create sequence invoice_number increment 10; select setval('invoice_number', 9007199254740993);`)
    for (const table of ['jobs', 'fresh', 'loose'])
      await db.execute(`insert into ${table} default values`)
    await db.execute('insert into numbered (other) values (1)')
    expect(
      await rows(
        'select max(id) from jobs union all select id from fresh union all select id from loose union all select n from numbered',
      ),
    ).toEqual([[501], [70], [5], [42]])
    await expect(db.execute('insert into numbered (other) values (1)')).rejects.toThrow('UNIQUE')
    expect(await rows('select * from sequences order by name')).toEqual([
      ['invoice_number', 9_007_199_254_740_993n, 10],
      ['numbered_other_seq', 0, 1],
    ])
    expect(objects('not-translated')).toEqual(['default of numbered.other'])
  })

  test('names that SQLite cannot tell apart are changed, and schemas and tables can be selected', async () => {
    const { name, tables, rows } = await servers.load(`
      create schema "o.ther"; create table "o.ther".users (id int primary key); create table "o.ther".own ("select" int references "o.ther".users);
      create table users ("ID" int, id int, "a ""b""" int, rowid text); create table "Users" (id int); create table sqlite_x (id int);
      create index own on users (id); insert into users values (1, 2, 3, 'x'); create table nothing ();`)
    expect(tables.map((it) => `${it.source} ${it.name}`)).toEqual([
      'public.sqlite_x pg_sqlite_x',
      'public.users users',
      'public.Users Users_2',
      'o.ther.own own',
      'o.ther.users o.ther_users',
    ])
    expect(await rows('select ID_2, id, "a ""b""", rowid from users')).toEqual([[1, 2, 3, 'x']])
    const load = (options: object) =>
      loadFromPostgres(servers.client, name, servers.postgres.url(name), {
        replace: true,
        ...options,
      })
    expect((await load({ schemas: ['o.ther'] })).tables.map((it) => it.name)).toEqual([
      'own',
      'users',
    ])
    expect(
      (await load({ tables: ['users'], exclude: ['o.ther.users'] })).tables.map((it) => it.source),
    ).toEqual(['public.users'])
    await expect(load({ tables: ['own'] })).rejects.toThrow('o.ther.users, which is not imported')
    await expect(load({ tables: ['USERS'] })).rejects.toThrow('no such table')
    await expect(load({ schemas: ['missing'] })).rejects.toThrow('missing')
  })

  test('partitions are merged, and inheriting tables stay apart', async () => {
    const script = `
      create table shop (id int primary key); insert into shop values (1);
      create table sale (id serial, day date, shop int, code text, primary key (day, id)) partition by range (day);
      create table old partition of sale for values from (minvalue) to ('2020-01-01');
      create table new partition of sale default partition by hash (id);
      create table new0 partition of new for values with (modulus 1, remainder 0);
      alter table old add foreign key (shop) references shop, add unique (code), add check (code <> 'bad'), alter code set not null;
      create index on sale (shop);
      insert into sale (day, shop, code) values ('2019-01-01', 1, 'a'), ('2021-01-01', 1, 'a');
      create table refund (day date, id int, foreign key (day, id) references sale on delete cascade deferrable initially deferred);
      create table animal (name text); create table dog (breed text) inherits (animal); insert into dog values ('Rex', 'pug');`
    const { db, tables, objects } = await servers.load(script, { allowLostData: true })
    expect(objects('lost-data')).toEqual(['animal'])
    expect(tables.map((it) => `${it.name} ${it.rows}`)).toEqual([
      'animal 0',
      'dog 1',
      'refund 0',
      'sale 2',
      'shop 1',
    ])
    const sell = (row: string): string => `insert into sale (day, shop, code) values (${row})`
    for (const row of [
      "'2019-01-02', 1, 'a'",
      "'2019-01-02', 1, 'bad'",
      "'2019-01-02', 1, null",
      "'2019-01-02', 2, 'b'",
    ])
      await expect(db.execute(sell(row)), row).rejects.toThrow('constraint failed')
    await db.transaction(async (tx) => {
      await tx.execute("insert into refund values ('2021-01-02', 3)")
      await tx.execute(sell("'2021-01-02', 1, 'bad'"))
    })
    await db.execute('delete from sale')
    expect(await db.query('select * from refund')).toEqual([])
  })

  test('a constraint that would be lost stops the import unless that is allowed', async () => {
    const script = `
      create function ok(int) returns bool immutable return true;
      create function noop() returns trigger language plpgsql as 'begin return new; end';
      create table t (a int constraint custom check (ok(a)), during int4range, constraint overlap exclude using gist (during with &&),
        doc jsonb constraint same_doc unique, at timestamptz constraint past check (at < now()), f float4 constraint rounded check (f > 0.1),
        word text constraint letters check (word ~ '^\\w+$'), n numeric constraint doubled check (n * 2 > 1));
      insert into t (a, f) values (-1, 0.1);
      alter table t add constraint unchecked check (a > 0) not valid, add constraint kept check (a < 5) not valid;
      create index search on t using gin (doc);
      create trigger audit before insert on t for each row execute function noop();
      create policy mine on t using (true);
      create materialized view cached as select 1;`
    await expect(servers.load(script)).rejects.toMatchObject({
      code: 'LOSSY_IMPORT',
      message: expect.stringContaining('constraint overlap on t'),
    })
    const { db, objects } = await servers.load(script, { allowLostConstraints: true })
    const lost = ['custom', 'letters', 'overlap', 'past', 'rounded', 'same_doc', 'unchecked']
    expect(objects('lost-constraint')).toEqual(lost.map((it) => `constraint ${it} on t`))
    expect(objects('not-translated')).toEqual([
      'function noop',
      'function ok',
      'index search on t',
      'materialized view cached',
      'policy mine on t',
      'trigger audit on t',
    ])
    await expect(db.execute('insert into t (a) values (5)')).rejects.toThrow('kept')
  })

  test('views return the same rows, or are reported', async () => {
    const views = [
      "select c.name, sum(o.total) as total, count(*) filter (where o.state = 'new') as open from c left join o on o.c = c.id group by c.name order by 2 desc, 1",
      'select id, state from o order by state, id desc limit 2 offset 1',
      "select name || '!' as name from c where exists (select from o where o.c = c.id and o.big > 9) and id in (select c from o) order by 1",
      'with o as (select c as id, max(big) as most from o group by c) select name, most from c join o using (id) where most > 9.5 order by most',
      'select id from c union select id + 1 from o order by 1 desc',
      "select distinct case when total > 0.15 then 'high' end as level from o order by 1",
      'select id, row_number() over (partition by c order by big desc) as place from o order by id',
      "select string_agg(name, ',' order by name desc) as names from v0 where total is not null",
    ]
    const { name, rows, objects } = await servers.load(`
      create type state as enum ('new', 'done');
      create table c (id int primary key, name text); insert into c values (1, 'a'), (2, 'b'), (3, 'c');
      create table o (id int, c int, total numeric(6,1), big numeric, state state);
      insert into o values (1, 1, 0.1, 10, 'done'), (2, 1, 0.2, 9, 'new'), (3, 2, 0.7, 100, 'new');
      ${views.map((sql, i) => `create view v${i} as ${sql};`).join('\n')}
      create view series as select * from generate_series(1, 3); create view above as select * from series;`)
    expect(objects('not-translated')).toEqual(['view above', 'view series'])
    for (const [i, sql] of views.entries()) {
      const actual = (await rows(`select * from v${i}`)).map((row) => row.join('|')).join('\n')
      expect(actual.trim(), sql).toBe(servers.postgres.psql(name, `select * from v${i}`))
    }
  })
}
