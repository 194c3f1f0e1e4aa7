// Statements that damage data or memory in the FTS5 of SQLite 3.55.0 without the patches in
// wasm/patches.

import { testScenarios } from './scenario.ts'

const repeated = (text: string, count: number) =>
  `replace(hex(zeroblob(${count})), '00', '${text}')`
const NOT_OWNED = `create table page_content (body); insert into page_content values ('kept');
  create virtual table page using fts5(body, content='', contentless_unindexed=1)`

testScenarios({
  'a table that FTS5 does not own survives DROP TABLE': {
    setup: `${NOT_OWNED}; drop table page`,
    query: 'select body from page_content',
    rows: [['kept']],
  },
  'a table that FTS5 does not own survives RENAME': {
    setup: `${NOT_OWNED}; alter table page rename to article`,
    query: 'select body from page_content',
    rows: [['kept']],
  },
  'FTS5 renames and drops the table of its unindexed columns': {
    setup: `create virtual table page using fts5(body, url unindexed, content='', contentless_unindexed=1);
      insert into page values ('a', 'b'); alter table page rename to article; insert into article values ('c', 'd');
      drop table article`,
    query: 'select name from sqlite_schema',
    rows: [],
  },
  'CVE-2026-154739: a leaf of the largest page size holds a long position list': {
    setup: `create virtual table page using fts5(body); insert into page (page, rank) values ('pgsz', 65536);
      insert into page values (${repeated('to ', 150_000)} || 'be')`,
    query: "select rowid from page('NEAR(to be)')",
    rows: [[1]],
  },
  'CVE-2026-152923: an FTS5 cursor cannot be used after its last row': {
    setup: `create virtual table page using fts5(body); insert into page values (${repeated('to be ', 900)});
      create virtual table note using fts5(cursor); insert into note values (0);
      update note set cursor = (select page + 1 from page('to'))`,
    failure: [
      `select (select count(*) from (select rowid from page('to OR be') order by rank limit 9)),
        (select highlight(cursor, 0, '<', '>') from note)`,
      'no such cursor',
    ],
    query: "select rowid from page('to')",
    rows: [[1]],
  },
  'CVE-2026-162306: an FTS5 cursor cannot be claimed by the vocabulary of another table': {
    setup: `create virtual table page using fts5(body); insert into page values ('secret');
      create virtual table ids using fts4(id); create view fake (fake) as select id from ids;
      create virtual table words using fts5vocab(fake, row);
      insert into ids select (page + 1) || ' id' from page('*id')`,
    failure: ["select (select term from words) from page('secret')", 'no such fts5 table'],
    query: "select rowid from page('secret')",
    rows: [[1]],
  },
  'an FTS5 cursor cannot be used by the content view that it reads': {
    setup: `create virtual table note using fts5(cursor); insert into note values (1);
      create view source as select 1 as id, highlight(cursor, 0, '<', '>') as body from note;
      create virtual table page using fts5(body, content=source, content_rowid=id);
      insert into page (rowid, body) values (1, 'word'); update note set cursor = (select note + 1 from note)`,
    failure: ["select body from page('word')", 'no such cursor'],
    query: "select rowid from page('word')",
    rows: [[1]],
  },
  'a vocabulary can be joined while its table is written': {
    setup: `create virtual table page using fts5(body, content=''); insert into page (page, rank) values ('secure-delete', 1);
      insert into page (rowid, body) values (8, 'bb'), (9, 'yy'); create virtual table words using fts5vocab(page, instance);
      create table step (n integer primary key, start); insert into step values (1, 'y'), (2, 'b');
      begin; insert into page (rowid, body, page)
        select iif(n = 1, 7, 8), iif(n = 1, 'ba bb', iif(term = 'ba', 'bb', 'bb bb')), iif(term = 'ba', 'delete', null)
        from step cross join words where term >= start limit 3; commit`,
    query: "select rowid from page('bb')",
    rows: [[7], [8]],
  },
})
