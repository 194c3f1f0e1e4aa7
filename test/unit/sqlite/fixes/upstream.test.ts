// Statements that SQLite 3.54.1 gets wrong, and that SQLite has since fixed.

import { testScenarios } from './scenario.ts'

testScenarios({
  'renaming a table keeps `excluded` in the upsert of a trigger': {
    setup: `create table balance (account primary key, cents); insert into balance values ('a', 100);
      create table payment (account, cents);
      create trigger credit after insert on payment begin
        insert into balance values (new.account, new.cents) on conflict (account) do update set cents = cents + excluded.cents;
      end;
      alter table balance rename to wallet; insert into payment values ('a', 5)`,
    query: 'select cents from wallet',
    rows: [[105]],
  },
  'a REPLACE that fails in an expression index keeps the old row': {
    setup: `create table profile (id integer primary key, email, settings);
      create index by_plan on profile (settings ->> 'plan'); create unique index by_email on profile (email);
      insert into profile values (1, 'a', '{}'); begin`,
    failure: ["replace into profile (email, settings) values ('a', 'not JSON')", 'malformed JSON'],
    query: 'select id from profile',
    rows: [[1]],
  },
  'a BEFORE UPDATE trigger sees the new value of a generated column': {
    setup: `create table line (price, count, total as (price * count)); insert into line values (3, 2);
      create table audit (total);
      create trigger note before update on line begin insert into audit values (new.total); end;
      update line set count = 4`,
    query: 'select total from audit',
    rows: [[12]],
  },
  'a row value IN does not repeat the rows of a join': {
    setup: `create table seat (id int primary key, class int); insert into seat values (7, 7);
      create table ticket (seat int primary key, price int); insert into ticket values (7, 90); analyze`,
    query:
      'select count(*) from seat, ticket where id = seat and (id, class) in ((7, 7), (7, 8), (7, 9))',
    rows: [[1]],
  },
  'NULLS LAST finds the rows that are older than their column': {
    setup: `create table tag (name primary key) without rowid; insert into tag values (2.5);
      alter table tag add column rank`,
    query: "select * from tag where name in (2.5, 'b') order by rank nulls last",
    rows: [[2.5, null]],
  },
  'VALUES joins with every arm of a UNION ALL': {
    setup: `create table this_year (id integer primary key); insert into this_year values (1), (2);
      create table last_year (id int); insert into last_year values (3)`,
    query: `select id, column1 from (values ('x'), ('y')),
      (select id from this_year union all select id from last_year) order by 1, 2`,
    rows: [1, 2, 3].flatMap((id) => [
      [id, 'x'],
      [id, 'y'],
    ]),
  },
  'an aggregate computes an indexed expression for the missing row of a LEFT JOIN': {
    setup: `create table customer (id integer primary key, region); insert into customer values (1, 'n'), (2, 's');
      create table invoice (customer, cents, note); insert into invoice values (1, 40, '');
      create index totals on invoice (customer, coalesce(cents, 0))`,
    query: `select region, sum(coalesce(cents, 0)) from customer
      left join invoice on customer = id group by id`,
    rows: [
      ['n', 40],
      ['s', 0],
    ],
  },
  'a row value NOT IN sees the NULLs of a descending index': {
    setup: `create table blocked (source, target); insert into blocked values (5, null), (-6, 5), (5, 9);
      create index pairs on blocked (source desc, target desc)`,
    query: `select column1, (column1, column2) not in (select source, target from blocked)
      from (values (5, 1), (null, 7), (1, 7))`,
    rows: [
      [5, null],
      [null, null],
      [1, 1],
    ],
  },
  '`excluded` has the collation of its column': {
    setup: `create table member (id primary key, name collate nocase, visits); insert into member values (1, 'Eve', 1);
      insert into member values (1, 'EVE', 1) on conflict do update set visits = 2 where excluded.name = 'eve'`,
    query: 'select visits from member',
    rows: [[2]],
  },
  'group_concat keeps an empty string in a moving window': {
    setup: "create table word (text); insert into word values ('a'), (''), ('b')",
    query:
      "select group_concat(text, '-') over (order by rowid rows between current row and 1 following) from word",
    rows: [['a-'], ['-b'], ['b']],
  },
  'renaming a column does not turn a NATURAL JOIN into a cross join': {
    setup: `create table author (author_id, name); insert into author values (1, 'a'), (2, 'b');
      create table book (author_id, title); insert into book values (1, 't');
      create view credit as select name, title from author natural join book`,
    failure: ['alter table book rename column author_id to writer_id', 'cannot rename'],
    query: 'select * from credit',
    rows: [['a', 't']],
  },
  'ADD COLUMN may end with a comment': {
    setup:
      'create table item (id); insert into item values (1); alter table item add column stock default 3 -- pieces\n;',
    query: 'select stock from item',
    rows: [[3]],
  },
  'DROP CONSTRAINT removes a foreign key with all of its actions': {
    setup: `create table team (id primary key);
      create table player (team constraint plays references team on delete set default on update cascade, name);
      alter table player drop constraint plays; insert into player values (9, 'a')`,
    query: "select sql from sqlite_schema where name = 'player'",
    rows: [['CREATE TABLE player (team, name)']],
  },
  'renaming a column changes the ON clause in a trigger': {
    setup: `create table total (cents); insert into total values (0); create table event (id);
      create table sale (item); insert into sale values (1); create table price (item, cents); insert into price values (1, 8);
      create trigger sum after insert on event begin
        update total set cents = price.cents from sale join price on price.item = sale.item;
      end;
      alter table price rename column item to product; insert into event values (1)`,
    query: 'select cents from total',
    rows: [[8]],
  },
  'INSERT ... SELECT * satisfies a deferred foreign key': {
    setup: `create table parent (id integer primary key); create table staged (id integer primary key);
      create table child (parent references parent deferrable initially deferred); insert into staged values (4);
      begin; insert into child values (4); insert into parent select * from staged; commit`,
    query: 'select count(*) from child join parent on id = parent',
    rows: [[1]],
  },
  'a STRICT violation undoes the earlier rows of its statement': {
    setup: 'create table reading (value int) strict; begin',
    failure: ["insert into reading values (1), ('high')", 'cannot store TEXT'],
    query: 'select count(*) from reading',
    rows: [[0]],
  },
})
