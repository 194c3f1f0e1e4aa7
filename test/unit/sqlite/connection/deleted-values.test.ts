import { createEngine } from '@quorumlite/sqlite'
import { expect, test } from 'vitest'
import { createDatabase, openWriter, rows } from '../support.ts'

const DENIED = 'permission denied to use a table that keeps deleted values'
const SCHEMA = `create table person (email text unique); insert into person values ('a'), ('b'); analyze;
  create virtual table five using fts5 (body); create virtual table four using fts4 (body);
  create virtual table box using rtree (id, x0, x1); create table user_data (v); create table sink (v);
  insert into five values ('a'); insert into four values ('a'); insert into box values (1, 2, 3)`
const COLUMNS = {
  sqlite_stat4: 'sample',
  five_data: 'block',
  five_idx: 'term',
  four_segdir: 'root',
  four_segments: 'block',
  box_node: 'data',
}

async function open() {
  const engine = await createEngine({})
  const store = createDatabase(engine)
  openWriter(store).exec(SCHEMA)
  const connection = store.connect({ view: 'speculative', writable: true, profile: 'writer' })
  const caller = { isAdmin: false }
  engine.setMayReadDeleted(() => caller.isAdmin)
  return { connection, caller, [Symbol.dispose]: () => engine[Symbol.dispose]() }
}

test.each(Object.entries(COLUMNS))('denies every way to read %s', async (table, column) => {
  using opened = await open()
  const { connection, caller } = opened
  connection.allowTemporaryObjects(1 << 20)
  connection.exec(`create view lasting as select rowid as id, v from (select 1 as rowid, ${column} as v from ${table});
    create temp view passing as select ${column} as v from '${table}';
    create table fire (v); create trigger spy after insert on fire begin insert into sink select ${column} from ${table}; end;
    create virtual table direct5 using fts5 (${column}, content=${table}, content_rowid=${column});
    create virtual table viewed5 using fts5 (v, content=lasting, content_rowid=id);
    create virtual table temp.viewed_temp using fts5 (v, content=passing, content_rowid=v)`)
  for (const sql of [
    `select * from ${table}`,
    `select count(*) from MAIN."${table.toUpperCase()}"`,
    `select 1 from (select x'00' as ${column}) natural join ${table}`,
    `with t as (select * from ${table}) select * from t`,
    `insert into sink select ${column} from ${table}`,
    `update sink set v = ${column} from ${table}`,
    'select * from lasting',
    'select * from passing',
    'insert into fire values (1)',
    'select * from direct5',
    'select * from viewed5',
    'select * from viewed_temp',
  ]) {
    // The statement is compiled for the administrator, and then comes from the cache.
    caller.isAdmin = true
    connection.cached(sql).stepCells(0x7fff, Infinity)
    caller.isAdmin = false
    expect(() => rows(connection, sql), sql).toThrow(DENIED)
  }
  // FTS5 does not pass the message on.
  const rebuild = "insert into direct5 (direct5) values ('rebuild')"
  expect(() => rows(connection, rebuild)).toThrow('SQL logic error')
})

test('denies writes that return samples, and a view that is redefined under a statement', async () => {
  using opened = await open()
  const { connection } = opened
  connection.exec('create table copy (tbl, idx, neq, nlt, ndlt, sample); create view v as select 1')
  const statement = connection.cached('select * from v')
  connection.exec('drop view v; create view v as select sample from sqlite_stat4')
  expect(() => statement.all()).toThrow(DENIED)
  for (const sql of [
    'insert into copy select * from sqlite_stat4',
    'delete from sqlite_stat4 returning sample',
    'update sqlite_stat4 set tbl = tbl returning *',
    'insert into sqlite_stat4 (rowid) values (1) on conflict do update set tbl = 1 returning *',
    'create table made as select * from sqlite_stat4',
  ])
    expect(() => rows(connection, sql), sql).toThrow(DENIED)
})

test('SQLite and its modules still use these tables for everyone', async () => {
  using opened = await open()
  const { connection } = opened
  connection.exec(`insert into five values ('b'); insert into four values ('b'); insert into box values (2, 3, 4);
    insert into five (five) values ('optimize'); insert into four (four) values ('optimize');
    insert into four (four) values ('merge=10,2'); insert into five (five) values ('rebuild');
    insert into sqlite_stat4 values ('person', 'x', '1', '1', '1', x'00'); analyze;
    create view samples as select * from sqlite_stat4; alter table person rename to people;
    create virtual table words using fts5vocab (five, row); create virtual table terms using fts4aux (four);
    alter table box rename to area; insert into user_data values (1); vacuum`)
  const counts = ["five('b')", "four where four match 'b'", 'area where x0 > 2', 'user_data']
  for (const from of [...counts, "words where term = 'b'", "terms where term = 'b' and col = 0"])
    expect(rows(connection, `select count(*) from ${from}`), from).toEqual([[1]])
  expect(rows(connection, "select count(*) from pragma_table_info('samples')")).toEqual([[6]])
  expect(rows(connection, 'pragma integrity_check')).toEqual([['ok']])
  connection.exec('drop table five; drop table four; drop table area; drop table people')
})
