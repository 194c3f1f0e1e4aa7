// A script that uses temporary objects of all kinds, and the state that it leaves in the sqlite3 shell.

export const SCRIPT = `
  create table bee (id integer primary key, name text); create table seen (what);
  insert into bee (name) values ('a'), ('b'), ('a');
  create temp table kept as select distinct name from bee;
  create unique index kept_name on kept (name);
  insert or ignore into kept values ('b'), ('c');
  create temporary table ids (id integer primary key autoincrement, name);
  insert into ids (name) select name from kept order by 1; delete from ids where id = 3;
  insert into ids (name) values ('d');
  insert into seen select 'rowid ' || last_insert_rowid();
  insert into seen select 'sequence ' || seq from temp.sqlite_sequence;
  create temp trigger added after insert on main.bee begin insert into seen values ('added ' || new.name); end;
  create trigger temp.removed after delete on bee begin insert into kept values (old.id); end;
  create view temp.names as select name from ids;
  delete from bee; insert into bee (name) select * from names;
  alter table ids rename to numbers; insert into seen select max(name) from names; drop view names;
  create temp view names as select * from kept;
  alter table numbers rename name to label; alter table numbers add extra;
  alter table bee add color;
  insert into seen select group_concat(name) from pragma_table_info('numbers', 'temp');
  create table temp.bee (name); insert into bee values ('hidden');
  insert into seen select name from bee; drop table bee;
  create virtual table temp.words using fts5 (word); insert into words select label from numbers;
  insert into seen select 'found ' || rowid from words('d'); drop table words;
  drop trigger added; drop index kept_name; insert into bee (name) values ('e');
  insert into seen select type || ' ' || name from sqlite_temp_master order by 1;
  insert into seen select count(*) from kept;`

export const STATE = `select group_concat(it, ', ') from (select id || name as it from bee
  union all select what from seen union all select name from sqlite_schema where name in ('kept', 'numbers', 'names', 'removed'))`
export const EXPECTED = [
  '1a, 2b, 3d, 4e, rowid 4, sequence 4, added a, added b, added d, d, id,label,extra, hidden, found 3',
  'table kept, table numbers, table sqlite_sequence, trigger removed, view names, 6',
].join(', ')

/** Objects outlive the first COMMIT. */
export const IN_BLOCKS = `begin; ${SCRIPT.replace('delete from bee;', 'commit; begin; drop table kept; rollback; begin; $&')} commit;`
