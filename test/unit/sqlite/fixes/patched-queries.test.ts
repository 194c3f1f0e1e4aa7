// Statements that SQLite 3.55.0 gets wrong without the patches in wasm/patches.

import { testScenarios } from './scenario.ts'

const TICKETS = `create table ticket (team int, state text, due int);
  insert into ticket values (1, 'new', 30), (1, 'open', null), (1, 'open', 10), (2, 'new', null), (2, 'done', 5), (3, 'new', 20);
  create index queue on ticket (team, state, due); analyze`
const OPEN_TICKETS = "from ticket where team = 1 and state in ('new', 'open')"
const READINGS =
  'create table reading (hour, value); insert into reading values (1, 1), (2, 20), (3, 300), (4, 4000)'
const WIDE = Array.from({ length: 130 }, (_, i) => `gap + ${i}`).join(', ')

testScenarios({
  'an IN scan skips NULLs for min()': {
    setup: TICKETS,
    query: `select min(due) ${OPEN_TICKETS}`,
    rows: [[10]],
  },
  'an IN scan skips NULLs for NULLS LAST': {
    setup: TICKETS,
    query: `select due ${OPEN_TICKETS} order by due nulls last limit 1`,
    rows: [[10]],
  },
  'an IN scan is sorted again for another collation': {
    setup: `create table login (name text collate nocase); create index names on login (name);
      insert into login values ('eve'), ('EVE'), ('Eve')`,
    query: "select min(name collate binary) from login where name in ('eve', 'bob')",
    rows: [['EVE']],
  },
  'a frame that starts at a following row works with FILTER': {
    setup: READINGS,
    query: `select sum(value) filter (where hour > 1)
      over (order by hour rows between 1 following and unbounded following) from reading`,
    rows: [[4320], [4300], [4000], [null]],
  },
  'a window query can group by a constant': {
    setup: READINGS,
    query: 'select 1 as everything, count(hour) over () from reading group by everything',
    rows: [[1, 1]],
  },
  'CREATE TABLE AS keeps the reals of a compound query': {
    setup: 'create table share as select cast(1 as real) as part union all select cast(3 as real)',
    query: "select part / 2, type from share, pragma_table_info('share')",
    rows: [
      [0.5, 'REAL'],
      [1.5, 'REAL'],
    ],
  },
  'CREATE TABLE AS stores the values of a mixed column as its type says': {
    setup: 'create table share as select cast(1 as int) as part union all select 3.0',
    query: "select typeof(part), type from share, pragma_table_info('share')",
    rows: [
      ['integer', 'NUM'],
      ['integer', 'NUM'],
    ],
  },
  'a row that refers to itself can be updated with an expression index': {
    setup: `create table folder (id integer primary key, name, parent references folder);
      create index children on folder (lower(name)) where parent is not null; insert into folder values (1, 'Root', 1), (2, 'Mail', 1);
      begin; update folder set id = 1, parent = 1 where id = 1; commit`,
    query: 'select count(*) from folder where parent = 1',
    rows: [[2]],
  },
  'an indexed expression in an aggregate keeps its collation': {
    setup: `create table vote (poll int, answer text); insert into vote values (1, 'Yes'), (1, 'YES'), (1, 'no');
      create index answers on vote (poll, trim(answer) collate nocase)`,
    query: 'select count(distinct trim(answer) collate nocase) from vote group by poll',
    rows: [[2]],
  },
  'an indexed expression in an aggregate keeps its affinity': {
    setup: `create table vote (poll int, answer); insert into vote values (1, '4'), (1, 4), (1, 5);
      create index answers on vote (poll, cast(answer as int))`,
    query: "select sum(cast(answer as int) = '4') from vote group by poll",
    rows: [[2]],
  },
  'a DISTINCT aggregate with FILTER sees every row': {
    setup: `create table visit (shop, person, paid, note);
      insert into visit with n(i) as (select 1 union all select i + 1 from n limit 60) select 1, 7, i = 60, zeroblob(60) from n;
      create index people on visit (person, paid); create index shops on visit (shop, person, paid); analyze`,
    query: `select count(distinct person) filter (where paid) from visit
      union all select count(distinct person) filter (where paid) from visit group by shop`,
    rows: [[1], [1]],
  },
  'a compound query as a scalar is NULL if OFFSET skips all rows': {
    setup:
      "create table guest (name); insert into guest values ('a'), ('a'); create table host (name)",
    query:
      'select (select distinct name from guest union all select name from host limit 1 offset 1)',
    rows: [[null]],
  },
  'a compound query in a trigger ignores the collation of its ORDER BY': {
    setup: `create table code (text); create table event (id);
      create trigger fill after insert on event begin
        insert into code select 'x' union select 'X' order by 1 collate nocase;
      end; insert into event values (1)`,
    query: 'select text from code order by 1',
    rows: [['X'], ['x']],
  },
  'a compound query whose arms differ in affinity is filtered as a whole': {
    setup: 'create table stock (item integer); insert into stock values (5)',
    query: "select item from (select item from stock except select 5) where item = '5'",
    rows: [],
  },
  'a WITHOUT ROWID table is not copied into the index of another': {
    setup: `create table old (id int not null primary key) without rowid; insert into old values (1);
      alter table old add column code int not null default 2; create unique index codes on old (code);
      create table new (id int not null unique, code int not null default 2, primary key (code) on conflict abort) without rowid;
      insert into new select * from old`,
    query: 'select * from new where id = 1',
    rows: [[1, 2]],
  },
  'a row value IN compares all columns of a DISTINCT subquery': {
    setup: `create table wanted (code text collate nocase, size); insert into wanted values ('A', 1), ('a', 2);
      create table part (code text, size); insert into part values ('A', 1), ('a', 2); create index codes on part (code)`,
    query:
      'select size from part where (code, size) in (select distinct code, size from wanted) order by 1',
    rows: [[1], [2]],
  },
  'a row value IN compares all columns of an EXCEPT': {
    setup: "create table part (id integer primary key, code); insert into part values (1, 'a')",
    query:
      "select id from part where (id, code) in (select id, code from part except values (1, 'b'))",
    rows: [[1]],
  },
  'a WHERE with OR applies after a RIGHT JOIN': {
    setup: 'create table node (id integer primary key, size); insert into node values (1, 3)',
    query: `select b.size from node a join node b on b.id = a.id right join node c
      where unlikely(b.size = 4) or unlikely(b.size is null) order by b.size`,
    rows: [],
  },
  'a WHERE with OR evaluates the subquery of a view for each index': {
    setup: `create table job (id int, queue int); insert into job values (3, 9);
      create index queues on job (queue, id); create index ids on job (id);
      create table run (job int, state text); insert into run values (3, 'failed');
      create view status as select id, queue, (select state from run where job = id) as state from job`,
    query:
      "select id from status where (queue = 1 or id = 3) and (state = 'failed' or state = 'lost')",
    rows: [[3]],
  },
  'an UPDATE through a partial index reads what its triggers have written': {
    setup: `create table task (open int, rank int, was_open int); insert into task values (1, 1, null), (1, 2, null);
      create index pending on task (rank) where open = 1;
      create trigger close after update of was_open on task begin update task set open = 0; end;
      update task set was_open = open where open = 1`,
    query: 'select was_open from task order by rank',
    rows: [[1], [0]],
  },
  'a WITHOUT ROWID table stays unique if a trigger undoes a REPLACE': {
    setup: `create table slot (day, hour, code unique, primary key (day, hour)) without rowid;
      insert into slot values (1, 1, 'a'), (2, 2, 'b');
      create table booking (code references slot (code) on delete cascade); insert into booking values ('a');
      create trigger restore after delete on booking begin insert into slot values (3, 3, old.code); end`,
    failure: ["update or replace slot set code = 'a' where day = 2", 'UNIQUE'],
    query: 'select day, code from slot order by day',
    rows: [
      [1, 'a'],
      [2, 'b'],
    ],
  },
  'max() of an ordered CTE that is used twice is its largest value': {
    setup: "create table bid (name, cents); insert into bid values ('a', 2), ('b', 8), ('c', 5)",
    query: `with ranked as (select distinct name, cents from bid order by cents)
      select name from ranked where cents = (select max(cents) from ranked) order by name`,
    rows: [['b']],
  },
  'a WITHOUT ROWID table keeps its large rows after a delete in a trigger': {
    setup: `create table file (name primary key, body, live) without rowid; create table spare (body); create table event (id);
      insert into file values ('a', zeroblob(2400), 1), ('b', zeroblob(300000), 1), ('c', 0, 1), ('d', zeroblob(500), 1), ('e', zeroblob(500), 1);
      create trigger tidy after insert on event begin
        delete from file where name in ('', 'a') and live = 1;
        insert into spare values (zeroblob(300000)); insert into file values ('f', 0, 1);
      end; insert into event values (1)`,
    query: "select group_concat(name, ''), max(length(body)) from file",
    rows: [['bcdef', 300_000]],
  },
  'the sorter compares rows of more than 127 columns': {
    setup: `create table wide (gap, kind); create index everything on wide (${WIDE}, kind);
      insert into wide values (null, 0), (null, 1), (null, 0), (null, 1)`,
    query: `select kind, count(*) + count(coalesce(${WIDE})) from wide indexed by everything
      where gap + 0 is null group by kind`,
    rows: [
      [0, 2],
      [1, 2],
    ],
  },
  'a JSON index on jsonb() matches a document that json_set() has changed': {
    setup: `create table page (body); create index bodies on page (jsonb(body));
      insert into page values (json_object('state', 'new', 'text', hex(zeroblob(80))));
      update page set body = json_set(body, '$.state', 'read')`,
    query:
      'select count(*) from page where jsonb(body) = (select jsonb(body) from page not indexed)',
    rows: [[1]],
  },
  'a JSON index does not depend on whether a value came from json()': {
    setup: `create table page (body); create index bodies on page (json_array(body));
      insert into page values (json('[1]'))`,
    query: `select count(*) from page indexed by bodies where json_array(body) = '["[1]"]'`,
    rows: [[1]],
  },
  'an outer column of FULL JOIN with USING keeps its type in IN': {
    setup: `create table old (code text); create table new (code); insert into new values (7)`,
    query: 'select code from old full join new using (code) group by code having code in (7, 8, 9)',
    rows: [[7]],
  },
  'an outer column of FULL JOIN with USING compares in IN as with =': {
    setup: `create table old (code text); create table new (code real); insert into new values (7)`,
    query: 'select code in (7, 8), code in (7, 8, 9) from old full join new using (code)',
    rows: [[1, 1]],
  },
  'an outer column keeps its collation in a correlated FROM': {
    setup: "create table city (name text collate nocase); insert into city values ('Rome')",
    query: `select count(*) from (select name from city)
      where exists (select 1 from (select name as copy) where copy = 'ROME')`,
    rows: [[1]],
  },
  'json_each keeps its argument in a RIGHT JOIN': {
    setup: `create table none (a); create table one (a); insert into one values (1);
      create table other (key, a, b, c, d, e); insert into other (d) values (jsonb('["z"]'))`,
    query: `select list.value from none right join json_each((select jsonb('["1"]'))) as list on false
      left join other on other.key = list.value and concat(other.a, b, c, d, e) right join one on true`,
    rows: [['1']],
  },
})
