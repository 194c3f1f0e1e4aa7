import { createEngine } from '@quorumlite/sqlite'
import { formatCatalog, formatRestriction, GRANTABLE_TABLE } from '@quorumlite/wire'
import { afterAll, expect, test } from 'vitest'
import { createDatabase, openWriter } from '../support.ts'

const SCHEMA = `
  create table users (id integer primary key, name, password, initial as (substr(password, 1, 1)), note);
  create index users_password on users (password);
  create index users_name_password on users (name, password);
  create index users_reversed on users (name, unicode(password));
  insert into users (id, name, password) values (1, 'a', 'z'), (2, 'a', 'y'), (3, 'a', 'x');
  create table secrets (id integer primary key, name text, password);
  insert into secrets values (1, 'shown', 1), (2, 'hidden', -9223372036854775808);
  create index secrets_password on secrets (password);
  create view shown as select id, password from secrets where (select name = 'shown');
  create view merged as select id, password from secrets where (select name = 'shown')
    union select 1, 1 order by 1 collate nocase;
  create view everyone as select id from secrets;
  create view hidden_view as select * from secrets;
  create table copies (id integer primary key, name, password);
  create table tickets (id integer primary key, title unique on conflict replace, body);
  create table lines (id integer primary key, text);
  insert into lines values (41, 'first');
  create table child (note, copy references copies on delete cascade);
  create virtual table search using fts5 (name, body);
  create virtual table words using fts5vocab (search, row);
  create virtual table old_search using fts4 (body);
  insert into old_search values ('old');
  create virtual table old_words using fts4aux (old_search);
  create virtual table hidden_search using fts5 (name);
  create virtual table shapes using rtree (id, a, b);
  create table log (entry);
  create table logged (id integer primary key, a, b, c, d, secret);
  create trigger logs after update of a on logged begin
    insert into log values (old.secret); update logged set b = 1 where id = new.id; end;
  create trigger copies_secret after update of c on logged begin update logged set b = secret; end;
  create trigger tests_secret before update of d on logged when old.secret > 1 begin
    select 1; select raise(abort, 'large'); end;
  create trigger passes_on after delete on logged begin insert into relay values (old.secret); end;
  create table relay (v);
  create trigger returns after insert on relay begin insert into copies (name) values (new.v); end;
  create table repeated (id integer primary key, a, b, secret);
  create trigger repeats after update of a on repeated begin
    insert into bell values (1); insert into bell select 1 where old.secret; end;
  create table bell (v);
  create trigger rings after insert on bell begin insert into copies (name) values (1); end;
  create table detour (v);
  create view relay_form as select v from detour;
  create trigger fills instead of insert on relay_form begin insert into detour values (1); end;
  create trigger reads_secret after insert on detour begin
    insert into copies (name) select secret from repeated; end;
  create trigger takes_detour after update of b on repeated begin
    insert into relay_form values (1); insert into detour values (1); end;
  create view form as select id, name from secrets where name = 'shown';
  create trigger edits instead of update on form begin
    select raise(abort, 'locked') from secrets where password = 7;
    update secrets set name = new.name where id = old.id; end;
  analyze copies`

/** The role on each table, with its columns. A column list that starts with `*` is the whole table. */
const GRANTS: [string, 'read' | 'write', string][] = [
  ['users', 'read', 'id name note'],
  ['users', 'write', 'name'],
  ['shown', 'read', '* id password'],
  ['everyone', 'read', '* id'],
  ['copies', 'write', '* id name password'],
  ['tickets', 'write', 'id title body'],
  ['lines', 'write', 'text'],
  ['search', 'write', '* name body'],
  ['logged', 'write', '* id a b c d'],
  ['repeated', 'write', 'id a b'],
  ['child', 'read', 'note'],
  ['form', 'write', '* id name'],
  ['merged', 'read', '* id password'],
  ['words', 'read', '* term doc cnt'],
  ['old_words', 'read', '* term col documents occurrences'],
]
const entries = GRANTS.map(([table, , text], i) => ({
  id: String(i).padStart(12, '0'),
  table,
  columns: text.split(' ').filter((it) => it !== '*'),
}))
const grants = GRANTS.map(([, role, text], i) => {
  const { id, columns } = entries[i]!
  const mask = 2 ** (columns.length + 1) - (text.startsWith('*') ? 1 : 2)
  return { database: 'main', role, id, mask: mask.toString(16), nonce: 'f'.repeat(16) }
})
const restriction = formatRestriction([{ schema: 'main', readsAll: false, grants }])

const engine = await createEngine({})
afterAll(() => engine[Symbol.dispose]())
const store = createDatabase(engine)
const owner = openWriter(store)
owner.exec(`${SCHEMA}; pragma writable_schema = on;
  create table ${GRANTABLE_TABLE} (catalog default '${formatCatalog(entries)}');
  pragma writable_schema = off`)
const writer = store.connect({ view: 'speculative', writable: true, profile: 'writer' })

/** The rows of the last statement, or the error's message. Nothing is committed. */
function run(sql: string, prefix = restriction) {
  writer.begin()
  writer.allowTemporaryObjects(1 << 20)
  try {
    let rows: unknown
    for (const statement of writer.statements(prefix + sql, { hostControl: true }))
      rows = statement.all().flat()
    return rows
  } catch (error) {
    return (error as Error).message
  } finally {
    writer.resetRequestState()
  }
}

const DENIED = {
  'to read column users.password': [
    'select password from users',
    'select * from users',
    'select u.* from main.users u',
    'select PASSWORD from (USERS) as u',
    'select id from users where password > 1',
    'select id from users order by password',
    'select count(*) from users group by password',
    'select sum(id) over (order by password) from users',
    'select count(*) filter (where password) from users',
    "select id from users join (select 'x' as password) using (password)",
    "select id from (select 'x' as password) natural join users",
    'select 1 from copies full join users using (password)',
    'select 1 from copies, (users join shown using (id))',
    'select (select u.password) from users u',
    'with shown as (select password from users) select * from shown',
    'with recursive r as (select password from users union select 1 from r) select 1 from r',
    'select /*legacy quotes*/ "password" from users',
    'with c as (select password from users union select 1 order by 1 collate nocase) select 1 from c',
    'select 1 from users, json_each(password)',
    'select 1; select password from users',
    '/*quorumlite:grants;main,all*/ select password from users',
    'select 1; /*quorumlite:grants;main,all*/ select password from users',
    'explain query plan select password from users',
    'update users set name = password',
    "update users set name = 'a' returning password",
    "update users set name = 'a' returning *",
    "update users set name = 'a' returning (select password)",
    "update users set name = 'a' order by password limit 1",
    'update copies set name = u.password from users u',
  ],
  'to read column logged.secret': [
    'insert into logged (id) values (1) on conflict do update set b = secret',
    'insert into logged (id) values (1) on conflict (id) do update set b = excluded.secret',
    'insert into logged (id) values (1) on conflict do update set b = 1 where secret',
  ],
  'to read column child.copy': ['select copy from child'],
  'to read column users.initial': ['select initial from users'],
  'to read column lines.id': [
    'select rowid from lines',
    'select _rowid_ from lines',
    "insert into lines (text) values ('a') returning oid",
  ],
  'to read table secrets': [
    'select count(*) from secrets',
    'select 1 from (secrets) s',
    'select 1 in secrets',
    'insert into copies select * from secrets',
    'with shown as (select 1 from secrets) select * from shown',
    'select 1 where exists (select 1 from secrets)',
  ],
  'to read view hidden_view': ['select 1 from hidden_view'],
  'to read index users_password': ['select id from users indexed by users_password'],
  'to read table hidden_search': ["select 1 from hidden_search('a')"],
  'to read table search_data': ['select * from search_data'],
  'to read table sqlite_stat4': ['select * from sqlite_stat4'],
  'to read table dbstat': ['select * from dbstat'],
  'to read table vector_top_k': ["select * from vector_top_k('i', '[1]', 1)"],
  'to read table pragma_page_count': ['select * from pragma_page_count'],
  'to read table pragma_foreign_key_check': ['select * from pragma_foreign_key_check'],
  'to call rtreecheck()': ["select rtreecheck('shapes')"],
  'to run PRAGMA integrity_check': ['pragma integrity_check'],
  'to run PRAGMA foreign_keys': ['pragma foreign_keys = off'],
  'to run PRAGMA user_version': ['pragma user_version = 1'],
  'to run PRAGMA optimize': ['pragma optimize'],
  'to run EXPLAIN without QUERY PLAN': ['explain select 1'],
  'to run vacuum': ['vacuum', ';; /* */ vacuum', 'explain query plan vacuum'],
  'to run create': ['create temp table t (a)', 'create view v as select 1'],
  'to run drop': ['drop table copies'],
  'to run alter': ['alter table users rename password to note2'],
  'to run analyze': ['analyze'],
  'to update column users.note': [
    "update users set note = 'a'",
    "update users set (name, note) = ('a', 'b')",
  ],
  'to update column users.id': ['update users set rowid = 9'],
  'to update table secrets': ['update secrets set name = 1'],
  'to insert into column users.id': ['insert into users values (9, 1, 1, 1)'],
  'to insert into table secrets': ['insert into secrets default values'],
  'to insert into column search.search': ["insert into search (search) values ('rebuild')"],
  'to delete from table users': ['delete from users'],
  'to delete from table tickets': [
    "insert into tickets (title) values ('a')",
    "update tickets set title = 'a'",
    'update or replace tickets set id = 1',
    'replace into tickets (id) values (1)',
  ],
  'to read column logged.secret, which trigger copies_secret would disclose': [
    'update logged set c = 1',
  ],
  'to read column logged.secret, which trigger tests_secret would disclose': [
    'update logged set d = 1',
  ],
  'to read column logged.secret, which trigger passes_on would disclose': [
    'delete from logged',
    'replace into logged (id) values (1)',
  ],
  // SQLite compiles a trigger once for all the steps that fire it.
  'to read column repeated.secret, which trigger repeats would disclose': [
    'update repeated set a = 1',
  ],
  'to read column repeated.secret, which trigger reads_secret would disclose': [
    'update repeated set b = 1',
  ],
}

test('denies what is not granted', () => {
  for (const [reason, statements] of Object.entries(DENIED))
    for (const sql of statements) expect.soft(run(sql), sql).toBe(`permission denied ${reason}`)
})

test('allows what is granted', () => {
  for (const [sql, rows] of [
    ['select count(*), max(rowid) from users', [3, 3]],
    ['select NAME from USERS natural join (select 1 as id)', ['a']],
    ['select * from shown', [1, 1]],
    ['select * from merged', [1, 1]],
    // Both modules run a PRAGMA of their own.
    ["insert into search values ('a', 'b'); select term from words", ['a', 'b']],
    ['select distinct term from old_words', ['old']],
    ['with secrets as (select 5 as id, 6 as password, 7 as name) select * from shown', [1, 1]],
    ["update users set name = 'b' where id = 1 returning id", [1]],
    ['insert into users default values returning id', [4]],
    [
      'replace into copies select id, name, note from users; delete from copies returning id',
      [1, 2, 3],
    ],
    [
      "insert or abort into tickets (title) values ('a'); update tickets set body = 1 returning id",
      [1],
    ],
    [
      "insert into search values ('a', 'b c'); select highlight(search, 1, '[', ']') from search('c') order by rank",
      ['b [c]'],
    ],
    ['insert into logged (id) values (1); update logged set a = 1; select b from logged', [1]],
    ["update form set name = 'x'; select count(*) from form", [0]],
    ["select count(*) from pragma_table_info('secrets'), json_each('[1]')", [3]],
    ["pragma foreign_keys = on; select count(*) from sqlite_master where name = 'secrets'", [1]],
    ['select \'é\'; select /*legacy quotes*/ "ü";; -- end', ['ü']],
    [
      "select quorumlite_readable('USERS'), quorumlite_readable('users', 'Name'), quorumlite_readable('users', 'password'), quorumlite_readable('secrets')",
      [1, 1, 0, 0],
    ],
  ] as const)
    expect.soft(run(sql), sql).toEqual(rows)
})

test('an expression does not run on the rows that a view hides', () => {
  for (const sql of [
    'select id from shown where abs(password) > 0',
    'select id from merged where abs(password) > 0',
    'select id from shown group by id, password having abs(password) > 0',
    'select s.id from users u, shown s, users v where s.id = u.id and v.id = abs(s.password)',
    'select id from (select * from shown where abs(password) > 0)',
    'select s.id from users join shown s on abs(s.password) = users.id',
    'select id from users where exists (select 1 from shown where abs(password) = users.id)',
    'with w as not materialized (select * from shown) select id from w where password < 5 and abs(password)',
  ])
    expect.soft(run(sql), sql).toEqual([1])
  expect(() => owner.exec('select id from shown where password < 5 and abs(password)')).toThrow(
    'overflow',
  )
})

test('rows are not in the order of a hidden column', () => {
  for (const sql of [
    'select id from users where name > 0',
    "select id from users where name = 'a'",
  ]) {
    expect(run(sql)).toEqual([1, 2, 3])
    expect(owner.cached(sql).all().flat()).toEqual([3, 2, 1])
  }
  expect(run('select id from everyone')).toEqual([1, 2])
  expect(owner.cached('select id from everyone').all().flat()).toEqual([2, 1])
})

test('a subquery is not a barrier, and an unknown column is not a denial', () => {
  const plan = run('explain query plan select name from (select id, name from users) where id = 1')
  expect(plan).toEqual([
    expect.anything(),
    0,
    expect.anything(),
    expect.stringMatching(/^SEARCH users/),
  ])
  expect(run('select nope from lines')).toBe('no such column: nope')
})

test('only an unrestricted conflict clause reaches a trigger, whichever was compiled first', () => {
  const sql = 'insert or ignore into logged (id) values (1), (2); update or ignore logged set a = 1'
  owner.exec('create unique index one_entry on log (1)')
  const runs = [restriction, '', restriction, ''].map((prefix) => run(sql, prefix))
  owner.exec('drop index one_entry')
  const failure = expect.stringContaining('UNIQUE constraint failed') as string
  expect(runs).toEqual([failure, [], failure, []])
})

test('an insert does not reveal a hidden key', () => {
  expect(run("insert into lines (text) values ('a'); select last_insert_rowid()")).toEqual([0])
})

test('a cached statement is checked again after a schema change', () => {
  const sql = 'select * from copies'
  expect(writer.cached(restriction + sql).all()).toEqual([])
  owner.exec('alter table copies add column added')
  expect(() => writer.cached(restriction + sql).all()).toThrow('to read column copies.added')
  expect(writer.cached(sql).all()).toEqual([])
  owner.exec('alter table copies drop column added')
  expect(writer.cached(restriction + sql).all()).toEqual([])
})
